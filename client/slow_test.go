package client_test

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/fakezk"
	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/internal/platform/test/virtualtime"
)

// A new session takes a write, which may be slower than a server's share of the session timeout.
func TestConnectToSlowEnsemble(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		server := fakezk.New()
		defer server.Close()
		slowly := func(ctx context.Context, network, addr string) (net.Conn, error) {
			select {
			case <-time.After(5 * time.Second):
				return server.Dial(ctx, network, addr)
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		if _, err := client.Connect(t.Context(), "a,b,c", client.Options{Dial: slowly, ConnectRounds: 1, ConnectTimeout: 3 * time.Second}); err == nil {
			t.Fatal("a ConnectTimeout that was set has grown")
		}
		c, err := client.Connect(t.Context(), "a,b,c", client.Options{Dial: slowly, ConnectRounds: 1})
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
}

// Each handshake has the connect timeout for itself: abandoning a busy server would add to its load.
func TestSlowHandshakesDoNotAddUp(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const delay = 2 * time.Second // of a timeout of 3.3 s
		server := fakezk.New()
		defer server.Close()
		pair := certtest.NewAuthority(t, "servers").Issue(t, certtest.Leaf{Name: "server"})
		config := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{pair.Cert.Raw}, PrivateKey: pair.Key}}, SessionTicketsDisabled: true}
		var dials atomic.Int32
		busy := func(ctx context.Context, network, addr string) (net.Conn, error) {
			dials.Add(1)
			plain, err := server.Dial(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			near, far := net.Pipe()
			go func() {
				defer plain.Close()
				defer far.Close()
				time.Sleep(delay)
				secured := tls.Server(far, config)
				if secured.Handshake() == nil {
					time.Sleep(delay)
					go func() { _, _ = io.Copy(secured, plain) }()
					_, _ = io.Copy(plain, secured)
				}
			}()
			return near, nil
		}
		c, err := client.Connect(t.Context(), "a,b,c", client.Options{Dial: busy, ConnectRounds: 1, TLS: &tls.Config{InsecureSkipVerify: true}})
		if err != nil {
			t.Fatal(err)
		}
		if n := dials.Load(); n != 1 {
			t.Errorf("the client connected %d times", n)
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
}
