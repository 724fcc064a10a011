package leader

import (
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/metadata/state"
)

// garbageMeter measures the space that awaits collection. It reads each file once.
type garbageMeter struct {
	files map[namespace.Inode][]diskBytes
}

// diskBytes is space on one disk.
type diskBytes struct {
	slot  topology.Slot
	bytes int64
}

// measure returns the garbage on each disk. Beyond maxMeasured files, it takes the others to be like those.
func (g *garbageMeter) measure(v *state.View) map[topology.Slot]int64 {
	garbage := namespace.GarbageOf(v.Names())
	ids, sums := garbage.All(0, maxMeasured), make(map[topology.Slot]int64)
	files := make(map[namespace.Inode][]diskBytes, len(ids))
	for _, id := range ids {
		space, known := g.files[id]
		if !known {
			a, _ := garbage.Stat(id)
			space = spaceOfFile(v, a)
		}
		files[id] = space
		for _, one := range space {
			sums[one.slot] += int64(float64(one.bytes) * float64(garbage.Len()) / float64(len(ids)))
		}
	}
	g.files = files
	return sums
}

// spaceOfFile estimates the space that a file's chunks take on the disks.
func spaceOfFile(v *state.View, a namespace.Attr) (space []diskBytes) {
	if a.Kind != namespace.File || a.Inline || v.Contents().Shares().Outlive(&a) {
		return nil
	}
	v.Contents().Describe(&a)
	size, table := int64(a.Layout.ChunkBytes), v.Cluster().Tables[a.Layout.Table].Chains
	chains := min((a.Length+size-1)/size, int64(a.Layout.Stripe))
	at := make(map[topology.Slot]int)
	for i := uint64(0); i < uint64(chains) && a.Length > a.Holes; i++ {
		for _, m := range v.Cluster().Chains[table[a.Layout.Chain(i, len(table))]].Members {
			slot := m.Target.Slot()
			if _, known := at[slot]; !known {
				at[slot], space = len(space), append(space, diskBytes{slot: slot})
			}
			space[at[slot]].bytes += (a.Length - a.Holes + chains - 1) / chains
		}
	}
	return space
}
