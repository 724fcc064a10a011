package client_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/fakezk"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/servertest"
	"gopherwood/zk"
)

// smallReplies starts a server whose replies fit a few dozen names, and returns a client of it.
func smallReplies(t *testing.T, o client.Options) (*servertest.Ensemble, *client.Client) {
	e := servertest.Start(t, servertest.Options{Config: func(c *server.Config) { c.MaxReplyBytes = 8000 }})
	return e, e.Client(e.Members[0], o)
}

// createAll creates nodes with 3 bytes of data each, in transactions of so many.
func createAll(t *testing.T, c *client.Client, paths []string, batch int) {
	t.Helper()
	for some := range slices.Chunk(paths, batch) {
		var txn client.Txn
		for _, path := range some {
			txn.Create(path, []byte("abc"), client.CreateOptions{})
		}
		must[[]client.TxnResult](t)(c.Multi(t.Context(), &txn))
	}
}

func childPaths(parent string, n int) (paths []string) {
	for i := range n {
		paths = append(paths, fmt.Sprintf("%s/%0100d", parent, i))
	}
	return paths
}

func TestChildrenBeyondOneReply(t *testing.T) {
	t.Parallel()
	_, c := smallReplies(t, client.Options{})
	paths := childPaths("/d", 300)
	createAll(t, c, append([]string{"/d"}, paths...), 20)
	names, stat, w, err := c.ChildrenW(t.Context(), "/d")
	check(t, err)
	if slices.Sort(names); len(slices.Compact(names)) != 300 || stat.NumChildren != 300 {
		t.Fatalf("%d names, %+v", len(names), stat)
	}
	check(t, c.Delete(t.Context(), paths[0], client.AnyVersion))
	if e := <-w.Events(); e.Type != zk.EventNodeChildrenChanged {
		t.Errorf("event %+v", e)
	}
}

// switchboard dials whichever server it is set to.
type switchboard struct {
	mu   sync.Mutex
	dial func(context.Context, string, string) (net.Conn, error)
	open net.Conn
}

func (s *switchboard) Dial(ctx context.Context, network, addr string) (nc net.Conn, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if nc, err = s.dial(ctx, network, addr); err == nil {
		s.open = nc
	}
	return nc, err
}

func (s *switchboard) moveTo(addr string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
	if s.open != nil {
		_ = s.open.Close()
	}
}

// unpaged makes the server behind a connection ignore requests for pages while off is set, as ZooKeeper does.
type unpaged struct {
	net.Conn
	off *atomic.Bool
}

func (u unpaged) Write(b []byte) (int, error) {
	if u.off.Load() {
		b = []byte(strings.ReplaceAll(string(b), "GWP1", "none"))
	}
	return u.Conn.Write(b)
}

func TestListingFailsOver(t *testing.T) {
	t.Parallel()
	e := servertest.Start(t, servertest.Options{Servers: 3})
	var board switchboard
	var off atomic.Bool
	board.moveTo(e.Members[0].Addr)
	c := e.Client(e.Members[0], client.Options{Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
		nc, err := board.Dial(ctx, network, addr)
		return unpaged{nc, &off}, err
	}})
	paths := childPaths("/d", 2000)
	createAll(t, c, append([]string{"/d"}, paths...), 100)
	seen := map[string]int{}
	for name, err := range c.AllChildren(t.Context(), "/d") {
		check(t, err)
		switch seen[name]++; len(seen) {
		case 100:
			board.moveTo(e.Members[1].Addr)
		case 700:
			off.Store(true)
		}
	}
	if counts := slices.Collect(maps.Values(seen)); len(seen) != len(paths) || slices.Max(counts) != 1 {
		t.Errorf("%d of %d names, one %d times", len(seen), len(paths), slices.Max(counts))
	}
}

// TestWalkAndDeleteAll uses a tree that is wide, deep, and larger than a server counts at once.
func TestWalkAndDeleteAll(t *testing.T) {
	t.Parallel()
	e := servertest.Start(t, servertest.Options{})
	paths := []string{"/t", "/t/deep", "/t/wide"}
	for deep := "/t/deep"; strings.Count(deep, "/") < 2048; {
		deep += "/x"
		paths = append(paths, deep)
	}
	for i := range 90 {
		paths = append(paths, fmt.Sprintf("/t/wide/%d", i))
		for j := range 100 {
			paths = append(paths, fmt.Sprintf("/t/wide/%d/%d", i, j))
		}
	}
	ctx, c := t.Context(), e.Client(e.Members[0], client.Options{})
	createAll(t, c, paths[:2049], 200)
	createAll(t, c, paths[2049:], 3000)
	if n := must[int](t)(c.ChildrenNumber(ctx, "/t")); n != len(paths)-1 {
		t.Errorf("%d descendants, want %d", n, len(paths)-1)
	}
	var got []string
	check(t, c.Walk(ctx, "/t", client.WalkOptions{Depth: 1}, func(e client.Entry) error {
		got = append(got, fmt.Sprint(e.Path, " ", e.Nodes, e.Bytes))
		return nil
	}))
	if slices.Sort(got[:len(got)-1]); !slices.Equal(got, []string{"/t/deep 2047 6141", "/t/wide 9091 27273", "/t 11139 33417"}) {
		t.Errorf("totals %q", got)
	}
	if n := must[int64](t)(c.DeleteAll(ctx, "/t", client.DeleteAllOptions{})); n != int64(len(paths)) {
		t.Errorf("deleted %d of %d", n, len(paths))
	}
	if _, err := c.DeleteAll(ctx, "/t", client.DeleteAllOptions{}); !errors.Is(err, zk.ErrNoNode) {
		t.Errorf("again: %v", err)
	}
}

func TestWalkObeysACLs(t *testing.T) {
	t.Parallel()
	e, c := smallReplies(t, client.Options{})
	createAll(t, c, []string{"/t", "/t/a", "/t/a/b", "/t/a/b/secret", "/t/a/b/secret/x"}, 10)
	must[zk.Stat](t)(c.SetACL(t.Context(), "/t/a/b/secret", []zk.ACL{{Perms: zk.PermDelete, ID: zk.WorldAnyone}}, client.AnyVersion))
	var got []string
	check(t, e.Client(e.Members[0], client.Options{}).Walk(t.Context(), "/t", client.WalkOptions{Depth: 1}, func(e client.Entry) error {
		got = append(got, fmt.Sprint(e.Path, " ", e.Denied, e.Nodes, e.Bytes))
		return nil
	}))
	if !slices.Equal(got, []string{"/t/a/b/secret true 1 0", "/t/a false 3 6", "/t false 4 9"}) {
		t.Errorf("visited %q", got)
	}
	if _, err := c.DeleteAll(t.Context(), "/t", client.DeleteAllOptions{}); !errors.Is(err, zk.ErrNoAuth) {
		t.Errorf("DeleteAll: %v", err)
	}
}

// TestDeleteAllWhileChanging: others delete and create nodes meanwhile, and the connection is lost.
func TestDeleteAllWhileChanging(t *testing.T) {
	t.Parallel()
	e, other := smallReplies(t, client.Options{})
	var board switchboard
	board.moveTo(e.Members[0].Addr)
	c := e.Client(e.Members[0], client.Options{Dial: board.Dial})
	paths := childPaths("/d", 300)
	createAll(t, other, append([]string{"/d"}, paths...), 20)
	calls := 0
	_, err := c.DeleteAll(t.Context(), "/d", client.DeleteAllOptions{BatchSize: 10, Progress: func(int64) {
		switch calls++; calls {
		case 2:
			board.moveTo(e.Members[0].Addr)
		case 12:
			for _, path := range paths[:30] {
				_ = other.Delete(t.Context(), path, client.AnyVersion)
			}
			createAll(t, other, []string{"/d/new", "/d/new/er"}, 2)
		}
	}})
	check(t, err)
	if _, there, _ := other.Exists(t.Context(), "/d"); there || calls < 12 {
		t.Errorf("exists %v after %d transactions", there, calls)
	}
}

// History records the data of each deleted node, so a transaction must not delete too much of it.
func TestDeleteAllBoundsData(t *testing.T) {
	t.Parallel()
	e := servertest.Start(t, servertest.Options{})
	ctx, c := t.Context(), e.Client(e.Members[0], client.Options{})
	for _, path := range append([]string{"/d"}, childPaths("/d", 9)...) {
		must[string](t)(c.Create(ctx, path, make([]byte, 1_000_000), client.CreateOptions{}))
	}
	var counts []int64
	must[int64](t)(c.DeleteAll(ctx, "/d", client.DeleteAllOptions{Progress: func(n int64) { counts = append(counts, n) }}))
	if !slices.Equal(counts, []int64{4, 8, 10}) {
		t.Errorf("deleted after each transaction: %v", counts)
	}
}

// A server hangs up on a request above its jute.maxbuffer.
func TestLargeTreeWithSmallRequests(t *testing.T) {
	for _, maxFrame := range []int{16384, 1024} {
		t.Run(fmt.Sprint(maxFrame), func(t *testing.T) {
			t.Parallel()
			e := servertest.Start(t, servertest.Options{Config: func(c *server.Config) { c.MaxFrame, c.MaxReplyBytes = maxFrame, 8000 }})
			ctx, c := t.Context(), e.Client(e.Members[0], client.Options{})
			paths := append([]string{"/d"}, childPaths("/d", maxFrame/100)...)
			createAll(t, c, paths, 5)
			visited := 0
			check(t, c.Walk(ctx, "/d", client.WalkOptions{}, func(client.Entry) error { visited++; return nil }))
			if n, err := c.DeleteAll(ctx, "/d", client.DeleteAllOptions{}); err != nil || int(n) != len(paths) || visited != len(paths) {
				t.Errorf("visited %d and deleted %d of %d: %v", visited, n, len(paths), err)
			}
		})
	}
}

func TestRequestTimeout(t *testing.T) {
	bubble(t, client.Options{RequestTimeout: time.Second}, func(ctx context.Context, s *fakezk.Server, c *client.Client) {
		for _, path := range []string{"/d", "/d/a", "/d/a/b"} {
			s.Do(zk.OpCreate, path, "")
		}
		check(t, c.Walk(ctx, "/d", client.WalkOptions{Progress: func(int64) { time.Sleep(time.Second) }}, func(client.Entry) error { return nil }))
		s.Hook(func(r fakezk.Request) (v fakezk.Verdict) {
			if r.Op == zk.OpMulti {
				v.Fate = fakezk.Silent
			}
			return v
		})
		start := time.Now()
		if _, err := c.DeleteAll(ctx, "/d", client.DeleteAllOptions{}); !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != time.Second {
			t.Errorf("after %v: %v", time.Since(start), err)
		}
	})
}

// TestRefusedListingIsLogged: a client without paging is disconnected, and the log says where and what to do.
func TestRefusedListingIsLogged(t *testing.T) {
	t.Parallel()
	lines := make(logLines, 100)
	e := servertest.Start(t, servertest.Options{Config: func(c *server.Config) {
		c.MaxReplyBytes, c.Log = 8000, slog.New(slog.NewTextHandler(lines, &slog.HandlerOptions{Level: slog.LevelWarn}))
	}})
	c := e.Client(e.Members[0], client.Options{})
	createAll(t, c, append([]string{"/d"}, childPaths("/d", 100)...), 101)
	if _, err := c.MultiRead(t.Context(), new(client.Reads).Children("/d")); !errors.Is(err, zk.ErrConnectionLoss) {
		t.Fatal(err)
	}
	for len(lines) > 0 {
		if line := <-lines; strings.Contains(line, "path=/d children=100") && strings.Contains(line, "deleteall") {
			return
		}
	}
	t.Error("no line names the znode")
}

type logLines chan string

func (l logLines) Write(b []byte) (int, error) {
	select {
	case l <- string(b):
	default:
	}
	return len(b), nil
}
