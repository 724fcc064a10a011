package membership

import (
	"cmp"
	"maps"
	"slices"

	"gopherwood/internal/platform/member"
)

// Report is a server's list as the others get it (docs/format/peer.md).
type Report struct {
	List    List     `json:"list"`
	State   State    `json:"state"`
	Rebuilt bool     `json:"rebuilt,omitempty"`
	Moved   []uint16 `json:"moved,omitempty"`
	Applied uint64   `json:"applied"`           // State and Moved account for all changes up to this index
	Members List     `json:"members,omitempty"` // as of Applied
}

// Plan returns the members that the lists ask for, or nil if they ask for no change that can be made now. reports are
// those of the running servers that have applied the last membership change, by server ID.
func Plan(members List, reports map[uint16]Report) List {
	target := maps.Clone(members)
	for id, e := range members {
		target[id] = Entry{e.Role, cmp.Or(agreedAddr(id, members, reports), e.Addr)}
	}
	if maps.Equal(target, members) { // addresses go first: they wait for no new server
		target = agreedRoles(members, reports)
	}
	running := func(id uint16) bool { return reports[id].List != nil }
	if maps.Equal(target, members) || !target.Majority(running) {
		return nil
	}
	return target
}

// agreedRoles returns the edited list that a majority of the voters has, or else the members. An observer that has not
// started is left for later.
func agreedRoles(members List, reports map[uint16]Report) List {
	for _, server := range members.IDs() {
		list := reports[server].List
		if list == nil || !members.Majority(func(id uint16) bool {
			edited := reports[id].State == Edited || reports[server].Rebuilt && reports[id].State == Unconfirmed
			return edited && reports[id].List.SameRoles(list)
		}) {
			continue
		}
		target := List{}
		for id, e := range list {
			if e.Role == Voter || members[id].Role != None || reports[id].List != nil {
				target[id] = Entry{e.Role, members[id].Addr}
			}
		}
		return target
	}
	return members
}

// agreedAddr returns a member's edited address once a majority of the voters lists it and the member itself runs with
// it; otherwise "". So the ensemble never records an address at which nobody listens.
func agreedAddr(server uint16, members List, reports map[uint16]Report) string {
	moved := func(id uint16) bool { return slices.Contains(reports[id].Moved, server) }
	edited := moved(server) || members.Majority(moved)
	for _, by := range members.IDs() {
		addr := reports[by].List[server].Addr
		lists := func(id uint16) bool { return sameAddr(reports[id].List[server].Addr, addr) }
		// Neither a wildcard in the server's own line nor the first list of an empty server shows an edit.
		dissents := func(id uint16) bool { return members[id].Role == Voter && !lists(id) }
		if !edited && (!moved(by) || slices.ContainsFunc(members.IDs(), dissents)) {
			continue
		}
		if !member.Nowhere(addr) && lists(server) && members.Majority(lists) && !outnumbered(server, addr, members, reports) {
			return addr
		}
	}
	return ""
}

// outnumbered reports whether some other address of a server is listed by at least as many voters as addr. That
// can be despite a majority, because a wildcard in the server's own line agrees with both.
func outnumbered(server uint16, addr string, members List, reports map[uint16]Report) bool {
	counts := map[string]int{}
	for id, e := range members {
		if listed := reports[id].List[server].Addr; e.Role == Voter && !member.Nowhere(listed) {
			counts[listed]++
		}
	}
	own := counts[addr]
	delete(counts, addr)
	return slices.ContainsFunc(slices.Collect(maps.Values(counts)), func(n int) bool { return n >= own })
}
