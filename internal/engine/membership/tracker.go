package membership

import (
	"cmp"
	"maps"
	"slices"
)

// State is how a server's list relates to the ensemble's members.
type State string

// The states of a list.
const (
	// Unconfirmed is a list that is no order, and that the members were never seen to match: the first one of a data
	// directory, or an edit that a command has overridden.
	Unconfirmed State = "unconfirmed"
	// Edited is a list whose roles were changed and are still to be applied.
	Edited State = "edited"
	// Applied is a list that the members matched at some time. Any difference comes from a later change.
	Applied State = "applied"
)

// Tracker is what a server remembers of its list from one start to the next (docs/format/identity.md).
type Tracker struct {
	List  List  `json:"list"`
	State State `json:"state"`
	// Rebuilt marks the edit by which a restored or recovered server grows to its list. The other servers have no earlier
	// list, so theirs agree with it unedited.
	Rebuilt bool `json:"rebuilt,omitempty"`
	// Base is the list before a pending edit. Going back to it withdraws the edit, and is no edit itself.
	Base      List  `json:"base,omitempty"`
	BaseState State `json:"base_state,omitempty"`
	// Withdrawn is a pending edit that this start has replaced. The ensemble may have applied it in the meantime; that
	// is known once the server has caught up.
	Withdrawn List `json:"withdrawn,omitempty"`
	// Since is the commit index when the last edit was found: changes up to it are older than the edit. 0: not known yet.
	Since uint64 `json:"since,omitempty"`
	// Moved are the servers whose address was edited and is still to be recorded in the ensemble.
	Moved []uint16 `json:"moved,omitempty"`
	// Former are the addresses that edits have replaced or dropped, while a member may still be there.
	Former map[uint16]string `json:"former,omitempty"`
}

// Start takes the list that the server starts with.
func (t *Tracker) Start(list List) {
	old := t.List
	if t.List = list; old == nil {
		t.State = Unconfirmed
		return
	}
	for _, id := range old.IDs() {
		if now := list[id]; now.Addr != old[id].Addr {
			t.addressEdited(id, old[id].Addr, now)
		}
	}
	if old.SameRoles(list) {
		return
	}
	t.Since = 0
	if t.State != Edited {
		t.Base, t.BaseState, t.State = old, t.State, Edited
	} else if t.Withdrawn = old; list.SameRoles(t.Base) {
		t.settle(t.BaseState)
	}
}

func (t *Tracker) addressEdited(id uint16, was string, now Entry) {
	if t.Former == nil {
		t.Former = make(map[uint16]string)
	}
	t.Former[id], t.Since = cmp.Or(t.Former[id], was), 0
	if now.Role != None && !slices.Contains(t.Moved, id) {
		t.Moved = append(t.Moved, id)
	}
}

func (t *Tracker) settle(s State) { t.State, t.Base, t.BaseState, t.Rebuilt = s, nil, "", false }

// Changed takes a change of the members that was applied at index, also by replay or by a snapshot.
func (t *Tracker) Changed(index uint64, before, after List) {
	if index <= t.Since || len(before) == 0 {
		return
	}
	t.Moved = slices.DeleteFunc(t.Moved, func(id uint16) bool { // recorded, or overridden
		was, now := before[id].Addr, after[id].Addr
		return now != was && (sameAddr(now, t.List[id].Addr) || was != "" && !sameAddr(now, t.Former[id]))
	})
	contradicts := func(id uint16) bool {
		now := after[id].Role
		return now != before[id].Role && now != t.List[id].Role && (t.Withdrawn == nil || now != t.Withdrawn[id].Role)
	}
	switch {
	case before.SameRoles(after), t.match(after):
	case t.State != Edited || !slices.ContainsFunc(union(before, after), contradicts):
	case t.List.SameRoles(before):
		t.settle(Applied)
	default:
		t.settle(Unconfirmed)
	}
}

// CaughtUp takes the members of a server that is up to date with its leader.
func (t *Tracker) CaughtUp(members List) {
	t.match(members)
	t.Withdrawn = nil
	t.Moved = slices.DeleteFunc(t.Moved, func(id uint16) bool {
		return members[id].Role == None || t.List[id].Role == None || sameAddr(members[id].Addr, t.List[id].Addr)
	})
	maps.DeleteFunc(t.Former, func(id uint16, _ string) bool { return members[id].Role == None || members[id].Addr != "" })
}

// match notes it if the members are those of the list, or of the withdrawn edit.
func (t *Tracker) match(members List) bool {
	switch {
	case t.List.SameRoles(members):
		t.settle(Applied)
	case t.Withdrawn != nil && t.Withdrawn.SameRoles(members):
		t.State, t.Base, t.BaseState, t.Withdrawn = Edited, t.Withdrawn, Applied, nil
	default:
		return false
	}
	return true
}

// Reloaded takes the list that the configuration has while the server runs. If it describes the members, it is no
// order now or at the next start, whatever they are by then. Any other list counts from the next start on.
func (t *Tracker) Reloaded(list, members List) {
	if !list.SameRoles(members) {
		return
	}
	next := maps.Clone(list)
	for id, e := range list {
		if old, ok := t.List[id]; ok && !sameAddr(e.Addr, members[id].Addr) {
			next[id] = Entry{e.Role, old.Addr} // so that the next start sees the edit
		}
	}
	t.List = next
	t.settle(Applied)
}

// Found takes the address at which a server was reached after the configuration was edited, with the log applied up to
// index. That edit then counts without a restart.
func (t *Tracker) Found(server uint16, addr string, index uint64) {
	if was, listed := t.List[server]; listed && was.Addr != addr {
		t.List = maps.Clone(t.List)
		t.List[server] = Entry{was.Role, addr}
		t.addressEdited(server, was.Addr, t.List[server])
		t.Since = index
	}
}

// Pending reports whether some part of an edit is still to be applied.
func (t *Tracker) Pending() bool { return t.State == Edited || len(t.Moved) > 0 }

// Report is what the server tells the others, having applied the log up to index.
func (t *Tracker) Report(index uint64) Report {
	return Report{List: t.List, State: t.State, Rebuilt: t.Rebuilt, Moved: slices.Clone(t.Moved), Applied: index}
}
