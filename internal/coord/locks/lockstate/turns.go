package lockstate

import (
	"cmp"
	"slices"
	"strings"

	"gopherwood/internal/coord/locks/locknode"
)

// Node is one that a lock's or an election's node has below it.
type Node struct {
	Name    string
	Session int64 // that owns it; 0: it is no ephemeral node
	MadeMs  int64 // when it was made, by the servers' clock
}

// Queue is who holds something, and who waits for it.
type Queue struct {
	Kind     string   // "lock", "read-write lock", "semaphore", "election"; a lock may well serve as an election
	By       []string // whose recipe: "Curator", "kazoo" and so on; several if the names fit several, or are mixed
	Holders  []Node   // in their order; several if they read, have leases of a semaphore, or are mixed
	Waiting  []Node   // in their order
	Problems []string // some sentences each, worst first: what is wrong, and what to do
}

// place is a node that holds or waits.
type place struct {
	Node
	*locknode.Recipe
	own string // the part of its name that is somebody's own
	seq int32
}

// IsPlace says whether a node's name is one that holds or waits. It doesn't allocate.
func IsPlace(name string) bool {
	_, ok := locknode.Identify(name)
	return ok
}

// Read says who holds what is below one parent; ok is false if no name is a place. Give it the other nodes there,
// too, if they are at hand: some libraries stumble over them.
func Read(nodes []Node) (q Queue, ok bool) {
	var places []*place
	stranger := ""
	for _, n := range nodes {
		if w, ok := locknode.Identify(n.Name); ok {
			places = append(places, &place{n, w.Recipe, w.Own, w.Seq})
		} else if stranger == "" || n.Name < stranger {
			stranger = n.Name
		}
	}
	if len(places) == 0 {
		return q, false
	}
	places = order(places)
	lines := q.seat(places)
	q.Kind = lines[0].kind
	for _, p := range places {
		for _, by := range p.makers() {
			if !slices.Contains(q.By, by) {
				q.By = append(q.By, by)
			}
		}
	}
	if !slices.Contains(q.By, goZooKeeper) {
		stranger = "" // others don't mind
	}
	q.Problems = problems(places, lines, stranger)
	return q, true
}

// order sorts by the numbers. As they go on at the lowest after the highest, the first is the one after the widest gap.
func order(places []*place) []*place {
	slices.SortFunc(places, func(a, b *place) int {
		if a.seq != b.seq {
			return cmp.Compare(a.seq, b.seq)
		}
		return cmp.Or(compareReads(a, b), strings.Compare(a.Name, b.Name))
	})
	first, widest, before := 0, uint32(0), places[len(places)-1].seq
	for i, p := range places {
		if gap := uint32(p.seq) - uint32(before); gap > widest {
			first, widest = i, gap
		}
		before = p.seq
	}
	return slices.Concat(places[first:], places[:first])
}

// compareReads puts a writer before a reader of the same number: so Curator names who reads under a write lock of
// his own.
func compareReads(a, b *place) int {
	switch {
	case a.Reads == b.Reads:
		return 0
	case b.Reads:
		return -1
	}
	return 1
}

// line is the places of one family, which see each other.
type line struct {
	*locknode.Family
	kind   string
	first  *place
	writer *place // the first one
}

// seat divides the places into those that hold and those that wait. The lines are in the order of their first places.
func (q *Queue) seat(places []*place) (lines []line) {
	for _, p := range places {
		at := slices.IndexFunc(lines, func(l line) bool { return l.Family == p.Family })
		if at < 0 {
			at = len(lines)
			lines = append(lines, line{Family: p.Family, kind: p.Kind, first: p})
		}
		if l := &lines[at]; l.admits(p) {
			q.Holders = append(q.Holders, p.Node)
		} else {
			q.Waiting = append(q.Waiting, p.Node)
		}
	}
	return lines
}

// admits says whether the next place of a line holds. How many leases a semaphore has is in no name, so all that are
// there count; the last one may still wait, as one at a time does.
func (l *line) admits(p *place) bool {
	if p.Kind == locknode.ReadWrite {
		l.kind = locknode.ReadWrite // kazoo's writers alone look like those of a lock
	}
	switch {
	case p.Kind == locknode.Semaphore:
		return true
	case p.Reads:
		return l.writer == nil || l.writer == l.first && l.writer.seq == p.seq && l.writer.Session == p.Session
	case l.writer == nil:
		l.writer = p
	}
	return p == l.first
}

// How long a UUID is, and what Curator and go-zookeeper put before it.
const (
	uuidLen   = len("0f8fad5b-d9cb-469f-a165-70867728950e")
	hexLen    = len("0f8fad5bd9cb469fa16570867728950e")
	protected = "_c_"
)

// isUUID says whether a place's own part is a UUID, which tells it from all others.
func (p *place) isUUID() bool {
	id := strings.TrimPrefix(p.own, protected)
	return len(id) == hexLen && locknode.IsHex(id) || len(id) == uuidLen && id[8] == '-' && id[23] == '-' && locknode.IsHex(id[:8]) && locknode.IsHex(id[24:])
}

const goZooKeeper = "go-zookeeper"

// Others who have Curator's names for their locks.
var (
	byGo    = []string{goZooKeeper}
	byKazoo = []string{"kazoo with Curator's names"} // docs/guides/locks.md says how
	byHand  = []string{"custom application code"}
)

// makers are those whose recipe may have made a place, as far as its name says.
func (p *place) makers() []string {
	if p.Family != locknode.CuratorLock {
		return p.By
	}
	id, marked := strings.CutPrefix(p.own, protected)
	switch {
	case marked && len(id) == hexLen:
		return byGo
	case marked:
		return p.By
	case p.isUUID():
		return byKazoo
	}
	return byHand
}
