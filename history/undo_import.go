package history

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"gopherwood/client"
	"gopherwood/history/change"
	"gopherwood/zk"
)

// PlanImport is PlanUndo toward a copy, which it places at o.Path, instead of toward an earlier point. It ignores o.To,
// o.Session and o.Into, and takes over the nodes of the copy. conn is a session of the same ensemble, without a chroot.
//
// As far as the history reaches, the plan accounts for the znodes that were deleted there: their counters and versions
// do not fall, and ACLs that differ from their last ones are in Plan.Access.
func (c *Client) PlanImport(ctx context.Context, conn *client.Client, from *Subtree, o UndoOptions) (*Plan, error) {
	o.To, o.Session, o.Into = change.Moment{}, 0, ""
	if err := c.checkPlace(ctx, conn, o.Path); err != nil {
		return nil, err
	}
	window, err := c.WindowOf(ctx, change.Filter{Path: o.Path, Scope: change.ScopeSubtree})
	if err != nil {
		return nil, err
	}
	live, err := readLive(ctx, conn, o.Path, c.newBudget())
	if err != nil {
		return nil, err
	}
	if err := checkZxid(o.Through, live.after); err != nil {
		return nil, err
	}
	t := importTrails(from, live, o, c.newBudget())
	deletes := change.Filter{Path: o.Path, Scope: change.ScopeSubtree, Op: change.OpDelete}
	_, err = c.scan(ctx, deletes, window.After, live.after, func(_ *change.Transaction, ch *change.Change) error {
		tr := t.byPath[ch.Path]
		if tr == nil || tr.current != nil {
			return nil
		}
		defer tr.move(ch)
		return t.noteLastACL(tr, ch)
	})
	if err == nil && o.Through != 0 {
		all := change.Filter{Path: o.Path, Scope: change.ScopeSubtree}
		_, err = c.scan(ctx, all, o.Through, Latest, func(tx *change.Transaction, ch *change.Change) error {
			if tr := t.byPath[ch.Path]; tr != nil {
				t.noteLate(tr, tx, ch)
			}
			return nil
		})
	}
	if err != nil {
		return nil, err
	}
	p := &Plan{Options: o, Ensemble: c.pinned(), To: live.after, Through: live.after, Selected: len(t.byPath)}
	return c.finishPlan(ctx, p, t, nil)
}

// checkPlace fails unless a subtree can be put at a path.
func (c *Client) checkPlace(ctx context.Context, conn *client.Client, path string) error {
	if err := errors.Join(zk.ValidatePath(path), c.checkConn(ctx, conn)); err != nil || path == zk.Root {
		return err
	}
	if change.Within(path, reservedPath) {
		return fmt.Errorf("%w: %s belongs to the servers", zk.ErrBadArguments, reservedPath)
	}
	if _, exists, err := conn.Exists(ctx, zk.Parent(path)); err == nil && !exists {
		return fmt.Errorf("%w; create it first", &client.Error{Op: "import", Path: zk.Parent(path), Cause: zk.ErrNoNode})
	}
	return nil
}

// importTrails pairs the znodes of a copy with those that are in their places.
func importTrails(from, live *Subtree, o UndoOptions, held budget) *trails {
	t := &trails{options: o, byPath: map[string]*trail{}, held: held, lastACLs: map[*change.Node][]zk.ACL{}}
	for path, n := range from.Nodes {
		path = rebase(path, from.Path, o.Path)
		t.byPath[path] = &trail{
			path: path, selected: true, target: n, sequence: n.Sequence,
			version: n.Stat.Version, aversion: n.Stat.Aversion, keepsVersion: true, keepsAversion: true,
		}
	}
	for path, n := range live.Nodes {
		tr := t.byPath[path]
		if tr == nil {
			tr = &trail{path: path, selected: true}
			t.byPath[path] = tr
		}
		tr.current, tr.counter, tr.sequence = n, n.Sequence, higher(tr.sequence, n.Sequence)
		tr.aclAsCreated = tr.target != nil && n.Stat.Ctime == tr.target.Stat.Ctime
	}
	maps.DeleteFunc(t.byPath, func(path string, _ *trail) bool { return change.Within(path, reservedPath) })
	return t
}
