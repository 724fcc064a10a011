package chain

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"gopherwood/internal/ark/common/topology"
)

// resyncChunks is how many chunks a staleChain begins with.
const resyncChunks = 4 * pageChunks

// staleChain is a chain whose second target is out. It lacks some chunks, has old versions of some, and has some that the
// head does not.
type staleChain struct {
	*testChain
	rng *rand.Rand
	seq uint64
}

func newStaleChain(t *testing.T, seed uint64) *staleChain {
	l := &staleChain{testChain: newTestChain(t, topology.Serving, topology.Serving), rng: rand.New(rand.NewPCG(seed, 1))}
	for i := range resyncChunks {
		l.seq++
		l.change(l.seq, ChunkID(fmt.Sprintf("c%04d", 2*i)), overwrite)
	}
	l.run()
	l.reconfigure(topology.Serving, topology.Out)
	for range resyncChunks / 4 {
		l.changeAny()
		l.run()
	}
	l.now += times.Retention + 1 // the tombstones expire
	l.renewLeases()
	l.targets[1].Tick(l.now)
	l.run()
	return l
}

// changeAny overwrites, creates or removes a chunk.
func (l *staleChain) changeAny() {
	c := []Change{overwrite, overwrite, {Remove: true}}[l.rng.IntN(3)]
	l.seq++
	l.change(l.seq, ChunkID(fmt.Sprintf("c%04d", l.rng.IntN(2*resyncChunks))), c)
}

// step delivers the messages and completes the disk operations that are in flight, each in random order.
func (l *staleChain) step() {
	mail, disks := l.mail, l.disks
	l.mail, l.disks = nil, nil
	for _, i := range l.rng.Perm(len(mail)) {
		l.targets[mail[i].To].Receive(l.now, mail[i])
	}
	for _, i := range l.rng.Perm(len(disks)) {
		disks[i]()
	}
	l.now += 5
	l.renewLeases()
}

// checkEqual checks that both targets have the same versions of the chunks that are clean.
func (l *staleChain) checkEqual() {
	l.Helper()
	head, tail := l.hosts[1], l.hosts[2]
	for _, id := range slices.Concat(head.stored.Keys(), tail.stored.Keys()) {
		if _, dirty := head.pending[id]; !dirty && head.Lookup(id).Committed.Version != tail.Lookup(id).Committed.Version {
			l.Fatalf("%s has version %v, and %v on the successor", id, head.Lookup(id).Committed.Version, tail.Lookup(id).Committed.Version)
		}
	}
}

// TestResyncPages: chunks change before, within and after the page that is being compared or removed.
func TestResyncPages(t *testing.T) {
	for seed := range uint64(8) {
		l := newStaleChain(t, seed)
		l.changeAny() // it is dirty at the start
		l.reconfigure(topology.Serving, topology.Syncing)
		for steps := 0; l.targets[2].Report().SyncedIn != l.chain.Version; steps++ {
			if steps == 1000 {
				t.Fatalf("seed %d: the resync does not end", seed)
			}
			for range 10 {
				l.changeAny()
			}
			l.step()
			for id := topology.TargetID(1); id <= 2; id++ {
				if l.targets[id].Tick(l.now); len(l.targets[id].chunks) > 2*resyncWindow {
					t.Fatalf("seed %d: target %d has %d chunks in memory", seed, id, len(l.targets[id].chunks))
				}
			}
		}
		l.checkEqual()
		l.run()
		l.resend()
		l.run()
		if l.checkEqual(); len(l.hosts[1].pending) > 0 {
			t.Errorf("seed %d: %d chunks stay dirty", seed, len(l.hosts[1].pending))
		}
	}
}

// TestResyncInAnyOrder: a predecessor of an earlier version does not compare its chunks in the order of their names.
func TestResyncInAnyOrder(t *testing.T) {
	l := newStaleChain(t, 1)
	l.chain.Version++
	l.chain.Members = []topology.Member{{Target: 1}, {Target: 2, State: topology.Syncing}}
	tail, has := l.targets[2], l.hosts[1].stored.Values()
	tail.RenewLease(l.now, l.now, l.chain, l.time())
	ask := func(m Message) Kind {
		l.seq++
		m.Chain, m.From, m.To, m.Seq = l.chain.Version, 1, 2, l.seq
		tail.Receive(l.now, &m)
		for ; len(l.disks) > 0; l.disks = l.disks[1:] {
			l.disks[0]()
			tail.Tick(l.now)
		}
		tail.Tick(l.now)
		return l.mail[len(l.mail)-1].Kind
	}
	for _, i := range l.rng.Perm(len(has)) {
		s := has[i]
		same := l.hosts[2].Lookup(s.ID).Committed.Version == s.Committed.Version
		if got := ask(Message{Kind: Compare, Chunk: s.ID, Record: Record{Version: s.Committed.Version}}); (got == Same) != same {
			t.Fatalf("%s: the response has kind %d", s.ID, got)
		}
		if !same {
			ask(Message{Kind: Copy, Chunk: s.ID, Record: s.Committed, Change: Change{Whole: true}})
		}
	}
	if ask(Message{Kind: ResyncDone}); tail.Report().SyncedIn != l.chain.Version {
		t.Error("the resync has not ended")
	}
	l.checkEqual()
}

// TestResyncRanges: only the chunks of the range that differs are compared, and a chunk that is only there is removed.
func TestResyncRanges(t *testing.T) {
	const ranges = 5
	l := &staleChain{testChain: newTestChain(t, topology.Serving, topology.Serving), rng: rand.New(rand.NewPCG(1, 1))}
	name := func(i int) ChunkID { return ChunkID(fmt.Sprintf("c%05d", i)) }
	for i := range ranges * rangeChunks {
		l.seq++
		l.change(l.seq, name(i), overwrite)
	}
	l.run()
	l.reconfigure(topology.Serving, topology.Out)
	l.change(l.seq+1, name(rangeChunks+1), overwrite)
	l.change(l.seq+2, name(rangeChunks+2), Change{Remove: true})
	l.run()
	l.now += times.Retention + 1 // the tombstone expires
	l.renewLeases()
	l.targets[1].Tick(l.now)
	l.run()

	l.reconfigure(topology.Serving, topology.Syncing)
	sent := make(map[Kind]int)
	for steps := 0; l.targets[2].Report().SyncedIn != l.chain.Version; steps++ {
		if steps == 1000 {
			t.Fatal("the resync does not end")
		}
		for _, m := range l.mail {
			sent[m.Kind]++
		}
		l.step()
	}
	l.checkEqual()
	if sent[CompareRange] != ranges || sent[RangeDiffers] != 1 || sent[Compare] > rangeChunks+pageChunks || sent[Copy] != 1 {
		t.Errorf("messages by kind: %v", sent)
	}
}
