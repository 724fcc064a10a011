package masters

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"gopherwood/internal/ark/fsck"
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
	"gopherwood/internal/planted"
)

// lineage is the part of the state by which it, or a disk, is found to have gone back in time.
type lineage struct {
	Ensemble uint64            `cbor:"1,keyasint,omitempty"` // in which the state was last known to be current
	Term     uint64            `cbor:"2,keyasint,omitempty"` // of the last command
	Marks    map[uint64]uint64 `cbor:"3,keyasint,omitempty"` // watermarks, by disk number
	// OrphansSince is when the quarantine of orphaned chunks began, in microseconds; 0: none are known.
	OrphansSince int64                `cbor:"4,keyasint,omitempty"`
	Skipped      [][2]namespace.Inode `cbor:"5,keyasint,omitempty"` // the first and last inode number that each recent term has skipped
	Changes      uint64               `cbor:"6,keyasint,omitempty"` // of files by clients; disks record it
	// MaxLeadMs is the most by which the masters' time may have been ahead of the log's. Every failover adds up to
	// clockAhead, and the lead shrinks only as real time passes.
	MaxLeadMs int64 `cbor:"7,keyasint,omitempty"`

	// These need topology.LevelBuffered.

	WrittenBy  int64          `cbor:"8,keyasint,omitempty"`  // cluster time; see State.noteBuffered
	Restores   []fsck.Restore `cbor:"9,keyasint,omitempty"`  // whose differences have not been accepted; replaced, not changed
	Generation uint64         `cbor:"10,keyasint,omitempty"` // see wire.Answer
	TermBegan  int64          `cbor:"11,keyasint,omitempty"` // WrittenBy at the start of Term
}

// age returns the lineage's Changes and Skipped.
func (s *State) age() (changes uint64, skipped [][2]namespace.Inode) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.lineage.Changes, s.lineage.Skipped
}

// lostAndFound is the directory of files that were rebuilt from orphaned chunks.
const lostAndFound = "/lost+found"

// skipTo leaves the inode, session and disk numbers before a time unused. Every term does that, so that a state from an
// old copy reuses none, even before anybody has noticed that it is old.
func (v *value) skipTo(ms uint64) {
	skip := func(last uint64, shift int) uint64 {
		if first := ms << shift / 1000; first > last {
			return first
		}
		return last + 1<<shift // the clock is behind
	}
	v.last = skip(v.last, topology.EpochShift)
	if planted.EpochNotAdvanced.On() { // but for sessions: clients that share one get each other's replies, and fail in any way
		return
	}
	tree := namespace.RecoveryOf(v.names)
	from := tree.Last()
	tree.Skip(namespace.Inode(skip(uint64(from), namespace.EpochShift)))
	v.lineage.Skipped = append(slices.Clone(v.lineage.Skipped[max(0, len(v.lineage.Skipped)-maxSkipped+1):]), [2]namespace.Inode{from + 1, tree.Last()})
	v.fleet.Disks = skip(v.fleet.Disks, topology.EpochShift)
}

// leastVersion is the lowest version that a chain may get at a time. Replicas are compared by versions, so those of a
// history that a rollback has abandoned must be lower than all later ones.
func (v *value) leastVersion(ms int64) uint64 {
	if v.fleet.Level < topology.LevelIntegrity {
		return 0
	}
	return uint64(ms) << topology.EpochShift / 1000
}

// integrity carries out the leader's commands of topology.LevelIntegrity. It returns nil for any other.
func (s *State) integrity(now int64, c *wire.Command) *wire.Done {
	switch c.Do {
	case wire.Upgrade:
		s.fleet.Level = max(s.fleet.Level, c.Level)
		s.fleet.Rev++
		s.lineage.Ensemble = cmp.Or(s.lineage.Ensemble, c.ID)
	case wire.NewEpoch:
		s.beginEpoch(now, c)
	case wire.Watermark:
		if s.lineage.Marks == nil {
			s.lineage.Marks = make(map[uint64]uint64)
		}
		for disk, mark := range c.Marks {
			s.lineage.Marks[disk] = max(s.lineage.Marks[disk], mark)
		}
	case wire.NoteWritten:
		for _, f := range c.Files {
			if a, err := s.names.Stat(f.Inode); err == nil && a.Cuts == f.Cuts {
				s.written.Add(f.Inode, f.Range)
			}
		}
	case wire.NoteOrphans:
		s.lineage.OrphansSince = c.Until
	case wire.ExtendLeases:
		s.extraLeaseMs = c.Until
	case wire.Rewritten:
		if s.noteRewrite(now); c.All {
			s.lineage.Restores = nil
		}
	case wire.Adopt:
		return &wire.Done{Text: text(s.adopt(now, c.Orphans))}
	default:
		return nil
	}
	return &wire.Done{}
}

// beginEpoch separates a restored state from the history that it has lost.
func (v *value) beginEpoch(now int64, c *wire.Command) {
	v.fleet.Level = max(v.fleet.Level, c.Level)
	v.fleet.BeginEpoch(c.Epoch)
	v.skipTo(c.Epoch * 1000)
	backup := v.lineage
	v.lineage = lineage{Ensemble: c.ID, Term: c.Term, Marks: v.lineage.Marks, Changes: c.Epoch << namespace.EpochShift, MaxLeadMs: v.lineage.MaxLeadMs}
	if v.fleet.Level >= topology.LevelBuffered {
		at := backup.WrittenBy
		if backup.Ensemble == c.ID { // an old copy takes commands until the disks show that it is one
			at = cmp.Or(backup.TermBegan, at)
		}
		if v.lineage.WrittenBy, v.lineage.Restores = backup.WrittenBy, backup.Restores; at != 0 {
			v.lineage.Restores = append(slices.Clip(backup.Restores), fsck.Restore{Epoch: v.fleet.Epoch, BackupAt: at})
		}
		v.noteRewrite(now)
	}
	for _, id := range namespace.RecoveryOf(v.names).CloseAll(now) {
		v.written.Forget(id)
	}
	clear(v.sessions)
}

func (s *State) adopt(now int64, orphans []namespace.Attr) error {
	dir, err := s.makeDir(now, lostAndFound, 0o700, true)
	if err != nil {
		return fmt.Errorf("%s: %w", lostAndFound, err)
	}
	for _, a := range orphans {
		name := strconv.FormatUint(uint64(a.ID), 10)
		if err := namespace.RecoveryOf(s.names).Adopt(now, dir.ID, name, a); err != nil {
			return fmt.Errorf("%s/%s: %w", lostAndFound, name, err)
		}
		s.written.Add(a.ID, namespace.Range{End: a.Length}) // nobody knows whether a gap was a hole
	}
	return nil
}
