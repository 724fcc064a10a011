package server

import (
	"slices"

	"gopherwood/history/change"
	"gopherwood/internal/state/tree"
	"gopherwood/zk"
)

// Redact removes from a page, which f has selected, what the identities may not see.
//
// An image needs READ under its own ACL and under today's ACL of the node or its nearest existing ancestor. Password hashes
// and authors need ADMIN under both. A change is dropped, and counted, if nothing of the node is readable and the reader
// could neither have listed its path nor has asked for it.
func (h *History) Redact(ids []zk.ID, f change.Filter, p *change.Page) {
	r := redactor{ids: ids, asked: f.Path, today: h.currentACLs(p.Transactions)}
	kept := p.Transactions[:0]
	for _, t := range p.Transactions {
		selected := len(t.Changes)
		r.transaction(&t)
		if p.Withheld += selected - len(t.Changes); len(t.Changes) > 0 || selected == 0 {
			kept = append(kept, t)
		}
	}
	clear(p.Transactions[len(kept):])
	p.Transactions = kept
}

// currentACL is today's ACL of a changed node and of its parent, or of their nearest existing ancestors.
type currentACL struct{ node, parent []zk.ACL }

// currentACLs has an element for each change, in order. It holds the tree's lock for few lookups at a time.
func (h *History) currentACLs(transactions []change.Transaction) []currentACL {
	var paths []string
	for i := range transactions {
		for j := range transactions[i].Changes {
			paths = append(paths, transactions[i].Changes[j].Path)
		}
	}
	all := make([]currentACL, 0, len(paths))
	for chunk := range slices.Chunk(paths, historyLookups) {
		h.srv.Read(func(t *tree.Tree) {
			for _, path := range chunk {
				all = append(all, currentACL{tree.NearestACL(t, path), tree.NearestACL(t, zk.Parent(path))})
			}
		})
	}
	return all
}

// redactor applies one reader's permissions.
type redactor struct {
	ids   []zk.ID
	asked string       // the path that the reader knows already
	today []currentACL // of the changes still to come
}

func (r *redactor) may(perm zk.Perms, then, today []zk.ACL) bool {
	return TreeOptions.Grants(then, perm, r.ids) && TreeOptions.Grants(today, perm, r.ids)
}

// transaction shows the author to whoever administers one of the nodes.
func (r *redactor) transaction(t *change.Transaction) {
	kept, isAdmin := t.Changes[:0], false
	for _, c := range t.Changes {
		today := r.today[0]
		r.today = r.today[1:]
		visible, administers := c.Path == r.asked, true
		for _, n := range [...]*change.Node{c.Before, c.After} {
			if n != nil {
				administers = r.image(n, today.node) && administers
				visible = visible || !n.Withheld
			}
		}
		if c.Parent != nil {
			listable := r.may(zk.PermRead, c.Parent.ACL, today.parent)
			if visible, c.Parent.ACL = visible || listable, nil; !listable {
				*c.Parent = change.Parent{}
			}
		}
		if visible {
			kept, isAdmin = append(kept, c), isAdmin || administers
		}
	}
	if t.Changes = kept; !isAdmin && t.Cause != change.CauseReset {
		t.Author = change.Author{Withheld: true}
	}
}

// image redacts n, and reports whether the reader administers it.
func (r *redactor) image(n *change.Node, today []zk.ACL) (administers bool) {
	administers = r.may(zk.PermAdmin, n.ACL, today)
	if !r.may(zk.PermRead, n.ACL, today) {
		*n = change.Node{Withheld: true}
	} else if !administers {
		masked := tree.Masked(n.ACL)
		n.ACL, n.ACLMasked = masked, !slices.Equal(masked, n.ACL)
	}
	return administers
}
