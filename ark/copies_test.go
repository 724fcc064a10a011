package ark_test

import (
	"bytes"
	"context"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"gopherwood/ark"
	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/ark/server"
)

// startWithStorageServer starts three metadata servers, and a fourth server that only stores data.
func startWithStorageServer(t *testing.T) *cluster {
	f := start(t, 3)
	f.Add(nil)
	return f
}

// copyOf stops a server, and returns its configuration with a copy of its directory.
func (f *cluster) copyOf(i int) server.Config {
	f.Stop(i)
	c := f.Configs[i]
	c.Dir = f.TempDir()
	if err := os.CopyFS(c.Dir, os.DirFS(f.Configs[i].Dir)); err != nil {
		f.Fatal(err)
	}
	return c
}

// A metadata server and a storage server of the copy never start, so nothing replaces their recorded addresses.
func TestStagingCopyLeavesItsOriginalAlone(t *testing.T) {
	f, data := startWithStorageServer(t), some(1, 100_000)
	production := f.dial()
	if err := production.WriteFile(t.Context(), "/kept", data); err != nil {
		t.Fatal(err)
	}
	originals := []string{f.Configs[3].Addr}
	for _, addr := range f.Configs[0].Masters {
		originals = append(originals, addr)
	}
	staging := &cluster{t, arktest.New(t, arktest.Options{Servers: 3})}
	for i := range 3 {
		f.Stop(i)
	}
	for i := range 2 {
		c := f.copyOf(i)
		c.Masters = staging.Configs[i].Masters
		c.Env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if slices.Contains(originals, addr) {
				t.Errorf("the copy dials its original at %s", addr)
			}
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}
		staging.Configs[i] = c
	}
	f.Start(0, 1, 2)
	staging.Start(0, 1)

	c := staging.dial()
	if err := c.Remove(t.Context(), "/kept"); err != nil {
		t.Fatal(err)
	}
	for client, wantOriginal := range map[*ark.Client]bool{production: true, c: false} {
		status, err := client.Status(t.Context())
		if err != nil || len(status.Servers) != 4 {
			t.Fatal(status, err)
		}
		for _, s := range status.Servers {
			if slices.Contains(originals, s.Addr) != wantOriginal {
				t.Errorf("original: %t, and server %d is at %q", wantOriginal, s.ID, s.Addr)
			}
		}
	}
	if got, err := production.ReadFile(t.Context(), "/kept"); err != nil || !bytes.Equal(got, data) {
		t.Errorf("the original's file has %d bytes, %v", len(got), err)
	}
}

func TestCloneOfAStorageServerNeverTakesItsPlace(t *testing.T) {
	f := startWithStorageServer(t)
	elsewhere, identical := f.copyOf(3), f.copyOf(3)
	elsewhere.Addr, identical.Listen = arktest.FreeAddr(t), arktest.FreeAddr(t)
	wantRefusal := func(text string) {
		for _, clone := range []server.Config{elsewhere, identical} {
			s, err := arktest.StartServer(t.Context(), clone)
			if err == nil {
				t.Fatal("the clone has joined;", s.Close())
			} else if !strings.Contains(err.Error(), text) {
				t.Errorf("%v, want %q", err, text)
			}
		}
	}
	f.Start(3)
	wantRefusal("server 4 is running at")
	f.Stop(3)
	wantRefusal("another copy of it was serving")

	stalled, err := net.Listen("tcp", f.Configs[3].Addr)
	if err != nil {
		t.Fatal(err)
	}
	elsewhere.Dir = f.copyOf(3).Dir
	wantRefusal("another copy of it was serving")
	stalled.Close()

	f.Configs[3] = f.copyOf(3)
	f.Configs[3].Addr = arktest.FreeAddr(t)
	f.Start(3)
	defer f.Stop(3)
	if status, err := f.dial().Status(t.Context()); err != nil || status.Servers[3].Addr != f.Configs[3].Addr {
		t.Errorf("after a move: %+v, %v", status, err)
	}
}
