package engine

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// host carries out the effects of a process's node.
type host struct{ p *Process }

func (h host) Send(m *peer.Message) bool { return h.p.send(m) }

// Append gives a record to the writer, which takes all that waits into one write, as the writing goroutine does.
func (h host) Append(r *raftlog.Record) {
	p := h.p
	p.queue = append(p.queue, r)
	p.appends++
	p.wakeWriter()
}

func (p *Process) wakeWriter() {
	if p.writing || len(p.queue) == 0 {
		return
	}
	p.writing = true
	p.Background(p.Server.diskRand.Between(1, 50), p.write)
}

// Background schedules something that another goroutine of the process does: no Flush follows.
func (p *Process) Background(us int64, do func()) {
	p.sim.After(us, func() {
		switch {
		case p.dead:
		case p.Paused:
			p.held = append(p.held, func() { p.Background(0, do) })
		default:
			p.guarded(do)
			if !p.dead && p.disk.off() {
				p.Server.powerWasCut()
			}
		}
	})
}

func (p *Process) write() {
	batch := p.queue
	p.queue = nil
	p.logWrite(batch)
	p.writeBatch(batch)
}

// writeBatch tries until there is space, as the driver does.
func (p *Process) writeBatch(batch []*raftlog.Record) {
	err := p.writer.Write(batch)
	if p.NoSpace = errors.Is(err, raftlog.ErrNoSpace) && p.disk.full; p.NoSpace {
		p.sim.Stats.NoSpace++
		p.Background(noSpaceRetry, func() { p.writeBatch(batch) })
		return
	}
	p.wrote(batch) // it may be there even if not, in whole or in part
	if !p.ioDone("write the log", err) {
		return
	}
	p.noteDurable()
	delay := p.Server.syncDelay()
	if until := p.stalled - p.sim.Now; until > delay {
		delay = until
	}
	p.Background(delay, func() { p.sync(batch) })
}

// logWrite says in the trace what is about to be written.
func (p *Process) logWrite(batch []*raftlog.Record) {
	first, last := uint64(0), uint64(0)
	for _, r := range batch {
		if n := len(r.Entries); n > 0 {
			if first == 0 {
				first = r.Entries[0].GetIndex()
			}
			last = r.Entries[n-1].GetIndex()
		}
	}
	p.sim.Log(p.Server.ID, "writes %d records, entries from %d to %d", uint64(len(batch)), first, last)
}

func (p *Process) sync(batch []*raftlog.Record) {
	if err := p.writer.Sync(); !p.ioDone("sync the log", err) {
		return
	}
	p.noteDurable()
	p.writing = false
	p.wakeWriter()
	p.report(batch)
}

// report tells the node of what is durable.
func (p *Process) report(batch []*raftlog.Record) {
	p.reportAt = max(p.reportAt, p.sim.Now+p.Server.diskRand.Between(1, 100)) // one report does not overtake another
	p.At(p.reportAt-p.sim.Now, func() {
		for _, r := range batch {
			p.appends--
			p.Node.Persisted(r)
		}
	})
}

// wrote takes note of a batch that was written, or may have been.
func (p *Process) wrote(batch []*raftlog.Record) {
	p.Server.mirror.batches = append(p.Server.mirror.batches, batch)
	p.writes++
}

// noteDurable brings the mirror up to date: what was written is durable once no log file wants a sync.
func (p *Process) noteDurable() {
	if p.disk.clean() {
		p.Server.mirror.synced()
		p.durable = p.writes
	}
}

// ioDone says whether a disk operation was carried out. A cut of the power ends the process after the event, and an error that the disk gave ends it
// at once; anything else is a failure.
func (p *Process) ioDone(what string, err error) bool {
	var corrupt *raftlog.CorruptError
	switch {
	case err == nil:
		return true
	case errors.Is(err, vfstest.ErrPowerOff), errors.Is(err, errCrashed):
	case errors.Is(err, errDatabase), p.disk.troubled && errors.Is(err, errDisk), p.Server.Rotten && errors.As(err, &corrupt):
		p.crash(fmt.Sprintf("%s: %v", what, err))
	default:
		p.sim.Fail("server %d: %s: %v", p.Server.ID, what, err)
	}
	return false
}

// tidy is the log's background goroutine and its timer.
func (p *Process) tidy() {
	if p.log.NeedsPrepare() {
		if err := p.log.Prepare(); !p.wantsSpace(err) && !p.ioDone("prepare a segment", err) {
			return
		}
	}
	if !p.ioDone("write the watermark", p.log.Watermark()) {
		return
	}
	p.Background(p.Server.diskRand.Between(50*millisecond, 150*millisecond), p.tidy)
}

// wantsSpace says whether something failed because the simulator has filled the disk.
func (p *Process) wantsSpace(err error) bool {
	if p.disk.full && errors.Is(err, raftlog.ErrNoSpace) {
		p.sim.Stats.NoSpace++
		return true
	}
	return false
}

// TakeSnapshot writes the file in two steps, some time after the view was made.
func (h host) TakeSnapshot(s *node.Snapshot) {
	p := h.p
	p.sim.Log(p.Server.ID, "takes a snapshot at %d", s.Meta.GetIndex(), 0, 0)
	write := func() {
		w, err := p.log.CreateSnapshot(s.Meta)
		if err == nil {
			err = s.Write(w)
		}
		if p.applier.release(s); p.fileRefused(err) {
			p.snapshotFailed(s, w, err)
			return
		}
		if !p.ioDone("write a snapshot", err) {
			return
		}
		p.Background(p.Server.diskRand.About(30*millisecond), func() {
			err := w.Commit()
			if p.fileRefused(err) {
				p.snapshotFailed(s, w, err)
				return
			}
			if p.ioDone("commit a snapshot", err) {
				p.At(10, func() { p.snapshotTaken(s, p.snapshotSize(s.Meta.GetIndex()), nil) })
			}
		})
	}
	if p.applier != nil {
		p.applier.hold(s, write, func() { p.snapshotFailed(s, nil, errViewCanceled) })
		return
	}
	p.Background(p.Server.diskRand.About(20*millisecond), write)
}

// snapshotFailed gives up a snapshot for which there is no space, or that cannot be read back.
func (p *Process) snapshotFailed(s *node.Snapshot, w *raftlog.SnapshotWriter, err error) {
	p.sim.Stats.SnapshotFailures++
	if w == nil || p.ioDone("abort a snapshot", w.Abort()) {
		p.At(0, func() { p.snapshotTaken(s, 0, err) })
	}
}

func (p *Process) snapshotTaken(s *node.Snapshot, size int64, err error) {
	p.sim.Stats.Snapshots++
	p.expectError = err != nil && !errors.Is(err, errViewCanceled)
	p.Node.SnapshotTaken(s, size, err)
	p.expectError = false
}

func (p *Process) snapshotSize(index uint64) int64 {
	f, err := p.log.OpenSnapshotRaw(index)
	if err != nil {
		p.sim.Fail("server %d: open snapshot %d: %v", p.Server.ID, index, err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		p.sim.Fail("server %d: size of snapshot %d: %v", p.Server.ID, index, err)
	}
	return size
}

// Restore loads a snapshot beside the running node, and reports it later.
func (h host) Restore(index uint64) {
	p := h.p
	if p.applier != nil && p.applier.job != nil {
		p.sim.Fail("server %d: a restore begins during a job", p.Server.ID)
	}
	p.sim.Stats.Installs++
	p.restoring = true
	p.sim.Log(p.Server.ID, lineRestores, index, 0, 0)
	p.Background(p.Server.diskRand.About(20*millisecond), func() {
		state, err := p.load(index)
		if !p.ioDone("load a snapshot", err) {
			return
		}
		size := p.snapshotSize(index)
		p.At(p.Server.diskRand.About(20*millisecond), func() {
			p.restoring = false
			p.Node.Restored(index, state, size)
			if p.applier != nil {
				p.applier.done = p.finished()
			}
		})
	})
}

// load reads a snapshot file into the state machine.
func (p *Process) load(index uint64) (*node.State, error) {
	r, err := p.log.OpenSnapshot(index)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if p.store != nil {
		return p.store.install(r, r.Meta())
	}
	return node.Load(r, p.audit)
}

// Acked takes a chunk back; its memory is used for something else at once.
func (h host) Acked(c *node.Chunk) {
	h.p.pending -= len(c.Waiters)
	h.p.chunks--
	for i := range c.Data {
		c.Data[i] = 0xdd
	}
	clear(c.Waiters)
}

func (h host) MembersChanged(m []peer.Member) {
	for i := 1; i < len(m); i++ {
		if m[i-1].RaftID >= m[i].RaftID {
			h.p.sim.Fail("server %d: members are not in order: %v", h.p.Server.ID, m)
		}
	}
	index, _ := h.p.Node.Applied()
	h.p.sim.ghost.configuration(index, h.p.Node.ConfState())
}

// Diverged is the node's own discovery of what the ghost must have seen before.
func (h host) Diverged(err *node.DivergedError) { h.p.sim.Fail("server %d: %v", h.p.Server.ID, err) }

// SendSnapshot streams a file in pieces; receiver and sender may die, and the answer may be lost.
func (h host) SendSnapshot(m *pb.Message) {
	h.p.sendSnapshot(m, func() (vfs.File, error) { return h.p.log.OpenSnapshotRaw(m.GetSnapshot().GetMetadata().GetIndex()) })
}

func (p *Process) sendSnapshot(m *pb.Message, open func() (vfs.File, error)) {
	index, to := m.GetSnapshot().GetMetadata().GetIndex(), member.ID(m.GetTo())
	t := &transfer{from: p, open: open, to: to, index: index, term: m.GetSnapshot().GetMetadata().GetTerm()}
	t.frame = peer.AppendMessage(nil, &peer.Message{Kind: peer.KindRaft, From: p.Server.raftID, To: to, Raft: m})
	p.sim.Log(p.Server.ID, "sends the snapshot at %d to %x", index, uint64(to), 0)
	p.Background(p.Server.netDelay(), t.begin)
}

// transfer is a snapshot on its way.
type transfer struct {
	from        *Process
	dest        *Process
	open        func() (vfs.File, error)
	to          member.ID
	index, term uint64
	frame       []byte // the MsgSnap
	data        []byte
	w           *raftlog.RawSnapshotWriter
	ended       bool
}

func (t *transfer) begin() {
	p := t.from
	f, err := t.open()
	if errors.Is(err, fs.ErrNotExist) || p.disk.troubled && errors.Is(err, errDisk) {
		t.end(false) // newer ones came meanwhile, or it can't be read
		return
	}
	if err != nil {
		p.sim.Fail("server %d: open snapshot %d to send it: %v", p.Server.ID, t.index, err)
	}
	defer f.Close()
	size, err := f.Size()
	t.data = make([]byte, size)
	if err == nil {
		_, err = f.ReadAt(t.data, 0)
	}
	if p.disk.troubled && errors.Is(err, errDisk) {
		t.end(false)
		return
	}
	if err != nil {
		p.sim.Fail("server %d: read snapshot %d to send it: %v", p.Server.ID, t.index, err)
	}
	v := p.sim.Servers[t.to.Server()-1]
	if v.Process == nil || v.raftID != t.to || v.Process.Node == nil || p.sim.cut(p.Server, v) || p.sim.cut(v, p.Server) {
		t.end(false)
		return
	}
	t.dest = v.Process
	t.dest.Background(p.Server.netDelay(), t.receive)
	p.sim.After(5*second, func() { t.end(false) }) // of silence: the sender gives up
}

// receive writes the file at its destination in two pieces.
func (t *transfer) receive() {
	q := t.dest
	var err error
	if t.w, err = q.log.ReceiveSnapshot(t.index, t.term); !t.wrote("receive a snapshot", err) {
		return
	}
	half := int(q.Server.netRand.Between(0, int64(len(t.data))))
	if _, err = t.w.Write(t.data[:half]); !t.wrote("write a received snapshot", err) {
		return
	}
	q.Background(q.Server.netDelay(), func() { t.finish(t.data[half:]) })
}

func (t *transfer) finish(rest []byte) {
	q, s := t.dest, t.from.sim
	if t.ended || s.cut(t.from.Server, q.Server) || t.from.dead || !s.Calm && q.Server.netRand.Chance(0.1) {
		if err := t.w.Abort(); err != nil && !errors.Is(err, vfstest.ErrPowerOff) {
			s.Fail("abort a received snapshot: %v", err)
		}
		t.end(false)
		return
	}
	_, err := t.w.Write(rest)
	if err == nil {
		err = t.w.Commit()
	}
	if !t.wrote("store a received snapshot", err) {
		return
	}
	q.At(10, func() {
		m, err := peer.DecodeMessage(bytes.Clone(t.frame))
		if err != nil {
			s.Fail("the message of a snapshot does not decode: %v", err)
		}
		q.Node.SnapshotReceived(m.Raft)
	})
	t.end(s.Calm || !q.Server.netRand.Chance(0.1)) // an answer that is lost counts as a failure
}

// wrote says whether a step of storing the file was carried out. Where there is no space for it, or it is not what its sender took it for, the transfer fails.
func (t *transfer) wrote(what string, err error) bool {
	q := t.dest
	var corrupt *raftlog.CorruptError
	if !q.wantsSpace(err) && !(errors.As(err, &corrupt) && t.from.Server.Rotten) && !(q.disk.troubled && errors.Is(err, errDisk)) {
		return q.ioDone(what, err)
	}
	q.sim.Stats.SnapshotFailures++
	q.sim.Log(q.Server.ID, "cannot take the snapshot at %d", t.index, 0, 0)
	if t.w != nil {
		if err := t.w.Abort(); err != nil && !errors.Is(err, vfstest.ErrPowerOff) {
			q.sim.Fail("server %d: abort a received snapshot: %v", q.Server.ID, err)
		}
	}
	t.end(false)
	return false
}

func (t *transfer) end(ok bool) {
	if t.ended {
		return
	}
	t.ended = true
	p := t.from
	p.At(p.Server.netDelay(), func() { p.Node.SnapshotSent(t.to, t.index, ok) })
}
