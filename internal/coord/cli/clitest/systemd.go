package clitest

import (
	"net"
	"slices"
	"strings"
	"testing"
	"time"
)

// Systemd is a notification socket as systemd has it.
type Systemd struct {
	t *testing.T
	*net.UnixConn
}

// ListenAsSystemd listens on a notification socket until the test ends.
func ListenAsSystemd(t *testing.T, socket string) Systemd {
	t.Helper()
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return Systemd{t, conn}
}

// Until returns everything that was told, up to and with the assignment.
func (m Systemd) Until(last string) []string {
	m.t.Helper()
	var all []string
	b := make([]byte, 4096)
	for !slices.Contains(all, last) {
		if err := m.SetReadDeadline(time.Now().Add(Patience)); err != nil {
			m.t.Fatal(err)
		}
		n, err := m.Read(b)
		if err != nil {
			m.t.Fatalf("after %q: %v", all, err)
		}
		all = append(all, strings.Split(string(b[:n]), "\n")...)
	}
	return all
}
