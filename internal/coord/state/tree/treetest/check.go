package treetest

import (
	"fmt"
	"path"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

var superUser = []zk.ID{{Scheme: tree.SchemeSuper}}

// Check says whether what a tree tells its readers is consistent: every listed child is found, and the numbers of
// children, the sessions' ephemeral nodes and the totals agree with the nodes. Nobody may write meanwhile.
func Check(t *tree.Tree) error {
	c := census{tree: t, owners: make(map[string]int64)}
	if err := c.visit(zk.Root); err != nil {
		return err
	}
	if c.nodes != t.NodeCount() || len(c.owners) != t.EphemeralCount() {
		return fmt.Errorf("%d nodes are listed, %d of them ephemeral, but %d and %d counted",
			c.nodes, len(c.owners), t.NodeCount(), t.EphemeralCount())
	}
	return c.checkSessions()
}

// census is what a walk from the root has met.
type census struct {
	tree   *tree.Tree
	nodes  int
	owners map[string]int64 // the sessions of ephemeral nodes, by path
}

// visit counts a subtree.
func (c *census) visit(top string) error {
	c.nodes++
	if c.nodes > c.tree.NodeCount() {
		return fmt.Errorf("more nodes are listed than the %d counted", c.tree.NodeCount())
	}
	var names []string
	stat, code := c.tree.Children(top, superUser, func(name []byte) bool {
		names = append(names, string(name))
		return len(names) < c.tree.NodeCount() // a list may be circular
	})
	if code != zk.OK {
		return fmt.Errorf("%q is listed, but: %w", top, code)
	}
	if len(names) != int(stat.NumChildren) {
		return fmt.Errorf("%q: %d children are listed, but %d counted", top, len(names), stat.NumChildren)
	}
	if stat.EphemeralOwner != 0 {
		c.owners[top] = stat.EphemeralOwner
	}
	for _, name := range names {
		if err := c.visit(path.Join(top, name)); err != nil {
			return err
		}
	}
	return nil
}

// checkSessions compares the sessions and their lists with the ephemeral nodes, which it uses up.
func (c *census) checkSessions() (err error) {
	sessions := 0
	for s := range c.tree.Sessions {
		sessions++
		if found, _ := c.tree.Session(s.ID); found != s {
			return fmt.Errorf("session %#x is listed as %+v, but found as %+v", s.ID, s, found)
		}
		c.tree.Ephemerals(s.ID, "", func(path string) bool {
			if c.owners[path] != s.ID {
				err = fmt.Errorf("session %#x lists %q twice, or does not own it", s.ID, path)
			}
			delete(c.owners, path)
			return err == nil
		})
		if err != nil {
			return err
		}
	}
	if sessions != c.tree.SessionCount() {
		return fmt.Errorf("%d sessions are listed, but %d counted", sessions, c.tree.SessionCount())
	}
	if len(c.owners) > 0 {
		return fmt.Errorf("no session lists these ephemeral nodes: %v", c.owners)
	}
	return nil
}
