package ark_test

import (
	"bytes"
	"context"
	"math/rand/v2"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/virtualtime"
)

// hopTime is how long a chunk of 4 MiB takes on a pacedConn.
const hopTime = 640 * time.Millisecond

// pacedConn is a slow connection. It calls before for each 16 KiB, which may pause or close it.
type pacedConn struct {
	net.Conn
	before func(net.Conn)
}

func (c pacedConn) Write(b []byte) (n int, err error) {
	for part := range slices.Chunk(b, 16<<10) {
		if len(part) == 16<<10 {
			c.before(c.Conn)
			time.Sleep(hopTime / 256)
		}
		k, err := c.Conn.Write(part)
		if n += k; err != nil {
			return n, err
		}
	}
	return n, nil
}

// writeOverPacedLinks writes a chunk to three servers, checks it on each, and returns how long the write took.
func writeOverPacedLinks(t *testing.T, onClient, onServers func(net.Conn)) time.Duration {
	network := &socktest.SlowNetwork{}
	dial := func(before func(net.Conn)) func(context.Context, string) (net.Conn, error) {
		return func(ctx context.Context, addr string) (net.Conn, error) {
			c, err := network.Dial(ctx, addr)
			return &pacedConn{c, before}, err
		}
	}
	servers := arktest.Start(t, arktest.Options{Servers: 3, Network: network, Config: func(cfg *server.Config) {
		cfg.Env.Dial = dial(onServers)
	}})
	time.Sleep(5 * time.Second) // until the chains serve
	c, err := dialAsRoot(t.Context(), ark.Config{Servers: servers.Addrs(), Dial: dial(onClient)})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	want := make([]byte, 4<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(want)
	start := time.Now()
	if err := c.WriteFile(t.Context(), "/f", want); err != nil {
		t.Fatal(err)
	}
	took := time.Since(start)
	for range 8 { // its pieces come from all replicas
		if got, err := c.ReadFile(t.Context(), "/f"); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("it reads %d bytes that differ, or %v", len(got), err)
		}
	}
	return took
}

func TestWriteIsRelayedWhileItArrives(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		if took := writeOverPacedLinks(t, func(net.Conn) {}, func(net.Conn) {}); took < hopTime || took > hopTime*3/2 {
			t.Errorf("three hops of %v took %v", hopTime, took)
		}
	})
}

func TestRelayedWriteSurvivesFaults(t *testing.T) {
	at := func(part int32, fault func(net.Conn)) func(net.Conn) {
		var parts atomic.Int32
		return func(c net.Conn) {
			if parts.Add(1) == part {
				fault(c)
			}
		}
	}
	cut, none := func(c net.Conn) { c.Close() }, func(net.Conn) {}
	for name, on := range map[string][2]func(net.Conn){
		"client is cut":       {at(100, cut), none},
		"client pauses":       {at(100, func(net.Conn) { time.Sleep(2 * time.Second) }), none},
		"first piece is lost": {none, at(2, cut)},
		"later piece is lost": {none, at(200, cut)},
		"rest is lost":        {none, at(510, cut)},
	} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				if took := writeOverPacedLinks(t, on[0], on[1]); took > 2*time.Second+4*hopTime {
					t.Errorf("it took %v", took)
				}
			})
		})
	}
}
