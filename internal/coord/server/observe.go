package server

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/engine/meter"
	"gopherwood/internal/engine/replica"
	"gopherwood/zk"
)

// observing is what a server measures beyond ZooKeeper's counters. on is constant; without it only ops is measured,
// for the latencies of reads and writes.
type observing struct {
	on     bool
	stages [metrics.StageCount]metrics.Latency
	ops    [opSlots]metrics.Latency // by slotOf
}

// latencies is how long reads and writes take, as of now.
func (o *observing) latencies() (reads, writes *metrics.Latency) {
	reads, writes = new(metrics.Latency), new(metrics.Latency)
	for slot, info := range opTable {
		if info.class == classWrite {
			writes.Merge(&o.ops[slot])
		} else if info.metric != "" {
			reads.Merge(&o.ops[slot])
		}
	}
	return reads, writes
}

func (o *observing) reset() {
	for i := range o.stages {
		o.stages[i].Reset()
	}
	for i := range o.ops {
		o.ops[i].Reset()
	}
}

// Taken implements meter.Observer.
func (s *Server) Taken(count int, wait time.Duration) {
	s.observed.stages[metrics.StageQueue].Add(int64(count), wait)
}

// Synced implements meter.Observer.
func (s *Server) Synced(d time.Duration) { s.stats.Syncs.Add(1, d) }

var _ meter.Observer = (*Server)(nil)

// entryStages belongs to the loop goroutine: the entry that is being applied, and what this server's writes in it have
// in common.
type entryStages struct {
	index    uint64
	stampMs  int64
	commands int64 // since it was last settled
	writes   int64 // of them, those of this server's clients
	known    bool  // times is measured
	times    metrics.StageTimes
}

// nextEntry is called for each command; it hands in what the entry before it was.
func (s *Server) nextEntry(c *replica.Command) {
	l := &s.loop
	if l.entry.index != c.Index {
		s.settleEntry()
		l.entry = entryStages{index: c.Index, stampMs: c.TimeMs}
	}
	if s.observed.on && l.began.IsZero() {
		l.began = s.Now()
	}
	l.entry.commands++
}

// settleEntry adds an entry's stages to the histograms, once for all of its writes that came from here.
func (s *Server) settleEntry() {
	e := &s.loop.entry
	if s.observed.on {
		s.measureWay(e)
	}
	if e.writes > 0 && e.known {
		for i := metrics.StageForward; i <= metrics.StageCommit; i++ {
			s.observed.stages[i].Add(e.writes, e.times[i])
		}
	}
	e.writes = 0
}

// observeWrite is called when a write of this server's client was applied, which came at startNs.
func (s *Server) observeWrite(r *request, total time.Duration) {
	e := &s.loop.entry
	if e.writes == 0 && !e.known {
		s.measureEntry(e)
	}
	e.writes++
	if !s.slow.Is(total) {
		return
	}
	cmd := &s.loop.cmd
	entry := r.c.slow(r.op, int32(r.xid), total)
	entry.Stages, entry.Requests = e.times, len(cmd.Ops)
	if len(cmd.Ops) > 0 {
		entry.Path = cmd.Ops[0].Path
	}
	known := time.Duration(0)
	for _, d := range e.times {
		known += d
	}
	if e.known { // what is left was before the loop took it
		entry.Stages[metrics.StageQueue] = max(0, total-known)
	}
	s.slow.Add(entry)
}

// measureEntry asks when the entry was where.
func (s *Server) measureEntry(e *entryStages) {
	t := s.rep.Times(e.index)
	if t.Taken.IsZero() || t.Logged.IsZero() || t.Logged.Before(t.Taken) {
		return // it was proposed more than once, or is older than what is kept
	}
	e.known = true
	began := s.Started.Add(time.Duration(s.loop.nowNs)) // of the batch, but for its first command: one look at the clock less
	e.times[metrics.StageForward] = t.Logged.Sub(t.Taken)
	if t.Synced.IsZero() || t.Synced.After(began) {
		e.times[metrics.StageCommit] = max(0, began.Sub(t.Logged)) // by the disks of others
		return
	}
	e.times[metrics.StageSync] = t.Synced.Sub(t.Logged)
	e.times[metrics.StageCommit] = max(0, began.Sub(t.Synced))
}

// observeBatch is called at the end of a batch, when the lock was let go.
func (s *Server) observeBatch(writes int64) (endNs int64) {
	s.settleEntry()
	endNs = s.Nanos()
	s.measureBatch(writes, endNs)
	if writes > 0 {
		s.observed.stages[metrics.StageApply].Add(writes, time.Duration(endNs-s.loop.nowNs))
	}
	return endNs
}

// opCounts are the operations of one burst, so that each is counted once per burst.
type opCounts struct {
	n    int
	last int // where the last request was counted
	list [4]opCount
}

type opCount struct {
	slot  int
	seen  int64
	reads int64 // answered at once
}

// count takes in a request of a burst that began at startNs. If there is no room for it, the others are settled first.
func (o *opCounts) count(s *Server, slot int, startNs int64) {
	o.last = slices.IndexFunc(o.list[:o.n], func(c opCount) bool { return c.slot == slot })
	if o.last < 0 {
		if o.n == len(o.list) {
			o.settle(s, time.Duration(s.Nanos()-startNs))
		}
		o.last, o.list[o.n] = o.n, opCount{slot: slot}
		o.n++
	}
	o.list[o.last].seen++
}

// read says that the last request was a read, and was answered.
func (o *opCounts) read() { o.list[o.last].reads++ }

// settle adds the counts to the server's.
func (o *opCounts) settle(s *Server, lat time.Duration) {
	for i := range o.list[:o.n] {
		c := &o.list[i]
		s.stats.ops[c.slot].Add(c.seen)
		s.observed.ops[c.slot].Add(c.reads, lat)
	}
	o.n = 0
}

// slowBurst logs a burst of reads that took long, by its last one.
func (r *run) slowBurst(lat time.Duration) {
	e := r.c.slow(r.lastOp, r.lastXid, lat)
	e.Path, e.Requests = loggedPath(r.lastOp, r.lastBody), r.reads
	r.c.srv.slow.Add(e)
}

// observeQueued counts a read that waited behind something. The loop calls it.
func (c *conn) observeQueued(r *request, lat time.Duration) {
	s := c.srv
	s.observed.ops[slotOf(r.op)].Add(1, lat)
	if !s.slow.Is(lat) {
		return
	}
	e := c.slow(r.op, int32(r.xid), lat)
	e.Path = loggedPath(r.op, r.body)
	s.slow.Add(e)
}

// slow is what the log of slow requests says of one, but for its path.
func (c *conn) slow(op zk.OpCode, xid int32, total time.Duration) metrics.SlowRequest {
	return metrics.SlowRequest{
		Client: c.String(), Session: c.session, Op: opTable[slotOf(op)].metric, Xid: xid, Total: total,
	}
}

// sample looks at a request for the top talkers, if it is its turn.
func (c *conn) sample(op zk.OpCode, body []byte) {
	weight := float64(c.passed + 1)
	c.passed = c.srv.top.Pick(rand.Uint64())
	c.untilSample = c.passed
	showTalkers(c, op, body, weight, int(weight)*len(body))
}

// sampleReply counts the reply to a read for the top talkers. The caller holds c.mu.
func sampleReply(c *conn, op zk.OpCode, body []byte, size int) {
	c.unsampledBytes += size
	if t := c.srv.top; t != nil && t.IsDue(c.unsampledBytes) {
		showTalkers(c, op, body, 0, c.unsampledBytes)
		c.unsampledBytes = 0
	}
}

// showTalkers shows the top talkers a request that stands for so many requests and bytes.
func showTalkers(c *conn, op zk.OpCode, body []byte, requests float64, bytes int) {
	info := &opTable[slotOf(op)]
	path, _ := requestPath(op, body)
	r := metrics.Request{Client: c.remote.Addr(), Users: Users(c.auth), Op: info.metric, Path: path, Bytes: bytes}
	r.Write = info.class == classWrite
	c.srv.top.Look(&r, c.srv.Nanos(), requests)
}

// requestPath is the path that a request's record starts with; that of a multi is its first member's. It aliases body.
func requestPath(op zk.OpCode, body []byte) (path string, ok bool) {
	if hasNoPath.of(op) {
		return "", false
	}
	d := wire.NewDecoder(body)
	if op == zk.OpMulti || op == zk.OpMultiRead {
		new(wire.MultiHeader).Decode(&d)
	}
	path = d.String()
	return path, d.Err() == nil
}

// loggedPath is a request's path as a log line has it.
func loggedPath(op zk.OpCode, body []byte) string {
	path, _ := requestPath(op, body)
	return strings.Clone(truncatePath(path))
}
