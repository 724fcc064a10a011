package masters

import (
	"maps"
	"slices"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// trashPlan is the oldest entries of the trash that end some shortages.
type trashPlan struct {
	short map[topology.Slot]shortage
	drop  []wire.TrashItem
	split []wire.TrashItem // trees of which only a part is needed; the plan has to be made again afterward
	young bool             // it has to wait until its entries are old enough
	size  namespace.Usage  // of drop
	first string           // the path of the oldest
}

func (p *trashPlan) isEmpty() bool { return len(p.drop)+len(p.split) == 0 }

// planRelief returns a plan for those shortages that the trash can end, and whose end lets a write proceed.
func planRelief(k *trashKeeper, v *value, short map[topology.Slot]shortage) trashPlan {
	full, all := k.l.shortages(&v.cluster), v.trash().Totals()
	maps.DeleteFunc(short, func(slot topology.Slot, s shortage) bool {
		return slot != metadataDisks && all.Counting == 0 && s.missing > all.Frees
	})
	for {
		keepUseful(&v.cluster, short, full)
		p := newPlanner(k, v, short)
		if len(short) == 0 || p.run() {
			return p.trashPlan
		}
		maps.DeleteFunc(short, func(slot topology.Slot, s shortage) bool { return p.freed[slot] < s.missing })
	}
}

// keepUseful removes the disks that are in no chain without another disk that stays full.
func keepUseful(f *topology.Cluster, short, full map[topology.Slot]shortage) {
	useful := map[topology.Slot]bool{metadataDisks: true}
	staysFull := func(m topology.Member) bool {
		slot := m.Target.Slot()
		return m.State <= topology.Syncing && full[slot].missing > 0 && short[slot].missing == 0
	}
	for i := range f.Chains {
		if members := f.Chains[i].Members; !slices.ContainsFunc(members, staysFull) {
			for _, m := range members {
				useful[m.Target.Slot()] = useful[m.Target.Slot()] || m.State <= topology.Syncing
			}
		}
	}
	maps.DeleteFunc(short, func(slot topology.Slot, _ shortage) bool { return !useful[slot] })
}

// planner makes a trashPlan.
type planner struct {
	trashPlan
	k *trashKeeper
	v *value

	freed   map[topology.Slot]int64
	links   map[namespace.Inode][]*namespace.TrashEntry // the names of files that have several, as far as seen
	chosen  map[namespace.TrashID]bool
	perByte float64 // what a byte of records frees on the metadata disks, with compression and the reserve for copies
}

func newPlanner(k *trashKeeper, v *value, short map[topology.Slot]shortage) *planner {
	records := v.contentsAt(0).Inline().Bytes() + recordBytes*int64(v.names.Len())
	return &planner{
		trashPlan: trashPlan{short: short}, k: k, v: v, freed: make(map[topology.Slot]int64),
		links: make(map[namespace.Inode][]*namespace.TrashEntry), chosen: make(map[namespace.TrashID]bool),
		perByte: (1 + MetadataCopies) * min(1, float64(k.l.m.MetadataBytes())/float64(records)),
	}
}

// run chooses entries, and reports whether they end all shortages.
func (p *planner) run() bool {
	for e := range p.v.trash().After(p.k.expired) {
		if !p.k.mayDrop(&e) {
			continue
		}
		if p.hasFreed(false) && e.ID.Seq > p.k.aged { // the margin is not worth a wait
			break
		}
		if p.consider(&e); p.hasFreed(true) {
			break
		}
	}
	return p.hasFreed(false)
}

func (p *planner) hasFreed(withMargin bool) bool {
	for slot, s := range p.short {
		if p.freed[slot] < s.missing || (withMargin && p.freed[slot] < s.missing+s.margin) {
			return false
		}
	}
	return true
}

// consider chooses an entry if it helps. A tree is dropped whole only if all its files are needed.
func (p *planner) consider(e *namespace.TrashEntry) {
	helps, whole := false, true
	for f := range p.v.trash().Files(e) {
		if helps && p.hasFreed(true) {
			whole = false
			break
		}
		relief := p.reliefOf(&f)
		if len(relief) > 0 && f.Names > 1 {
			if p.links[f.ID] = append(p.links[f.ID], e); len(p.links[f.ID]) < int(f.Names) {
				relief = nil
			}
		}
		if len(relief) == 0 {
			whole = whole && f.Kind != namespace.File
			continue
		}
		for slot, bytes := range relief {
			p.freed[slot] += bytes
		}
		for _, other := range p.links[f.ID] {
			p.choose(other, false)
		}
		helps = true
	}
	if helps {
		p.choose(e, whole)
	}
}

func (p *planner) choose(e *namespace.TrashEntry, whole bool) {
	if p.chosen[e.ID] {
		return
	}
	p.chosen[e.ID], p.young = true, p.young || e.ID.Seq > p.k.aged
	if e.Tree && !whole {
		p.split = append(p.split, wire.TrashItem{ID: e.ID})
		return
	}
	if p.drop = append(p.drop, wire.TrashItem{ID: e.ID}); p.first == "" {
		p.first = e.Path
	}
	p.size.Files, p.size.Bytes = p.size.Files+e.Size.Files, p.size.Bytes+e.Size.Bytes
}

// reliefOf returns the space that deleting a file frees where that is still needed; nothing if it is to stay.
func (p *planner) reliefOf(f *namespace.TrashedFile) map[topology.Slot]int64 {
	if f.Open > 0 {
		return nil
	}
	relief, needed := p.spaceOf(f), false
	for slot, bytes := range relief {
		s, freed := p.short[slot], p.freed[slot]
		needed = needed || freed < s.missing || (freed < s.missing+s.margin && bytes <= s.margin)
	}
	if !needed {
		return nil
	}
	return relief
}

// spaceOf returns the space that a file takes on the disks that are short of it.
func (p *planner) spaceOf(f *namespace.TrashedFile) map[topology.Slot]int64 {
	if _, short := p.short[metadataDisks]; short {
		bytes := recordBytes + f.XattrBytes
		if f.Inline || f.Kind == namespace.Link {
			bytes += f.Length
		} else if f.Length > max(maxSmallFile, bytes) { // it is worth more than its records
			return nil
		}
		return map[topology.Slot]int64{metadataDisks: 1 + int64(float64(bytes)*p.perByte)}
	}
	if f.Kind != namespace.File || f.Inline || f.Length <= f.Holes {
		return nil
	}
	cluster, size := &p.v.cluster, int64(f.Layout.ChunkBytes)
	table, chains := cluster.Tables[f.Layout.Table].Chains, min((f.Length+size-1)/size, int64(f.Layout.Stripe))
	space := make(map[topology.Slot]int64)
	for i := range uint64(chains) {
		for _, m := range cluster.Chains[table[f.Layout.Chain(i, len(table))]].Members {
			if _, short := p.short[m.Target.Slot()]; short {
				space[m.Target.Slot()] += (f.Length - f.Holes + chains - 1) / chains
			}
		}
	}
	return space
}
