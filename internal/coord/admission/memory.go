package admission

import (
	"cmp"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/memlimit"
	"gopherwood/internal/platform/task"
)

// MemoryLimit is what a server may use. *memlimit.Watcher is one.
type MemoryLimit interface {
	Plan() memlimit.Plan
	// Live is the size of the live heap, in bytes.
	Live() int64
}

// ErrMemoryFull says that more data would not fit the memory limit of some server.
var ErrMemoryFull = errors.New("a server is near its memory limit, so writes that add data are refused; delete znodes, or raise the limit")

// MemoryConfig is what Memory needs of its server.
type MemoryConfig struct {
	Limit   MemoryLimit // nil: none
	Server  uint16
	Store   *state.Store
	Runner  *task.Runner
	Log     *slog.Logger
	Input   *atomic.Int64 // the bytes of long requests and of waiting reads
	Replies *atomic.Int64 // the bytes of unsent output
	Watches Watches
	Send    func(to member.ID, report []byte) // best effort
}

// Watches is the server's table of watches, as far as it takes memory. data is the size of the znodes.
type Watches interface {
	// HeapNeeded is the heap that the watches need together with the data.
	HeapNeeded(data int64) int64
	// Relieve is called while the live heap is high. It reports whether watches are the cause of a shortage.
	Relieve(plan memlimit.Plan, live, data int64) (isCause bool)
}

// Memory keeps the ensemble's data within the memory limits of this server and of all voters.
//
// Writes are refused before they are proposed, by the server that receives them. So applying the log never depends on a limit,
// and replicas with different limits agree. What is in flight may overshoot; the plan's reserve covers that.
type Memory struct {
	cfg MemoryConfig // constant

	// atomic
	data    atomic.Int64                  // tree.Footprint
	verdict atomic.Pointer[memoryVerdict] // nil: no server has a limit
	buffers atomic.Int64                  // room for long requests, and again for replies; 0: that of Config
	refused atomic.Int64
	writing atomic.Int64 // bytes of long writes that are proposed and not yet applied

	compacting atomic.Bool // the tree may need more compaction steps

	Requests, writes bufferLine

	Locks lockReserve

	// guarded by the tree's lock
	views    []*View // the replica's
	viewHeap int64   // the live heap when the first was taken

	// owned by the loop goroutine
	Members []replica.Member
	reports []memoryReport // the latest of each voter
	own     memoryReport   // as it was last sent

	logMu sync.Mutex
	// guarded by logMu
	logged   memoryLevel
	loggedAt time.Duration
}

type memoryReport struct {
	leadership.MemoryReport
	server uint16
	atNs   int64
}

// memoryVerdict is what follows from the reports. It is immutable.
type memoryVerdict struct {
	dataLimit int64  // the lowest
	lowest    uint16 // whose that is
	short     uint16 // a server that is short of memory; 0: none
	shortNs   int64  // since when there is one
	high      uint16 // a server whose heap is near a shortage, or in one; 0: none
}

// MemoryStatus is a server's view of the memory limits. Sizes are in bytes, and servers are as in package replica.
type MemoryStatus struct {
	Limit     int64  `json:"limit"`      // of this server's cgroup; 0: none
	Data      int64  `json:"data"`       // what the znodes take
	DataLimit int64  `json:"data_limit"` // from which on they can't grow; 0: none
	Lowest    uint16 `json:"lowest"`     // the server that has that limit
	Short     uint16 `json:"short"`      // a server whose memory is used up by other things; 0: none
	High      uint16 `json:"high"`       // a server that is near that; 0: none
	Refused   int64  `json:"refused"`    // writes, by this server
}

type memoryLevel int

const (
	memoryAmple memoryLevel = iota
	memoryHigh
	memoryFull
)

// IsFull reports whether writes that add data are refused.
func (s MemoryStatus) IsFull() bool { return s.Short != 0 || s.DataLimit != 0 && s.Data >= s.DataLimit }

// IsHigh reports whether that is near.
func (s MemoryStatus) IsHigh() bool { return s.High != 0 || s.IsDataHigh() }

// IsDataHigh reports whether it is near because of the znodes.
func (s MemoryStatus) IsDataHigh() bool {
	return s.DataLimit != 0 && s.Data >= s.DataLimit/100*memoryHighPercent
}

// Init prepares the zero value.
func (m *Memory) Init(cfg MemoryConfig) {
	m.cfg = cfg
	m.Locks.used, m.Locks.znodes = make(map[reserveAccount]int64), make(map[string]reserveCharge)
	m.Requests.init(cfg.Runner, &m.buffers, cfg.Input, RequestCopies)
	m.writes.init(cfg.Runner, &m.buffers, &m.writing, writeCopies)
}

// Buffers is the room for long requests, and again for replies, in bytes; 0 without a limit.
func (m *Memory) Buffers() int64 { return m.buffers.Load() }

// plan is the zero value without a limit.
func (m *Memory) plan() memlimit.Plan {
	if m.cfg.Limit == nil {
		return memlimit.Plan{}
	}
	return m.cfg.Limit.Plan()
}

// Status may be called on any goroutine.
func (m *Memory) Status() MemoryStatus {
	s := MemoryStatus{Limit: m.plan().Limit, Data: m.data.Load(), Refused: m.refused.Load()}
	if v := m.verdict.Load(); v != nil {
		s.DataLimit, s.Lowest, s.High = v.dataLimit, v.lowest, v.high
		if v.short != 0 && !m.isBrief(v) {
			s.Short = v.short
		}
	}
	return s
}

// IsShort reports whether some server is short of memory, however briefly.
func (m *Memory) IsShort() bool {
	v := m.verdict.Load()
	return v != nil && v.short != 0
}

// isBrief reports whether a shortage may still pass, as it does after a snapshot or a burst.
func (m *Memory) isBrief(v *memoryVerdict) bool {
	return m.cfg.Runner.Nanos()-v.shortNs < int64(MemoryPatience)
}

// Update is called under the tree's write lock after it has changed.
func (m *Memory) Update(t *tree.Tree) {
	m.data.Store(tree.Footprint(t))
	m.checkViews()
	m.compact(t)
}

// compact does one step of compaction, under the tree's write lock. The less room there is, the less waste it
// tolerates.
func (m *Memory) compact(t *tree.Tree) {
	data := m.data.Load()
	slack := idleSlack + data/2
	if least := minSlack + data/dataSlackShare; m.own.High {
		slack = least
	} else if m.own.DataLimit != 0 {
		slack = min(slack, max((m.own.DataLimit-data)/roomSlackShare, least))
	}
	m.compacting.Store(tree.Compact(t, slack))
}

// Receive takes a datagram, on the loop goroutine.
func (m *Memory) Receive(from member.ID, data []byte) {
	report, ok := leadership.ParseMemoryReport(data)
	if !ok || !slices.ContainsFunc(m.Members, func(o replica.Member) bool { return o.RaftID == from && !o.Learner }) {
		return
	}
	server := from.Server()
	m.reports = slices.DeleteFunc(m.reports, func(r memoryReport) bool { return r.server == server })
	m.reports = append(m.reports, memoryReport{report, server, m.cfg.Runner.Nanos()})
	m.judge()
}

// Tick measures this server, and tells the others. It is called on the loop goroutine.
func (m *Memory) Tick() {
	store := m.cfg.Store
	for i := 0; i < compactStepsPerTick && (m.compacting.Load() || (i == 0 && m.own.High)); i++ {
		store.Mu.Lock()
		m.compact(store.Tree)
		store.Mu.Unlock()
	}
	if !m.isTight(m.verdict.Load()) {
		m.Locks.Reset()
	}
	plan := m.plan()
	if plan.Limit == 0 && m.verdict.Load() == nil {
		return
	}
	report, room := leadership.MemoryReport{DataLimit: plan.Data}, int64(0)
	if plan.Limit != 0 {
		live := m.cfg.Limit.Live() - m.cfg.Replies.Load() // replies slow readers, not writers
		live = max(live, m.cfg.Watches.HeapNeeded(m.data.Load()))
		if report.High = live >= plan.Heap/100*memoryHighPercent; report.High {
			byWatches := m.cfg.Watches.Relieve(plan, live, m.data.Load())
			report.Short = live >= plan.Heap && !byWatches
		}
		room = max((plan.Heap-m.data.Load())/memoryBufferShare, minMemoryBuffers)
	}
	m.buffers.Store(room)
	if report.Short {
		store.Mu.Lock()
		tree.Trim(store.Tree)
		store.Mu.Unlock()
	}
	if now := m.cfg.Runner.Nanos(); report != m.own.MemoryReport || now-m.own.atNs >= int64(MemoryReportEvery) {
		m.own = memoryReport{report, m.cfg.Server, now}
		for _, other := range m.Members {
			if other.ServerID != m.own.server && plan.Limit != 0 {
				m.cfg.Send(other.RaftID, report.Message())
			}
		}
		m.judge()
	}
}

// NeedsTicks reports whether Tick has work that cannot wait. Under a limit, any client's reads can cause a shortage.
func (m *Memory) NeedsTicks(hasClients bool) bool {
	return m.compacting.Load() || m.own.High || (hasClients && m.own.DataLimit != 0)
}

// judge makes the verdict.
func (m *Memory) judge() {
	now := m.cfg.Runner.Nanos()
	m.reports = slices.DeleteFunc(m.reports, func(r memoryReport) bool { return now-r.atNs > int64(MemoryReportLasts) })
	var v memoryVerdict
	for _, r := range append([]memoryReport{m.own}, m.reports...) {
		if r.DataLimit != 0 && (v.dataLimit == 0 || r.DataLimit < v.dataLimit || r.DataLimit == v.dataLimit && r.server < v.lowest) {
			v.dataLimit, v.lowest = r.DataLimit, r.server
		}
		switch {
		case now-r.atNs >= int64(2*MemoryReportEvery):
		case r.Short:
			v.short, v.shortNs, v.high = r.server, now, r.server
		case r.High && v.high == 0:
			v.high = r.server
		}
	}
	if was := m.verdict.Load(); was != nil && was.short != 0 && v.short != 0 {
		v.shortNs = was.shortNs
	}
	if v.dataLimit == 0 {
		m.verdict.Store(nil)
	} else {
		m.verdict.Store(&v)
	}
}

// Reserve waits until a write of n bytes may be under way, and puts that on the ticket. It calls unlock before it
// waits, and returns false if the connection ends first.
func (m *Memory) Reserve(t *Ticket, c Client, n int, unlock func()) bool {
	if n <= SmallValueBytes || m.buffers.Load() == 0 {
		return true
	}
	unlock()
	if !m.writes.Await(c, int64(n)) {
		return false
	}
	t.memory, t.writing = m, n
	m.writing.Add(int64(n))
	return true
}

// isTight reports whether the data may not grow under a verdict, which may be nil.
func (m *Memory) isTight(v *memoryVerdict) bool {
	return v != nil && (v.short != 0 || m.data.Load() >= v.dataLimit)
}

// AdmitWrite returns the operation of a write that must be refused, or -1. usedUp says that it could have used the
// reserve for locks. It first waits for a brief shortage to pass, and calls unlock before it reads the tree.
func (m *Memory) AdmitWrite(ticket *Ticket, c Client, cmd *tree.Command, unlock func()) (failed int, usedUp bool) {
	failed = -1
	if v := m.verdict.Load(); v != nil {
		failed = expandsBeyond(cmd, max(v.dataLimit-m.data.Load(), SmallValueBytes))
	}
	for v := m.verdict.Load(); failed < 0 && m.isTight(v); v = m.verdict.Load() {
		unlock()
		m.cfg.Store.Read(func(t *tree.Tree) {
			if m.isTight(v) { // Read may have waited for a batch that freed memory
				ticket.memory = m
				failed, ticket.grant, usedUp = m.Locks.admit(t, c, cmd.Ops, v)
			}
		})
		if failed < 0 || v.short == 0 || !m.isBrief(v) || !m.cfg.Runner.Sleep(memoryRetry) {
			break
		}
		failed = -1
	}
	if failed >= 0 {
		m.Warn(m.cfg.Runner.Age()) // the chores may not have seen this level yet
		m.refused.Add(1)
	}
	return failed, usedUp
}

// Admit returns ErrMemoryFull unless there is room for that many more bytes.
func (m *Memory) Admit(bytes int64) error {
	s := m.Status()
	s.Data += bytes
	if s.IsFull() {
		m.refused.Add(1)
		return ErrMemoryFull
	}
	return nil
}

// Warn logs when the level changes, and repeats a warning now and then.
func (m *Memory) Warn(age time.Duration) {
	m.logMu.Lock()
	defer m.logMu.Unlock()
	s, level := m.Status(), memoryAmple
	if s.IsFull() {
		level = memoryFull
	} else if s.IsHigh() {
		level = memoryHigh
	}
	if since := age - m.loggedAt; level == m.logged && (level == memoryAmple || since < memoryWarnEvery) || level < m.logged && since < MemoryReportLasts {
		return
	}
	was := m.logged
	m.logged, m.loggedAt = level, age
	log := m.cfg.Log.With("data_mib", s.Data>>20, "data_limit_mib", s.DataLimit>>20,
		"limited_by", member.Number(cmp.Or(s.Short, s.High, s.Lowest)))
	switch {
	case level == memoryAmple:
		log.Info("the data is well within the memory limit again")
	case level == memoryFull && was != memoryAmple: // the warning was given
	case s.IsDataHigh():
		log.Warn("the data is approaching a server's memory limit, at which writes that add data are refused; delete znodes, or raise the limit")
	default:
		log.Warn("a server is approaching its memory limit, at which writes that add data are refused; " +
			"look for clients with very many watches, or raise the limit")
	}
	if level == memoryFull {
		log.Error(ErrMemoryFull.Error())
	}
}
