package history

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/zk"
)

// copier plans copies below UndoOptions.Into of the deleted znodes that can't be put back in place.
type copier struct {
	plan   *Plan
	trails *trails
	made   map[string]*change.Node // what was created there since the undo's point
	wanted map[string]*change.Node
	aclNow func(path string) []zk.ACL // see Client.presentACL
}

// checkInto refuses a place for copies that the undo itself would change.
func checkInto(o UndoOptions) error {
	if o.Into == "" {
		return nil
	}
	if err := zk.ValidatePath(o.Into); err != nil {
		return err
	}
	if change.Within(o.Path, o.Into) {
		return fmt.Errorf("%w: copies can't go to %s, which contains %s; choose a new path beside it", zk.ErrBadArguments, o.Into, o.Path)
	}
	return nil
}

// newCopier returns nil without UndoOptions.Into.
func (c *Client) newCopier(ctx context.Context, p *Plan, t *trails) (*copier, error) {
	if p.Options.Into == "" {
		return nil, nil
	}
	cp := &copier{plan: p, trails: t, made: map[string]*change.Node{}, wanted: map[string]*change.Node{}}
	cp.aclNow = func(path string) []zk.ACL { return c.presentACL(ctx, path) }
	creates := change.Filter{Path: p.Options.Into, Scope: change.ScopeSubtree, Op: change.OpCreate}
	_, err := c.scan(ctx, creates, p.To, p.Through, func(_ *change.Transaction, ch *change.Change) error {
		cp.made[ch.Path] = ch.After
		return t.held.add(nodeOverhead + len(ch.Path) + dataBytes(ch.After))
	})
	return cp, err
}

func isCopyable(n *change.Node) bool { return !n.Withheld && !n.Excluded && !n.ACLMasked }

// add plans a copy of n, which was at path, and returns where it is. The name of a displaced znode gets its czxid.
func (cp *copier) add(path string, n *change.Node, displaced bool) string {
	o := cp.plan.Options
	to := o.Into + strings.TrimPrefix(path, strings.TrimSuffix(o.Path, "/"))
	if displaced {
		if to == o.Into { // nothing is created beside it
			to += "/"
		}
		to += fmt.Sprintf("~%#x", n.Stat.Czxid)
	}
	step := Step{Action: change.ActionCreate, Path: to, Target: n}
	if made := cp.made[to]; made == nil || !sameData(made, n) || made.Stat.Ctime != n.Stat.Ctime && !o.Plain && !step.isLarge() {
		copied := *n
		copied.Kind, copied.TTLMs = change.Persistent, 0 // it stays until somebody has looked at it
		cp.wanted[to] = &copied
		if last, differs := cp.trails.lastACLs[n]; differs {
			cp.trails.lastACLs[&copied] = last
		}
	}
	return to
}

// steps create the copies, and the znodes above them. Those get the ACLs of their originals.
func (cp *copier) steps() (steps []Step) {
	o := cp.plan.Options
	cp.plan.scaffolding = map[string]bool{}
	for _, path := range slices.SortedFunc(maps.Keys(cp.wanted), comparePaths) {
		for below := cp.wanted[path]; path != o.Into && change.Within(path, o.Into); below = cp.wanted[path] {
			if path = zk.Parent(path); cp.wanted[path] == nil {
				cp.wanted[path], cp.plan.scaffolding[path] = &change.Node{Kind: change.Persistent, ACL: cp.aclOf(path)}, true
				cp.wanted[path].Stat.Ctime = below.Stat.Ctime
			}
			cp.wanted[path].Sequence = max(cp.wanted[path].Sequence, 1) // which gets it an interim ACL
		}
	}
	for _, path := range slices.SortedFunc(maps.Keys(cp.wanted), comparePaths) {
		steps = append(steps, Step{change.ActionCreate, path, nil, cp.wanted[path]})
	}
	return steps
}

func (cp *copier) aclOf(path string) []zk.ACL {
	o := cp.plan.Options
	original := cmp.Or(strings.TrimSuffix(o.Path, "/")+strings.TrimPrefix(path, o.Into), zk.Root)
	if tr := cp.trails.byPath[original]; tr != nil && tr.target != nil && !tr.target.Withheld && !tr.target.ACLMasked {
		return tr.target.ACL
	}
	return cp.aclNow(original)
}

// presentACL returns a znode's ACL, in which masked passwords match nobody. If that can't be read, it returns one for the
// caller alone.
func (c *Client) presentACL(ctx context.Context, path string) []zk.ACL {
	var n change.Node
	err := c.failover(ctx, func(s server) error {
		return c.sendJSON(ctx, s, request{path: historywire.PathACL, values: url.Values{"path": {path}}}, &n)
	})
	if err != nil || n.Withheld {
		return []zk.ACL{{Perms: zk.PermAll, ID: zk.ID{Scheme: "auth"}}}
	}
	return n.ACL
}
