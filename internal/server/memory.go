package server

import (
	"cmp"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"gopherwood/internal/member"
	"gopherwood/internal/memlimit"
	"gopherwood/internal/state/leadership"
	"gopherwood/internal/state/tree"
	"gopherwood/internal/wire"
	"gopherwood/replica"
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

	requests, writes bufferLine

	views openViews // guarded by treeMu

	// owned by the loop goroutine
	members []replica.Member
	reports []memoryReport // the latest of each voter
	own     memoryReport   // as it was last sent

	// owned by the chores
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
}

// MemoryStatus is a server's view of the memory limits. Sizes are in bytes, and servers are as in package replica.
type MemoryStatus struct {
	Limit     int64  `json:"limit"`      // of this server's cgroup; 0: none
	Data      int64  `json:"data"`       // what the znodes take
	DataLimit int64  `json:"data_limit"` // from which on they can't grow; 0: none
	Lowest    uint16 `json:"lowest"`     // the server that has that limit
	Short     uint16 `json:"short"`      // a server whose memory is used up by other things; 0: none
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
func (s MemoryStatus) IsHigh() bool {
	return s.DataLimit != 0 && s.Data >= s.DataLimit/100*memoryHighPercent
}

func (m *Memory) init(s *Server) {
	m.srv, m.views.srv = s, s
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
		if s.DataLimit, s.Lowest = v.dataLimit, v.lowest; v.short != 0 && !m.isBrief(v) {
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
}

// heard takes a datagram, on the loop goroutine.
func (m *Memory) heard(from uint64, data []byte) {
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
	var plan memlimit.Plan
	if s.cfg.Memory != nil {
		plan = s.cfg.Memory.Plan()
	}
	if plan.Limit == 0 && m.verdict.Load() == nil {
		return
	}
	report, room := leadership.MemoryReport{DataLimit: plan.Data}, int64(0)
	if plan.Limit != 0 {
		report.Short = s.cfg.Memory.Live()-s.replies.total.Load() >= plan.Heap // replies slow readers, not writers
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
		if r.Short && now-r.atNs < int64(2*memoryReportEvery) {
			v.short, v.shortNs = r.server, now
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

// reserve waits until a write of n bytes may be under way, and counts it in r.writing. false: it has waited in vain.
func (m *Memory) reserve(r *run, n int) bool {
	if n <= smallValueBytes || m.buffers.Load() == 0 {
		return true
	}
	r.release()
	if !m.writes.await(int64(n)) {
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

// refuse answers the write that r has just encoded if it must not be proposed, and reports whether it did. It first waits for
// a brief shortage to pass.
func (m *Memory) refuse(r *run, h *wire.RequestHeader) bool {
	ops, failed := r.enc.cmd.Ops, -1
	for v := m.verdict.Load(); v != nil && (v.short != 0 || m.data.Load() >= v.dataLimit); v = m.verdict.Load() {
		r.release()
		failed = m.firstToAdd(ops, v.short != 0)
		if v.short == 0 && m.data.Load() < v.dataLimit { // firstToAdd has waited for a batch that freed memory
			return false
		}
		if failed < 0 || v.short == 0 || !m.isBrief(v) || !m.srv.pause(memoryRetry) {
			break
		}
		failed = -1
	}
	if failed < 0 {
		return false
	}
	m.refused.Add(1)
	m.srv.noisy.warn("refused a write with QUOTAEXCEEDED: "+ErrMemoryFull.Error(), "client", r.c, "path", truncatePath(ops[failed].Path))
	if h.Type == zk.OpMulti {
		r.decidedWith(h, zk.OK, failedMulti(len(ops), failed, zk.ErrQuotaExceeded), moreReplies)
	} else {
		r.decided(h, zk.ErrQuotaExceeded, moreReplies)
	}
	return true
}

// firstToAdd is the first operation that needs more memory, or -1. In a shortage that includes rewriting a large value,
// because a snapshot in progress keeps the old one.
func (m *Memory) firstToAdd(ops []tree.Op, short bool) (first int) {
	m.srv.Read(func(t *tree.Tree) {
		first = slices.IndexFunc(ops, func(op tree.Op) bool {
			creates := isCreate(op.Code) || op.Code == zk.OpCreateTTL || op.Code == zk.OpCreateIfNotExists
			if !creates && op.Code != zk.OpSetData {
				return false
			}
			old, _, code := t.Get(op.Path, superAuth)
			if code != zk.OK || creates && op.Mode.IsSequential() {
				return creates
			}
			return len(op.Data) > len(old) || short && len(op.Data) > max(len(old)/2, smallValueBytes)
		})
	})
	return first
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
	s, level := m.Status(), memoryAmple
	if s.IsFull() {
		level = memoryFull
	} else if s.IsHigh() {
		level = memoryHigh
	}
	if since := age - m.loggedAt; level == m.logged && (level == memoryAmple || since < memoryWarnEvery) || level < m.logged && since < memoryReportLasts {
		return
	}
	m.logged, m.loggedAt = level, age
	log := m.srv.log.With("data_mib", s.Data>>20, "data_limit_mib", s.DataLimit>>20, "limited_by", member.Number(cmp.Or(s.Short, s.Lowest)))
	switch level {
	case memoryFull:
		log.Error(ErrMemoryFull.Error())
	case memoryHigh:
		log.Warn("the data is approaching a server's memory limit, at which writes that add data are refused; delete znodes, or raise the limit")
	default:
		log.Info("the data is well within the memory limit again")
	}
}
