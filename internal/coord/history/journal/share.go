package journal

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
)

// A full journal evicts the oldest records of the subtrees that take the most room, and keeps those of all others. A
// block names the subtrees that were evicted from it. For a reader of one of those, history begins after that block.

// anyNumber ends a path that stands for a family of siblings, such as job, job7 and job8-x: their names are the same up
// to the first digit. No znode has it in its name.
const anyNumber = "\x01"

// familyOf returns the family of a znode other than the root.
func familyOf(path string) string {
	name := strings.LastIndexByte(path, '/') + 1
	if digit := strings.IndexAny(path[name:], "0123456789"+anyNumber); digit >= 0 {
		path = path[:name+digit]
	}
	return path + anyNumber
}

// covers is change.Within for a top that may be a family.
func covers(top, path string) bool {
	stem, isFamily := strings.CutSuffix(top, anyNumber)
	if !isFamily {
		return change.Within(path, top)
	}
	rest, found := strings.CutPrefix(path, stem)
	return found && path != "/" && (rest == "" || strings.ContainsAny(rest[:1], "/0123456789"+anyNumber))
}

// ownerOf returns the subtree that a record is charged to, and evicted with. Only a new value belongs to the znode
// itself: its other changes belong to its family, since the readers of the parent's children need them.
func ownerOf(r changelog.Record) (owner string) {
	_ = r.Paths(func(op change.Op, path string) bool { // a malformed record is left for its reader to report
		if op != change.OpSetData && path != "/" {
			path = familyOf(path)
		}
		for owner = cmp.Or(owner, path); !covers(owner, path); {
			owner = parentOf(owner)
		}
		return owner != "/"
	})
	return cmp.Or(owner, "/")
}

// lacks reports whether changes that a filter selects may have been evicted from b.
func (b *block) lacks(f change.Filter) bool {
	return f.Path != "" && slices.ContainsFunc(b.evicted, func(top string) bool {
		return covers(top, f.Path) || f.Scope == change.ScopeSubtree && change.Within(top, f.Path) ||
			f.Scope == change.ScopeChildren && strings.HasSuffix(top, anyNumber) && parentOf(top) == f.Path
	})
}

// mayHave reports whether evicting a subtree could remove records from b.
func (b *block) mayHave(top string) bool {
	f := change.Filter{Path: top, Scope: change.ScopeSubtree}
	if strings.HasSuffix(top, anyNumber) {
		f.Path = parentOf(top)
	}
	return b.rawBytes > 0 && !b.lacks(change.Filter{Path: top}) && b.filter.mayMatch(f)
}

// narrow leaves out the blocks up to the last one that lacks what a filter selects, if that ends after a zxid.
func (v *view) narrow(f change.Filter, after int64) {
	for i := len(v.stored) - 1; i >= 0 && v.stored[i].through > after; i-- {
		if v.stored[i].lacks(f) {
			v.stored = v.stored[i+1:]
			return
		}
	}
}

// charge is a subtree's bytes in a sample of the journal.
type charge struct {
	owner string
	bytes float64
}

// sample reads some blocks, evenly spaced by their sizes. The charges of each add up to the spaces that it covers.
func (w *writer) sample(stored []*block) (charges []charge) {
	r := blockReader{fs: w.opts.FS, dir: w.opts.Dir}
	defer r.close()
	step, passed := w.sizeBytes()/sampledBlocks+1, int64(0)
	for _, b := range stored {
		passed += b.end() - b.offset
		if passed < step {
			continue
		}
		total := b.rawBytes
		for i := range b.values {
			total += b.values[i].rawBytes
		}
		records, _ := r.records(b) // a block that cannot be read is not part of the sample
		for record := range changelog.All(records) {
			_, valueBytes := b.valuesOf(record.Zxid())
			owner, bytes := ownerOf(record), float64(passed/step)*float64(len(record)+valueBytes)/float64(total)
			if n := len(charges); n > 0 && charges[n-1].owner == owner {
				charges[n-1].bytes += bytes
			} else {
				charges = append(charges, charge{strings.Clone(owner), bytes})
			}
		}
		passed %= step
	}
	return charges
}

// heaviest returns the subtrees to evict among the charges of one. It descends into the children that have at least
// half as much as the largest, unless they are only a small part of the whole. Small children count as their family.
func heaviest(top string, charges []charge) (subtrees []string) {
	below, bytes := map[string][]charge{}, map[string]float64{}
	var total, largest, chosen float64
	for _, l := range charges {
		total += l.bytes
		if name, _, _ := strings.Cut(strings.TrimPrefix(l.owner[len(top):], "/"), "/"); name != "" {
			below[name], bytes[name] = append(below[name], l), bytes[name]+l.bytes
			largest = max(largest, bytes[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(below)) {
		if family := familyOf(name); bytes[name] < minEvictedSamples && name != family {
			bytes[family] += bytes[name]
			largest = max(largest, bytes[family])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(bytes)) {
		if bytes[name] >= max(largest/2, minEvictedSamples) && len(top)+len(name) < maxEvictedPath {
			chosen += bytes[name]
			subtrees = append(subtrees, heaviest(strings.TrimSuffix(top, "/")+"/"+name, below[name])...)
		}
	}
	if subtrees == nil || chosen < total/minEvictedShare {
		return []string{top}
	}
	return subtrees
}

// evict makes room at the cost of the heaviest subtrees. If there are none, or this fails, the caller drops the oldest
// segments instead.
func (w *writer) evict() error {
	victims := heaviest("/", w.sample(w.held.agenda().stored))
	if victims[0] == "/" {
		return nil
	}
	w.held.noteEviction(victims)
	moved := map[place]place{} // so that a value which two segments share is still stored once
	hasVictims := func(b *block) bool { return slices.ContainsFunc(victims, b.mayHave) }
	for i := 0; i < len(w.segments)-1 && w.sizeBytes() > w.opts.MaxBytes-w.opts.MaxBytes/evictionShare; i++ {
		s, blocks := w.segments[i], w.held.blocksOf(w.segments[i])
		if !slices.ContainsFunc(blocks, hasVictims) {
			continue
		}
		previous := w.segments[max(i-1, 0)]
		if i > 0 && previous.sizeBytes < int64(w.opts.SegmentBytes/minBlocks) && w.spans(previous, blocks[len(blocks)-1]) {
			blocks = append(w.held.blocksOf(previous), blocks...) // or a flood would leave countless small files
			maps.DeleteFunc(moved, func(_, to place) bool { return to.file == previous.name })
		}
		rewritten, err := w.rewrite(s, blocks, victims, moved)
		if err != nil {
			return err
		}
		w.segments[i] = rewritten
		w.held.setUnswept(true)
		if err := w.sweep(); err != nil {
			return err
		}
		i = slices.Index(w.segments, rewritten)
		if i < 0 { // the history was dropped meanwhile
			break
		}
	}
	return nil
}

// without returns a copy of b, whose records are given, from which some subtrees are evicted.
func (b *block) without(victims []string, records []byte) *block {
	c := *b
	c.records, c.values, c.rawBytes, c.oldestMs, c.resets, c.evicted = nil, nil, 0, 0, nil, slices.Clip(b.evicted)
	for _, top := range victims {
		if b.mayHave(top) {
			c.evicted = append(c.evicted, top)
		}
	}
	if len(c.evicted) > maxEvictedPaths {
		c.evicted = []string{"/"}
	}
	for record := range changelog.All(records) {
		if !c.lacks(change.Filter{Path: ownerOf(record)}) || record.Cause() == change.CauseReset {
			values, _ := b.valuesOf(record.Zxid())
			c.records, c.values = append(c.records, record...), append(c.values, values...)
		}
	}
	c.note(c.records)
	return &c
}

// absorb appends the next block to b, if both fit into one. They are in memory.
func (b *block) absorb(next *block, blockBytes int) bool {
	evicted := slices.Compact(slices.Sorted(slices.Values(slices.Concat(b.evicted, next.evicted))))
	if next.after != b.through || next.inherited != b.inherited || next.fromMs < b.untilMs ||
		b.rawBytes+next.rawBytes > blockBytes || len(b.values)+len(next.values) > maxMergedValues ||
		len(evicted) > maxEvictedPaths/2 {
		return false
	}
	for record := range changelog.All(next.records) {
		if b.lacks(change.Filter{Path: ownerOf(record)}) { // an earlier eviction would spread to it
			return false
		}
	}
	b.records, b.values, b.evicted = append(b.records, next.records...), append(b.values, next.values...), evicted
	b.through, b.index, b.timeMs, b.untilMs = next.through, next.index, next.timeMs, next.untilMs
	return b.note(next.records)
}
