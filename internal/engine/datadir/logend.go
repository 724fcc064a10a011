package datadir

import (
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/raftlog"
)

// lastWrite finds the last entry with commands after an index; false if there is none. It takes the snapshot for such an entry
// if it has to look there, and leaves its time open.
func lastWrite(log *raftlog.Log, after uint64) (lineage.Point, bool) {
	snap, _ := log.Snapshot() // these never fail
	last, _ := log.LastIndex()
	base := snap.GetMetadata()
	for index := last; index > max(after, base.GetIndex()); index-- {
		entries, err := log.Entries(index, index+1, scanBytes)
		if err != nil {
			term, _ := log.Term(index)
			return lineage.Point{Term: term, Index: index}, true
		}
		if count, timeMs := node.Commands(entries[0]); count > 0 {
			return lineage.Point{Term: entries[0].GetTerm(), Index: index, TimeMs: timeMs}, true
		}
	}
	return lineage.Point{Term: base.GetTerm(), Index: base.GetIndex()}, after < base.GetIndex()
}

// endOfWrites is the last point of a log at which something was written.
func endOfWrites(log *raftlog.Log) lineage.Point {
	end, _ := lastWrite(log, 0)
	if end.TimeMs != 0 {
		return end
	}
	if state, _ := NewestState(log); state != nil { // without it the time stays open
		end.TimeMs = state.TimeMs()
	}
	return end
}

// WritesAfter counts the commands that follow a point. It returns 0 unless the log still has them all.
func WritesAfter(log *raftlog.Log, fork lineage.Point) (writes int) {
	first, _ := log.FirstIndex() // these never fail
	last, _ := log.LastIndex()
	complete := fork.Index+1 >= first || first <= node.BootstrapIndex+1
	for next := max(first, fork.Index+1); next <= last; {
		entries, err := log.Entries(next, last+1, scanBytes)
		if err != nil {
			return 0
		}
		for _, e := range entries {
			count, timeMs := node.Commands(e)
			if fork.Index != 0 || timeMs > fork.TimeMs {
				writes += count
			} else if count > 0 {
				complete = true
			}
		}
		next += uint64(len(entries))
	}
	if !complete {
		return 0
	}
	return writes
}

// NewestState reads the replicas' part of the log's newest snapshot; nil if that has no file.
func NewestState(log *raftlog.Log) (*node.State, error) {
	if log.SnapshotIndex() <= node.BootstrapIndex {
		return nil, nil
	}
	f, err := log.OpenSnapshot(log.SnapshotIndex())
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return node.ReadState(f)
}
