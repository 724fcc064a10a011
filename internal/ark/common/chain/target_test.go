package chain

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"
	"github.com/tidwall/btree"

	"gopherwood/internal/ark/common/topology"
)

var times = Times{Lease: 500, Resend: 50, SuccessorTimeout: 200, Retention: 10_000}

// testChain is the targets of one chain, with ordered delivery and disks that complete when the test says so.
type testChain struct {
	testing.TB
	now     int64
	chain   topology.Chain
	targets map[topology.TargetID]*Target
	hosts   map[topology.TargetID]*host
	mail    []*Message
	disks   []func()
	log     []string // what is committed where, and the answers
	sent    map[Kind]int
	answer  Answer // the last one
}

func newTestChain(t testing.TB, states ...topology.State) *testChain {
	l := &testChain{TB: t, now: 1000, chain: topology.Chain{Version: 1}, targets: map[topology.TargetID]*Target{}, sent: map[Kind]int{}}
	l.hosts = map[topology.TargetID]*host{}
	for i, s := range states {
		id := topology.TargetID(i + 1)
		l.chain.Members = append(l.chain.Members, topology.Member{Target: id, State: s})
		l.start(id)
	}
	l.renewLeases()
	return l
}

// start starts a target on a disk that has some clean chunks.
func (l *testChain) start(id topology.TargetID, has ...Stored) {
	h := &host{testChain: l, id: id, pending: map[ChunkID]pendingVersion{}}
	for _, s := range has {
		h.stored.Set(s.ID, s)
	}
	l.hosts[id], l.targets[id] = h, New(id, times, h, has, 0)
}

// reconfigure makes the next chain version.
func (l *testChain) reconfigure(states ...topology.State) {
	l.chain.Version++
	l.chain.Members = slices.Clone(l.chain.Members)
	for i, s := range states {
		l.chain.Members[i].State = s
	}
	l.renewLeases()
}

func (l *testChain) renewLeases() {
	for id := topology.TargetID(1); int(id) <= len(l.targets); id++ {
		l.targets[id].RenewLease(l.now, l.now, l.chain, l.time())
	}
}

// time returns the cluster time.
func (l *testChain) time() int64 { return l.now * microseconds }

// run delivers messages until there are none, and has the disks write.
func (l *testChain) run() {
	for len(l.mail)+len(l.disks) > 0 {
		l.deliver()
		disks := l.disks
		l.disks = nil
		for _, done := range disks {
			done()
		}
	}
}

func (l *testChain) deliver() {
	for len(l.mail) > 0 {
		m := l.mail[0]
		l.mail = l.mail[1:]
		l.targets[m.To].Receive(l.now, m)
	}
}

func (l *testChain) write(client, seq uint64, chunk string) {
	l.request(Write{Request: Request{Client: client, Seq: seq, IssuedAt: l.time()}, Chain: l.chain.Version, Chunk: ChunkID(chunk)})
}

func (l *testChain) request(w Write) {
	w.From = fmt.Sprintf("%d.%d", w.Client, w.Seq)
	l.targets[1].Write(l.now, w)
}

func (l *testChain) want(want ...string) {
	l.Helper()
	if !slices.Equal(l.log, want) {
		l.Errorf("happened:\n%s\nwant:\n%s", strings.Join(l.log, "\n"), strings.Join(want, "\n"))
	}
	l.log = nil
}

type host struct {
	*testChain
	id      topology.TargetID
	stored  btree.Map[ChunkID, Stored]
	pending map[ChunkID]pendingVersion
}

func (h *host) Lookup(id ChunkID) Stored {
	s, _ := h.stored.Get(id)
	return s
}

func (h *host) Load(_ []ChunkID, then func(int64)) {
	h.disks = append(h.disks, func() { then(h.now) })
}

// List lists at once and responds later, so that the page may be out of date.
func (h *host) List(from ChunkID, limit int, then func(int64, []ChunkID, ChunkID)) {
	var ids []ChunkID
	var next ChunkID
	h.stored.Ascend(from, func(id ChunkID, _ Stored) bool {
		if ids = append(ids, id); len(ids) == limit {
			next = id + "\x00"
		}
		return next == ""
	})
	h.Load(ids, func(now int64) { then(now, ids, next) })
}

func (h *host) Digest(from, to ChunkID, limit int, then func(int64, Digest, ChunkID)) {
	var d Digest
	var next ChunkID
	h.stored.Ascend(from, func(id ChunkID, s Stored) bool {
		if to != "" && id >= to {
			return false
		}
		if limit--; limit < 0 {
			next = id
		} else if s.Committed.Version != (Version{}) {
			d.Sum, d.Lost = d.Sum+xxhash.Sum64String(fmt.Sprint(id, s.Committed.Version)), d.Lost || s.Lost
		}
		return next == ""
	})
	h.Load(nil, func(now int64) { then(now, d, next) })
}

func (h *host) NoteVerified(id ChunkID, chain uint64) {
	s := h.Lookup(id)
	s.VerifiedIn = chain
	h.stored.Set(id, s)
}

func (h *host) Persist(ticket uint64, id ChunkID, r *Record, c Change) {
	h.pending[id] = pendingVersion{Record: *r, change: c}
	h.disks = append(h.disks, func() { h.targets[h.id].Persisted(h.now, ticket, id) })
}

func (h *host) Commit(id ChunkID, v Version) {
	s, p := h.Lookup(id), h.pending[id]
	s.ID, s.Committed, s.Lost = id, p.Record, p.change.Lost || s.Lost && !p.change.Whole
	h.stored.Set(id, s)
	delete(h.pending, id)
	h.log = append(h.log, fmt.Sprintf("%d has %s in %d.%d", h.id, id, v.Chain, v.Seq))
}

func (h *host) Drop(id ChunkID) { delete(h.pending, id) }

func (h *host) Remove(id ChunkID) {
	h.Drop(id)
	h.stored.Delete(id)
	h.log = append(h.log, fmt.Sprintf("%d removes %s", h.id, id))
}

func (h *host) Barrier(chain uint64, _ int64) {
	if chain != 0 {
		h.disks = append(h.disks, func() { h.targets[h.id].BarrierDone(h.now, chain) })
	}
}

func (h *host) Send(m *Message) {
	h.sent[m.Kind]++
	h.mail = append(h.mail, m)
}

func (h *host) Answer(from any, a Answer) {
	h.answer = a
	names := [...]string{"ok", "moved", "busy", "late", "expired", "no space"}
	h.log = append(h.log, fmt.Sprintf("%v: %s", from, names[a.Outcome]))
}

// TestCommitOrder: a write is forwarded while it is written, and commits from tail to head once it is durable
// everywhere.
func TestCommitOrder(t *testing.T) {
	l := newTestChain(t, topology.Serving, topology.Serving, topology.Serving)
	l.write(1, 1, "a")
	l.deliver()
	if len(l.disks) != 3 {
		t.Fatalf("%d disks write", len(l.disks))
	}
	disks := l.disks
	l.disks = nil
	disks[2]()
	disks[1]()
	l.deliver()
	l.want()
	l.targets[3].Read(l.now, Read{Chain: 1, Chunk: "a", From: "reader"})
	disks[0]()
	l.deliver()
	l.want("3 has a in 1.1", "reader: ok", "2 has a in 1.1", "1 has a in 1.1", "1.1: ok")
}

// TestOutcomes covers the outcomes other than a plain success.
func TestOutcomes(t *testing.T) {
	l := newTestChain(t, topology.Serving, topology.Serving)
	l.write(1, 1, "a")
	l.run()
	l.log = nil
	l.write(1, 1, "a")
	l.want("1.1: ok")
	if len(l.disks) > 0 {
		t.Error("a repeated request is done again")
	}
	l.request(Write{Request: Request{Client: 1, Seq: 2}, Chain: 2, Chunk: "a"})
	l.want("1.2: moved")
	l.targets[2].Write(l.now, Write{Request: Request{Client: 1, Seq: 2}, Chain: 1, Chunk: "a", From: "not the head"})
	l.want("not the head: moved")

	l.request(Write{Request: Request{Client: 1, Seq: 2, IssuedAt: l.time()}, Chain: 1, Chunk: "a", Change: Change{Remove: true}})
	l.run()
	l.log = nil
	l.request(Write{Request: Request{Client: 2, Seq: 1, IssuedAt: l.time()}, Chain: 1, Chunk: "a"})
	l.want("2.1: late")
	l.now++
	l.request(Write{Request: Request{Client: 2, Seq: 2, IssuedAt: l.time()}, Chain: 1, Chunk: "a"})
	l.run()
	l.want("2 has a in 1.3", "1 has a in 1.3", "2.2: ok")

	l.now += times.Lease + 1
	l.write(3, 1, "a")
	l.targets[2].Read(l.now, Read{Chain: 1, Chunk: "a", From: "reader"})
	l.want("3.1: moved", "reader: moved")
}

// TestEarly: a target that learns of a new chain version last delays a write only until then.
func TestEarly(t *testing.T) {
	l := newTestChain(t, topology.Serving, topology.Serving)
	l.chain.Version++
	l.targets[1].RenewLease(l.now, l.now, l.chain, l.time())
	l.write(1, 1, "a")
	l.run()
	l.want()
	l.renewLeases()
	l.run()
	l.want("2 has a in 2.1", "1 has a in 2.1", "1.1: ok")
}

// TestOvertaken: a Safe message that overtakes its Update still counts.
func TestOvertaken(t *testing.T) {
	l := newTestChain(t, topology.Serving, topology.Serving)
	l.write(1, 1, "a")
	update := l.mail
	l.mail = nil
	l.run()
	l.want()
	l.mail = update
	l.run()
	l.want("2 has a in 1.1", "1 has a in 1.1", "1.1: ok")
	if n := len(l.targets[2].safe); n > 0 {
		t.Errorf("%d versions are remembered that have arrived", n)
	}
}

// TestTombstoneExpiry: a tombstone is kept as long as requests may be retried, and no longer.
func TestTombstoneExpiry(t *testing.T) {
	l := newTestChain(t, topology.Serving)
	born := l.time()
	l.request(Write{Request: Request{Client: 1, Seq: 1, IssuedAt: born}, Chain: 1, Chunk: "a", Change: Change{Remove: true}})
	l.run()
	l.log = nil
	l.now += times.Retention + 1
	l.renewLeases()
	l.targets[1].Tick(l.now)
	l.run()
	l.want("1 removes a")
	l.request(Write{Request: Request{Client: 1, Seq: 1, IssuedAt: born}, Chain: 1, Chunk: "a"})
	l.want("1.1: late")
	if n := len(l.targets[1].chunks); n != 0 {
		t.Errorf("%d chunks are left", n)
	}
}

// TestBusy: requests beyond the limits are refused, and succeed later.
func TestBusy(t *testing.T) {
	l := newTestChain(t, topology.Serving)
	for i := range uint64(maxWaiting + 2) {
		l.write(i+1, 1, "a")
	}
	l.want(fmt.Sprintf("%d.1: busy", maxWaiting+2))
	l.run()
	// All were issued at the same time. Once the first writer is dropped from the record, it is unknown whether the
	// others were applied before.
	log := strings.Join(l.log, "\n")
	if ok, late := strings.Count(log, "ok"), strings.Count(log, "late"); ok != maxWriters+1 || ok+late != maxWaiting+1 {
		t.Errorf("%d writes are done and %d are late, want %d of %d done", ok, late, maxWriters+1, maxWaiting+1)
	}
	l.log = nil
	l.now += 2
	l.renewLeases()
	l.write(maxWaiting+2, 1, "a")
	l.run()
	l.want(fmt.Sprintf("1 has a in 1.%d", maxWriters+2), fmt.Sprintf("%d.1: ok", maxWaiting+2))
}

// TestShortAbsence: a target that was briefly offline gets what was written meanwhile, and drops what was removed; the
// rest is only compared.
func TestShortAbsence(t *testing.T) {
	l := newTestChain(t, topology.Serving, topology.Serving)
	for i := range 1000 {
		l.write(1, uint64(i+1), fmt.Sprintf("c%03d", i))
	}
	l.run()
	l.reconfigure(topology.Serving, topology.Out)
	l.write(1, 1001, "c500")
	l.write(1, 1002, "new")
	l.request(Write{Request: Request{Client: 1, Seq: 1003, IssuedAt: l.time()}, Chain: 2, Chunk: "c7xx", Change: Change{Remove: true}})
	l.run()
	l.log, l.sent = nil, map[Kind]int{}
	l.reconfigure(topology.Serving, topology.Syncing)
	l.run()
	l.want("2 has c500 in 2.1001", "2 has c7xx in 2.1003", "2 has new in 2.1002")
	if l.sent[Copy] != 3 || l.sent[Compare] != 1002 {
		t.Errorf("%d copies after %d questions", l.sent[Copy], l.sent[Compare])
	}
	if r := l.targets[2].Report(); r.SyncedIn != 3 {
		t.Errorf("its copy is whole in version %d", r.SyncedIn)
	}
}

// TestSilent: a target reports a silent successor. The one nearest to the tail does so first, and only time within its
// own lease counts.
func TestSilent(t *testing.T) {
	l := newTestChain(t, topology.Serving, topology.Serving, topology.Serving)
	l.write(1, 1, "a")
	without := func(id topology.TargetID) { // messages to that target are lost
		for _, m := range l.mail {
			if m.To != id {
				l.targets[m.To].Receive(l.now, m)
			}
		}
		l.mail = nil
		for _, done := range l.disks {
			done()
		}
		l.disks = nil
		for id := topology.TargetID(1); id <= 3; id++ {
			l.targets[id].Tick(l.now)
		}
	}
	says := func(want ...topology.TargetID) {
		t.Helper()
		for i, silent := range want {
			if r := l.targets[topology.TargetID(i+1)].Report(); r.Unresponsive != silent {
				t.Errorf("%d says that %d is silent, want %d", i+1, r.Unresponsive, silent)
			}
		}
	}
	wait := func(d int64) {
		for end := l.now + d; l.now < end; l.now += 20 {
			without(3)
			l.renewLeases()
		}
	}
	wait(times.SuccessorTimeout)
	says(0, 0, 0)
	wait(times.SuccessorTimeout)
	says(0, 3, 0)
	l.now += 100 * times.SuccessorTimeout // there is no metadata leader
	l.renewLeases()
	without(3)
	says(0, 0, 0)

	l.reconfigure(topology.Serving, topology.Serving, topology.Syncing)
	l.run()
	wait(2 * times.SuccessorTimeout) // there is nothing to copy, and it has to answer all the same
	says(0, 3, 0)

	l.targets[2].ExtendTimeout(4 * times.SuccessorTimeout)
	says(0, 0, 0)
	wait(3 * times.SuccessorTimeout)
	says(0, 3, 0)
}

// TestClock: a client that writes continuously does not move the chunk's time ahead of cluster time, which would make
// other clients' requests Late.
func TestClock(t *testing.T) {
	l := newTestChain(t, topology.Serving)
	born := l.time()
	for i := range uint64(5000) {
		l.request(Write{Request: Request{Client: 1, Seq: i, IssuedAt: born}, Chain: 1, Chunk: "a"})
		l.run()
		born = l.answer.Time
	}
	if born != l.time() {
		t.Errorf("the client is %d µs ahead", born-l.time())
	}
}

// TestRestart: a tombstone found at startup is kept as long as any other.
func TestRestart(t *testing.T) {
	l := newTestChain(t, topology.Serving)
	gone := Record{Version: Version{1, 1}, Removed: true, At: 5}
	l.start(1, Stored{ID: "a", Committed: gone})
	l.renewLeases()
	l.now += times.Retention
	l.renewLeases()
	l.targets[1].Tick(l.now)
	l.run()
	l.want()
	l.now += 2
	l.targets[1].Tick(l.now)
	l.run()
	l.want("1 removes a")
}

// TestLost: a target with a corrupt chunk answers Differs, and so does one that copied the chunk from it.
func TestLost(t *testing.T) {
	l := newTestChain(t, topology.Serving, topology.Serving)
	l.write(1, 1, "a")
	l.write(1, 2, "b")
	l.run()
	restart := func(lost bool) {
		l.start(2, Stored{ID: "a", Committed: l.hosts[1].Lookup("a").Committed, Lost: lost}, l.hosts[1].Lookup("b"))
		l.log, l.sent = nil, map[Kind]int{}
		l.reconfigure(topology.Serving, topology.Syncing)
	}
	restart(false)
	l.run()
	l.want()
	restart(true)
	l.run()
	l.want("2 has a in 1.1")

	restart(true)
	for len(l.mail)+len(l.disks) > 0 { // and the first one has no data either
		for _, m := range l.mail {
			m.Change.Lost = m.Kind == Copy
		}
		mail := l.mail
		l.mail = nil
		for _, m := range mail {
			l.targets[m.To].Receive(l.now, m)
		}
		disks := l.disks
		l.disks = nil
		for _, done := range disks {
			done()
		}
	}
	l.want("2 has a in 1.1")
	l.reconfigure(topology.Serving, topology.Syncing) // now it has: another target may have come before this one
	l.run()
	l.want("2 has a in 1.1")
	l.reconfigure(topology.Serving, topology.Syncing)
	l.run()
	l.want()
}

// BenchmarkWrite measures a write on three targets, without disks and network.
func BenchmarkWrite(b *testing.B) {
	l := newTestChain(b, topology.Serving, topology.Serving, topology.Serving)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		l.write(1, uint64(i+1), "a")
		l.run()
		l.log = l.log[:0]
	}
}

// BenchmarkResync measures the cost per chunk of resyncing a target that was briefly offline.
func BenchmarkResync(b *testing.B) {
	l := newTestChain(b, topology.Serving, topology.Serving)
	for i := range b.N {
		l.write(1, uint64(i+1), fmt.Sprint(i))
	}
	l.run()
	l.reconfigure(topology.Serving, topology.Out)
	b.ResetTimer()
	l.reconfigure(topology.Serving, topology.Syncing)
	l.run()
	if r := l.targets[2].Report(); r.SyncedIn != 3 {
		b.Fatalf("its copy is whole in version %d", r.SyncedIn)
	}
}

// A write that was applied before the disk became full must not be reported as refused.
func TestRetryOnAFullChain(t *testing.T) {
	l := newTestChain(t, topology.Serving, topology.Serving)
	l.write(1, 1, "a")
	l.run()
	applied := l.answer
	for i, want := range []Outcome{applied.Outcome, NoSpace} {
		request := Request{Client: 1, Seq: uint64(1 + i), IssuedAt: l.time()}
		l.request(Write{Request: request, Chain: l.chain.Version, Chunk: "a", Full: true})
		if l.run(); l.answer.Outcome != want {
			t.Errorf("request %d: %+v, want outcome %v", request.Seq, l.answer, want)
		}
	}
}
