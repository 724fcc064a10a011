package node

import (
	"cmp"
	"fmt"
	"log/slog"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Replay gives sm, which has the state of a log's newest snapshot, everything that follows in the log, and returns the
// last index. state is what Load returned for that snapshot, nil if there is none. Nobody else may use the log.
//
// What is durable in one member's log and was never committed is applied, too: no client has been told how that ended, and a
// majority could have made it count at any time.
func Replay(log Log, state *State, sm StateMachine) (last uint64, err error) {
	n := &Node{callbacks: callbacks{sm: sm}, state: cmp.Or(state, &State{}), log: slog.New(slog.DiscardHandler)}
	n.batcher, _ = sm.(Batcher)
	snap, _ := log.Snapshot()
	last, _ = log.LastIndex()
	for next := snap.GetMetadata().GetIndex() + 1; next <= last; {
		entries, err := log.Entries(next, last+1, raftMaxApplyBytes)
		if err != nil {
			return 0, fmt.Errorf("node: read the log at %d: %w", next, err)
		}
		n.beginBatch()
		for _, e := range entries {
			if err := checkFormat(e); err != nil {
				n.endBatch()
				return 0, fmt.Errorf("node: %w", err)
			}
			if e.GetType() == pb.EntryNormal && len(e.GetData()) > 0 {
				n.applyBatch(e)
			}
		}
		n.endBatch()
		next += uint64(len(entries))
	}
	return last, nil
}

// Portable returns an entry as the log of another ensemble can have it: a change of members or a digest check becomes
// an empty entry. timeMs is the entry's time stamp, 0 if it has none.
func Portable(e *pb.Entry) (portable *pb.Entry, timeMs int64) {
	if r, err := readBatch(e.GetData()); err == nil && e.GetType() == pb.EntryNormal {
		var s segment
		if _, err := r.next(&s); err != nil || s.origin != checkOrigin {
			return e, r.timeMs
		}
	}
	return &pb.Entry{Index: e.Index, Term: e.Term}, 0
}

// Commands counts those in an entry, and returns its time stamp if there are any.
func Commands(e *pb.Entry) (count int, timeMs int64) {
	r, err := readBatch(e.GetData())
	if err != nil || e.GetType() != pb.EntryNormal {
		return 0, 0
	}
	var s segment
	for {
		if more, err := r.next(&s); err != nil || !more {
			return count, timeMs
		}
		if s.origin != checkOrigin {
			count, timeMs = count+int(s.count), r.timeMs
		}
	}
}
