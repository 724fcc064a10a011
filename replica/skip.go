package replica

import (
	"bytes"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/node"
)

// SkipWarning is what the operator consents to with RestoreConfig.Skip.
const SkipWarning = "later commands may get other results than their clients were told, " +
	"because they are applied without the skipped ones"

// skip makes the source leave commands out, after checking that the log would apply them.
func (s *source) skip(ids []CommandID, consent bool) error {
	if len(ids) == 0 {
		return nil
	}
	found, copies := make(map[CommandID][]byte), []CommandID(nil)
	search := node.NewOmitter(s.baseState, func(c node.Command) bool {
		if id := idOf(&c); slices.Contains(ids, id) {
			found[id] = slices.Clone(c.Data)
		} else if len(copies) < maxNamedCopies && isAmong(c.Data, found) {
			copies = append(copies, id)
		}
		return false
	})
	err := s.scan(func(entries []*pb.Entry) error {
		for _, e := range entries {
			search.Rewrite(e)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, id := range ids {
		if _, ok := found[id]; !ok {
			return s.notSkippable(id)
		}
	}
	if !consent {
		return fmt.Errorf("%w: without the commands %v, %s%s. To proceed, add --allow-data-loss",
			ErrDataLoss, ids, SkipWarning, describeCopies(copies))
	}
	s.skipped = ids
	return nil
}

func isAmong(data []byte, commands map[CommandID][]byte) bool {
	for _, other := range commands {
		if bytes.Equal(data, other) {
			return true
		}
	}
	return false
}

func describeCopies(ids []CommandID) string {
	if len(ids) == 0 {
		return ""
	}
	return fmt.Sprintf(". The later commands %v have the same data, and may have to be skipped too", ids)
}

func (s *source) notSkippable(id CommandID) error {
	if id.Index <= s.base.GetIndex() {
		return fmt.Errorf("command %v cannot be skipped: this server has applied everything up to index %d for good; "+
			"use another survivor, or restore a backup", id, s.base.GetIndex())
	}
	return fmt.Errorf("its log, which ends at index %d, has no command %v, or only as a repeat that is not applied; "+
		"take the ID from the latest error in the server's log", s.Index, id)
}

// unchangedUpTo is the last index up to which the new log has the source's commands. A database must not be beyond it.
func (s *source) unchangedUpTo() uint64 {
	last := s.Index
	for _, id := range s.skipped {
		last = min(last, id.Index-1)
	}
	return last
}

// newRewriter returns a function that takes the portable entries after the snapshot, in order.
func (s *source) newRewriter() func(*pb.Entry) *pb.Entry {
	if len(s.skipped) == 0 {
		return func(e *pb.Entry) *pb.Entry { return e }
	}
	omits := func(c node.Command) bool { return slices.Contains(s.skipped, idOf(&c)) }
	return node.NewOmitter(s.baseState, omits).Rewrite
}
