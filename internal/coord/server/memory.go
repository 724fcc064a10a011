package server

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/memlimit"
	"gopherwood/zk"
)

// MemoryLimit is what a server may use. *memlimit.Watcher is one.
type MemoryLimit interface {
	Plan() memlimit.Plan
	// Live is the size of the live heap, in bytes.
	Live() int64
}

// ErrMemoryFull says that more data would not fit the memory limit of some server.
var ErrMemoryFull = errors.New("a server is near its memory limit, so writes that add data are refused; delete znodes, or raise the limit")

// Memory keeps the ensemble's data within the memory limits of this server and of all voters.
//
// Writes are refused before they are proposed, by the server that receives them. So applying the log never depends on a limit,
// and replicas with different limits agree. What is in flight may overshoot; the plan's reserve covers that.
type Memory struct {
	srv *Server // constant

	// atomic
	data    atomic.Int64                  // tree.Footprint
	verdict atomic.Pointer[memoryVerdict] // nil: no server has a limit
	buffers atomic.Int64                  // room for long requests, and again for replies; 0: that of Config
	refused atomic.Int64
	writing atomic.Int64 // bytes of long writes that are proposed and not yet applied

	compacting atomic.Bool // the tree may need more compaction steps

	requests, writes bufferLine

	locks   lockReserve
	watches watchGuard

	views openViews // guarded by treeMu

	// owned by the loop goroutine
	members []replica.Member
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

func (m *Memory) init(s *Server) {
	m.srv, m.views.srv = s, s
	m.watches = watchGuard{srv: s, capped: make(map[int64]watchCap)}
	m.locks.used, m.locks.znodes = make(map[reserveAccount]int64), make(map[string]reserveCharge)
	m.requests.init(s, &s.inTotal, requestCopies)
	m.writes.init(s, &m.writing, writeCopies)
}

// Memory returns the server's memory accounting.
func (s *Server) Memory() *Memory { return &s.memory }

// Status may be called on any goroutine.
func (m *Memory) Status() MemoryStatus {
	s := MemoryStatus{Data: m.data.Load(), Refused: m.refused.Load()}
	if limit := m.srv.cfg.Memory; limit != nil {
		s.Limit = limit.Plan().Limit
	}
	if v := m.verdict.Load(); v != nil {
		if s.DataLimit, s.Lowest, s.High = v.dataLimit, v.lowest, v.high; v.short != 0 && !m.isBrief(v) {
			s.Short = v.short
		}
	}
	return s
}

// isBrief reports whether a shortage may still pass, as it does after a snapshot or a burst.
func (m *Memory) isBrief(v *memoryVerdict) bool { return m.srv.now()-v.shortNs < int64(memoryPatience) }

// update is called under the tree's write lock after it has changed.
func (m *Memory) update(t *tree.Tree) {
	m.data.Store(tree.Footprint(t))
	m.views.check()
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

// heard takes a datagram, on the loop goroutine.
func (m *Memory) heard(from member.ID, data []byte) {
	report, ok := leadership.ParseMemoryReport(data)
	if !ok || !slices.ContainsFunc(m.members, func(o replica.Member) bool { return o.RaftID == from && !o.Learner }) {
		return
	}
	server := member.ID(from).Server()
	m.reports = slices.DeleteFunc(m.reports, func(r memoryReport) bool { return r.server == server })
	m.reports = append(m.reports, memoryReport{report, server, m.srv.now()})
	m.judge()
}

// tick measures this server, and tells the others. It is called on the loop goroutine.
func (m *Memory) tick() {
	s := m.srv
	for i := 0; i < compactStepsPerTick && (m.compacting.Load() || (i == 0 && m.own.High)); i++ {
		s.treeMu.Lock()
		m.compact(s.tree)
		s.treeMu.Unlock()
	}
	if !m.isTight(m.verdict.Load()) {
		m.locks.reset()
	}
	var plan memlimit.Plan
	if s.cfg.Memory != nil {
		plan = s.cfg.Memory.Plan()
	}
	if plan.Limit == 0 && m.verdict.Load() == nil {
		return
	}
	report, room := leadership.MemoryReport{DataLimit: plan.Data}, int64(0)
	if plan.Limit != 0 {
		live := s.cfg.Memory.Live() - s.replies.total.Load() // replies slow readers, not writers
		live = max(live, m.watches.heapNeeded(m.data.Load()))
		if report.High = live >= plan.Heap/100*memoryHighPercent; report.High {
			byWatches := m.watches.relieve(plan, live, m.data.Load())
			report.Short = live >= plan.Heap && !byWatches
		}
		room = max((plan.Heap-m.data.Load())/memoryBufferShare, minMemoryBuffers)
	}
	m.buffers.Store(room)
	if report.Short {
		s.treeMu.Lock()
		tree.Trim(s.tree)
		s.treeMu.Unlock()
	}
	if now := s.now(); report != m.own.MemoryReport || now-m.own.atNs >= int64(memoryReportEvery) {
		m.own = memoryReport{report, member.Inside(s.cfg.ID), now}
		for _, other := range m.members {
			if other.ServerID != m.own.server && plan.Limit != 0 && s.ready.Load() {
				s.rep.ToMember(other.RaftID, report.Message())
			}
		}
		m.judge()
	}
}

// judge makes the verdict.
func (m *Memory) judge() {
	now := m.srv.now()
	m.reports = slices.DeleteFunc(m.reports, func(r memoryReport) bool { return now-r.atNs > int64(memoryReportLasts) })
	var v memoryVerdict
	for _, r := range append([]memoryReport{m.own}, m.reports...) {
		if r.DataLimit != 0 && (v.dataLimit == 0 || r.DataLimit < v.dataLimit || r.DataLimit == v.dataLimit && r.server < v.lowest) {
			v.dataLimit, v.lowest = r.DataLimit, r.server
		}
		switch {
		case now-r.atNs >= int64(2*memoryReportEvery):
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

// reserve waits until a write of n bytes may be under way, and counts it in r.writing. false: the connection has ended.
func (m *Memory) reserve(r *run, n int) bool {
	if n <= smallValueBytes || m.buffers.Load() == 0 {
		return true
	}
	r.release()
	if !m.writes.await(r.c, int64(n)) {
		return false
	}
	r.writing = n
	m.writing.Add(int64(n))
	return true
}

// unreserve ends what reserve has begun.
func (m *Memory) unreserve(bytes *int) {
	if *bytes > 0 {
		m.writing.Add(-int64(*bytes))
		*bytes = 0
	}
}

// isTight reports whether the data may not grow under a verdict, which may be nil.
func (m *Memory) isTight(v *memoryVerdict) bool {
	return v != nil && (v.short != 0 || m.data.Load() >= v.dataLimit)
}

// refuse answers the write that r has just encoded if it must not be proposed, and reports whether it did. It first waits for
// a brief shortage to pass. The caller settles the grant.
func (m *Memory) refuse(r *run, h *wire.RequestHeader) (grant *reserveGrant, refused bool) {
	ops, failed, usedUp := r.enc.cmd.Ops, -1, false
	if v := m.verdict.Load(); v != nil {
		failed = expandsBeyond(&r.enc.cmd, max(v.dataLimit-m.data.Load(), smallValueBytes))
	}
	for v := m.verdict.Load(); failed < 0 && m.isTight(v); v = m.verdict.Load() {
		r.release()
		m.srv.Read(func(t *tree.Tree) {
			if m.isTight(v) { // Read may have waited for a batch that freed memory
				failed, grant, usedUp = m.locks.admit(t, r.c, ops, v)
			}
		})
		if failed < 0 || v.short == 0 || !m.isBrief(v) || !m.srv.pause(memoryRetry) {
			break
		}
		failed = -1
	}
	if failed < 0 {
		return grant, false
	}
	m.warn(m.srv.Age()) // the chores may not have seen this level yet
	m.refused.Add(1)
	code, name := zk.ErrQuotaExceeded, "QUOTAEXCEEDED"
	if m.srv.cfg.MemorySystemError {
		code, name = zk.ErrSystem, "SYSTEMERROR"
	}
	if usedUp {
		name += ", because this client has no room left in the reserve for locks"
	}
	m.srv.noisy.warn("refused a write with "+name+": "+ErrMemoryFull.Error(),
		"client", r.c, "path", truncatePath(ops[failed].Path))
	r.refuseOp(h, failed, code)
	return nil, true
}

// Admit returns ErrMemoryFull unless there is room for that many more bytes.
func (m *Memory) Admit(bytes int64) error {
	s := m.Status()
	if s.Data += bytes; s.IsFull() {
		m.refused.Add(1)
		return ErrMemoryFull
	}
	return nil
}

// warn logs when the level changes, and repeats a warning now and then.
func (m *Memory) warn(age time.Duration) {
	m.logMu.Lock()
	defer m.logMu.Unlock()
	s, level := m.Status(), memoryAmple
	if s.IsFull() {
		level = memoryFull
	} else if s.IsHigh() {
		level = memoryHigh
	}
	if since := age - m.loggedAt; level == m.logged && (level == memoryAmple || since < memoryWarnEvery) || level < m.logged && since < memoryReportLasts {
		return
	}
	was := m.logged
	m.logged, m.loggedAt = level, age
	log := m.srv.log.With("data_mib", s.Data>>20, "data_limit_mib", s.DataLimit>>20,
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
