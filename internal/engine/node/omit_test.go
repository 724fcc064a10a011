package node

import (
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/platform/member"
)

// appliedFrom returns the data of the commands that entries apply, one byte each.
func appliedFrom(entries []*pb.Entry) (data []byte) {
	o := NewOmitter(nil, func(c Command) bool {
		data = append(data, c.Data[0])
		return false
	})
	n := &Node{callbacks: callbacks{sm: omitterMachine{o: o}}, state: &State{}, log: slog.New(slog.DiscardHandler)}
	for _, e := range entries {
		n.applyBatch(e)
	}
	return data
}

// The logs have repeats, gaps and restarted origins, as after failovers.
func TestOmitterLeavesOutOnlyTheChosenCommands(t *testing.T) {
	origins := []member.ID{member.MakeID(1, 1), member.MakeID(1, 2), member.MakeID(2, 1)}
	total := 0
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		var entries []*pb.Entry
		for index := range uint64(30) {
			b := appendBatchHeader(nil, 1)
			for range r.IntN(3) {
				which := r.IntN(len(origins))
				s := segment{origin: origins[which], first: 1 + r.Uint64N(1+index/2), count: 1 + r.Uint64N(4)}
				for number := s.first; number <= s.last(); number++ {
					s.data = append(s.data, 1, byte(which<<6)+byte(number))
				}
				b = appendSegment(b, &s)
			}
			entries = append(entries, &pb.Entry{Index: new(index + 2), Data: b})
		}
		chosen := func(data byte) bool { return uint64(data)%5 == seed%5 }
		want := slices.DeleteFunc(appliedFrom(entries), chosen)
		o := NewOmitter(nil, func(c Command) bool { return chosen(c.Data[0]) })
		for i, e := range entries {
			entries[i] = o.Rewrite(e)
		}
		if got := appliedFrom(entries); !slices.Equal(got, want) {
			t.Fatalf("seed %d: applied %v, want %v", seed, got, want)
		}
		total += len(want)
	}
	if total < 1000 {
		t.Errorf("only %d commands were applied", total)
	}
}
