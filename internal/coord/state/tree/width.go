package tree

import "gopherwood/zk"

// namePrefixBytes is what a name takes in a getChildren reply besides its own bytes.
const namePrefixBytes = 4

// Width is the size of a node's listing.
type Width struct {
	Path     string `json:"path"`
	Children int    `json:"children"`
	Bytes    int64  `json:"bytes"` // of the names in a getChildren reply; extrapolated beyond widthSample children
}

// Wide gives yield the nodes whose listings take at least minBytes. It examines the records from a place on, for about
// steps steps, and returns the place at which to go on. The first place is 0, and so is the one after the last.
func (l Listings) Wide(from uint32, steps int, minBytes int64, yield func(Width)) (next uint32) {
	t := l.t
	fewest := minBytes / (MaxPathBytes + namePrefixBytes)
	for p := from; int(p) < len(t.nodes.pages); p++ {
		if steps--; steps < 0 && p > from {
			return p
		}
		if int64(t.counters.peak(p)) < fewest { // no node of this page has ever had so many children
			continue
		}
		for id := max(p*pageLen, root); id < min((p+1)*pageLen, t.nodes.next); id++ {
			r := t.nodes.at(id)
			steps--
			if n := int(r.numChildren()); n > 0 && int64(n) >= fewest {
				steps -= min(n, widthSample)
				if size := l.estimate(r, widthSample); size >= minBytes {
					yield(Width{Path: string(t.appendPath(nil, id)), Children: n, Bytes: size})
				}
			}
		}
	}
	return 0
}

// estimate extrapolates the size of r's listing from its newest children. r has at least one.
func (l Listings) estimate(r *record, sample int) int64 {
	var n, size int64
	for id := r.child; id != 0 && n < int64(sample); n++ {
		c := l.t.nodes.at(id)
		size, id = size+namePrefixBytes+int64(c.nameLen), c.next
	}
	return size * int64(r.children) / n
}

// Overflow proves that a node's listing is larger than a limit, and remains a proof while the node changes.
type Overflow struct {
	stat    zk.Stat
	bytes   int64 // of some of the children
	longest int64 // of those
}

// Holds reports whether the node, which now has this Stat, is still certain to exceed the limit.
func (o Overflow) Holds(now zk.Stat, limit int) bool {
	// Cversion counts creations and deletions, NumChildren their difference.
	deleted := (int64(now.Cversion-o.stat.Cversion) - int64(now.NumChildren-o.stat.NumChildren)) / 2
	return now.Czxid == o.stat.Czxid && deleted >= 0 && o.bytes-deleted*o.longest > int64(limit)
}

// Overflows reports whether a node's listing is known to take more than limit bytes. It measures only listings whose
// newest names suggest that, so false proves nothing.
func (l Listings) Overflows(path string, limit int) (Overflow, bool) {
	id := l.t.find(path)
	if id == 0 {
		return Overflow{}, false
	}
	r := l.t.nodes.at(id)
	if r.numChildren() == 0 || l.estimate(r, overflowSample) <= int64(limit) {
		return Overflow{}, false
	}
	o := Overflow{stat: r.stat()}
	for id = r.child; id != 0 && o.bytes <= int64(limit+limit/4); id = l.t.nodes.at(id).next { // a margin for deletions
		size := namePrefixBytes + int64(l.t.nodes.at(id).nameLen)
		o.bytes, o.longest = o.bytes+size, max(o.longest, size)
	}
	return o, o.bytes > int64(limit)
}
