package node

import (
	"math"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// delayer implements Config.BatchAppends. An append that no commit waits for is sent after appendDelayMs, together with
// those that follow it. That is one without entries, which only has the commit index, or one for a follower that the
// last commit did not need. If another follower fails, the delayed append makes the next commit, and its follower is
// then served first. Times are on the monotonic clock.
type delayer struct {
	send      func(*pb.Message)
	followers []follower // that have been sent an append since the last reset
}

// follower is what a delayer knows about one.
type follower struct {
	id        uint64
	spare     bool        // the last commit was made without it
	servingMs int64       // until when it probably has clients that wait for commits
	delayed   *pb.Message // nil: none
	bytes     int         // of its entries
	dueMs     int64
}

// find returns a follower, or nil.
func (d *delayer) find(id uint64) *follower {
	if i := slices.IndexFunc(d.followers, func(f follower) bool { return f.id == id }); i >= 0 {
		return &d.followers[i]
	}
	return nil
}

// noteCommit finds the followers without which an index was committed.
func (d *delayer) noteCommit(raw *raft.RawNode, index uint64) {
	if len(d.followers) == 0 {
		return
	}
	raw.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if f := d.find(id); f != nil {
			f.spare = p.Match < index && p.State == tracker.StateReplicate
		}
	})
}

// compete sends the next entry to all followers at once, so that a spare one can show that it is the faster.
func (d *delayer) compete() {
	for i := range d.followers {
		d.followers[i].spare = false
	}
}

// noteClient is called for a follower's command or read, which waits for that follower to apply entries.
func (d *delayer) noteClient(id uint64, nowMs int64) {
	if f := d.find(id); f != nil {
		f.servingMs = nowMs + servingMs
		d.flush(f)
	}
}

// takes reports whether it has taken a message, to send it now or later.
func (d *delayer) takes(m *pb.Message, nowMs int64) bool {
	if m.GetType() == pb.MsgTimeoutNow { // its receiver may have yet to learn that it votes
		d.sendDue(math.MaxInt64)
	}
	if m.GetType() != pb.MsgApp {
		return false
	}
	if d.find(m.GetTo()) == nil {
		d.followers = append(d.followers, follower{id: m.GetTo()})
	}
	f := d.find(m.GetTo())
	if last := f.delayed; last != nil && last.GetIndex()+uint64(len(last.Entries)) == m.GetIndex() &&
		last.GetTerm() == m.GetTerm() {
		last.Entries, last.Commit = append(last.Entries, m.Entries...), m.Commit
	} else {
		d.flush(f)
		m.Entries = slices.Clip(m.Entries) // Raft's own slice must not be appended to
		f.delayed, f.dueMs = m, nowMs+appendDelayMs
	}
	for _, e := range m.Entries {
		f.bytes += len(e.Data)
	}
	if len(m.Entries) > 0 && !f.spare || nowMs < f.servingMs || f.bytes >= delayedBytes {
		d.flush(f)
	}
	return true
}

func (d *delayer) flush(f *follower) {
	if m := f.delayed; m != nil {
		f.delayed, f.bytes = nil, 0
		d.send(m)
	}
}

// sendDue sends the appends whose delay is over, and returns when the next one is due, or 0.
func (d *delayer) sendDue(nowMs int64) (nextMs int64) {
	for i := range d.followers {
		if f := &d.followers[i]; nowMs >= f.dueMs {
			d.flush(f)
		} else if f.delayed != nil && (nextMs == 0 || f.dueMs < nextMs) {
			nextMs = f.dueMs
		}
	}
	return nextMs
}

// reset sends all appends, and forgets the followers. It is called when the leader or the members change.
func (d *delayer) reset() {
	d.sendDue(math.MaxInt64)
	d.followers = nil
}
