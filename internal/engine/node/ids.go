package node

import (
	"iter"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/platform/member"
)

// Raft knows its members by plain numbers. These turn them into IDs and back.

// ids yields the members of one of raft's lists.
func ids(list []uint64) iter.Seq[member.ID] {
	return func(yield func(member.ID) bool) {
		for _, id := range list {
			if !yield(member.ID(id)) {
				return
			}
		}
	}
}

// change is what a change of members does to one of them.
func change(t pb.ConfChangeType, id member.ID) *pb.ConfChangeSingle {
	return &pb.ConfChangeSingle{Type: t.Enum(), NodeId: new(uint64(id))}
}
