package historyserver

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/journal"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// Redact removes from a page, which f has selected, what the identities may not see.
//
// An image needs READ under its own ACL, and under the znode's present one, or its last one if it was deleted. Password
// hashes and authors need ADMIN under both. A change is dropped, and counted, unless the reader has asked for its path,
// or may list all znodes from the one that it has asked for down to the parent, both then and now.
func (h *History) Redact(ctx context.Context, ids []zk.ID, f change.Filter, p *change.Page) error {
	r := redactor{ids: ids, asked: f.Path, past: &h.past}
	r.super = slices.ContainsFunc(ids, func(id zk.ID) bool { return id.Scheme == tree.SchemeSuper })
	if !r.super && len(p.Transactions) > 0 {
		r.lookUp(h.cfg.Store, p.Transactions) // first, so that the journal has all that has led to this state
		h.past.mu.Lock()
		defer h.past.mu.Unlock()
		err := h.past.update(ctx, h.Journal(), p.Ensemble)
		if err == nil {
			err = r.findUnseenDeletions(ctx, h.Journal(), p.Transactions)
		}
		if err != nil {
			return fmt.Errorf("cannot read the earlier ACLs from the history: %w", err)
		}
	}
	kept := p.Transactions[:0]
	for _, t := range p.Transactions {
		selected := len(t.Changes)
		r.transaction(&t)
		p.Withheld += selected - len(t.Changes)
		if len(t.Changes) > 0 || selected == 0 {
			kept = append(kept, t)
		}
	}
	clear(p.Transactions[len(kept):])
	p.Transactions = kept
	return nil
}

// redactor applies one reader's permissions to one page.
type redactor struct {
	ids   []zk.ID
	super bool
	asked string // the path that the reader knows already

	present   map[string]presentZnode // the changed znodes and their ancestors
	protected bool                    // the tree has, or has had, ACLs
	past      *pastACLs
	unseen    map[incarnation]bool // deleted during a gap, so their last ACLs are unknown
}

// presentZnode is a path in today's tree.
type presentZnode struct {
	acl    []zk.ACL
	czxid  int64
	exists bool
}

// incarnation is one of the znodes that a path has had.
type incarnation struct {
	path  string
	czxid int64
}

func incarnationOf(c *change.Change) incarnation {
	return incarnation{c.Path, cmp.Or(c.After, c.Before).Stat.Czxid}
}

// lookUp fills present. It holds the tree's lock for few lookups at a time.
func (r *redactor) lookUp(s *state.Store, transactions []change.Transaction) {
	r.present = map[string]presentZnode{}
	var paths []string
	for i := range transactions {
		for _, c := range transactions[i].Changes {
			for path := c.Path; ; path = zk.Parent(path) {
				if _, listed := r.present[path]; listed {
					break
				}
				r.present[path], paths = presentZnode{}, append(paths, path)
			}
		}
	}
	for chunk := range slices.Chunk(paths, historyLookups) {
		s.Read(func(t *tree.Tree) {
			for _, path := range chunk {
				acl, czxid, exists := tree.ACLOf(t, path)
				r.present[path] = presentZnode{acl, czxid, exists}
			}
		})
	}
	s.Read(func(t *tree.Tree) {
		protection := tree.ProtectionOf(t)
		r.protected = protection.Now || protection.Earlier
	})
}

// findUnseenDeletions fills unseen. Without any sign of ACLs, a znode is taken to have stayed open during a gap.
func (r *redactor) findUnseenDeletions(ctx context.Context, j *journal.Journal, transactions []change.Transaction) error {
	first := transactions[0].Zxid
	if first > r.past.breakAt || !r.protected && r.past.count == 0 {
		return nil
	}
	r.unseen = map[incarnation]bool{}
	paths := map[string]bool{}
	for _, t := range transactions {
		for i := range t.Changes {
			one, now := incarnationOf(&t.Changes[i]), r.present[t.Changes[i].Path]
			if !now.exists || now.czxid != one.czxid {
				r.unseen[one], paths[one.path] = true, true
			}
		}
	}
	if len(paths) == 0 {
		return nil
	}
	return scanChanges(ctx, j, first-1,
		func(op change.Op, path string) bool { return op == change.OpDelete && paths[path] },
		func(_ int64, c *change.Change) { delete(r.unseen, incarnationOf(c)) },
		func(_, _ int64) bool { return len(r.unseen) > 0 })
}

// transaction shows the author to whoever administers one of the nodes.
func (r *redactor) transaction(t *change.Transaction) {
	kept, isAdmin := t.Changes[:0], false
	for _, c := range t.Changes {
		known := r.super || t.Zxid > r.past.floor && !r.unseen[incarnationOf(&c)]
		if c.Path != r.asked && !(known && r.mayFind(&c, t.Zxid)) {
			continue
		}
		administers := known
		for _, n := range [...]*change.Node{c.Before, c.After} {
			switch {
			case n == nil:
			case known:
				administers = r.image(n, c.Path, t.Zxid) && administers
			default:
				*n = change.Node{Withheld: true}
			}
		}
		if c.Path != r.asked && c.Parent == nil && c.Before.Withheld && c.After.Withheld {
			continue // the parent's listing does not show it
		}
		if c.Parent != nil {
			if !known || !r.may(zk.PermRead, incarnation{path: zk.Parent(c.Path)}, t.Zxid, c.Parent.ACL) {
				*c.Parent = change.Parent{}
			}
			c.Parent.ACL = nil
		}
		kept, isAdmin = append(kept, c), isAdmin || administers
	}
	t.Changes = kept
	if !isAdmin && t.Cause != change.CauseReset {
		t.Author = change.Author{Withheld: true}
	}
}

// mayFind reports whether the reader may list the znodes from the one that it has asked for to a change's parent.
func (r *redactor) mayFind(c *change.Change, zxid int64) bool {
	for path := c.Path; !r.super && path != r.asked && path != zk.Root; {
		isParent := path == c.Path
		path = zk.Parent(path)
		var then []zk.ACL // the present ACL, which is checked anyway, unless another one has ended since
		if isParent && c.Parent != nil {
			then = c.Parent.ACL
		} else if ends := r.past.since(path, zxid); len(ends) > 0 {
			then = ends[0].acl
		}
		if !r.may(zk.PermRead, incarnation{path: path}, zxid, then) {
			return false
		}
	}
	return true
}

// image redacts n, and reports whether the reader administers it.
func (r *redactor) image(n *change.Node, path string, zxid int64) (administers bool) {
	znode := incarnation{path, n.Stat.Czxid}
	administers = r.may(zk.PermAdmin, znode, zxid, n.ACL)
	if !r.may(zk.PermRead, znode, zxid, n.ACL) {
		*n = change.Node{Withheld: true}
	} else if !administers {
		masked := tree.Masked(n.ACL)
		n.ACL, n.ACLMasked = masked, !slices.Equal(masked, n.ACL)
	}
	return administers
}

// may reports whether the reader has a permission for a znode as it was at a zxid, under the ACL then. Its czxid is 0 if
// that is unknown.
func (r *redactor) may(perm zk.Perms, znode incarnation, zxid int64, then []zk.ACL) bool {
	if r.super {
		return true
	}
	if !r.granted(perm, then) {
		return false
	}
	// A later znode at the path may be a restored copy, so its ACL counts too, but not against a user whom only the
	// earlier one knows.
	isAnothers := func(czxid int64, acl []zk.ACL) bool {
		return znode.czxid != 0 && czxid != znode.czxid && !state.TreeOptions.Grants(then, perm, nil) && !r.isNamedIn(acl)
	}
	path := znode.path
	for _, end := range r.past.since(path, zxid) {
		if end.deleted && !r.granted(perm, end.acl) && !isAnothers(end.czxid, end.acl) {
			return false
		}
	}
	above := path
	for !r.present[above].exists && above != zk.Root {
		above = zk.Parent(above)
	}
	now := r.present[above]
	if state.TreeOptions.Grants(now.acl, perm, r.ids) || above == path && isAnothers(now.czxid, now.acl) {
		return true
	}
	// A deleted znode is also closed to whoever has lost the permission for its nearest ancestor since.
	ends := r.past.since(above, zxid)
	lost := now.czxid > zxid || zxid <= r.past.breakAt || len(ends) > 0 && r.granted(perm, ends[0].acl)
	return above != path && !lost
}

// isNamedIn reports whether an ACL has one of the reader's users, with any password.
func (r *redactor) isNamedIn(acl []zk.ACL) bool {
	return slices.ContainsFunc(acl, func(a zk.ACL) bool {
		return slices.ContainsFunc(r.ids, func(id zk.ID) bool { return id.Scheme == a.ID.Scheme && state.UserOf(id) == state.UserOf(a.ID) })
	})
}

// granted reports whether an earlier ACL gives the reader a permission, also through a password that it had before.
func (r *redactor) granted(perm zk.Perms, acl []zk.ACL) bool {
	return state.TreeOptions.Grants(acl, perm, r.ids) ||
		len(r.past.rotations) > 0 && state.TreeOptions.Grants(r.past.withRotations(acl), perm, r.ids)
}
