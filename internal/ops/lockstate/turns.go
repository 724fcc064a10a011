package lockstate

import (
	"cmp"
	"math"
	"slices"
	"strings"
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
	*recipe
	own string // the part of its name that is somebody's own
	seq int32
}

// seqLen is how long the number at a sequential node's end is: %010d, so a minus is among these bytes unless there
// are ten digits.
const seqLen = 10

// IsPlace says whether a node's name is one that holds or waits. It doesn't allocate.
func IsPlace(name string) bool {
	r, _, _ := parse(name)
	return r != nil
}

// parse reads a name: whose recipe it is, nil for none, the number, and where that begins.
func parse(name string) (r *recipe, seq int64, at int) {
	at = len(name) - seqLen
	if at <= 0 {
		return nil, 0, 0
	}
	for i := len(name) - 1; i > at; i-- { // from the end, where most other names have no digit
		if name[i] < '0' || name[i] > '9' {
			return nil, 0, 0
		}
	}
	for i := at + 1; i < len(name); i++ {
		seq = seq*10 + int64(name[i]-'0')
	}
	switch first := name[at]; {
	case first == '-':
		return find(name[:at]), -seq, at
	case first < '0' || first > '9':
		return nil, 0, 0
	default:
		seq += int64(first-'0') * 1e9
	}
	if seq <= math.MaxInt32 {
		if r = find(name[:at]); r != nil {
			return r, seq, at
		}
	}
	if name[at-1] == '-' && -seq >= math.MinInt32 {
		return find(name[:at-1]), -seq, at - 1
	}
	return nil, 0, 0
}

// find is the recipe of a name without its number.
func find(head string) *recipe {
	if len(head) < 2 {
		return nil
	}
	switch head[len(head)-2:] { // that rules out most other names at once
	case "k-", "h-", "e-", "n-", "D-", "E-", "__", "n_", "V_", "o_", "sh", "ex":
	default:
		if head[0] != 'x' && head[0] != 'z' { // what begins with x- or zlock# has anything there
			return nil
		}
	}
	for i := range recipes {
		if r := &recipes[i]; r.has(head) {
			return r
		}
	}
	return nil
}

// Read says who holds what is below one parent; ok is false if no name is a place. Give it the other nodes there,
// too, if they are at hand: some libraries stumble over them.
func Read(nodes []Node) (q Queue, ok bool) {
	var places []*place
	stranger := ""
	for _, n := range nodes {
		if r, seq, at := parse(n.Name); r != nil {
			places = append(places, &place{n, r, r.own(n.Name[:at]), int32(seq)})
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
	case a.reads == b.reads:
		return 0
	case b.reads:
		return -1
	}
	return 1
}

// line is the places of one family, which see each other.
type line struct {
	*family
	kind   string
	first  *place
	writer *place // the first one
}

// seat divides the places into those that hold and those that wait. The lines are in the order of their first places.
func (q *Queue) seat(places []*place) (lines []line) {
	for _, p := range places {
		at := slices.IndexFunc(lines, func(l line) bool { return l.family == p.family })
		if at < 0 {
			at = len(lines)
			lines = append(lines, line{family: p.family, kind: p.kind, first: p})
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
	if p.kind == readWrite {
		l.kind = readWrite // kazoo's writers alone look like those of a lock
	}
	switch {
	case p.kind == semaphore:
		return true
	case p.reads:
		return l.writer == nil || l.writer == l.first && l.writer.seq == p.seq && l.writer.Session == p.Session
	case l.writer == nil:
		l.writer = p
	}
	return p == l.first
}
