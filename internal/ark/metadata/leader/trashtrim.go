package leader

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/metadata/state"
)

// trim drops entries of the trash before their time, for the space that the disks need.
func (k *trashCollector) trim(ctx context.Context, needs map[topology.Slot]shortfall) {
	began := time.Now()
	p := trimPlan{term: k.term, from: k.expired, mayDrop: k.mayDrop, v: k.state.Read(), needs: needs}
	defer func() { p.v.Release() }()
	p.order = weigh(p.v.Trash())
	// The heaviest removers' space may be on its way back, so the others give way only to a need that lasts.
	p.patient = time.Since(k.neededSince) < trimPatience && !slices.ContainsFunc(slices.Collect(maps.Values(needs)),
		func(n shortfall) bool { return n.least > 0 })
	asked := maps.Clone(needs)
	for useless := true; useless; {
		if p.choose(ctx) != nil {
			return
		}
		before := len(needs)
		maps.DeleteFunc(needs, func(slot topology.Slot, n shortfall) bool { return p.freed[slot] < n.least })
		useless = len(needs) < before
	}
	if k.drop(ctx, p.items, namespace.FateEarly) != nil {
		return
	}
	if len(p.items) > 0 && time.Since(k.loggedAt) > trimLogEvery {
		k.loggedAt = time.Now()
		k.log.Info("the trash has given way to new data; see gopherwood ark trash list",
			"files", len(p.items))
	}
	pause := &backoff{
		last: p.v.Trash().Totals().Last,
		rest: time.Now().Add(trimRest * time.Since(began)), retry: time.Now().Add(lateFreeTime),
	}
	if p.sawOpen {
		pause.retry = pause.rest.Add(time.Second)
	}
	k.registry.mu.Lock()
	defer k.registry.mu.Unlock()
	for slot, n := range asked {
		freed := p.freed[slot]
		if freed < n.least {
			freed = 0
		}
		if !p.deferred || freed >= n.bytes {
			k.registry.pressure.recordTrim(slot, n, freed, pause)
		}
	}
}

// trimPlan is the entries that meet some needs: by their rank, and within that the oldest.
type trimPlan struct {
	*term
	from    namespace.TrashID // up to which no entry may be dropped
	mayDrop func(*namespace.TrashEntry) bool
	v       *state.View
	needs   map[topology.Slot]shortfall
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
		p.deferred = p.patient && rank > heavyRank
		if p.deferred {
			break
		}
		var err error
		if rank, err = p.pass(ctx, rank); err != nil {
			return err
		}
	}
	return p.v.Names().Err()
}

// pass considers the entries of one rank, and returns the next one. It splits trees, so that only the files go that
// have to.
func (p *trimPlan) pass(ctx context.Context, rank int) (next int, err error) {
	next = math.MaxInt
	for after, more := p.from, true; more && err == nil; {
		var trees []wire.TrashItem
		var planned int64
		for e := range p.v.Trash().After(after) {
			switch own := p.order.rank(&e); {
			case !p.mayDrop(&e):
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
		more = len(trees) > 0
		if more {
			_, err = p.Do(ctx, &wire.Command{Op: wire.OpRestore, Items: trees})
			p.v.Release()
			p.v = p.state.Read()
		}
	}
	return next, err
}

// consider chooses an entry if that frees space where it is still needed.
func (p *trimPlan) consider(e *namespace.TrashEntry) {
	f, entries := p.v.Trash().File(e)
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
	for _, x := range namespace.XattrsOf(p.v.Names()).All(f.ID) {
		bytes += int64(len(x.Name) + len(x.Value))
	}
	if f.Inline && !p.v.Contents().Shares().Outlive(f) || f.Kind == namespace.Link {
		bytes += f.Length
	}
	all := p.v.Contents().Inline().Bytes() + recordBytes*int64(p.v.Names().Len())
	return 1 + int64(float64(bytes)*(1+MetadataCopies)*min(1, float64(p.state.DatabaseBytes())/float64(all)))
}
