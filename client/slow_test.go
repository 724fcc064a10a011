package client_test

import (
	"context"
	"net"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/internal/fakezk"
	"gopherwood/internal/virtualtime"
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
