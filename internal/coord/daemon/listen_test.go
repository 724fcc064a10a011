package daemon

import (
	"net"
	"testing"
)

// TestListenClients: the socket options for clients work for a real listener.
func TestListenClients(t *testing.T) {
	cfg := &Config{Clients: ClientConfig{Backlog: 7, KeepAlive: true}}
	l, err := cfg.listenClients(PartClientPort, Address{Host: "127.0.0.1"})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	accepted.Close()
}
