package history_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"gopherwood/client"
	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

func TestViewNeverShowsTodaysValue(t *testing.T) {
	t.Parallel()
	r := start(t, 1, func(c *server.Config) { c.HistoryExclude = []string{"/app/excluded"} })
	ctx := t.Context()
	alice, asAlice := r.login("alice")
	r.make("/app", "/app/excluded", "/app/excluded/acl", "/app/sealed", "/dir", "/dir/child")
	r.Create(alice, "/dir/unseen", "", zk.ModePersistent, own(zk.PermAll))
	r.Create(alice, "/app/opened", "secret", zk.ModePersistent, own(zk.PermAll))
	zxid := r.now()
	r.set("/app/excluded", "new")
	r.setACL(alice, "/app/excluded/acl", anyone(zk.PermAll))
	r.setACL(alice, "/app/sealed", own(zk.PermAll))
	r.setACL(alice, "/app/opened", anyone(zk.PermAll))
	r.set("/app/opened", "public")
	r.setACL(alice, "/dir", own(zk.PermAll)) // a child goes while the reader may not list it
	r.deleteAll(alice, "/dir/unseen")
	r.setACL(alice, "/dir", anyone(zk.PermAll))

	v, err := r.client(history.Options{}).At(ctx, r.conn, at(zxid))
	r.check(err)
	want := map[string]error{"/app": nil, "/app/excluded": history.ErrExcluded, "/app/excluded/acl": nil,
		"/app/opened": history.ErrWithheld, "/app/sealed": history.ErrWithheld}
	entries, err := v.Subtree(ctx, "/app")
	if err != nil || len(entries) != len(want) {
		t.Fatalf("got %+v, %v", entries, err)
	}
	for _, e := range entries {
		data, _, err := v.Get(ctx, e.Path)
		wantError(t, err, want[e.Path])
		wantError(t, e.Err, want[e.Path])
		if string(data) != string(e.Data) || err == nil && string(data) != e.Path || err != nil && data != nil {
			t.Errorf("%s has %q and %q", e.Path, data, e.Data)
		}
	}
	if stat, err := v.Stat(ctx, "/app/excluded"); err != nil || stat.Version != 0 || stat.NumChildren != 1 {
		t.Errorf("got %+v, %v", stat, err)
	}
	_, _, err = v.Children(ctx, "/dir")
	wantError(t, err, history.ErrWithheld)
	_, err = v.Describe(ctx, "/dir")
	wantError(t, err, history.ErrWithheld)
	if entries, err = v.Describe(ctx, "/app"); err != nil || len(entries) != 3 {
		t.Fatalf("got %+v, %v", entries, err)
	}
	for i, want := range []error{nil, history.ErrWithheld, history.ErrWithheld} { // excluded, opened, sealed
		wantError(t, entries[i].Err, want)
	}

	v, err = asAlice.At(ctx, alice, at(zxid))
	r.check(err)
	if data, _, err := v.Get(ctx, "/app/opened"); string(data) != "secret" {
		t.Errorf("got %q, %v", data, err)
	}
}

// metered counts the bytes that a connection receives.
type metered struct {
	net.Conn
	received *atomic.Int64
}

func (m metered) Read(b []byte) (int, error) {
	n, err := m.Conn.Read(b)
	m.received.Add(int64(n))
	return n, err
}

func TestDescribeReadsOneLevelWithoutData(t *testing.T) {
	t.Parallel()
	r := start(t, 1)
	const large = 20_000
	r.make("/app")
	r.Create(r.conn, "/app/child", string(make([]byte, large)), zk.ModePersistent)
	r.make(fmt.Sprintf("/app/child/%0*d", large, 0))
	var received atomic.Int64
	o := patient
	o.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		return metered{conn, &received}, err
	}
	v, err := r.client(history.Options{}).At(t.Context(), r.Client(r.Members[0], o), at(r.now()))
	r.check(err)
	entries, err := v.Describe(t.Context(), "/app")
	if err != nil || len(entries) != 1 || entries[0].Stat.DataLength != large || received.Load() >= large {
		t.Errorf("%d entries from %d bytes: %v", len(entries), received.Load(), err)
	}
}

func TestAt(t *testing.T) {
	t.Parallel()
	r := start(t, 1)
	ctx, h := t.Context(), r.client(history.Options{})
	r.make("/app")
	then := time.UnixMilli(r.tree(r.conn, "/app")["/app"].Stat.Mtime)
	poll.Until(r.t, "the clock has moved on", func() bool {
		r.set("/app", "new")
		return r.tree(r.conn, "/app")["/app"].Stat.Mtime > then.UnixMilli()
	})
	v, err := h.At(ctx, r.conn, change.Moment{Time: then, IsTime: true})
	r.check(err)
	if stat, err := v.Stat(ctx, "/app"); err != nil || stat.Mtime != then.UnixMilli() || v.Zxid() != stat.Mzxid {
		t.Errorf("at %#x: %+v, %v", v.Zxid(), stat, err)
	}

	for _, future := range []change.Moment{at(r.now() + 1), {Time: time.Now().Add(time.Hour), IsTime: true}} {
		_, err := h.At(ctx, r.conn, future)
		wantError(t, err, history.ErrFuture)
	}
	jailed, err := client.Connect(ctx, r.Members[0].Addr+"/app", patient)
	r.check(err)
	defer jailed.Close()
	if _, err := h.At(ctx, jailed, at(1)); err == nil {
		t.Error("a connection with a chroot was accepted")
	}
}

func TestDiff(t *testing.T) {
	t.Parallel()
	r := start(t, 1)
	r.make("/a", "/a/back", "/a/data", "/a/data/deep", "/a/data-2", "/a/gone")
	from := r.now()
	r.set("/a/back", "other")
	r.set("/a/back", "/a/back")
	r.set("/a/data", "new")
	r.set("/a/data/deep", "new")
	r.setACL(r.conn, "/a/data-2", anyone(zk.PermRead))
	r.make("/a/new", "/a/brief")
	r.deleteAll(r.conn, "/a/gone", "/a/brief")
	to := r.now()
	r.set("/a/data", "too late")

	h := r.client(history.Options{})
	diff := func(scope change.Scope, from, to int64) (lines []string) {
		d, err := h.Diff(t.Context(), change.Filter{Path: "/a", Scope: scope}, from, to)
		r.check(err)
		text := func(n *change.Node) string {
			if n == nil {
				return "-"
			}
			return string(n.Data)
		}
		for _, n := range d.Nodes {
			lines = append(lines, fmt.Sprint(n.Path, " ", text(n.Before), " ", text(n.After)))
		}
		return lines
	}
	want := []string{"/a/data /a/data new", "/a/data/deep /a/data/deep new", "/a/data-2 /a/data-2 /a/data-2", "/a/gone /a/gone -", "/a/new - /a/new"}
	if d := cmp.Diff(want, diff(change.ScopeSubtree, from, to)); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff(slices.Delete(want, 1, 2), diff(change.ScopeChildren, from, to)); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff([]string{"/a/data too late new"}, diff(change.ScopeSubtree, history.Latest, to)); d != "" {
		t.Error(d)
	}
}
