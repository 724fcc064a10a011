package tree_test

import (
	"bytes"
	"testing"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

const (
	hourMs = 3600_000
	yearMs = 365 * 24 * hourMs
)

// clocked is a tree with a leader's clock. It is restored from its snapshot after every command.
type clocked struct {
	t            *testing.T
	tree         *tree.Tree
	nowMs, logMs int64
}

func newClocked(t *testing.T) *clocked {
	return &clocked{t: t, tree: tree.New(tree.Options{}), nowMs: 50 * yearMs}
}

func (c *clocked) apply(cmd tree.Command) {
	c.logMs = max(c.logMs, c.nowMs)
	c.tree.Apply(tree.Env{TimeMs: c.logMs, ClockMs: c.nowMs}, &cmd, new(tree.Result))
	var b bytes.Buffer
	_, _ = c.tree.View().WriteTo(&b)
	if err := c.tree.Restore(&b); err != nil {
		c.t.Fatal(err)
	}
}

func (c *clocked) raise() { c.apply(tree.Command{Kind: tree.KindLevel, Level: tree.LevelClock}) }

// create makes a node with a TTL of an hour, and returns its mtime.
func (c *clocked) create(path string) int64 {
	op := tree.Op{Code: zk.OpCreateTTL, Path: path, Mode: zk.ModeTTL, TTL: hourMs, ACL: zk.OpenACL()}
	c.apply(tree.Command{Kind: tree.KindWrite, Session: 1, Local: true, Ops: []tree.Op{op}})
	stat, _ := c.tree.Exists(path, nil)
	return stat.Mtime
}

// after moves the clock, reaps as a leader does, and checks whether a node exists.
func (c *clocked) after(ms int64, path string, want bool) {
	c.t.Helper()
	c.nowMs += ms
	for _, p := range c.tree.Reapable(c.nowMs, 10) {
		c.apply(tree.Command{Kind: tree.KindReap, Ops: []tree.Op{{Code: zk.OpDeleteContainer, Path: p}}})
	}
	if _, code := c.tree.Exists(path, nil); (code == zk.OK) != want {
		c.t.Fatalf("%s: %v, want it to exist: %v", path, code, want)
	}
}

func TestLevelClockCorrectsStampsAndTTLs(t *testing.T) {
	c := newClocked(t)
	c.nowMs += yearMs
	c.create("/ahead")
	c.nowMs -= yearMs
	if got := c.create("/frozen"); got != c.logMs {
		t.Errorf("below the level, mtime is %d, want the log's time %d", got, c.logMs)
	}
	c.raise()
	c.after(0, "/ahead", true) // an idle tree starts counting here
	c.after(hourMs, "/ahead", true)
	if got := c.create("/new"); got != c.nowMs {
		t.Errorf("mtime is %d, want the clock's %d", got, c.nowMs)
	}
	c.after(1, "/ahead", false)
	c.after(0, "/frozen", false)
	c.after(hourMs-1, "/new", true)
	c.after(1, "/new", false)

	c.nowMs += yearMs
	c.create("/again")
	c.after(-yearMs, "/again", true)
	c.after(hourMs, "/again", true)
	c.after(1, "/again", false)
}

func TestClockBehindDeletesNothingEarly(t *testing.T) {
	c := newClocked(t)
	c.raise()
	c.create("/n")
	c.after(-yearMs, "/n", true)
	c.after(yearMs+hourMs, "/n", true)
	c.after(1, "/n", false)
}

func TestRestoredTreeCountsFutureTTLsAnew(t *testing.T) {
	c := newClocked(t)
	c.raise()
	c.nowMs += yearMs
	c.create("/n")
	c.after(-yearMs, "/n", true)
	tree.BeginHistory(c.tree, 0)
	c.after(2*hourMs, "/n", true)
	c.after(hourMs+1, "/n", false)
}

func TestStagedBytesFromTheFutureAreForgotten(t *testing.T) {
	c := newClocked(t)
	c.raise()
	empty := c.tree.Digest()
	c.nowMs += yearMs
	c.apply(tree.Command{Kind: tree.KindStage, Stage: 1, Data: []byte("x")})
	for _, step := range []int64{-yearMs, hourMs} {
		if c.tree.Digest() == empty {
			t.Fatal("forgotten early")
		}
		c.nowMs += step
		c.apply(tree.Command{Kind: tree.KindSync})
	}
	if c.tree.Digest() != empty {
		t.Error("not forgotten")
	}
}
