package replica

import (
	"encoding/binary"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/platform/test/poll"
)

// gate blocks callers while it is shut.
type gate struct {
	mu      sync.Mutex
	opened  chan struct{} // nil: open
	waiting atomic.Int32
}

func (g *gate) shut(t *testing.T) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.opened = make(chan struct{})
	t.Cleanup(g.open)
}

func (g *gate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opened != nil {
		close(g.opened)
		g.opened = nil
	}
}

func (g *gate) pass() {
	g.mu.Lock()
	opened := g.opened
	g.mu.Unlock()
	if opened != nil {
		g.waiting.Add(1)
		defer g.waiting.Add(-1)
		<-opened
	}
}

func (g *gate) await(t *testing.T) {
	t.Helper()
	poll.Until(t, "the state machine is in the call", func() bool { return g.waiting.Load() > 0 })
}

// tally is the state of a store.
type tally struct {
	total, count uint64
	mark         []byte
}

// store is a transactional state machine in memory: readers see a batch once it has ended.
type store struct {
	applying, restoring, writing gate
	applies, restores, views     atomic.Int64
	openViews                    atomic.Int64
	pending                      tally // the state machine's

	mu        sync.Mutex
	committed tally
}

func (s *store) get() tally {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.committed
}

func (s *store) set(to tally) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.committed = to
}

func (s *store) BeginBatch() { s.pending = s.get() }
func (s *store) EndBatch()   { s.set(s.pending) }

func (s *store) Apply(c Command) any {
	s.applying.pass()
	s.applies.Add(1)
	s.pending.total += binary.LittleEndian.Uint64(c.Data)
	s.pending.count++
	return s.pending.total
}

func (s *store) View() (View, error) {
	s.views.Add(1)
	s.openViews.Add(1)
	now := s.get()
	return &storeView{sumView{now.total, now.count}, s}, nil
}

// Restore is not atomic: it first leaves a wrong state, with the old mark.
func (s *store) Restore(r io.Reader) error {
	if s.openViews.Load() != 0 {
		panic("Restore with an open view")
	}
	s.restores.Add(1)
	mark := s.get().mark
	s.set(tally{total: 1 << 40, mark: mark})
	s.restoring.pass()
	var b [16]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return err
	}
	s.set(tally{binary.LittleEndian.Uint64(b[:]), binary.LittleEndian.Uint64(b[8:]), mark})
	return nil
}

type storeView struct {
	sumView
	s *store
}

func (v *storeView) Close() { v.s.openViews.Add(-1) }

func (v *storeView) WriteTo(w io.Writer) (int64, error) {
	v.s.writing.pass()
	return v.sumView.WriteTo(w)
}

// diskStore is a store that outlives its replica, like a database.
type diskStore struct {
	store
	commits   atomic.Int64
	commitErr atomic.Pointer[error]
	flushErr  atomic.Pointer[error]
	flushed   tally // guarded by mu
}

func (d *diskStore) Open() ([]byte, error) { return d.get().mark, nil }
func (d *diskStore) EndBatch()             {}

func (d *diskStore) Commit(mark []byte) error {
	if err := d.commitErr.Load(); err != nil {
		return *err
	}
	d.commits.Add(1)
	d.pending.mark = slices.Clone(mark)
	d.set(d.pending)
	return nil
}

func (d *diskStore) Flush() error {
	if err := d.flushErr.Load(); err != nil {
		return *err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.flushed = d.committed
	return nil
}

func (d *diskStore) losePower() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.committed = d.flushed
}

// storeServer is a member whose state machine is a store or a diskStore.
type storeServer struct {
	t   *testing.T
	cfg Config
	db  *diskStore
	sm  StateMachine // db, or its store
	r   *Replica
}

// storeEnsemble returns members that are not started. Their state machines are Durable.
func storeEnsemble(t *testing.T, n int) (servers []*storeServer) {
	peers := make(map[uint16]string)
	for id := range uint16(n) {
		if n > 1 {
			peers[id+1] = freeAddr(t)
		}
		s := &storeServer{t: t, cfg: Config{
			Dir: filepath.Join(t.TempDir(), strconv.Itoa(int(id+1))), ServerID: id + 1, Peers: peers, Tick: 5 * time.Millisecond, ApplyTimeout: time.Hour,
			Logger: slog.New(slog.NewTextHandler(t.Output(), nil)).With("on", id+1),
		}}
		s.newDatabase()
		servers = append(servers, s)
	}
	return servers
}

func (s *storeServer) newDatabase() {
	s.db = &diskStore{}
	s.sm = s.db
}

// inMemory gives the member an empty state machine that is not Durable.
func (s *storeServer) inMemory(async bool) *storeServer {
	s.newDatabase()
	s.sm, s.cfg.AsyncApply = &s.db.store, async
	return s
}

func (s *storeServer) start() *storeServer {
	s.t.Helper()
	r, err := Start(s.cfg, s.sm)
	if err != nil {
		s.t.Fatal(err)
	}
	s.r = r
	db := s.db
	s.t.Cleanup(func() {
		db.applying.open()
		db.restoring.open()
		db.writing.open()
		r.Close()
	})
	return s
}

func (s *storeServer) add(numbers ...uint64) {
	s.t.Helper()
	for _, n := range numbers {
		if _, err := s.r.Do(within(s.t), number(n)); err != nil {
			s.t.Fatalf("server %d: %v", s.cfg.ServerID, err)
		}
	}
}

// holdLoop stops the loop until resume is called, so that the commands proposed meanwhile share an entry.
func (s *storeServer) holdLoop() (resume func()) {
	held, resumed := make(chan struct{}), make(chan struct{})
	s.r.call(func() { close(held); <-resumed }, nil)
	receive(s.t, held)
	return func() { close(resumed) }
}

func (s *storeServer) snapshot() {
	s.t.Helper()
	if err := s.r.Snapshot(within(s.t)); err != nil {
		s.t.Fatal(err)
	}
}

func (s *storeServer) want(total, count uint64) {
	s.t.Helper()
	if err := drain(s.t, s.r); err != nil {
		s.t.Fatalf("server %d: %v; %v", s.cfg.ServerID, err, s.r.Err())
	}
	if got := s.db.get(); got.total != total || got.count != count {
		s.t.Errorf("server %d has the sum %d of %d commands, want %d of %d", s.cfg.ServerID, got.total, got.count, total, count)
	}
}

// leaderFirst waits for a leader and moves it to the front.
func leaderFirst(t *testing.T, servers []*storeServer) {
	t.Helper()
	poll.Until(t, "there is a leader", func() bool {
		i := slices.IndexFunc(servers, func(s *storeServer) bool { return s.r.Status().Leadership.Mine })
		if i > 0 {
			servers[0], servers[i] = servers[i], servers[0]
		}
		return i >= 0
	})
}
