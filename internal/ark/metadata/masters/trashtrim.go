package masters

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// trim drops entries of the trash before their time, for the space that the disks need.
func (k *trashKeeper) trim(ctx context.Context, needs map[topology.Slot]need) {
	began := time.Now()
	p := trimPlan{k: k, v: k.l.m.state.read(), needs: needs}
	defer func() { p.v.release() }()
	p.order = weigh(p.v.trash())
	// The heaviest removers' space may be on its way back, so the others give way only to a need that lasts.
	p.patient = time.Since(k.neededSince) < trimPatience && !slices.ContainsFunc(slices.Collect(maps.Values(needs)),
		func(n need) bool { return n.least > 0 })
	asked := maps.Clone(needs)
	for useless := true; useless; {
		if p.choose(ctx) != nil {
			return
		}
		before := len(needs)
		maps.DeleteFunc(needs, func(slot topology.Slot, n need) bool { return p.freed[slot] < n.least })
		useless = len(needs) < before
	}
	if k.drop(ctx, p.items, namespace.FateEarly) != nil {
		return
	}
	if len(p.items) > 0 && time.Since(k.loggedAt) > trimLogEvery {
		k.loggedAt = time.Now()
		k.l.m.cfg.Logger.Info("the trash has given way to new data; see gopherwood ark trash list",
			"files", len(p.items))
	}
	no := &refusal{p.v.trash().Totals().Last, time.Now().Add(trimRest * time.Since(began)), time.Now().Add(lateFreeTime)}
	if p.sawOpen {
		no.retry = no.rest.Add(time.Second)
	}
	k.l.mu.Lock()
	defer k.l.mu.Unlock()
	for slot, n := range asked {
		freed := p.freed[slot]
		if freed < n.least {
			freed = 0
		}
		if !p.deferred || freed >= n.bytes {
			k.l.rooms.settle(slot, n, freed, no)
		}
	}
}

// trimPlan is the entries that meet some needs: by their rank, and within that the oldest.
type trimPlan struct {
	k       *trashKeeper
	v       *value
	needs   map[topology.Slot]need
	order   weights
	patient bool // it leaves entries above heavyRank alone

	items    []wire.TrashItem
	freed    map[topology.Slot]int64
	deferred bool // entries were left alone for now
	sawOpen  bool // a file would have been chosen if it were closed
}

func (p *trimPlan) isMet() bool {
	for slot, n := range p.needs {
		if p.freed[slot] < n.bytes {
			return false
		}
	}
	return true
}

// choose makes one pass over the trash for each rank that it needs.
func (p *trimPlan) choose(ctx context.Context) error {
	p.items, p.freed = nil, make(map[topology.Slot]int64)
	for rank := 0; rank < math.MaxInt && !p.isMet(); {
		if p.deferred = p.patient && rank > heavyRank; p.deferred {
			break
		}
		var err error
		if rank, err = p.pass(ctx, rank); err != nil {
			return err
		}
	}
	return p.v.names.Err()
}

// pass considers the entries of one rank, and returns the next one. It splits trees, so that only the files go that
// have to.
func (p *trimPlan) pass(ctx context.Context, rank int) (next int, err error) {
	next = math.MaxInt
	for after, more := p.k.expired, true; more && err == nil; {
		var trees []wire.TrashItem
		var planned int64
		for e := range p.v.trash().After(after) {
			switch own := p.order.rank(&e); {
			case !p.k.mayDrop(&e):
			case e.Tree && own <= rank:
				trees, planned = append(trees, wire.TrashItem{ID: e.ID}), planned+e.Frees
			case own > rank:
				next = min(next, own)
			case len(trees) == 0 && own == rank:
				p.consider(&e)
			}
			if len(trees) == 0 {
				after = e.ID
			}
			if p.isMet() || len(trees) == wire.MaxItems || len(trees) > 0 && planned >= trashMargin {
				break
			}
		}
		if more = len(trees) > 0; more {
			_, err = p.k.l.call(ctx, &wire.Command{Op: wire.OpRestore, Items: trees})
			p.v.release()
			p.v = p.k.l.m.state.read()
		}
	}
	return next, err
}

// consider chooses an entry if that frees space where it is still needed.
func (p *trimPlan) consider(e *namespace.TrashEntry) {
	f, entries := p.v.trash().File(e)
	p.sawOpen = p.sawOpen || f.Open > 0
	if f.Open > 0 || f.Nlink > 0 && f.Kind != namespace.Dir {
		return
	}
	space := spaceOfFile(p.v, f)
	if f.Inline || f.Length <= maxSmallFile { // a larger file is worth more than its records
		space = append(space, diskBytes{metadataDisks, p.recordsOf(&f)})
	}
	if !slices.ContainsFunc(space, func(one diskBytes) bool { return p.freed[one.slot] < p.needs[one.slot].bytes }) {
		return
	}
	for _, one := range space {
		p.freed[one.slot] += one.bytes / entries
	}
	p.items = append(p.items, wire.TrashItem{ID: e.ID})
}

// recordsOf estimates what deleting a file frees on the metadata disks, with compression and the reserve for copies.
func (p *trimPlan) recordsOf(f *namespace.Attr) int64 {
	if _, needed := p.needs[metadataDisks]; !needed || f.Kind == namespace.Dir && f.Xattrs == 0 {
		return 0
	}
	bytes := int64(recordBytes)
	for _, x := range namespace.XattrsOf(p.v.names).All(f.ID) {
		bytes += int64(len(x.Name) + len(x.Value))
	}
	if f.Inline || f.Kind == namespace.Link {
		bytes += f.Length
	}
	all := p.v.contentsAt(0).Inline().Bytes() + recordBytes*int64(p.v.names.Len())
	return 1 + int64(float64(bytes)*(1+MetadataCopies)*min(1, float64(p.k.l.m.MetadataBytes())/float64(all)))
}
