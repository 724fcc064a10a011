package node

// idler notices when nothing is being written. A member then has work only at heartbeats, and waking for each tick
// between them would be most of its CPU time. So its driver may put ticks off, and make up for them before the next
// event. No timeout becomes longer, because a follower whose heartbeat is overdue takes each tick on time again.
type idler struct {
	mayIdle  func() bool // Config.MayIdle
	busyTick uint64      // the last at which there was work
}

// hasWork reports whether a member lacks a leader, or has entries that are in flight or not yet reported.
func hasWork(n *Node) bool {
	return n.lead == 0 || n.startup.active || n.restoring || n.held || n.queue != nil || n.leading.transferee != 0 ||
		n.joint() || len(n.appending) > 0 || n.origin.acked < n.origin.next-1 || n.applied != n.lastEntry() ||
		n.reports.sent != n.ahead.stored
}

func (i *idler) tick(n *Node) {
	if i.mayIdle != nil && hasWork(n) {
		i.busyTick = n.ticks
	}
}

// heartbeatTicks returns the time between the leader's heartbeats, and whether this member is idle.
func (i *idler) heartbeatTicks(n *Node) (ticks uint64, idle bool) {
	ticks = uint64(n.cfg.HeartbeatTicks)
	idle = i.mayIdle != nil && n.ticks-i.busyTick > ticks && !hasWork(n) && i.mayIdle()
	if idle && uint64(n.cfg.ElectionTicks) >= 2*ticks*idleHeartbeats {
		ticks *= 2
	}
	return ticks, idle
}

// IdleTicks returns how many of the next ticks may be put off. It is valid after a Flush, until the next event.
func (n *Node) IdleTicks() int {
	switch interval, idle := n.idler.heartbeatTicks(n); {
	case !idle:
		return 0
	case n.lead == n.cfg.RaftID:
		return int(interval - 1 - n.ticks%interval)
	default:
		return int(interval + 1 - min(n.ticks-n.heardLeader, interval+1))
	}
}
