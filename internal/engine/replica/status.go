package replica

import (
	"cmp"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/platform/member"
)

// Status is the public replica.Status.
type Status struct {
	RaftID          member.ID
	Origin          uint64
	Leadership      Leadership
	Role            string
	Applied, Commit uint64
	LastIndex       uint64
	SnapshotIndex   uint64
	LogBytes        int64
	TimeMs          int64
	Commands        uint64
	Pending         int
	Members         []MemberStatus
	Joint           bool
	Ensemble        uint64
	Rebuilt         bool
	Forming         string
	Initializing    bool
	SnapshotError   string
	DiskFull        bool
	DeletedFiles    []string
	Durable         bool
	Restoring       bool
	Stalled         bool
	StalledCommand  fsm.CommandID
	TimeAhead       time.Duration
	Disputed        bool
	Blocked         string
	ApplyLag        time.Duration
	Lists           []ListStatus
	Foreign         []uint16
	OtherServices   map[uint16]string
	FailedLogins    map[uint16]string
	LeftBehind      []datadir.LeftBehind
	Ancestors       string
	QuorumConnected bool
	WriteAge        time.Duration
	CommitWait      time.Duration
}

// ListStatus is the public replica.ListStatus.
type ListStatus struct {
	ServerID    uint16
	State       string
	Moving      bool
	Differences []ListDifference
}

// ListDifference is the public replica.ListDifference.
type ListDifference struct {
	ServerID               uint16
	Listed, Actual         string
	ListedAddr, ActualAddr string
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

// MemberStatus is the public replica.MemberStatus.
type MemberStatus struct {
	Member
	Connected   bool
	Match       uint64
	Active      bool
	Priority    int
	Version     uint64
	Name        string
	Announced   bool
	Measured    bool
	DiskLatency time.Duration
	RoundTrip   time.Duration
	ClockOffset time.Duration
}

// Status is this member's account of itself and, on the leader, of the others.
func (r *Replica) Status() Status {
	s := r.currentStatus()
	s.OtherServices, s.FailedLogins = r.refusals.otherServices(), r.refusals.failedLogins()
	s.LeftBehind, s.Ancestors = r.lineage.LeftBehind(), r.lineage.Own().Ancestors().String()
	s.TimeAhead, s.StalledCommand = r.TimeAhead(), r.machine.applying.stalledCommand()
	s.Leadership.Mine = s.Leadership.Mine && !r.terms.isExpired()
	if s.RaftID == 0 && r.ctx.Err() == nil {
		if f := r.status.Load(); f != nil {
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
	if r.node != nil {
		r.published.store(r.loopStatus())
	}
}

// loopStatus is Status on the loop goroutine.
func (r *Replica) loopStatus() Status {
	if r.node == nil {
		return Status{}
	}
	of := r.node.Status()
	s := statusOf(&of)
	if _, _, err := r.node.SnapshotStatus(); cmp.Or(err, r.node.ExportError()) != nil {
		s.SnapshotError = cmp.Or(err, r.node.ExportError()).Error()
	}
	r.describeDirectory(&s)
	s.ApplyLag = time.Duration(of.LagTicks) * r.cfg.Tick
	s.Lists, s.Foreign = r.lists.status(), r.refusals.strangers()
	s.DiskFull, s.DeletedFiles = r.writer.noSpace.Load(), r.files.deleted.List()
	if r.node.Held() {
		s.Role, s.Forming, s.Leadership = "forming", r.hold.reason(), Leadership{Term: s.Leadership.Term}
	}
	return s
}

// describeDirectory fills in what is known without a node. Loop goroutine.
func (r *Replica) describeDirectory(s *Status) {
	id := &r.dir.ID
	s.RaftID, s.Ensemble, s.Rebuilt, s.Durable = id.RaftID, id.ClusterID, lineage.IsRebuilt(id.ClusterID), r.database != nil
}

func statusOf(of *node.Status) Status {
	s := Status{
		RaftID: of.RaftID, Origin: uint64(of.Origin), Leadership: of.Leadership, Role: of.Role, Applied: of.Applied, Commit: of.Commit,
		LastIndex:     max(of.LastIndex, of.Commit), // a quorum of other disks may be ahead of this one
		SnapshotIndex: of.SnapshotIndex, LogBytes: of.LogBytes, TimeMs: of.TimeMs, Commands: of.Commands,
		QuorumConnected: of.QuorumPresent, WriteAge: duration(of.WriteAgeMs), CommitWait: duration(of.CommitWaitMs),
		Pending: of.Pending, Joint: of.Joint, Restoring: of.Restoring, Stalled: of.Stalled, Disputed: of.Disputed,
		Blocked: of.Blocked, Members: make([]MemberStatus, 0, len(of.Members)),
	}
	for _, m := range of.Members {
		s.Members = append(s.Members, MemberStatus{
			Member: m.Member, Connected: m.Connected, Match: m.Match, Active: m.Active, Priority: m.Priority,
			Version: m.Application.Version, Name: m.Application.Name, Announced: m.Announced,
			Measured: m.Measured, DiskLatency: duration(m.DiskLatencyMs), RoundTrip: duration(m.RoundTripMs), ClockOffset: duration(m.ClockOffsetMs),
		})
	}
	return s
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
