package membership

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"gopherwood/internal/platform/member"
)

// Role is what a server is in a list.
type Role string

// The roles. A server that is not in a list has none.
const (
	None     Role = ""
	Voter    Role = "voter"
	Observer Role = "observer"
)

// Entry is one server of a list.
type Entry struct {
	Role Role   `json:"role"`
	Addr string `json:"addr,omitempty"` // for the other servers; "" for a member whose address Raft has not recorded
}

// List is a configured list of servers, or the actual members without other learners, by server ID. It is not changed
// once it is made.
type List map[uint16]Entry

// IDs are the server IDs in ascending order.
func (l List) IDs() []uint16 { return slices.Sorted(maps.Keys(l)) }

// SameRoles reports whether both lists have the same voters and the same observers.
func (l List) SameRoles(o List) bool {
	return maps.EqualFunc(l, o, func(a, b Entry) bool { return a.Role == b.Role })
}

// Majority reports whether holds is true for a majority of the list's voters.
func (l List) Majority(holds func(server uint16) bool) bool {
	balance := 0
	for id, e := range l { // only counted
		switch {
		case e.Role != Voter:
		case holds(id):
			balance++
		default:
			balance--
		}
	}
	return balance > 0
}

// Difference is a server that a list describes otherwise than the ensemble does.
type Difference struct {
	Server         uint16
	Listed, Actual Entry
}

// Differences compares a configured list with the members.
func (l List) Differences(members List) (all []Difference) {
	for _, id := range union(l, members) {
		listed, actual := l[id], members[id]
		if listed.Role != actual.Role || actual.Addr != "" && !sameAddr(listed.Addr, actual.Addr) {
			all = append(all, Difference{id, listed, actual})
		}
	}
	return all
}

// String describes the difference for a log line.
func (d Difference) String() string {
	number := member.Number(d.Server)
	switch {
	case d.Listed.Role == d.Actual.Role:
		return fmt.Sprintf("server %d is listed at %s, but its address in the ensemble is %s", number, d.Listed.Addr, d.Actual.Addr)
	case d.Listed.Role == None:
		return fmt.Sprintf("server %d is not listed, but it is %s", number, d.Actual.Role.noun())
	}
	return fmt.Sprintf("server %d is listed as %s, but it is %s", number, d.Listed.Role.noun(), d.Actual.Role.noun())
}

// Command is what makes the ensemble match the list; "" for an address, which no command changes.
func (d Difference) Command() string {
	switch number := member.Number(d.Server); d.Listed.Role {
	case d.Actual.Role:
		return ""
	case None:
		return fmt.Sprintf("gopherwood cluster remove %d", number)
	case Observer:
		return fmt.Sprintf("gopherwood cluster add %d --observer", number)
	default:
		return fmt.Sprintf("gopherwood cluster add %d", number)
	}
}

func (r Role) noun() string {
	return cmp.Or(map[Role]string{Voter: "a voter", Observer: "an observer"}[r], "not a member")
}

func union(a, b List) []uint16 {
	ids := append(a.IDs(), b.IDs()...)
	slices.Sort(ids)
	return slices.Compact(ids)
}

// sameAddr compares two addresses. A wildcard host, which a server may have in its own line, matches every host.
func sameAddr(a, b string) bool {
	var x, y member.Line
	x.SetPeerAddr(a)
	y.SetPeerAddr(b)
	return x.PeerPort == y.PeerPort && (x.Host == y.Host || member.Nowhere(a) || member.Nowhere(b))
}
