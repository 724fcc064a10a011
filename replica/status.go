package replica

import (
	"cmp"
	"time"

	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/platform/member"
)

// Status is a replica's account of itself.
type Status struct {
	RaftID, Origin  uint64
	Leadership      Leadership
	Role            string // "leader", "follower", "candidate", "learner", "forming", or "loading" (its state, at the start)
	Applied, Commit uint64 // indexes
	LastIndex       uint64
	SnapshotIndex   uint64 // of the newest snapshot on this member's disk
	LogBytes        int64  // since that
	TimeMs          int64  // stamp of the last applied batch
	Commands        uint64 // applied since the start
	Pending         int    // commands of this server that are not applied yet
	Members         []MemberStatus
	// Joint is true while one set of voters takes over from another. Until that is complete, a majority of both sets is
	// needed, so keep the servers of the old set, and their disks.
	Joint bool
	// Ensemble is the number of the ensemble, 0 before there is one.
	Ensemble uint64
	// Rebuilt says that the ensemble was made by Restore or Recover, so its state may be older than what clients have seen.
	Rebuilt bool
	// Forming is not empty while the server has not found its ensemble yet, or a majority has yet to join it after Seed. It
	// says what the server waits for.
	Forming string
	// Initializing says that a forming server has found its ensemble, and waits only for its own disk.
	Initializing bool
	// SnapshotError is why the last attempt to write a snapshot failed; empty if it did not.
	SnapshotError string
	// DiskFull is true while writes wait for space.
	DiskFull bool
	// DeletedFiles are files that the next start needs, and that have been deleted. Take a Backup before stopping this
	// member. Without its log it acknowledges no more commands, unless it is Durable.
	DeletedFiles []string
	// Durable says that the state machine is one. SnapshotIndex is then the index up to which it was last flushed.
	Durable bool
	// Restoring is true while a snapshot from the leader is being loaded into the state machine.
	Restoring bool
	// Stalled is true while the state machine has made no progress for Config.ApplyTimeout.
	Stalled bool
	// StalledCommand is the command that Apply has not returned from for that long; the zero value if there is none.
	StalledCommand CommandID
	// TimeAhead is Replica.TimeAhead.
	TimeAhead time.Duration
	// Disputed is true while this member's digest differs from the leader's, and no majority decides; see Digester.
	Disputed bool
	// Blocked says why this member's commands do not get through although heartbeats do, as with a wrong MTU; "" if
	// they do.
	Blocked string
	// ApplyLag is, with AsyncApply, at least how long the oldest committed command has been waiting for the state machine.
	ApplyLag time.Duration
	// Lists compares the members with Config.Peers of this server and of those connected to it.
	Lists []ListStatus
	// Foreign are servers of another ensemble that have tried to connect within the last minute.
	Foreign []uint16
	// OtherServices says, by server, why it and this one have refused each other in the last seconds: see Config.Name.
	OtherServices map[uint16]string
	// FailedLogins says, by server, why this one could not log in to it with SASL in the last seconds.
	FailedLogins map[uint16]string
	// LeftBehind is data that the ensemble lacks: what was set aside in this server's data directory, and what other servers held
	// when this one fenced them.
	LeftBehind []LeftBehind
	// Ancestors are the ensembles that this one was rebuilt from, in the form of docs/format/lineage.md.
	Ancestors string
	// QuorumConnected says that this member hears from a majority of the voters, itself included. If there is no leader
	// nevertheless, the election is slow, and no data is lost.
	QuorumConnected bool
	// WriteAge is how long this member's log write in flight has taken so far; 0 without one.
	WriteAge time.Duration
	// CommitWait is how long commands have been waiting without any being committed, as far as this member knows.
	CommitWait time.Duration
}

// ListStatus compares one server's configured list with the members.
type ListStatus struct {
	ServerID uint16 // whose list it is
	// State is "edited" while an edit of its roles waits to be applied, "applied" if the members have matched the list at
	// some time, and otherwise "unconfirmed".
	State       string
	Moving      bool // an edited address waits to be applied
	Differences []ListDifference
}

// ListDifference is a server that a list describes otherwise than the ensemble does.
type ListDifference struct {
	ServerID               uint16
	Listed, Actual         string // "voter", "observer", or "" for neither
	ListedAddr, ActualAddr string
}

// OwnList is the entry of Lists for the server that was asked.
func (s *Status) OwnList() ListStatus {
	for _, l := range s.Lists {
		if l.ServerID == member.ID(s.RaftID).Server() {
			return l
		}
	}
	return ListStatus{}
}

// MemberStatus is what is known of a member. Only the leader knows Match and Active.
type MemberStatus struct {
	Member
	Connected bool
	Match     uint64 // index up to which its log is known to agree with the leader's
	Active    bool   // answered within the last election timeout

	Priority int // its Config.Priority, as it has last reported it to the member that was asked

	// Version and Name are from its Config, likewise. Announced says that they are current: it has reported them since
	// it last connected.
	Version   uint64
	Name      string
	Announced bool

	// Measured says that the next three are known. Every member knows them of itself, and of the members that it hears
	// from.
	Measured    bool
	DiskLatency time.Duration // of its slowest log write in the last 10 to 20 s, including the one in flight
	RoundTrip   time.Duration // between the member that was asked and this one
	ClockOffset time.Duration // by which its clock is certainly ahead of the ensemble's time; negative: behind
}

// Status is this member's account of itself and, on the leader, of the others. It is for people: it waits for the loop, a
// second at most. While the state machine holds up the loop, it returns what was true just before.
func (r *Replica) Status() Status {
	s := r.currentStatus()
	s.OtherServices, s.FailedLogins = r.refusals.otherServices(), r.refusals.failedLogins()
	s.LeftBehind, s.Ancestors = r.descent.leftBehind(), r.descent.own().Ancestors().String()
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
	id := &r.dir.id
	s.RaftID, s.Ensemble, s.Rebuilt, s.Durable = uint64(id.RaftID), id.ClusterID, lineage.IsRebuilt(id.ClusterID), r.database != nil
}

func statusOf(of *node.Status) Status {
	s := Status{
		RaftID: uint64(of.RaftID), Origin: uint64(of.Origin), Leadership: leadershipOf(of.Leadership), Role: of.Role, Applied: of.Applied, Commit: of.Commit,
		LastIndex:     max(of.LastIndex, of.Commit), // a quorum of other disks may be ahead of this one
		SnapshotIndex: of.SnapshotIndex, LogBytes: of.LogBytes, TimeMs: of.TimeMs, Commands: of.Commands,
		QuorumConnected: of.QuorumPresent, WriteAge: duration(of.WriteAgeMs), CommitWait: duration(of.CommitWaitMs),
		Pending: of.Pending, Joint: of.Joint, Restoring: of.Restoring, Stalled: of.Stalled, Disputed: of.Disputed,
		Blocked: of.Blocked, Members: make([]MemberStatus, 0, len(of.Members)),
	}
	for _, m := range of.Members {
		s.Members = append(s.Members, MemberStatus{
			Member: memberOf(m.Member), Connected: m.Connected, Match: m.Match, Active: m.Active, Priority: m.Priority,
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
func (r *Replica) Machine() string { return r.machine.name }
