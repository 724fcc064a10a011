package main

import (
	"bufio"
	"crypto/tls"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/internal/platform/test/testenv"
)

// startService runs a server as systemd does, and waits until it is ready. hangUp returns the result that it logs.
func startService(t *testing.T, args ...string) (statuses []string, hangUp func() string) {
	socket := testenv.SocketPath(t)
	news := clitest.ListenAsSystemd(t, socket)
	cmd := newContainer(t, "NOTIFY_SOCKET="+socket).command("", slices.Concat([]string{"gopherwood"}, args, []string{"--admin-port", "0", "--data-dir", t.TempDir()})...)
	log, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	cmd.Stdout, cmd.Stderr = w, w
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		defer log.Close()
		_ = cmd.Process.Signal(syscall.SIGTERM)
		if err := cmd.Wait(); err != nil {
			t.Error(err)
		}
		news.Until("STOPPING=1")
	})
	lines := bufio.NewScanner(log)
	return news.Until("READY=1"), func() string {
		_ = log.SetReadDeadline(time.Now().Add(clitest.Patience))
		_ = cmd.Process.Signal(syscall.SIGHUP)
		for lines.Scan() {
			if _, result, ok := strings.Cut(lines.Text(), " reloaded="); ok {
				return result
			}
		}
		t.Fatal("no reload was logged:", lines.Err())
		return ""
	}
}

func TestServeReloads(t *testing.T) {
	dir, ca := clitest.TLSDir(t)
	port, users := clitest.UnusedPort(t), clitest.SecretFile(t, "bob plain old\n")
	_, hangUp := startService(t, "serve", "--client-address", "127.0.0.1", "--client-port", port, "--sasl-users", users,
		"--tls-on-client-port", "--tls-cert", dir+"/both.pem", "--config", clitest.ZooCfg(t, "client.certReload=false", ""))
	logsIn := func(password string) bool {
		cmd := newRootCmd()
		cmd.SetArgs([]string{"ls", "/", "--server", "127.0.0.1:" + port, "--sasl", "scram-sha-256:bob:" + password})
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		return cmd.ExecuteContext(t.Context()) == nil
	}
	ca.Issue(t, certtest.Leaf{Name: "renewed"}).File(t, dir, "both.pem")
	for _, step := range []struct {
		users, failed string
		old, new      bool
	}{
		{"bob invalid\n", `"SASL users and keys"`, true, false},
		{"bob plain new\n", `""`, false, true},
		{"", `""`, false, false},
	} {
		certtest.Write(t, users, []byte(step.users))
		if result := hangUp(); !strings.HasSuffix(result, "failed="+step.failed) {
			t.Errorf("%q: reloaded=%s", step.users, result)
		}
		if old, changed := logsIn("old"), logsIn("new"); old != step.old || changed != step.new {
			t.Errorf("%q: the old password works: %v, the new one: %v", step.users, old, changed)
		}
	}
	conn, err := tls.Dial("tcp", "127.0.0.1:"+port, &tls.Config{InsecureSkipVerify: true}) // only the subject matters
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if subject := conn.ConnectionState().PeerCertificates[0].Subject.CommonName; subject != "renewed" {
		t.Errorf("the server presents %q", subject)
	}
}

func TestArkServeNotifiesAndReloads(t *testing.T) {
	dir, _ := clitest.TLSDir(t)
	statuses, hangUp := startService(t, "ark", "serve", "--address", arktest.FreeAddr(t),
		"--tls-cert", dir+"/both.pem", "--tls-ca", dir+"/ca.crt")
	if !slices.Contains(statuses, "STATUS=serving") {
		t.Errorf("ready after %q", statuses)
	}
	const both = `"certificates for the file system, certificates for members"`
	if result := hangUp(); result != both+` failed=""` {
		t.Errorf("reloaded=%s", result)
	}
	certtest.Write(t, dir+"/both.pem", []byte("invalid"))
	if result := hangUp(); result != `"" failed=`+both {
		t.Errorf("with an invalid file: reloaded=%s", result)
	}
}
