package clitest

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"gopherwood/internal/coord/fakezk"
	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/poll"
)

// SecretFile writes a file that only its owner can read.
func SecretFile(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// Patience ends a test that waits for something that does not come.
var Patience = poll.Scale(20 * time.Second)

// UnusedPort is a port that was free a moment ago.
func UnusedPort(t *testing.T) string {
	t.Helper()
	port, err := socktest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return strconv.Itoa(port)
}

// ZooCfg writes a zoo.cfg and, unless it is empty, a myid file.
func ZooCfg(t *testing.T, text, myid string) (file string) {
	t.Helper()
	dir := t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("zoo.cfg", "dataDir="+dir+"\n"+text)
	if myid != "" {
		write("myid", myid)
	}
	return filepath.Join(dir, "zoo.cfg")
}

// FakeServer is an ensemble of one address that GOPHERWOOD_SERVER names.
func FakeServer(t *testing.T) *fakezk.Server {
	t.Helper()
	s := fakezk.New()
	t.Cleanup(s.Close)
	addr, err := s.Listen()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOPHERWOOD_SERVER", addr)
	return s
}

// TLSDir is a directory with an authority and a certificate, as files ca.crt, own.crt, own.key and both.pem.
func TLSDir(t *testing.T) (dir string, ca *certtest.Authority) {
	t.Helper()
	dir, ca = t.TempDir(), certtest.NewAuthority(t, "CA")
	ca.File(t, dir, "ca.crt")
	own := ca.Issue(t, certtest.Leaf{Name: "own"})
	own.Files(t, dir, "own")
	own.File(t, dir, "both.pem")
	return dir, ca
}
