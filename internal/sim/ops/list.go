package ops

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/platform/member"
)

// serverList is the server.N lines of a configuration file. It is not changed once it is made.
type serverList map[uint16]listEntry

type listEntry struct {
	addr     string
	observer bool
}

func clientPort(id uint16) daemon.Address {
	return daemon.Address{Host: fmt.Sprintf("s%d.test", id), Port: 2181}
}

func clientAddr(id uint16) string { return clientPort(id).String() }

func clientAddrs(ids []uint16) (addrs []string) {
	for _, id := range ids {
		addrs = append(addrs, clientAddr(id))
	}
	return addrs
}

func (l serverList) ids() []uint16 { return slices.Sorted(maps.Keys(l)) }

func (l serverList) members() (all []member.Line) {
	for _, id := range l.ids() {
		line := member.Line{ID: uint64(id), Observer: l[id].observer}
		line.SetPeerAddr(l[id].addr)
		all = append(all, line)
	}
	return all
}

func (l serverList) voters() []uint16 {
	return slices.DeleteFunc(l.ids(), func(id uint16) bool { return l[id].observer })
}

// with adds voters at their default addresses.
func (l serverList) with(ids ...uint16) serverList {
	next := serverList{}
	maps.Copy(next, l)
	for _, id := range ids {
		next[id] = listEntry{addr: fmt.Sprintf("s%d.test:2888", id)}
	}
	return next
}

func (l serverList) without(ids ...uint16) serverList {
	next := maps.Clone(l)
	for _, id := range ids {
		delete(next, id)
	}
	return next
}

// String is for the trace.
func (l serverList) String() string {
	var lines []string
	for _, id := range l.ids() {
		line := l[id].addr
		if l[id].observer {
			line += ":observer"
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, ",")
}

// except is ids without some.
func except(ids []uint16, some ...uint16) []uint16 {
	return slices.DeleteFunc(slices.Clone(ids), func(id uint16) bool { return slices.Contains(some, id) })
}

func allHosts() (ids []uint16) {
	for id := uint16(1); id <= maxHosts; id++ {
		ids = append(ids, id)
	}
	return ids
}
