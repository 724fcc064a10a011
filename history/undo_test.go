package history_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"gopherwood/client"
	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/coord/server"
	"gopherwood/zk"
)

func (r *rig) plan(h *history.Client, o history.UndoOptions) *history.Plan {
	r.t.Helper()
	p, err := h.PlanUndo(r.t.Context(), o)
	r.check(err)
	return p
}

// apply fails the test unless all steps succeed.
func (r *rig) apply(h *history.Client, p *history.Plan, conn *client.Client) {
	r.t.Helper()
	result, err := h.Apply(r.t.Context(), p, history.ApplyOptions{RaiseLevel: true, WidenAccess: true, Conn: conn})
	if err != nil || result.Done != len(p.Steps) || result.Skipped != len(p.Skipped) || len(result.Failed) > 0 {
		r.t.Fatalf("applying %v: %+v, %v", steps(p), result, err)
	}
}

func (r *rig) undo(h *history.Client, o history.UndoOptions) *history.Plan {
	r.t.Helper()
	p := r.plan(h, o)
	r.apply(h, p, r.conn)
	return p
}

// steps lists what a plan does, and then what it skips.
func steps(p *history.Plan) (lines []string) {
	for _, s := range p.Steps {
		lines = append(lines, s.Action.String()+" "+s.Path)
	}
	for _, s := range p.Skipped {
		lines = append(lines, fmt.Sprintf("skip %s %s", s.Path, s.Reason))
	}
	return lines
}

func wantSteps(t *testing.T, p *history.Plan, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, steps(p)); diff != "" {
		t.Errorf("plan for %+v (-want +got):\n%s", p.Options, diff)
	}
}

func (r *rig) wantTree(conn *client.Client, path string, want map[string]znode) {
	r.t.Helper()
	if diff := cmp.Diff(persistent(want), persistent(r.tree(conn, path))); diff != "" {
		r.t.Errorf("%s (-want +got):\n%s", path, diff)
	}
}

func TestUndoRestoresVersionsAndCounters(t *testing.T) {
	t.Parallel()
	r := start(t, 1)
	h := r.client(history.Options{})
	r.make("/app", "/app/kept", "/app/edited", "/app/queue", "/app/again")
	r.set("/app/kept", "v1")
	for range 3 {
		r.Create(r.conn, "/app/queue/item-", "", zk.ModePersistentSequential)
		r.Create(r.conn, "/app/again/item-", "", zk.ModePersistentSequential)
	}
	r.deleteAll(r.conn, "/app/queue/item-0000000000", "/app/queue/item-0000000002", "/app/again/item-0000000001", "/app/again/item-0000000002")
	to, was := r.now(), r.tree(r.conn, "/app")
	r.set("/app/edited", "later")
	r.deleteAll(r.conn, "/app/kept", "/app/edited", "/app/queue", "/app/again")
	r.make("/app/again")

	p := r.plan(h, history.UndoOptions{Path: "/app", To: at(to)})
	wantSteps(t, p, "setSequence /app/again", "create /app/again/item-0000000000", "create /app/edited", "create /app/kept",
		"create /app/queue", "create /app/queue/item-0000000001")
	if p.Revive != change.ReviveReady {
		t.Errorf("Revive = %q", p.Revive)
	}
	ofLastRelease := *p
	ofLastRelease.Revive = change.ReviveNeedsLevel
	_, err := h.Apply(t.Context(), &ofLastRelease, history.ApplyOptions{})
	wantError(t, err, history.ErrNeedsLevel)
	if r.now() != p.Through {
		t.Error("a refused undo has written")
	}

	r.apply(h, p, nil)
	r.wantTree(r.conn, "/app", was)
	now := r.tree(r.conn, "/app")
	if kept := now["/app/kept"].Stat; kept.Version != 1 || kept.Ctime != was["/app/kept"].Stat.Ctime {
		t.Errorf("/app/kept has %+v", kept)
	}
	if v := now["/app/edited"].Stat.Version; v != 2 {
		t.Errorf("/app/edited has version %d; 0 and 1 are taken", v)
	}
	if next := r.Create(r.conn, "/app/queue/item-", "", zk.ModePersistentSequential); next != "/app/queue/item-0000000003" {
		t.Errorf("the next item is %s", next)
	}
	if next := r.Create(r.conn, "/app/again/item-", "", zk.ModePersistentSequential); next < "/app/again/item-0000000003" {
		t.Errorf("the next item is %s", next)
	}
}

func TestUndoOverwritesOnlyWhenTold(t *testing.T) {
	t.Parallel()
	r := start(t, 1)
	h := r.client(history.Options{})
	r.make("/app", "/app/data", "/app/acl", "/app/raced", "/app/kind")
	r.Create(r.conn, "/app/member", "", zk.ModeEphemeral)
	to := r.now()
	r.set("/app/data", "new")
	r.set("/app/raced", "new")
	r.set("/app/acl", "new")
	r.setACL(r.conn, "/app/acl", anyone(zk.PermRead|zk.PermAdmin)) // the data can be reverted only after this
	r.deleteAll(r.conn, "/app/member", "/app/kind")
	r.Create(r.conn, "/app/kind", "/app/kind", zk.ModeContainer)
	r.make("/app/new", "/app/new/leaf", "/app/locks")
	r.Create(r.conn, "/app/locks/held", "", zk.ModeEphemeral)

	o := history.UndoOptions{Path: "/app", To: at(to)}
	wantSteps(t, r.plan(h, o), "skip /app/acl differs", "skip /app/data differs", "skip /app/kind replaced", "skip /app/locks created",
		"skip /app/locks/held ephemeral", "skip /app/member ephemeral", "skip /app/new created", "skip /app/new/leaf created", "skip /app/raced differs")
	o.Overwrite = true
	p := r.plan(h, o)
	wantSteps(t, p, "setData /app/acl", "setData /app/data", "setData /app/raced", "delete /app/new/leaf", "delete /app/new", "setACL /app/acl",
		"skip /app/kind kind", "skip /app/locks hasChildren", "skip /app/locks/held ephemeral", "skip /app/member ephemeral")

	r.set("/app/raced", "newer")
	var finished int
	result, err := h.Apply(t.Context(), p, history.ApplyOptions{RaiseLevel: true, WidenAccess: true, Progress: func(n, _ int) { finished = n }})
	r.check(err)
	if result.Done != 5 || finished != 6 || len(result.Failed) != 1 || result.Failed[0].Path != "/app/raced" || !errors.Is(result.Failed[0].Err, history.ErrConflict) {
		t.Errorf("got %+v after %d steps", result, finished)
	}
	if now := r.tree(r.conn, "/app"); string(now["/app/raced"].Data) != "newer" || string(now["/app/acl"].Data) != "/app/acl" {
		t.Errorf("got %+v", now)
	}
}

func TestUndoOfOneSession(t *testing.T) {
	t.Parallel()
	r := start(t, 1)
	h, culprit := r.client(history.Options{}), r.Client(r.Members[0], patient)
	r.make("/app", "/app/dir", "/app/dir/a", "/app/other")
	to := r.now()
	r.set("/app/dir/a", "wanted")
	r.deleteAll(culprit, "/app/dir/a")
	r.deleteAll(r.conn, "/app")
	wantSteps(t, r.undo(h, history.UndoOptions{Path: "/app/dir", To: at(to), Session: culprit.SessionID()}), "create /app", "create /app/dir", "create /app/dir/a")
	if data := r.tree(r.conn, "/app")["/app/dir/a"].Data; string(data) != "wanted" {
		t.Errorf("got %q", data)
	}
}

func TestUndoOfOneSessionLeavesOthersDeletes(t *testing.T) {
	t.Parallel()
	r := start(t, 1)
	h, culprit := r.client(history.Options{}), r.Client(r.Members[0], patient)
	r.make("/jobs", "/jobs/again", "/jobs/dir", "/jobs/dir/a", "/jobs/j1")
	to := r.now()
	for _, path := range []string{"/jobs/again", "/jobs/dir", "/jobs/j1"} {
		_, err := culprit.Set(t.Context(), path, nil, client.AnyVersion)
		r.check(err)
	}
	r.deleteAll(culprit, "/jobs/dir/a")
	r.deleteAll(r.conn, "/jobs/again", "/jobs/dir", "/jobs/j1")
	r.Create(r.conn, "/jobs/again", "second", zk.ModePersistent)
	r.deleteAll(culprit, "/jobs/again")
	p := r.undo(h, history.UndoOptions{Path: "/jobs", To: at(to), Session: culprit.SessionID()})
	wantSteps(t, p, "create /jobs/again", "create /jobs/dir", "create /jobs/dir/a", "skip /jobs/j1 otherSession")
	if data := r.tree(r.conn, "/jobs")["/jobs/again"].Data; string(data) != "second" {
		t.Errorf("got %q", data)
	}
}

func TestUndoOfOneSessionLeavesOthersWrites(t *testing.T) {
	t.Parallel()
	r := start(t, 1)
	h, culprit := r.client(history.Options{}), r.Client(r.Members[0], patient)
	r.make("/e", "/e/deleted", "/e/fixed", "/e/replaced", "/e/wrong")
	to := r.now()
	for _, path := range []string{"/e/deleted", "/e/fixed", "/e/wrong"} {
		_, err := culprit.Set(t.Context(), path, []byte("bad"), client.AnyVersion)
		r.check(err)
	}
	r.Create(culprit, "/e/adopted", "bad", zk.ModePersistent)
	r.deleteAll(culprit, "/e/replaced")
	r.Create(r.conn, "/e/replaced", "hotfix", zk.ModePersistent)
	for _, path := range []string{"/e/adopted", "/e/deleted", "/e/fixed"} {
		r.set(path, "hotfix")
	}
	r.deleteAll(culprit, "/e/deleted")
	p := r.undo(h, history.UndoOptions{Path: "/e", To: at(to), Session: culprit.SessionID(), Overwrite: true})
	if want := []string{"/e/adopted", "/e/fixed", "/e/replaced"}; !slices.Equal(lost(p), want) {
		t.Errorf("reported %v, want %v", lost(p), want)
	}
	now := r.tree(r.conn, "/e")
	for _, path := range []string{"/e/adopted", "/e/deleted", "/e/fixed", "/e/replaced"} {
		if data := now[path].Data; string(data) != "hotfix" {
			t.Errorf("%s is %q", path, data)
		}
	}
	if string(now["/e/wrong"].Data) == "bad" {
		t.Error("/e/wrong was not reverted")
	}
}

func lost(p *history.Plan) (paths []string) {
	for _, s := range p.Skipped {
		if s.Lost {
			paths = append(paths, s.Path)
		}
	}
	return paths
}

// TestUndoThrough interrupts a reviewed plan after its first step, and repeats it after other clients' writes.
func TestUndoThrough(t *testing.T) {
	t.Parallel()
	for _, plain := range []bool{false, true} {
		r := start(t, 1)
		h := r.client(history.Options{})
		r.make("/app", "/app/both", "/app/consumed", "/app/gone", "/app/raced", "/app/written")
		o := history.UndoOptions{Path: "/app", To: at(r.now()), Overwrite: true, Plain: plain}
		r.set("/app/both", "bad")
		r.setACL(r.conn, "/app/both", anyone(zk.PermRead|zk.PermWrite|zk.PermAdmin))
		r.set("/app/raced", "bad")
		r.deleteAll(r.conn, "/app/gone")
		r.make("/app/bad")
		reviewed := r.plan(h, o)
		reviewed.Steps = reviewed.Steps[:1]
		r.apply(h, reviewed, r.conn)

		r.set("/app/raced", "good")
		r.set("/app/written", "good")
		r.deleteAll(r.conn, "/app/consumed")
		r.make("/app/good")
		o.Through = reviewed.Through
		p := r.undo(h, o)
		wantSteps(t, p, "create /app/gone", "delete /app/bad", "setACL /app/both",
			"skip /app/consumed later", "skip /app/good later", "skip /app/raced conflict", "skip /app/written later")
		if got := lost(p); !slices.Equal(got, []string{"/app/raced"}) {
			t.Errorf("lost: %v", got)
		}
		o.Through = r.now() + 1
		_, err := h.PlanUndo(t.Context(), o)
		wantError(t, err, history.ErrFuture)
	}
}

func TestUndoLosesNothingThatItWouldNotTouch(t *testing.T) {
	t.Parallel()
	r := start(t, 1, func(c *server.Config) { c.HistoryExclude = []string{"/app/excluded"} })
	h := r.client(history.Options{})
	alice, _ := r.login("alice")
	leaver, _ := r.login("bob")
	r.make("/app", "/app/excluded")
	r.Create(alice, "/app/secret", "s", zk.ModePersistent, own(zk.PermAll))
	r.Create(leaver, "/app/left", "s", zk.ModeEphemeral, own(zk.PermAll))
	o := history.UndoOptions{Path: "/app", To: at(r.now())}
	r.set("/app/excluded", "new")
	r.setACL(alice, "/app/secret", own(zk.PermRead|zk.PermAdmin))
	r.Create(alice, "/app/lock", "s", zk.ModeEphemeral, own(zk.PermAll))
	r.check(leaver.Close())
	if p := r.plan(h, o); len(p.Skipped) != 3 || lost(p) != nil || p.Withheld != 1 || p.WithheldLost != 0 {
		t.Errorf("got %+v", p)
	}
	o.Overwrite = true
	if p := r.plan(h, o); !slices.Equal(lost(p), []string{"/app/excluded", "/app/lock"}) || p.WithheldLost != 1 {
		t.Errorf("got %+v", p)
	}
}

func TestUndoListsWhatItCannotRestore(t *testing.T) {
	t.Parallel()
	r := start(t, 1, func(c *server.Config) { c.HistoryExclude = []string{"/app/excluded"} })
	alice, asAlice := r.login("alice")
	r.make("/app", "/app/excluded", "/app/open")
	r.Create(alice, "/app/secret", "s", zk.ModePersistent, own(zk.PermAll))
	r.Create(alice, "/app/secret/hidden", "s", zk.ModePersistent, own(zk.PermAll))
	r.Create(alice, "/app/masked", "m", zk.ModePersistent, own(zk.PermAll), anyone(zk.PermRead))
	r.Create(alice, "/app/masked/child", "c", zk.ModePersistent)
	to, was := r.now(), r.tree(alice, "/app/secret")
	r.deleteAll(alice, "/app")

	o := history.UndoOptions{Path: "/app", To: at(to)}
	p := r.undo(r.client(history.Options{}), o)
	wantSteps(t, p, "create /app", "create /app/open", "skip /app/excluded excluded", "skip /app/masked aclMasked", "skip /app/masked/child parent",
		"skip /app/secret withheld")
	if p.Withheld != 1 || p.WithheldLost != 1 {
		t.Errorf("got %+v", p)
	}
	wantSteps(t, r.undo(asAlice, o), "create /app/masked", "create /app/masked/child", "create /app/secret", "create /app/secret/hidden",
		"skip /app/excluded excluded")
	r.wantTree(alice, "/app/secret", was)
}

func TestOverwriteDeletesNothingWhosePastIsWithheld(t *testing.T) {
	t.Parallel()
	r := start(t, 1)
	alice, _ := r.login("alice")
	r.Create(alice, "/app", "s", zk.ModePersistent, own(zk.PermAll))
	r.Create(alice, "/app/k", "s", zk.ModePersistent, own(zk.PermAll))
	to := r.now()
	r.deleteAll(alice, "/app")
	r.make("/app", "/app/k")
	p := r.plan(r.client(history.Options{}), history.UndoOptions{Path: "/app", To: at(to), Overwrite: true})
	wantSteps(t, p, "skip /app withheld", "skip /app/k withheld")
}

// TestUndoInterrupted stops an undo after each of its batches, and consumes a restored item before it is repeated.
func TestUndoInterrupted(t *testing.T) {
	t.Parallel()
	for _, plain := range []bool{false, true} {
		r := start(t, 1)
		alice, h := r.login("alice")
		h.SetMaxBatch(1)
		for stopAfter, finished := 1, false; !finished; stopAfter++ {
			root := fmt.Sprintf("/app%d", stopAfter)
			r.make(root, root+"/in")
			r.Create(alice, root+"/in/box", "", zk.ModeContainer)
			item := r.Create(alice, root+"/in/box/item-", "job", zk.ModePersistentSequential)
			r.make(root+"/in/box/z", root+"/in/sealed", root+"/in/sealed/leaf")
			sealed := []string{root, root + "/in/sealed"}
			for _, path := range sealed {
				r.setACL(alice, path, anyone(zk.PermRead|zk.PermDelete))
			}
			o, was := history.UndoOptions{Path: root + "/in", To: at(r.now()), Plain: plain}, r.tree(alice, root)
			r.deleteAll(alice, root)

			ctx, cancel := context.WithCancel(t.Context())
			batches := 0
			_, err := h.Apply(ctx, r.plan(h, o), history.ApplyOptions{RaiseLevel: true, Conn: alice, Progress: func(int, int) {
				if batches++; batches == stopAfter {
					cancel()
				}
			}})
			cancel()
			if finished = err == nil; !finished {
				wantError(t, err, context.Canceled)
			}
			part := r.tree(alice, root)
			if box, ok := part[root+"/in/box"]; ok && len(box.Children) == 0 {
				t.Errorf("batch %d has left the container empty", stopAfter)
			}
			_, consumed := part[item]
			if consumed {
				r.deleteAll(alice, item)
				delete(was, item)
			}
			p := r.plan(h, o)
			r.apply(h, p, alice)
			r.wantTree(alice, root, was)
			if slices.Contains(p.Skipped, history.Skip{Path: item, Reason: history.ReasonConsumed}) != consumed {
				t.Errorf("plain %v, after batch %d: %v", plain, stopAfter, steps(p))
			}
			if o.Overwrite = true; finished {
				wantSteps(t, r.plan(h, o), "create "+item)
				if stopAfter != 8 { // six batches of creates and two of ACLs
					t.Errorf("plain %v: finished with batch %d", plain, stopAfter)
				}
			}
		}
	}
}

// TestUndoWithLostAnswers loses the answer to each batch's first attempt, which takes effect at once, late, or never.
func TestUndoWithLostAnswers(t *testing.T) {
	t.Parallel()
	r := start(t, 3)
	for _, mode := range []string{"applied", "late", "never"} {
		root := "/" + mode
		r.make(root, root+"/a", root+"/b", root+"/sealed", root+"/sealed/leaf")
		r.setACL(r.conn, root+"/sealed", anyone(zk.PermRead|zk.PermDelete))
		to, was := r.now(), r.tree(r.conn, root)
		r.deleteAll(r.conn, root+"/a", root+"/sealed")
		r.set(root+"/b", "new")
		r.make(root + "/new")

		var attempts atomic.Int32
		lose := func(w http.ResponseWriter, req *http.Request, real http.Handler) {
			if !isRevive(req) {
				real.ServeHTTP(w, req)
				return
			}
			var body bytes.Buffer
			_, _ = body.ReadFrom(req.Body) // a short body fails the request
			serve := func(w http.ResponseWriter) {
				again := req.Clone(req.Context())
				again.Body = httptest.NewRequest("POST", "/", bytes.NewReader(body.Bytes())).Body
				real.ServeHTTP(w, again)
			}
			first := attempts.Add(1)%2 == 1 || mode == "applied"
			if mode == "applied" || mode == "late" && !first {
				serve(httptest.NewRecorder())
			}
			if mode == "applied" && strings.Contains(body.String(), "/applied/a") { // it must not return a second time
				if err := errors.Join(r.conn.Sync(req.Context(), zk.Root), r.conn.Delete(req.Context(), "/applied/a", client.AnyVersion)); err != nil {
					t.Error(err)
				}
			}
			if first {
				panic(http.ErrAbortHandler)
			}
			serve(w)
		}
		for _, p := range r.ports {
			p.intercept(lose)
		}
		h := r.client(history.Options{})
		h.SetMaxBatch(3)
		r.undo(h, history.UndoOptions{Path: root, To: at(to), Overwrite: true})
		delete(was, "/applied/a")
		r.wantTree(r.conn, root, was)
	}
}

func TestUndoWhileTheLeaderDies(t *testing.T) {
	t.Parallel()
	r := start(t, 3)
	r.make("/app", "/app/a", "/app/b", "/app/c")
	to, was := r.now(), r.tree(r.conn, "/app")
	r.deleteAll(r.conn, "/app")
	r.check(r.conn.Close())
	h := r.client(history.Options{Timeout: time.Minute})
	h.SetMaxBatch(1)
	var dead *server.Server
	result, err := h.Apply(t.Context(), r.plan(h, history.UndoOptions{Path: "/app", To: at(to)}), history.ApplyOptions{RaiseLevel: true, Progress: func(n, _ int) {
		if n == 2 {
			leader := r.Which("leader")
			dead = leader.Server
			leader.Close()
		}
	}})
	if err != nil || result.Done != 4 || len(result.Failed) > 0 {
		t.Fatalf("got %+v, %v", result, err)
	}
	survivor := r.Members[0]
	if survivor.Server == dead {
		survivor = r.Members[1]
	}
	r.wantTree(r.Client(survivor, patient), "/app", was)
}

// deafConn loses its connection in place of the first answer that names a path.
type deafConn struct {
	net.Conn
	path *atomic.Pointer[string]
}

func (c deafConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if path := c.path.Load(); path != nil && bytes.Contains(b[:n], []byte(*path)) {
		c.path.Store(nil)
		return 0, net.ErrClosed
	}
	return n, err
}

func TestPlainUndo(t *testing.T) {
	t.Parallel()
	r := start(t, 1)
	h := r.client(history.Options{})
	r.make("/app", "/app/queue", "/app/queue/gone", "/app/queue/item", "/app/raced")
	r.deleteAll(r.conn, "/app/queue/gone")
	to := r.now()
	r.deleteAll(r.conn, "/app/queue")
	r.set("/app/raced", "new")
	o := history.UndoOptions{Path: "/app", To: at(to), Plain: true, Overwrite: true}
	p := r.plan(h, o)
	if want := []history.Counter{{Path: "/app/queue", Sequence: 2}}; !slices.Equal(p.LostCounters, want) || p.Revive != change.ReviveReady {
		t.Errorf("got %+v", p)
	}
	if _, err := h.Apply(t.Context(), p, history.ApplyOptions{}); err == nil {
		t.Error("it was applied without a connection")
	}

	r.deleteAll(r.conn, "/app/raced")
	r.make("/app/raced")
	r.set("/app/raced", "the same version of another znode")
	var lost atomic.Pointer[string]
	lost.Store(new("/app/queue"))
	deaf := patient
	deaf.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		return deafConn{conn, &lost}, err
	}
	result, err := h.Apply(t.Context(), p, history.ApplyOptions{Conn: r.Client(r.Members[0], deaf)})
	if err != nil || result.Done != 2 || len(result.Failed) != 1 || !errors.Is(result.Failed[0].Err, history.ErrConflict) {
		t.Errorf("got %+v, %v", result, err)
	}
}

func TestUndoOfALargeValue(t *testing.T) {
	t.Parallel()
	r := start(t, 1, func(c *server.Config) { c.MaxFrame = 2 * change.MaxReviveBytes })
	r.make("/app", "/app/large", "/app/large/gone", "/app/large/leaf")
	r.deleteAll(r.conn, "/app/large/gone")
	large := strings.Repeat("x", change.MaxReviveBytes)
	r.set("/app/large", large)
	to := r.now()
	r.deleteAll(r.conn, "/app")
	p := r.undo(r.client(history.Options{}), history.UndoOptions{Path: "/app", To: at(to)})
	wantSteps(t, p, "create /app", "create /app/large", "setSequence /app/large", "create /app/large/leaf")
	if n := r.tree(r.conn, "/app")["/app/large"]; string(n.Data) != large || counter(n.Stat) < 2 {
		t.Errorf("got %+v", n.Stat)
	}
}

func TestUndoLeavesTheServersOwnData(t *testing.T) {
	t.Parallel()
	r := start(t, 1)
	const quota = "/zookeeper/quota/app"
	r.make("/app", quota)
	r.Create(r.conn, quota+"/zookeeper_limits", "count=10,bytes=-1", zk.ModePersistent)
	r.Create(r.conn, quota+"/zookeeper_stats", "count=0,bytes=0", zk.ModePersistent)
	to := r.now()
	r.make("/app/a")
	r.setACL(r.conn, quota+"/zookeeper_stats", anyone(zk.PermAll))
	wantSteps(t, r.plan(r.client(history.Options{}), history.UndoOptions{Path: zk.Root, To: at(to), Overwrite: true}), "delete /app/a")
}

func TestPlanIsBounded(t *testing.T) {
	t.Parallel()
	r := start(t, 1)
	h := r.client(history.Options{})
	h.SetMaxHeld(1500)
	r.make("/app", "/app/a", "/app/b", "/app/c", "/app/d")
	o := history.UndoOptions{Path: "/app", To: at(r.now())}
	for range 10 { // what came and went takes no memory
		r.deleteAll(r.conn, r.Create(r.conn, "/app/item-", "", zk.ModePersistentSequential))
	}
	wantSteps(t, r.plan(h, o))
	r.deleteAll(r.conn, "/app")
	_, err := h.PlanUndo(t.Context(), o)
	wantError(t, err, history.ErrTooLarge)
}

// BenchmarkUndo plans and applies the undo of a deleteall of 100,000 znodes of 100 bytes, on three servers in this
// process.
func BenchmarkUndo(b *testing.B) {
	const nodes = 100_000
	r := start(b, 3)
	h, ctx := r.client(history.Options{}), b.Context()
	each := func(write func(p *client.Pipeline, path string)) {
		p := r.conn.Pipeline()
		for i := range nodes {
			write(p, fmt.Sprintf("/app/node-%010d", i))
		}
		_, err := p.Sync(ctx, zk.Root).Wait(ctx)
		r.check(err)
	}
	r.make("/app")
	each(func(p *client.Pipeline, path string) {
		p.Create(ctx, path, bytes.Repeat([]byte("x"), 100), client.CreateOptions{})
	})
	var planning time.Duration
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		to := r.now()
		each(func(p *client.Pipeline, path string) { p.Delete(ctx, path, client.AnyVersion) })
		r.deleteAll(r.conn, "/app")
		b.StartTimer()
		began := time.Now()
		p := r.plan(h, history.UndoOptions{Path: "/app", To: at(to)})
		if planning += time.Since(began); len(p.Steps) != nodes+1 {
			b.Fatalf("%d steps", len(p.Steps))
		}
		r.apply(h, p, nil)
	}
	b.ReportMetric(planning.Seconds()/float64(b.N), "plan-s/op")
}
