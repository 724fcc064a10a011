package locks

import (
	"testing"
	"time"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// plot is a tree whose changes are noted. Nothing happens until a test calls look.
type plot struct {
	t    *testing.T
	tree *tree.Tree
	l    *Locks
	now  time.Time // of the tree's next change

	paths []string // that have changed since the last look
	all   bool
}

func newPlot(t *testing.T) *plot {
	p := &plot{t: t, tree: tree.New(tree.Options{}), l: New(), now: time.Now().Add(-time.Hour).Truncate(time.Millisecond)}
	for id := range int64(3) {
		p.tree.Apply(p.env(), &tree.Command{Kind: tree.KindCreateSession, Session: id + 1, Timeout: 4000}, new(tree.Result))
	}
	return p
}

func (p *plot) env() tree.Env { return tree.Env{TimeMs: p.now.UnixMilli()} }

func (p *plot) Read(f func(*tree.Tree)) { f(p.tree) }

// create makes a node of a session; 0: one that stays.
func (p *plot) create(path string, session int64) {
	p.t.Helper()
	op := tree.Op{Code: zk.OpCreate, Path: path, ACL: zk.OpenACL()}
	if session != 0 {
		op.Mode = zk.ModeEphemeral
	}
	p.apply(op, max(1, session))
}

func (p *plot) delete(path string) {
	p.t.Helper()
	p.apply(tree.Op{Code: zk.OpDelete, Path: path, Version: -1}, 1)
}

func (p *plot) apply(op tree.Op, session int64) {
	p.t.Helper()
	var res tree.Result
	if p.tree.Apply(p.env(), &tree.Command{Kind: tree.KindWrite, Session: session, Ops: []tree.Op{op}}, &res); res.Code != zk.OK {
		p.t.Fatalf("%s: %v", op.Path, res.Code)
	}
	p.changed(op.Path)
}

func (p *plot) changed(path string) {
	if at, matters := whose(path); matters {
		p.paths = append(p.paths, at)
	}
}

// look has the locks looked at, and is what they then know of a path.
func (p *plot) look(path string) (h Held, known bool) {
	p.l.refresh(p, p.paths, p.all)
	p.paths, p.all = nil, false
	loaded, full := p.l.Each(func(at string, _ *Held) { known = known || at == path })
	if !loaded || full {
		p.t.Errorf("loaded: %v, full: %v", loaded, full)
	}
	return p.l.At(path), known
}

// TestQueue follows a lock through its life: since when somebody holds it is when he got it, not when he began to wait.
func TestQueue(t *testing.T) {
	p := newPlot(t)
	p.all = true
	if _, known := p.look("/lock"); known {
		t.Error("a lock without nodes")
	}
	p.create("/lock", 0)
	p.create("/lock/a-lock-0000000001", 1)
	made := p.now
	h, _ := p.look("/lock")
	if h.Session != 1 || h.Head != "a-lock-0000000001" || h.Waiting != 0 || h.Together != 1 || !h.Certain || !h.Since.Equal(made) {
		t.Errorf("taken at %v: %+v", made, h)
	}
	p.now = p.now.Add(time.Minute)
	p.create("/lock/b-lock-0000000002", 2)
	p.create("/lock/c-lock-0000000003", 3)
	if h, _ = p.look("/lock"); h.Session != 1 || h.Waiting != 2 || !h.Since.Equal(made) {
		t.Errorf("with two in line: %+v", h)
	}
	before := time.Now()
	p.delete("/lock/a-lock-0000000001")
	if h, _ = p.look("/lock"); h.Session != 2 || h.Waiting != 1 || !h.Certain || h.Since.Before(before) || h.Since.After(time.Now()) {
		t.Errorf("handed over at %v: %+v", before, h)
	}
	since := h.Since
	p.delete("/lock/c-lock-0000000003") // gives up
	if h, _ = p.look("/lock"); h.Session != 2 || h.Waiting != 0 || !h.Since.Equal(since) {
		t.Errorf("with nobody in line any more: %+v, since %v", h, since)
	}
	p.delete("/lock/b-lock-0000000002")
	if h, known := p.look("/lock"); known {
		t.Errorf("at the end: %+v", h)
	}
}

// TestQueuesAnew: after a restore everything may be another, and what is held is found by the sessions' nodes.
func TestQueuesAnew(t *testing.T) {
	p := newPlot(t)
	p.all = true
	for _, path := range []string{"/one", "/two", "/old", "/plain"} {
		p.create(path, 0)
	}
	p.create("/old/x-lock-0000000001", 1)
	p.create("/controller", 1)
	if h, known := p.look("/controller"); !known || h.Office == "" || h.Session != 1 || !h.Certain || !h.Since.Equal(p.now) {
		t.Errorf("an office: %+v", h)
	}
	other := newPlot(t) // the state that is restored
	for _, path := range []string{"/one", "/two", "/plain"} {
		other.create(path, 0)
	}
	other.create("/one/x-lock-0000000001", 2)
	other.create("/one/y-lock-0000000002", 1)
	other.create("/two/x-latch-0000000001", 3)
	other.create("/plain/node", 3)
	p.tree = other.tree
	p.all = true
	if h, _ := p.look("/one"); h.Session != 2 || h.Waiting != 1 || h.Certain || !h.Since.Equal(other.now) {
		t.Errorf("a lock that was held before: %+v", h)
	}
	n := 0
	if p.l.Each(func(string, *Held) { n++ }); n != 2 || p.l.At("/two").Session != 3 {
		t.Errorf("after the restore %d are known, /two as %+v", n, p.l.At("/two"))
	}
	p.delete("/one/x-lock-0000000001")
	if h, _ := p.look("/one"); h.Session != 1 || !h.Certain {
		t.Errorf("the next one: %+v", h)
	}
}

// TestOtherChanges: writes that are about no lock are not looked at.
func TestOtherChanges(t *testing.T) {
	for _, path := range []string{"/", "/a", "/a/b", "/app/config", "/app/leader-of-men", "/lock"} {
		if at, matters := whose(path); matters {
			t.Errorf("%s is about %s", path, at)
		}
	}
}
