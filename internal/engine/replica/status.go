package replica

import (
	"cmp"
	"sync/atomic"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/membership"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/platform/member"
)

// Status is the node's account with what the runtime adds. The public replica.Status documents the first group.
type Status struct {
	node.Status
	Ensemble       uint64
	Rebuilt        bool
	Forming        string
	Initializing   bool
	SnapshotError  string
	DiskFull       bool
	DeletedFiles   []string
	Durable        bool
	StalledCommand fsm.CommandID
	TimeAhead      time.Duration
	ApplyLag       time.Duration

	// The public Status lacks the following, which package admin reports.

	// Lists compares the members with Config.Peers of this server and of those connected to it.
	Lists []ListStatus
	// Foreign are servers of another ensemble that have tried to connect within the last minute.
	Foreign []uint16
	// OtherServices says, by server, why it and this one have refused each other in the last seconds: see Config.Name.
	OtherServices map[uint16]string
	// FailedLogins says, by server, why this one could not log in to it with SASL in the last seconds.
	FailedLogins map[uint16]string
	// LeftBehind is data that the ensemble lacks: what was set aside in this server's data directory, and what other
	// servers held when this one fenced them.
	LeftBehind []datadir.LeftBehind
	// Ancestors are the ensembles that this one was rebuilt from, in the form of docs/format/lineage.md.
	Ancestors string
}

// ListStatus compares one server's configured list with the members.
type ListStatus struct {
	ServerID    uint16 // whose list it is
	State       membership.State
	Moving      bool // an edited address waits to be applied
	Differences []membership.Difference
}

// OwnList is the entry of Lists for the server that was asked.
func (s *Status) OwnList() ListStatus {
	for _, l := range s.Lists {
		if l.ServerID == s.RaftID.Server() {
			return l
		}
	}
	return ListStatus{}
}

// Status is this member's account of itself and, on the leader, of the others.
func (r *Replica) Status() Status {
	s := r.currentStatus()
	s.OtherServices, s.FailedLogins = r.refusals.otherServices(), r.refusals.failedLogins()
	s.LeftBehind, s.Ancestors = r.lineage.LeftBehind(), r.lineage.Own().Ancestors().String()
	s.TimeAhead, s.StalledCommand = r.TimeAhead(), r.machine.applying.stalledCommand()
	s.Leadership.Mine = s.Leadership.Mine && !r.terms.isExpired()
	if s.RaftID == 0 && r.ctx.Err() == nil {
		if f := r.forming.status.Load(); f != nil {
			s = *f
			s.Durable, s.OtherServices = r.database != nil, r.refusals.otherServices()
			return s
		}
	}
	for i := range s.Members {
		m := &s.Members[i]
		if member.Nowhere(m.PeerAddr) {
			m.PeerAddr = r.cfg.Peers[m.ServerID]
		}
		if m.ServerID == r.cfg.ServerID && member.Nowhere(m.PeerAddr) {
			m.PeerAddr = r.Reached()
		}
	}
	return s
}

// currentStatus asks the loop, or takes the published copy. It is the zero value while there is no node, or none any more.
func (r *Replica) currentStatus() Status {
	p := &r.published
	got := make(chan Status, 1)
	asked := false
	patience := time.NewTicker(statusPatience)
	defer patience.Stop()
	for waited := time.Duration(0); r.ctx.Err() == nil; waited += statusPatience {
		if p.loading.Load() || p.blocked(waited) || waited >= statusTimeout {
			return p.load(r.cfg.ApplyTimeout)
		}
		if !asked {
			r.call(func() { got <- r.loopStatus() }, nil)
			asked = true
		}
		select {
		case s := <-got:
			return s
		case <-patience.C:
		case <-r.ctx.Done():
		}
	}
	return Status{}
}

// publish renews the published copy. Loop goroutine.
func (r *Replica) publish() {
	if r.node != nil && !r.published.loading.Load() {
		r.published.store(r.loopStatus())
	}
}

// loopStatus is Status on the loop goroutine.
func (r *Replica) loopStatus() Status {
	if r.node == nil {
		return Status{}
	}
	s := statusOf(r.node.Status())
	if _, _, err := r.node.SnapshotStatus(); cmp.Or(err, r.node.ExportError()) != nil {
		s.SnapshotError = cmp.Or(err, r.node.ExportError()).Error()
	}
	r.describeDirectory(&s)
	s.ApplyLag = time.Duration(s.LagTicks) * r.cfg.Tick
	s.Lists, s.Foreign = r.lists.status(), r.refusals.strangers()
	s.DiskFull, s.DeletedFiles = r.writer.noSpace.Load(), r.files.deleted.List()
	if r.node.Held() {
		s.Role, s.Forming, s.Leadership = "forming", r.hold.reason(r.node), Leadership{Term: s.Leadership.Term}
	}
	return s
}

// forming is the status of a server that has no node yet.
type forming struct {
	dir    *datadir.Dir
	status atomic.Pointer[Status]
}

// note says what the server waits for. Loop goroutine.
func (f *forming) note(why string, initializing bool) {
	own := node.Status{RaftID: f.dir.ID.RaftID, Role: "forming"}
	f.status.Store(&Status{Status: own, Forming: why, Initializing: initializing})
}

// describeDirectory fills in what is known without a node. Loop goroutine.
func (r *Replica) describeDirectory(s *Status) {
	id := &r.dir.ID
	s.RaftID, s.Ensemble, s.Rebuilt, s.Durable = id.RaftID, id.ClusterID, lineage.IsRebuilt(id.ClusterID), r.database != nil
}

func statusOf(s node.Status) Status {
	s.LastIndex = max(s.LastIndex, s.Commit) // a quorum of other disks may be ahead of this one
	return Status{Status: s}
}

func duration(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

// GivesWay reports whether this member is Status.Blocked while a majority is not, so that its clients had better use
// another one. It reports no leader meanwhile. GivesWay never waits.
func (r *Replica) GivesWay() bool { return r.givesWay.Load() }

// ServerID is Config.ServerID.
func (r *Replica) ServerID() uint16 { return r.cfg.ServerID }

// Name is Config.Name.
func (r *Replica) Name() string { return r.cfg.Name }

// Machine is the Go type of the state machine, for people.
func (r *Replica) Machine() string { return r.machine.sm.Name }
