package main

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/test/poll"
)

// serveOnLoopback starts a server, and waits until its admin port says that it is ready. Unlike newHistoryServer, it
// makes no connection to the client port.
func serveOnLoopback(t *testing.T, by *http.Client, scheme string, flags ...string) (*historyServer, *running) {
	port, admin := clitest.UnusedPort(t), clitest.UnusedPort(t)
	r := launch(t, append([]string{"serve", "--log-level", "error", "--client-address", "127.0.0.1", "--client-port", port,
		"--admin-address", "127.0.0.1", "--admin-port", admin}, flags...)...)
	s := &historyServer{t, "127.0.0.1:" + port, scheme + "://127.0.0.1:" + admin}
	awaitReady(t, by, s.admin)
	t.Setenv(cliutil.ServerVariable, s.client)
	t.Setenv(cliutil.AdminVariable, s.admin)
	return s, r
}

func awaitReady(t *testing.T, by *http.Client, admin string) {
	t.Helper()
	poll.Until(t, admin+" is ready", func() bool {
		resp, err := by.Get(admin + "/readyz")
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	})
}

func metricsOf(t *testing.T, by *http.Client, admin string) string {
	t.Helper()
	resp, err := by.Get(admin + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestFullClientPort(t *testing.T) {
	dir, ca := clitest.TLSDir(t)
	secure := &tls.Config{RootCAs: x509.NewCertPool()}
	secure.RootCAs.AddCert(ca.Cert)
	for setting, c := range map[string]struct {
		reason, finding string
		code            int
	}{
		"maxCnxns":       {"to this server (maxCnxns", "its client port is full", cliutil.ExitUnhealthy},
		"maxClientCnxns": {"from its address (maxClientCnxns)", "refused connections from 127.0.0.1", 0},
	} {
		t.Run(setting, func(t *testing.T) {
			by := browser(ca, nil)
			s, _ := serveOnLoopback(t, by, "http", "--config", clitest.ZooCfg(t, setting+"=1\n", ""), "--tls-on-client-port", "--tls-cert", filepath.Join(dir, "both.pem"))
			first, err := client.Connect(t.Context(), s.client, client.Options{ConnectRounds: 3})
			if err != nil {
				t.Fatal(err)
			}
			defer first.Close()
			const full = "connection limit is reached"
			for config, want := range map[*tls.Config]string{nil: c.reason, secure: setting} {
				second, err := client.Connect(t.Context(), s.client, client.Options{ConnectRounds: 1, TLS: config})
				if err == nil {
					second.Close()
				}
				if !errors.Is(err, client.ErrNotServing) || !strings.Contains(err.Error(), full) || !strings.Contains(err.Error(), want) {
					t.Errorf("TLS %t: %v", config != nil, err)
				}
			}
			if metrics := metricsOf(t, by, s.admin); !strings.Contains(metrics, "\nconnection_limit_refusals_total 2\n") || !strings.Contains(metrics, "\nnum_alive_connections 1\n") {
				t.Errorf("the connections are not counted:\n%s", metrics)
			}
			s.expect(cliutil.ExitNoServer, "ls /", full, setting)
			s.expect(cliutil.ExitNoServer, "ls / --tls-ca "+filepath.Join(dir, "ca.crt"), full, setting)
			s.expect(c.code, "cluster doctor", c.finding, "raise "+setting)
		})
	}
}

func TestDoctorFindsUnusedLogDir(t *testing.T) {
	data, by := t.TempDir(), &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	config := func() string { return clitest.ZooCfg(t, "dataLogDir="+t.TempDir()+"\n", "") }
	s, r := serveOnLoopback(t, by, "http", "--config", config())
	s.expect(0, "cluster doctor", "!dataLogDir")
	stop(t, r)
	_, r = serveOnLoopback(t, by, "http", "--data-dir", data)
	stop(t, r)
	s, _ = serveOnLoopback(t, by, "http", "--data-dir", data, "--config", config())
	s.expect(0, "cluster doctor", "still in dataDir, not in dataLogDir", "move-log --data-dir "+regexp.QuoteMeta(data))
}

// wantExpiry looks for the sample of a certificate.
func wantExpiry(t *testing.T, metrics, prefix, use, kind string, c *x509.Certificate) {
	t.Helper()
	want := fmt.Sprintf("\n%stls_certificate_expiry_timestamp_seconds{kind=%q,serial=\"%x\",subject=%q,use=%q} %g\n", prefix, kind, c.SerialNumber, c.Subject, use, float64(c.NotAfter.Unix()))
	if !strings.Contains(metrics, want) {
		t.Errorf("no%sin\n%s", want, strings.Join(regexp.MustCompile(`.*tls_certificate.*`).FindAllString(metrics, -1), "\n"))
	}
}

func TestCertificateExpiry(t *testing.T) {
	dir, ca := clitest.TLSDir(t)
	caFile := filepath.Join(dir, "ca.crt")
	flags := []string{"--config", clitest.ZooCfg(t, "standaloneEnabled=false\nserver.1=127.0.0.1:"+clitest.UnusedPort(t)+":"+clitest.UnusedPort(t)+"\n", "1"),
		"--tls-on-client-port", "--tls-ca", caFile, "--peer-tls-ca", caFile}
	issued := map[string]*x509.Certificate{}
	for use, c := range map[string]struct {
		flag string
		days int
	}{"clients": {"tls-cert", 20}, "members": {"peer-tls-cert", 10}, "the admin port": {"admin-tls-cert", 30}} {
		pair := ca.Issue(t, certtest.Leaf{Name: c.flag, NotAfter: time.Now().AddDate(0, 0, c.days)})
		issued[use], flags = pair.Cert, append(flags, "--"+c.flag, pair.File(t, dir, c.flag+".pem"))
	}
	by := browser(ca, nil)
	s, _ := serveOnLoopback(t, by, "https", flags...)
	metrics := metricsOf(t, by, s.admin)
	for use, c := range issued {
		wantExpiry(t, metrics, "", use, "certificate", c)
	}
	wantExpiry(t, metrics, "", "clients", "ca", ca.Cert)
	wantExpiry(t, metrics, "", "members", "ca", ca.Cert)
	s.expect(0, "cluster doctor --tls-ca "+caFile, "its TLS certificate CN=peer-tls-cert in .*peer-tls-cert.pem expires on", "!CN=tls-cert", "!CN=admin", "!CN=CA")
}

// TestArkCertificateExpiry: server 2 only stores data, so what it knows reaches the commands through its heartbeats.
func TestArkCertificateExpiry(t *testing.T) {
	dir, ca := clitest.TLSDir(t)
	in := func(name string) string { return filepath.Join(dir, name) }
	soon := time.Now().AddDate(0, 0, 5)
	own := ca.Issue(t, certtest.Leaf{Name: "storage", NotAfter: soon})
	template := *certtest.NewAuthority(t, "old CA").Cert
	template.NotAfter, template.PublicKey = soon, ca.Key.Public()
	der, err := x509.CreateCertificate(rand.Reader, &template, &template, ca.Key.Public(), ca.Key)
	if err != nil {
		t.Fatal(err)
	}
	certtest.Write(t, in("two.crt"), append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Cert.Raw}), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...))
	master, admins := arktest.FreeAddr(t), []string{}
	for i, flags := range [][]string{
		{"--tls-cert", in("both.pem"), "--tls-ca", in("ca.crt")},
		{"--tls-cert", own.File(t, dir, "storage.pem"), "--tls-ca", in("two.crt"), "--address", arktest.FreeAddr(t)},
	} {
		port := clitest.UnusedPort(t)
		admins = append(admins, "https://127.0.0.1:"+port)
		launch(t, append([]string{"ark", "serve", "--log-level", "error", "--id", fmt.Sprint(i + 1), "--masters", "1=" + master, "--wait-for", "2", "--copies", "1",
			"--data-dir", t.TempDir(), "--admin-address", "127.0.0.1", "--admin-port", port}, flags...)...)
	}
	by := browser(ca, &tls.Certificate{Certificate: [][]byte{own.Cert.Raw}, PrivateKey: own.Key})
	for _, admin := range admins {
		awaitReady(t, by, admin)
	}
	metrics := metricsOf(t, by, admins[1])
	wantExpiry(t, metrics, "ark_", "the file system", "certificate", own.Cert)
	wantExpiry(t, metrics, "ark_", "the file system", "ca", ca.Cert)
	wantExpiry(t, metricsOf(t, by, admins[0]), "ark_", "members", "ca", ca.Cert)

	t.Setenv(cliutil.ArkVariable, master)
	t.Setenv(cliutil.AdminVariable, admins[0])
	s := &historyServer{t: t}
	for _, line := range []string{"ark status", "cluster doctor"} {
		line += " --tls-ca " + in("ca.crt") + " --tls-cert " + in("both.pem")
		s.until(line, "CN=storage")
		s.expect(0, line, "server 2: its TLS certificate CN=storage in .*storage.pem expires on", "server 2: the CA certificate CN=old CA in .*two.crt expires on", "!CN=own", "!CN=CA")
	}
}
