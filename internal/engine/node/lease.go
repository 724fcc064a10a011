package node

import pb "go.etcd.io/raft/v3/raftpb"

// readLease lets a leader serve linearizable reads without a message (docs/decisions/ark-reads.md).
//
// If a majority has answered something that the leader sent at a time, any later leader was elected after that time. A
// new leader commits nothing for twice the length of a lease. So until its lease ends, the leader knows every commit,
// provided that no clock runs twice as fast as another. Times are on the monotonic clock.
type readLease struct {
	untilMs   int64
	resumedMs int64 // when the host may last have resumed from a suspension, which the clock does not count

	waitEndsMs int64         // a new leader's wait; 0: it is over
	held       []*pb.Message // the acknowledgments that have arrived during it
}

// extend notes that a majority has answered something that this leader sent at sentMs.
func (l *readLease) extend(sentMs int64) {
	if sentMs > l.resumedMs {
		l.untilMs = max(l.untilMs, sentMs+ReadLeaseMs)
	}
}

// noteClock ends the lease if the wall clock has gained on the monotonic one, as it does during a suspension.
func (l *readLease) noteClock(before *clock, wallMs, monoMs int64) {
	if wallMs-monoMs > before.wallMs-before.monoMs+1 { // rounding explains 1 ms
		l.untilMs, l.resumedMs = 0, monoMs
	}
}

// reset is called when the leader or the term has changed. waits says whether this member now has to wait.
func (l *readLease) reset(monoMs int64, waits bool) {
	*l = readLease{resumedMs: l.resumedMs}
	if waits {
		l.waitEndsMs = monoMs + 2*ReadLeaseMs + 1 // the clock is rounded down
	}
}

// holds reports whether it has kept a message that could commit an entry, until the wait ends.
func (l *readLease) holds(m *pb.Message) bool {
	if l.waitEndsMs == 0 || m.GetType() != pb.MsgAppResp || m.GetReject() {
		return false
	}
	l.held = append(l.held, m)
	return true
}

// release returns the held messages, once the leases of all earlier leaders have ended.
func (l *readLease) release(monoMs int64) (held []*pb.Message) {
	if monoMs >= l.waitEndsMs {
		held, l.held, l.waitEndsMs = l.held, nil, 0
	}
	return held
}

// Leased marks a barrier's Waiter that needs no message while this member leads and has a lease. All members must have
// Config.ReadLeases, and the read must have been requested before the clocks of the last Node.Now were read.
type Leased struct{ Waiter }

// LeaseLeftMs returns for how long this leader's lease lasts. It has none unless all members have announced
// Config.ReadLeases.
func (n *Node) LeaseLeftMs() int64 {
	left := n.lease.untilMs - n.clock.monoMs
	if !n.cfg.ReadLeases || left <= 0 || !n.intake.ready || n.held {
		return 0
	}
	if _, all := n.reports.readLeases(n.cfg.RaftID, n.state.members); !all {
		return 0
	}
	return left
}
