package history

import (
	"slices"

	"gopherwood/history/change"
	"gopherwood/zk"
)

// AccessChange is a step of a plan that changes who has access to a znode or to a value.
type AccessChange struct {
	Path string
	// Action is ActionCreate if the ACL differs from the one at the deletion, ActionSetACL if it differs from the
	// present one, and ActionSetData if an old value is written under a present ACL that lets more callers read it.
	Action change.Action
	From   []zk.ACL // nil if the reader may not see it
	To     []zk.ACL
	Widens bool // To may allow something that From does not
}

// WidensAccess reports whether applying the plan needs ApplyOptions.WidenAccess.
func (p *Plan) WidensAccess() bool {
	return slices.ContainsFunc(p.Access, func(a AccessChange) bool { return a.Widens })
}

// noteLastACL keeps the ACL that a delete ends, if the trail's target has another. Of several deletes at one path, it
// keeps the first whose ACL the target would widen.
func (t *trails) noteLastACL(tr *trail, c *change.Change) error {
	if c.Op != change.OpDelete || tr.target == nil || tr.target.Withheld || sameACL(c.Before, tr.target) {
		return nil
	}
	if kept, ok := t.lastACLs[tr.target]; ok && widens(kept, tr.target.ACL, zk.PermAll) {
		return nil
	}
	t.lastACLs[tr.target] = c.Before.ACL
	return t.held.add(nodeOverhead)
}

// accessChanges finds those among the steps.
func (t *trails) accessChanges(steps []Step) (all []AccessChange) {
	for _, s := range steps {
		a := AccessChange{Path: s.Path, Action: s.Action}
		last, differs := t.lastACLs[s.Target]
		switch {
		case s.Action == change.ActionCreate && differs:
			a.From, a.To = last, s.Target.ACL
		case s.Action == change.ActionSetACL:
			a.From, a.To = s.Current.ACL, s.Target.ACL
		case s.Action == change.ActionSetData && exposes(s.Target, s.Current): // values are written before ACLs
			a.From, a.To = s.Target.ACL, s.Current.ACL
		default:
			continue
		}
		a.Widens = s.Action == change.ActionSetData || widens(a.From, a.To, zk.PermAll)
		all = append(all, a)
	}
	return all
}

// exposes reports whether more callers may read current than could read old. Masked hashes may hide a difference.
func exposes(old, current *change.Node) bool {
	if sameACL(old, current) {
		return false
	}
	to := current.ACL
	if current.ACLMasked {
		to = slices.Clone(to)
		for i := range to {
			if to[i].ID.Scheme == "digest" {
				to[i].ID.ID = "" // equals no other
			}
		}
	}
	return widens(old.ACL, to, zk.PermRead)
}

// widens reports whether to gives an identity one of perms that from gives neither to it nor to everyone.
func widens(from, to []zk.ACL, perms zk.Perms) bool {
	return slices.ContainsFunc(to, func(entry zk.ACL) bool {
		added := entry.Perms & perms
		for _, had := range from {
			if had.ID == entry.ID || had.ID == zk.WorldAnyone {
				added &^= had.Perms
			}
		}
		return added != 0
	})
}
