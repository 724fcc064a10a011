package replica

import (
	"slices"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/test/poll"
)

// follows is an Observer that is told how the others follow.
type follows struct {
	watcher
	mu      sync.Mutex
	log     []uint16 // who followed from the log
	snaps   []uint16 // and who got a snapshot
	sending int
	acks    map[uint16]int
}

func (f *follows) Followed(server uint16, snapshot bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if snapshot {
		f.snaps = append(f.snaps, server)
	} else {
		f.log = append(f.log, server)
	}
}

func (f *follows) Sending(snapshots int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sending = max(f.sending, snapshots)
}

func (f *follows) Acked(server uint16, d time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.acks == nil {
		f.acks = map[uint16]int{}
	}
	if d >= 0 {
		f.acks[server]++
	}
}

// TestFollowObserver: the leader tells who follows, whether a snapshot was needed, and how long acknowledgements take;
// the others tell nothing.
func TestFollowObserver(t *testing.T) {
	seen := map[uint16]*follows{}
	servers := ensemble(t, 3)
	for _, s := range servers { // again, with an observer
		s.r.Close()
		seen[s.id] = &follows{}
		s.observer = seen[s.id]
		s.start()
	}
	servers[0].add(1)
	leader := leaderOf(t, servers...)
	for range 50 {
		leader.add(1)
	}
	at := slices.IndexFunc(servers, func(s *server) bool { return s != leader })
	other := servers[at]
	other.wantSum(51, 51) // it must have followed from the log before it loses its disk
	if err := leader.r.Snapshot(within(t)); err != nil {
		t.Fatal(err)
	}
	other.r.Close()
	other.dir = t.TempDir()
	other.start()
	other.add(1)
	f := seen[leader.id]
	// The leader may hear of it after the command was applied elsewhere.
	poll.NoError(t, "the observer is told", func() error {
		f.mu.Lock()
		defer f.mu.Unlock()
		return poll.Expect(len(f.log) >= 2 && len(f.acks) == 2 && slices.Contains(f.snaps, other.id) && f.sending > 0,
			"%v followed from the log and %v with a snapshot, %d at a time; acknowledgements %v",
			f.log, f.snaps, f.sending, f.acks)
	})
}

// TestFollowsFromASnapshot: a member that has taken over a snapshot may say so before the leader knows that all of it was sent.
func TestFollowsFromASnapshot(t *testing.T) {
	var seen follows
	r, err := Start(Config{Dir: t.TempDir(), ServerID: 1, Observer: &seen}, &sum{})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if err := r.Sync(within(t)); err != nil { // it leads
		t.Fatal(err)
	}
	id := member.MakeID(2, 7)
	acks := func(index uint64) {
		r.following.Received(&peer.Message{Kind: peer.KindRaft, From: id, Raft: &pb.Message{Type: pb.MsgAppResp.Enum(), Index: &index}}, r.node.Leadership().Term, r.timing.Now)
	}
	done := make(chan struct{})
	r.call(func() {
		defer close(done)
		r.following.Snapshot(id, 100)
		acks(50)
		acks(100)
		r.following.Sent(id, true)
		acks(101)
	}, nil)
	<-done
	if len(seen.log) != 0 || !slices.Equal(seen.snaps, []uint16{2}) {
		t.Errorf("%v followed from the log and %v with a snapshot, want server 2 with a snapshot, once", seen.log, seen.snaps)
	}
}
