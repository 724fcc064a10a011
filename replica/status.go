package replica

import (
	"time"

	engine "gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/certs"
)

// Status is a replica's account of itself. Package admin has more diagnostics, in admin.StatusOf.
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
	// QuorumConnected says that this member hears from a majority of the voters, itself included. If there is no leader
	// nevertheless, the election is slow, and no data is lost.
	QuorumConnected bool
	// WriteAge is how long this member's log write in flight has taken so far; 0 without one.
	WriteAge time.Duration
	// CommitWait is how long commands have been waiting without any being committed, as far as this member knows.
	CommitWait time.Duration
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
func (r *Replica) Status() Status { return statusOf(r.runtime().Status()) }

func statusOf(s engine.Status) Status {
	return Status{
		RaftID: uint64(s.RaftID), Origin: uint64(s.Origin), Role: s.Role, Applied: s.Applied, Commit: s.Commit,
		LastIndex: s.LastIndex, SnapshotIndex: s.SnapshotIndex, LogBytes: s.LogBytes, TimeMs: s.TimeMs,
		Commands: s.Commands, Pending: s.Pending, Joint: s.Joint, Ensemble: s.Ensemble, Rebuilt: s.Rebuilt,
		Forming: s.Forming, Initializing: s.Initializing, SnapshotError: s.SnapshotError, DiskFull: s.DiskFull,
		DeletedFiles: s.DeletedFiles, Durable: s.Durable, Restoring: s.Restoring, Stalled: s.Stalled,
		TimeAhead: s.TimeAhead, Disputed: s.Disputed, Blocked: s.Blocked, ApplyLag: s.ApplyLag,
		QuorumConnected: s.QuorumPresent, WriteAge: duration(s.WriteAgeMs), CommitWait: duration(s.CommitWaitMs),
		Leadership: leadershipOf(s.Leadership), StalledCommand: s.StalledCommand,
		Members: convert(s.Members, memberStatusOf),
	}
}

func memberStatusOf(m engine.MemberStatus) MemberStatus {
	return MemberStatus{
		Connected: m.Connected, Match: m.Match, Active: m.Active, Priority: m.Priority, Version: m.Application.Version,
		Name: m.Application.Name, Announced: m.Announced, Measured: m.Measured, DiskLatency: duration(m.DiskLatencyMs),
		RoundTrip: duration(m.RoundTripMs), ClockOffset: duration(m.ClockOffsetMs), Member: memberOf(m.Member),
	}
}

func duration(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

// Certificate says when a certificate or a CA that a server uses expires. In JSON the names are in snake case:
//
//	Use      string // the connections that it is for: "members", or others of the service
//	Kind     string // "certificate" for the server's own, "ca" for its chain and for those that it trusts
//	Subject  string
//	Serial   string // hexadecimal
//	File     string
//	NotAfter time.Time
//	Required bool // it is the server's own certificate, or has signed that
type Certificate = certs.Expiry

// Certificates are those of Config.TLS, as they were last read.
func (r *Replica) Certificates() []Certificate { return r.runtime().Certificates() }
