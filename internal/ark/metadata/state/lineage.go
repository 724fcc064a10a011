package state

import (
	"maps"
	"slices"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Lineage is the part of the state that detects a rollback of the metadata or of a disk.
type Lineage struct {
	Ensemble uint64            `cbor:"1,keyasint,omitempty"` // in which the state was last known to be current
	Term     uint64            `cbor:"2,keyasint,omitempty"` // of the last command
	Marks    map[uint64]uint64 `cbor:"3,keyasint,omitempty"` // watermarks, by disk number
	// OrphansSince is when the quarantine of orphaned chunks began, in microseconds; 0: none are known.
	OrphansSince int64                `cbor:"4,keyasint,omitempty"`
	Skipped      [][2]namespace.Inode `cbor:"5,keyasint,omitempty"` // the first and last inode number that each recent term has skipped
	Changes      uint64               `cbor:"6,keyasint,omitempty"` // counts file changes by clients; disks record it
	// MaxLeadMs is the most by which cluster time may have been ahead of the log's. Every failover adds one
	// reservation, and the lead shrinks only as real time passes.
	MaxLeadMs int64 `cbor:"7,keyasint,omitempty"`

	WrittenBy  int64             `cbor:"8,keyasint,omitempty"`  // cluster time; see txn.noteUse
	Restores   topology.Restores `cbor:"9,keyasint,omitempty"`  // copy on write
	Generation uint64            `cbor:"10,keyasint,omitempty"` // see wire.QueryResult
	TermBegan  int64             `cbor:"11,keyasint,omitempty"` // WrittenBy at the start of Term

	// Checked is the result of the last check that has found something new.
	Checked wire.CheckSummary `cbor:"12,keyasint,omitzero"`
}

// Lineage returns the lineage, without its Marks.
func (s *State) Lineage() Lineage {
	s.mu.RLock()
	defer s.mu.RUnlock()
	l := s.lineage
	l.Marks = nil
	return l
}

// Watermarks returns a copy of Lineage.Marks.
func (s *State) Watermarks() map[uint64]uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return maps.Clone(s.lineage.Marks)
}

// LastEpochUsed returns the latest epoch whose numbers the state has used.
func (s *State) LastEpochUsed() uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	inode := uint64(namespace.RecoveryOf(s.names).Last())
	return max(max(s.lastSession, s.cluster.Rev)>>topology.EpochShift, inode>>namespace.EpochShift)
}

// Ensemble identifies a replica's ensemble, which never changes while it runs.
type Ensemble struct {
	ID      uint64
	Rebuilt bool
}

// IsRestored reports whether the state has come from a backup and has no new epoch yet.
func (s *State) IsRestored(e Ensemble) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.isRestored(e)
}

func (v *value) isRestored(e Ensemble) bool {
	return v.lineage.Ensemble != e.ID && (v.lineage.Ensemble != 0 || e.Rebuilt)
}

// skipTo skips the inode, session and disk numbers that belong to earlier times. Every term does that, so that a state
// from an old copy reuses none, even before the rollback is detected.
func (v *value) skipTo(ms uint64) {
	skip := func(last uint64, shift int) uint64 {
		if first := ms << shift / 1000; first > last {
			return first
		}
		return last + 1<<shift // the clock is behind
	}
	v.lastSession = skip(v.lastSession, topology.EpochShift)
	tree := namespace.RecoveryOf(v.names)
	from := tree.Last()
	tree.Skip(namespace.Inode(skip(uint64(from), namespace.EpochShift)))
	v.lineage.Skipped = append(slices.Clone(v.lineage.Skipped[max(0, len(v.lineage.Skipped)-maxSkipped+1):]), [2]namespace.Inode{from + 1, tree.Last()})
	v.cluster.Disks = skip(v.cluster.Disks, topology.EpochShift)
}

// minVersion returns the lowest version that a chain may get at the given time. Replicas are compared by version, so
// those of a history that a rollback has abandoned must be lower than all later ones.
func (v *value) minVersion(ms int64) uint64 {
	if !v.tracksLineage() {
		return 0
	}
	return uint64(ms) << topology.EpochShift / 1000
}
