package tree

import (
	"math"
	"slices"
)

// A znode's sequence counter (record.cversion) counts the children ever created in it, sequential or not, and is the
// suffix of the next sequential name. After math.MaxInt32 it turns negative, which means exhausted.
//
// A sequential create under an exhausted parent fails with NODEEXISTS.
//
// ZooKeeper leaves the counter at math.MaxInt32 instead (DataTree.createNode), and fails only while a child with that
// exact name exists. It hands the last number out again after a delete, or for another prefix.

// nextCounter is a counter after one more create. It stays negative once it is. Its low 31 bits keep counting,
// because Stat.Cversion is derived from them.
func nextCounter(counter int32, level int) int32 {
	if counter == -1 && !wrapsCounters(level) {
		return math.MinInt32
	}
	return counter + 1
}

// foreignCounter is a counter for export to ZooKeeper, which would put a negative one into names.
func foreignCounter(counter int32) int32 {
	if counter < 0 {
		return math.MaxInt32
	}
	return counter
}

// counterIndex finds the highest sequence counters without visiting every node, for one comparison per create. It is
// derived from the nodes, and is in neither digests nor snapshots. Counters compare as unsigned, so exhausted ones are
// the highest.
//
//	peaks[p] = the highest counter in page p of Tree.nodes; 0 beyond len(peaks)
type counterIndex struct {
	peaks     []uint32
	high      int // peaks >= SequenceHigh
	exhausted int // peaks >= SequenceLimit
}

// raise records that the counter of node id has grown.
func (ci *counterIndex) raise(id uint32, counter int32) {
	if p := id / pageLen; uint32(counter) > ci.peak(p) {
		ci.set(p, uint32(counter))
	}
}

// changed records any change of the counter of node id, whose record already has the new value.
func (ci *counterIndex) changed(nodes *arena[record], id uint32, was int32) {
	p, now := id/pageLen, nodes.at(id).cversion
	if uint32(now) >= uint32(was) {
		ci.raise(id, now)
	} else if uint32(was) == ci.peak(p) {
		ci.set(p, pagePeak(nodes.pages[p]))
	}
}

func (ci *counterIndex) peak(p uint32) uint32 {
	if int(p) >= len(ci.peaks) {
		return 0
	}
	return ci.peaks[p]
}

func (ci *counterIndex) set(p, peak uint32) {
	for int(p) >= len(ci.peaks) {
		ci.peaks = append(ci.peaks, 0)
	}
	ci.count(ci.peaks[p], -1)
	ci.count(peak, +1)
	ci.peaks[p] = peak
}

func (ci *counterIndex) count(peak uint32, delta int) {
	if peak >= SequenceHigh {
		ci.high += delta
	}
	if peak >= SequenceLimit {
		ci.exhausted += delta
	}
}

// pagePeak is the highest counter in a page. Free records have the counter 0.
func pagePeak(p *page[record]) (peak uint32) {
	for i := range p {
		peak = max(peak, uint32(p[i].cversion))
	}
	return peak
}

// Sequence is the sequence counter of one znode.
type Sequence struct {
	Path string `json:"path"`
	Used int64  `json:"used"` // numbers used up, at most SequenceLimit
}

// IsHigh reports whether operators should be warned.
func (s Sequence) IsHigh() bool { return s.Used >= SequenceHigh }

// IsExhausted reports whether no sequential name is left.
func (s Sequence) IsExhausted() bool { return s.Used >= SequenceLimit }

// Sequences reads a tree's sequence counters. The rules for readers of the tree apply.
type Sequences struct{ t *Tree }

// SequencesOf returns the counters of t.
func SequencesOf(t *Tree) Sequences { return Sequences{t} }

// AnyHigh reports, in constant time, whether some counter has reached SequenceHigh.
func (s Sequences) AnyHigh() bool { return s.t.counters.high > 0 }

// Highest returns the n highest counters above 0, highest first. n is expected to be small.
func (s Sequences) Highest(n int) []Sequence {
	pages, nodes := ranking{limit: n}, ranking{limit: n}
	for p, peak := range s.t.counters.peaks {
		pages.add(uint32(p), peak)
	}
	for _, p := range pages.top {
		for id := p.id * pageLen; id < (p.id+1)*pageLen; id++ {
			nodes.add(id, uint32(s.t.nodes.at(id).cversion))
		}
	}
	all := make([]Sequence, len(nodes.top))
	for i, node := range nodes.top {
		all[i] = Sequence{Path: string(s.t.appendPath(nil, node.id)), Used: s.used(node.id)}
	}
	return all
}

func (s Sequences) used(id uint32) int64 {
	return min(int64(uint32(s.t.nodes.at(id).cversion)), SequenceLimit)
}

// ranking keeps the ids with the highest values above 0, highest first.
type ranking struct {
	limit int
	top   []ranked
}

type ranked struct{ id, value uint32 }

func (r *ranking) add(id, value uint32) {
	i := len(r.top)
	for i > 0 && r.top[i-1].value < value {
		i--
	}
	if value > 0 && i < r.limit {
		r.top = slices.Insert(r.top[:min(len(r.top), r.limit-1)], i, ranked{id, value})
	}
}
