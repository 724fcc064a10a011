package replica

import (
	"errors"
	"fmt"
	"time"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
)

// pacer tells the loop when ticks are due. Like a time.Ticker it drops those that the loop was too late for, but the
// loop can also put some off, and gets them when it next wakes.
type pacer struct {
	*time.Timer
	tick    time.Duration
	next    time.Time // of the next tick
	idle    int       // ticks from next on that do not wake the loop
	wakesAt time.Time
}

func newPacer(tick time.Duration) *pacer {
	next := time.Now().Add(tick)
	return &pacer{Timer: time.NewTimer(tick), tick: tick, next: next, wakesAt: next}
}

// due returns the number of ticks to take now.
func (p *pacer) due() int {
	late := time.Since(p.next)
	if late < 0 {
		return 0
	}
	passed := int(late/p.tick) + 1
	p.next = p.next.Add(time.Duration(passed) * p.tick)
	return min(passed, p.idle+1)
}

// sleep sets the timer for the tick after the idle ones.
func (p *pacer) sleep(idle int) {
	p.idle = idle
	if at := p.next.Add(time.Duration(idle) * p.tick); !at.Equal(p.wakesAt) {
		p.wakesAt = at
		p.Reset(time.Until(at))
	}
}

// takeTicks advances logical time.
func takeTicks(r *Replica, count int) {
	if count == 0 {
		return
	}
	r.readClock()
	for range count {
		if r.applier != nil {
			r.applier.tick()
		}
		r.node.Tick()
		r.everyTick()
	}
	afterTicks(r)
}

// everyTick does what is due now and then.
func (r *Replica) everyTick() {
	r.tick++
	if known := r.node.LaterOrigin(); known != 0 { // the next start goes on from there
		r.dir.ID.Origin = known
		const why = "its clock was ahead before it lost its disk, and the offset has only now been determined"
		err := fmt.Errorf("replica: restart this server: %s: %w", why, &node.OriginError{Known: known})
		r.fatal(errors.Join(err, r.dir.Save()))
	}
	paused := r.writer.noSpace.Load() || r.files.gone.Load()
	if err := r.diskWatch.tick(&r.cfg, time.Duration(r.node.OutpacedTicks())*r.cfg.Tick, paused); err != nil {
		r.fatal(err)
	}
	if r.applier == nil && len(r.exporter.backups) > 0 {
		r.exporter.request()
	}
	// Until its state is loaded, this member may know only an old list of members.
	if r.transport != nil && r.tick%uint64(joinEvery/r.cfg.Tick+1) == 0 && !r.published.loading.Load() {
		if r.dir.ID.Restored {
			r.reform()
		}
		r.askToJoin()
		r.followPort()
		r.lists.step()
	}
}

// afterTicks brings what other goroutines see up to date.
func afterTicks(r *Replica) {
	r.calm.Store(r.node.Calm())
	r.logTime.tick(r.node.TimeAheadMs(), r.log)
	r.givesWay.Store(r.node.GivesWay())
	r.watchTerm()
	r.lineage.Tick()
	if r.published.age() >= statusPatience {
		r.publish()
	}
	if r.transport == nil {
		return
	}
	l := r.node.Leadership()
	r.fencing.tick(r.node, len(r.lists.members) == 0)
	r.linkTests.tick(r)
	applied, term := r.node.Applied()
	r.info.Store(&peer.Probe{
		Established: applied > node.BootstrapIndex, ClusterID: r.dir.ID.ClusterID, RaftID: r.dir.ID.RaftID,
		Leader: l.Leader, Term: term, Commit: applied, Members: r.founders(),
	})
}
