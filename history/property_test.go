package history_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"gopherwood/client"
	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

var seeds = flag.Uint64("seeds", 2, "how many random workloads TestEveryZxid runs")

const top = "/t"

// workload makes random writes below top, many of which fail.
type workload struct {
	*rig
	mu     sync.Mutex // guards rand while reads trigger writes
	rand   *rand.Rand
	guest  *client.Client // owns the ephemeral nodes
	states map[int64]map[string]znode
}

func (w *workload) path() string {
	path := top
	for range w.rand.IntN(4) {
		path += []string{"/a", "/a-", "/b"}[w.rand.IntN(3)]
	}
	return path
}

func (w *workload) data() []byte {
	return [][]byte{nil, {}, []byte("x"), []byte("y"), {0, 0xff}}[w.rand.IntN(5)]
}

func (w *workload) acl() []zk.ACL {
	return []zk.ACL{anyone(zk.PermAll), {Perms: zk.PermRead, ID: zk.ID{Scheme: "ip", ID: fmt.Sprintf("192.0.2.%d", w.rand.IntN(2))}}}[:1+w.rand.IntN(2)]
}

func (w *workload) options(path string) client.CreateOptions {
	o := client.CreateOptions{ACL: w.acl()}
	if path == top {
		return o
	}
	switch w.rand.IntN(10) {
	case 0:
		o.Mode = zk.ModeEphemeral
	case 1:
		o.Mode = zk.ModePersistentSequential
	case 2, 3:
		o.Mode = zk.ModeContainer
	case 4:
		o.Mode, o.TTL = zk.ModeTTL, time.Hour
	}
	return o
}

// write makes one. A refusal is part of the workload.
func (w *workload) write(ctx context.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch n, path := w.rand.IntN(12), w.path(); {
	case n < 5:
		_, _ = w.guest.Create(ctx, path, w.data(), w.options(path))
	case n < 7:
		_ = w.guest.Delete(ctx, path, client.AnyVersion)
	case n < 8:
		_, _ = w.guest.Set(ctx, path, w.data(), client.AnyVersion)
	case n < 9:
		_, _ = w.guest.SetACL(ctx, path, w.acl(), client.AnyVersion)
	case n < 10:
		_, _ = w.guest.Multi(ctx, new(client.Txn).Delete(path, client.AnyVersion).Create(path, w.data(), w.options(path)))
	default:
		txn := new(client.Txn).Create(path+"/b", w.data(), w.options(path+"/b")).Set(path, w.data(), client.AnyVersion)
		_, _ = w.guest.Multi(ctx, txn.Check(path, []int32{client.AnyVersion, 1000}[w.rand.IntN(2)]))
	}
}

// record notes the state, unless the server changes it meanwhile.
func (w *workload) record() map[string]znode {
	zxid, state := w.now(), w.tree(w.conn, top)
	if w.now() == zxid {
		w.states[zxid] = state
	}
	return state
}

// await waits until the server has deleted path.
func (w *workload) await(path string) {
	poll.Until(w.t, path+" is deleted", func() bool {
		_, exists := w.record()[path]
		return !exists
	})
}

// restoreTop creates top if it is missing.
func (w *workload) restoreTop() {
	if _, exists := w.record()[top]; !exists {
		w.make(top)
		w.record()
	}
}

// endGuest has its session closed or expired, with an ephemeral node in a container, which the server may then reap.
func (w *workload) endGuest(expire, reaping bool) {
	w.restoreTop()
	box := w.Create(w.guest, fmt.Sprint(top, "/box-", expire), "", zk.ModeContainer)
	w.record()
	lock := w.Create(w.guest, box+"/lock", "", zk.ModeEphemeral)
	w.record()
	if expire { // resume it with the shortest timeout, and leave
		brief, err := client.Connect(w.t.Context(), w.Members[0].Addr, client.Options{Session: w.guest.Detach(), SessionTimeout: 20 * time.Millisecond})
		if !errors.Is(err, zk.ErrSessionExpired) {
			w.check(err)
			brief.Detach()
		}
	} else {
		w.check(w.guest.Close())
	}
	if w.await(lock); reaping {
		w.await(box)
	}
	w.guest = w.Client(w.Members[0], patient)
	w.record()
}

// meddler makes a write before some of a session's requests, so that no walk is atomic.
type meddler struct {
	net.Conn
	before func()
}

func (m meddler) Write(b []byte) (int, error) {
	m.before()
	return m.Conn.Write(b)
}

func (w *workload) meddledSession(ctx context.Context) *client.Client {
	o, requests := patient, 0
	o.Dial = func(dialing context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(dialing, network, addr)
		return meddler{conn, func() {
			if requests++; requests%11 == 0 {
				w.write(ctx)
			}
		}}, err
	}
	return w.Client(w.Members[0], o)
}

// TestEveryZxid compares reads as of each zxid with what ordinary reads returned then, and undoes to some of them.
func TestEveryZxid(t *testing.T) {
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			reaping := seed%2 == 1
			r := start(t, 1, func(c *server.Config) {
				c.TickMs, c.MinSessionTimeoutMs, c.MaxSessionTimeoutMs, c.ReapInterval = 10, 20, 40_000, time.Hour
				if reaping {
					c.ReapInterval = time.Millisecond
				}
			})
			w := &workload{rig: r, rand: rand.New(rand.NewPCG(seed, 39)), guest: r.Client(r.Members[0], patient), states: map[int64]map[string]znode{}}
			for round := range 2 {
				w.restoreTop()
				for range 40 {
					w.write(t.Context())
					w.record()
				}
				w.endGuest(round == 0, reaping)
			}
			h := r.client(history.Options{})
			w.checkViews(h)
			if w.check(w.guest.Close()); !reaping { // or restored empty containers would vanish again
				w.checkUndos(h)
			}
		})
	}
}

func (w *workload) checkViews(h *history.Client) {
	ctx := w.t.Context()
	conn := w.meddledSession(ctx)
	defer conn.Close()
	pick := rand.New(rand.NewPCG(uint64(len(w.states)), 0))
	for _, zxid := range slices.Sorted(maps.Keys(w.states)) {
		want := w.states[zxid]
		v, err := h.At(ctx, conn, at(zxid))
		w.check(err)
		entries, err := v.Subtree(ctx, top)
		if len(want) > 0 || !errors.Is(err, zk.ErrNoNode) {
			w.check(err)
		}
		got := make(map[string]znode)
		for _, e := range entries {
			w.check(e.Err)
			got[e.Path] = znode{Data: e.Data, Stat: e.Stat}
		}
		if diff := cmp.Diff(want, got, cmpopts.IgnoreFields(znode{}, "ACL", "Children")); diff != "" {
			w.t.Fatalf("subtree at %#x (-want +got):\n%s", zxid, diff)
		}

		path := []string{top, top + "/a", top + "/b", top + "/a/b", top + "/box-true"}[pick.IntN(5)]
		data, stat, getErr := v.Get(ctx, path)
		names, listStat, listErr := v.Children(ctx, path)
		children, describeErr := v.Describe(ctx, path)
		n, existed := want[path]
		if !existed {
			wantError(w.t, getErr, zk.ErrNoNode)
			wantError(w.t, listErr, zk.ErrNoNode)
			wantError(w.t, describeErr, zk.ErrNoNode)
			continue
		}
		w.check(errors.Join(getErr, listErr, describeErr))
		if !slices.EqualFunc(children, n.Children, func(e history.Entry, name string) bool {
			return e.Path == zk.Join(path, name) && e.Stat == want[e.Path].Stat && e.Err == nil
		}) {
			w.t.Fatalf("children of %s at %#x: got %+v, want those in %+v", path, zxid, children, want)
		}
		if !cmp.Equal(data, n.Data) || stat != n.Stat || listStat != n.Stat || !slices.Equal(names, n.Children) {
			w.t.Fatalf("%s at %#x: got %q, %+v, %+v, %q; want %+v", path, zxid, data, stat, listStat, names, n)
		}
	}
}

// persistent is the data and ACLs of all but the ephemeral nodes.
func persistent(state map[string]znode) map[string]znode {
	kept := make(map[string]znode)
	for path, n := range state {
		if n.Stat.EphemeralOwner == 0 {
			kept[path] = znode{Data: n.Data, ACL: n.ACL}
		}
	}
	return kept
}

func counter(s zk.Stat) int32 { return (s.Cversion + s.NumChildren) / 2 }

func (w *workload) checkUndos(h *history.Client) {
	ctx, zxids := w.t.Context(), slices.Sorted(maps.Keys(w.states))
	for range 8 {
		zxid := zxids[w.rand.IntN(len(zxids))]
		o := history.UndoOptions{Path: top, To: at(zxid), Overwrite: true, Plain: w.rand.IntN(3) == 0}
		before := w.tree(w.conn, top)
		for path, n := range w.states[zxid] { // an undo leaves what has taken an ephemeral node's place
			if _, exists := before[path]; exists && n.Stat.EphemeralOwner != 0 {
				w.deleteAll(w.conn, path)
				before = w.tree(w.conn, top)
			}
		}
		h.SetMaxBatch(1 + w.rand.IntN(8))
		w.undo(h, o)
		after := w.tree(w.conn, top)
		if diff := cmp.Diff(persistent(w.states[zxid]), persistent(after)); diff != "" {
			w.t.Fatalf("after %+v (-want +got):\n%s", o, diff)
		}
		for path, n := range after {
			if then := w.states[zxid][path]; !o.Plain && counter(n.Stat) < max(counter(then.Stat), counter(before[path].Stat)) {
				w.t.Errorf("after %+v: the counter of %s has fallen to %d", o, path, counter(n.Stat))
			}
		}
		if again := w.plan(h, o); len(again.Steps) > 0 {
			w.t.Errorf("after %+v: there is more to do: %v", o, steps(again))
		}
		diff, err := h.Diff(ctx, subtree(top), zxid, history.Latest)
		w.check(err)
		for _, d := range diff.Nodes {
			if d.Before == nil || d.Before.Kind != change.Ephemeral && (d.After == nil || d.After.Kind == d.Before.Kind) {
				w.t.Errorf("after %+v: %s differs", o, d.Path)
			}
		}
	}
}
