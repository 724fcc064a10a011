package ark

import (
	"crypto/tls"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/ark"
	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/internal/platform/test/poll"
)

// TestRoles starts a cluster with the certificates of ark certs, and uses it with each, and with one that has no role.
func TestRoles(t *testing.T) {
	need(t)
	s := newShell(t)
	s.refused(2, "needs --server", "certs", ".")
	s.ok("certs", ".", "--server", "127.0.0.1")
	file := func(name string) string { return filepath.Join(s.dir, name+".pem") }
	as := func(name string, args ...string) []string {
		return append(args, "--tls-cert", file(name), "--tls-ca", file("ca"))
	}
	f := newFleet(t, 3, as("server-127.0.0.1")...)
	f.tls = ark.TLS{CertFile: file("reader"), CAFile: file("ca")}
	f.start()
	s.env = []string{"GOPHERWOOD_ARK=" + f.Connect()}
	s.ok("certs", ".", "--writer", "alice")
	ca, err := tls.LoadX509KeyPair(file("ca"), file("ca-key"))
	f.must(err)
	certtest.AuthorityOf(ca).Issue(t, certtest.Leaf{Name: "released"}).File(t, s.dir, "released.pem")

	s.write("file", []byte("text"))
	s.ok(as("writer-alice", "put", "file", "/file")...)
	s.ok(as("reader", "cat", "/file")...)
	s.refused(5, "needs a certificate with the role writer", as("reader", "rm", "/file")...)
	s.refused(5, "role writer", as("reader", "rm", "/file", "--dry-run")...)
	s.ok(as("writer", "rm", "/file", "--dry-run")...)
	s.refused(5, "role admin", as("writer", "trash", "empty", "/", "--dry-run")...)
	s.refused(5, "role admin", as("writer", "evict", "1", "--dry-run")...)
	s.refused(5, "role admin", as("writer", "config", "--copies", "1", "--force")...)
	s.ok(as("writer-alice", "rm", "/file")...)
	s.refused(5, "role admin", as("writer", "trash", "empty", "/")...)
	if out := s.ok(as("admin", "trash", "list")...); !strings.Contains(out, "alice at ") {
		t.Error(out)
	}
	s.ok(as("writer-alice", "trash", "restore", "/file")...)

	port := strings.TrimPrefix(f.Servers[0].AdminURL(), "http://")
	s.cluster(0, "healthy", as("reader", "doctor", "--admin", port)...)
	s.cluster(5, "role admin", as("writer", "backup", "backup", "--admin", port)...)
	s.cluster(0, "", as("admin", "backup", "backup", "--admin", port)...)

	s.refused(5, "requires a certificate with a role", as("released", "cat", "/file")...)
	s.ok(as("admin", "config", "--roles", "off")...)
	poll.NoError(t, "access without a role", func() error {
		if out, code := s.run(as("released", "cat", "/file")...); code != 0 {
			return errors.New(out)
		}
		return nil
	})
	s.ok(as("released", "config", "--heal-after", "10m")...)
	s.refused(10, "role admin", as("released", "config", "--roles", "on")...)
	s.ok(as("admin", "config", "--roles", "on")...)
	s.refused(5, "requires a certificate with a role", as("released", "cat", "/file")...)
	s.cluster(5, "requires a certificate with a role", as("released", "members", "--admin", port)...)
	f.restart(func() {})
	s.refused(5, "requires a certificate with a role", as("released", "cat", "/file")...)
	s.ok(as("reader", "cat", "/file")...)

	var logs strings.Builder
	for _, one := range f.Servers {
		log, err := os.ReadFile(one.LogPath())
		f.must(err)
		logs.Write(log)
	}
	if !strings.Contains(logs.String(), `by="released at 127.0.0.1"`) {
		t.Errorf("no log names the author of a change:\n%s", &logs)
	}
}
