package topology

import (
	"cmp"
	"slices"
)

// EpochShift turns an epoch into the first of its revisions, chain versions, disk numbers and session numbers. Epochs
// are at least seconds since 1970, so that leaves 16,384 of each for every second.
const EpochShift = 14

// BeginEpoch moves all counters beyond those of a history that a restore has lost, and stops every chain until its
// disks have shown which of them is the newest.
func (f *Cluster) BeginEpoch(epoch uint64) {
	first := epoch << EpochShift
	f.Epoch, f.Rev, f.Disks = epoch, max(f.Rev+1, first), max(f.Disks, first)
	f.Servers, f.Chains = slices.Clone(f.Servers), slices.Clone(f.Chains)
	a := f.Access()
	f.Denied = &Denials{f.Rev, a.Denied, a.Cancelled} // running servers may know a later list
	for i := range f.Servers {
		f.Servers[i].Rev = f.Rev
	}
	for i := range f.Chains {
		c := &f.Chains[i]
		c.Restored = cmp.Or(c.Restored, c.Version)
		c.Version, c.Rev, c.Members = max(c.Version+1, first), f.Rev, slices.Clone(c.Members)
		for k := range c.Members {
			c.Members[k].Fenced = false
			switch m := &c.Members[k]; m.State {
			case Serving:
				m.State = Last
			case Syncing:
				m.interrupt()
			}
		}
		sortByState(c.Members)
	}
}

// Restore is a restore of the metadata. Chunks that were written between the backup and the new epoch don't match it.
type Restore struct {
	Epoch    uint64 `cbor:"1,keyasint"`
	BackupAt int64  `cbor:"2,keyasint"` // cluster time
}

// Restores are the restores whose differences have not been accepted, the oldest first.
type Restores []Restore

// Overwritten reports whether a write, given by its cluster time and chain version, was made between a backup and its
// restore.
func (all Restores) Overwritten(at int64, version uint64) bool {
	return slices.ContainsFunc(all, func(r Restore) bool { return at > r.BackupAt && version < r.Epoch<<EpochShift })
}
