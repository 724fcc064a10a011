package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/test/poll"
)

// browser asks an admin port: with TLS it trusts ca, and shows show if there is one.
func browser(ca *certtest.Authority, show *tls.Certificate) *http.Client {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AddCert(ca.Cert)
	if show != nil {
		config.Certificates = []tls.Certificate{*show}
	}
	return &http.Client{Timeout: clitest.Patience, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
}

// fetch is a status, or an error as text, and the serial number of the certificate that was shown.
func fetch(t *testing.T, c *http.Client, url, auth string) (status, serial string) {
	t.Helper()
	req, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	if auth != "" {
		req.Header.Set("Authorization", auth)
	}
	resp, err := c.Do(req)
	if err != nil {
		return err.Error(), ""
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil {
		return err.Error(), ""
	}
	if resp.TLS != nil {
		serial = resp.TLS.PeerCertificates[0].SerialNumber.Text(16)
		if resp.Header.Get("Strict-Transport-Security") == "" {
			t.Error("no Strict-Transport-Security")
		}
	}
	return fmt.Sprint(resp.StatusCode), serial
}

// alertWithoutCertificate is how a port refuses a TLS client that has no certificate. It writes nothing: in TLS 1.3 the
// alert follows the handshake, and a request would race with it and with the reset of the connection.
func alertWithoutCertificate(t *testing.T, ca *certtest.Authority, addr string) string {
	t.Helper()
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AddCert(ca.Cert)
	c, err := tls.DialWithDialer(&net.Dialer{Timeout: clitest.Patience}, "tcp", addr, config)
	if err != nil {
		return err.Error()
	}
	defer c.Close()
	if err := c.SetReadDeadline(time.Now().Add(clitest.Patience)); err != nil {
		t.Fatal(err)
	}
	_, err = c.Read(make([]byte, 1))
	return fmt.Sprint(err)
}

// stopAtEnd waits for a server before its directory is removed.
func stopAtEnd(t *testing.T, r *running) {
	t.Cleanup(func() {
		r.cancel()
		if err := <-r.done; err != nil {
			t.Error(err)
		}
	})
}

// TestAdminTLS: HTTPS on the admin port by flags and by ZooKeeper's settings, with and without HTTP beside it, with
// certificates that have to be shown, which prove an identity, and with files that change.
func TestAdminTLS(t *testing.T) {
	dir, ca := clitest.TLSDir(t)
	in := func(name string) string { return filepath.Join(dir, name) }
	issue := func() {
		ca.Issue(t, certtest.Leaf{Name: "own"}).Files(t, dir, "own")
	}
	issue()
	alice := ca.Issue(t, certtest.Leaf{Name: "alice"})
	alice.Files(t, dir, "alice")
	pair, err := tls.LoadX509KeyPair(in("alice.crt"), in("alice.key"))
	if err != nil {
		t.Fatal(err)
	}
	anybody, known := browser(ca, nil), browser(ca, &pair)
	const snapshot = "/commands/snapshot?streaming=false"

	for _, tc := range []struct {
		name                    string
		args                    []string
		file                    string
		https, http, x509, show string // statuses or parts of errors
	}{
		{"flags", []string{"--admin-tls-cert", in("own.crt"), "--admin-tls-key", in("own.key")}, "", "200", "400", "401", "401"},
		{"flags, HTTP too", []string{"--admin-tls-cert", in("own.crt"), "--admin-tls-key", in("own.key"), "--admin-tls-also-plain"}, "", "200", "200", "401", "401"},
		{"certificates have to be shown", []string{"--admin-tls-cert", in("own.crt"), "--admin-tls-key", in("own.key"), "--admin-tls-ca", in("ca.crt")}, "", "certificate required", "400", "certificate required", "200"},
		{"portUnification", nil, "admin.portUnification=true\nssl.quorum.keyStore.location=OWN\nssl.quorum.trustStore.location=CA", "200", "200", "401", "401"},
		{"forceHttps wins", nil, "admin.portUnification=true\nadmin.forceHttps=true\nadmin.needClientAuth=true\nssl.quorum.keyStore.location=OWN\nssl.quorum.trustStore.location=CA", "certificate required", "400", "certificate required", "200"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			ca.Issue(t, certtest.Leaf{Name: "own"}).File(t, dir, "own.pem")
			client, admin := clitest.UnusedPort(t), clitest.UnusedPort(t)
			args := append([]string{"serve", "--log-level", "error", "--client-address", "127.0.0.1", "--client-port", client, "--data-dir", t.TempDir(),
				"--admin-address", "127.0.0.1", "--admin-port", admin}, tc.args...)
			if tc.file != "" {
				text := strings.NewReplacer("OWN", in("own.pem"), "CA", in("ca.crt")).Replace(tc.file) + "\nadmin.rateLimiterIntervalInMS=1"
				args = append(args, "--config", clitest.ZooCfg(t, text, ""))
			}
			stopAtEnd(t, launch(t, args...))
			awaitMode(t, "127.0.0.1:"+client)
			secure, plain := "https://127.0.0.1:"+admin, "http://127.0.0.1:"+admin
			for _, ask := range []struct {
				what      string
				by        *http.Client
				url, auth string
				want      string
			}{
				{"HTTPS", anybody, secure + "/readyz", "", tc.https},
				{"HTTP", anybody, plain + "/readyz", "", tc.http},
				{"x509 without a certificate", anybody, secure + snapshot, "x509 x", tc.x509},
				{"x509 with one", known, secure + snapshot, "x509 x", tc.show},
			} {
				var got string
				if ask.want == "certificate required" {
					got = alertWithoutCertificate(t, ca, "127.0.0.1:"+admin)
				} else {
					got, _ = fetch(t, ask.by, ask.url, ask.auth)
				}
				if !strings.Contains(got, ask.want) {
					t.Errorf("%s: %s, want %s", ask.what, got, ask.want)
				}
			}
		})
	}
}

// TestAdminTLSReload: new files are used by new connections, and a connection that says nothing, or breaks off its
// handshake, holds up nobody.
func TestAdminTLSReload(t *testing.T) {
	dir, ca := clitest.TLSDir(t)
	issue := func() {
		ca.Issue(t, certtest.Leaf{Name: "own"}).Files(t, dir, "own")
	}
	issue()
	client, admin := clitest.UnusedPort(t), clitest.UnusedPort(t)
	stopAtEnd(t, launch(t, "serve", "--log-level", "error", "--client-address", "127.0.0.1", "--client-port", client, "--data-dir", t.TempDir(), "--admin-address", "127.0.0.1",
		"--admin-port", admin, "--admin-tls-cert", filepath.Join(dir, "own.crt"), "--admin-tls-key", filepath.Join(dir, "own.key")))
	awaitMode(t, "127.0.0.1:"+client)
	for _, begin := range []string{"", "\x16", "\x16\x03\x01\x02\x00\x01", "\x00\x00\x00\x2d"} {
		nc, err := net.Dial("tcp", "127.0.0.1:"+admin)
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		if _, err := nc.Write([]byte(begin)); err != nil {
			t.Fatal(err)
		}
	}
	ask := browser(ca, nil)
	status, first := fetch(t, ask, "https://127.0.0.1:"+admin+"/readyz", "")
	if status != "200" {
		t.Fatal(status)
	}
	members := []string{"cluster", "members", "--admin", "127.0.0.1:" + admin}
	if out := run(t.Context(), "", members...); out.code != cliutil.ExitUsage || !strings.Contains(out.err, "use https://127.0.0.1:"+admin) {
		t.Errorf("cluster members without TLS: %+v", out)
	}
	if out := run(t.Context(), "", append(members, "--tls-ca", filepath.Join(dir, "ca.crt"))...); out.code != 0 || !strings.Contains(out.out, "voter") {
		t.Errorf("cluster members with TLS: %+v", out)
	}
	issue()
	poll.NoError(t, "the new certificate is served", func() error {
		status, serial := fetch(t, ask, "https://127.0.0.1:"+admin+"/readyz", "")
		return poll.Expect(status == "200" && serial != first, "certificate %s, status %s", serial, status)
	})
	nc, err := net.Dial("tcp", "127.0.0.1:"+admin)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	if _, err := io.WriteString(nc, "GET / HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	if line, err := bufio.NewReader(nc).ReadString('\n'); err != nil || !strings.HasPrefix(line, "HTTP/1.1 400") {
		t.Errorf("HTTP gets %q, %v", line, err)
	}
}
