package admin

import (
	"cmp"
	"maps"
	"runtime"
	"slices"
	"time"

	engine "gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
	"gopherwood/replica"
)

// Status reports the state of one member, and its view of the other members.
type Status struct {
	Server   uint16 `json:"server"`
	RaftID   string `json:"raft_id"`  // hexadecimal
	Ensemble string `json:"ensemble"` // hexadecimal; empty before bootstrap
	Role     string `json:"role"`
	Leader   uint16 `json:"leader,omitempty"` // server ID; 0 if no leader is known
	Leads    bool   `json:"leads"`            // this member is the leader, and has applied an entry of its term
	Term     uint64 `json:"term"`
	Applied  uint64 `json:"applied"`
	Commit   uint64 `json:"commit"`
	Last     uint64 `json:"last"`     // index of the log's last entry
	Snapshot uint64 `json:"snapshot"` // index of the newest snapshot
	LogBytes int64  `json:"log_bytes"`
	Commands uint64 `json:"commands"` // applied since startup
	Pending  int    `json:"pending"`
	Joint    bool   `json:"joint,omitempty"`
	Forming  string `json:"forming,omitempty"`
	Machine  string `json:"machine"`        // Go type of the state machine
	Name     string `json:"name,omitempty"` // of the service

	Phase       string  `json:"phase"` // the startup phase
	Done        int64   `json:"done,omitempty"`
	Total       int64   `json:"total,omitempty"`
	LeftSeconds float64 `json:"left_seconds,omitempty"`

	Initializing bool     `json:"initializing,omitempty"`  // see replica.Status
	DeletedFiles []string `json:"deleted_files,omitempty"` // likewise

	DiskFull      bool    `json:"disk_full,omitempty"`
	SnapshotError string  `json:"snapshot_error,omitempty"`
	Durable       bool    `json:"durable,omitempty"`           // the state is in a database
	Restoring     bool    `json:"restoring,omitempty"`         // the member is loading a snapshot from the leader
	Stalled       bool    `json:"stalled,omitempty"`           // its state machine makes no progress
	Disputed      bool    `json:"disputed,omitempty"`          // its digest differs from the leader's
	Blocked       string  `json:"blocked,omitempty"`           // why its writes do not get through
	LagSeconds    float64 `json:"apply_lag_seconds,omitempty"` // replica.Status.ApplyLag
	Stopped       string  `json:"stopped,omitempty"`           // the error that stopped the replica, if any

	QuorumConnected   bool    `json:"quorum_connected,omitempty"` // for this and the next two fields, see replica.Status
	WriteAgeSeconds   float64 `json:"write_age_seconds,omitempty"`
	CommitWaitSeconds float64 `json:"commit_wait_seconds,omitempty"`

	// For these two, see replica.Status.
	StalledCommand   replica.CommandID `json:"stalled_command,omitzero"`
	TimeAheadSeconds float64           `json:"time_ahead_seconds,omitempty"`

	ClockMs int64    `json:"clock_ms"` // this server's clock at the time of the request
	Go      string   `json:"go"`
	Members []Member `json:"members"`

	// Differences lists where the actual membership differs from the configured server lists of this server and of the
	// servers connected to it.
	Differences []Difference `json:"list_differences,omitempty"`
	// Foreign lists the IDs of servers from another ensemble that tried to connect within the last minute.
	Foreign []uint64 `json:"foreign,omitempty"`
	// OtherServices says, in sorted messages, why connections with servers of a different service were refused in the
	// last seconds: see [replica.Config.Name].
	OtherServices []string `json:"other_services,omitempty"`
	// FailedLogins says, by server, why this one could not log in to it with SASL in the last seconds.
	FailedLogins map[uint16]string `json:"failed_logins,omitempty"`

	// Ancestors are the ensembles that this one was rebuilt from, in the form of docs/format/lineage.md.
	Ancestors  string       `json:"ancestors,omitempty"`
	LeftBehind []LeftBehind `json:"left_behind,omitempty"`

	Certificates []replica.Certificate `json:"certificates,omitempty"`
}

// LeftBehind describes data that the ensemble lacks, or may lack. It was set aside in this server's data directory, or
// another server held it when this one fenced it.
type LeftBehind struct {
	Server uint64 `json:"server"`        // that has it, as operators see its ID
	Dir    string `json:"dir,omitempty"` // where it was set aside there; "" for the directory of a fenced server
	Amount string `json:"amount"`        // whose data it is, and how much, for people
	// Unexpected says that it is known to be newer than the ensemble's source, and that nobody has accepted its loss.
	Unexpected bool `json:"unexpected,omitempty"`
}

// Difference describes a server whose entry in the configured list of server ListOf differs from the actual membership.
// Server IDs are as operators see them.
type Difference struct {
	ListOf uint64 `json:"list_of"`
	// ListState is "edited" while an edit of its roles waits to be applied, "applied" if the members have matched the
	// list at some time, and otherwise "unconfirmed".
	ListState  string `json:"list_state"`
	Server     uint64 `json:"server"`
	Listed     string `json:"listed"` // this and Actual are "voter", "observer", or "" for neither
	Actual     string `json:"actual"`
	ListedAddr string `json:"listed_addr,omitempty"`
	ActualAddr string `json:"actual_addr,omitempty"`
}

func differencesOf(lists []engine.ListStatus) (all []Difference) {
	for _, l := range lists {
		for _, d := range l.Differences {
			all = append(all, Difference{
				member.Number(l.ServerID), string(l.State), member.Number(d.Server),
				string(d.Listed.Role), string(d.Actual.Role), d.Listed.Addr, d.Actual.Addr,
			})
		}
	}
	return all
}

// Member describes one member of the ensemble.
type Member struct {
	Server     uint16 `json:"server"`
	RaftID     string `json:"raft_id"`
	Kind       string `json:"kind"` // "voter", "observer" or "guest" (a learner)
	PeerAddr   string `json:"peer_addr,omitempty"`
	ClientAddr string `json:"client_addr,omitempty"`
	Connected  bool   `json:"connected"`
	Active     bool   `json:"active"` // known to the leader only
	Match      uint64 `json:"match"`  // likewise

	Priority int `json:"priority,omitempty"` // its leadership priority

	Announced bool   `json:"announced,omitempty"` // for this and the next two fields, see replica.MemberStatus
	Version   uint64 `json:"version,omitempty"`
	Name      string `json:"name,omitempty"`

	Measured           bool    `json:"measured,omitempty"` // for this and the next three fields, see replica.MemberStatus
	DiskSeconds        float64 `json:"disk_latency_seconds,omitempty"`
	RoundTripSeconds   float64 `json:"round_trip_seconds,omitempty"`
	ClockOffsetSeconds float64 `json:"clock_offset_seconds,omitempty"`
}

// StatusOf returns the status of a replica in this process.
func StatusOf(r *replica.Replica) *Status {
	s, p := (*engine.Replica)(r).Status(), r.Progress()
	out := &Status{
		Server: r.ServerID(), RaftID: hex(uint64(s.RaftID)), Role: s.Role, Leader: s.Leadership.Leader.Server(), Leads: s.Leadership.Mine, Term: s.Leadership.Term,
		Applied: s.Applied, Commit: s.Commit, Last: s.LastIndex, Snapshot: s.SnapshotIndex, LogBytes: s.LogBytes, Commands: s.Commands,
		Pending: s.Pending, Joint: s.Joint, Forming: s.Forming, Machine: r.Machine(), Phase: p.Phase.String(), Done: p.Done, Total: p.Total,
		LeftSeconds: p.Left.Seconds(), DiskFull: s.DiskFull, SnapshotError: s.SnapshotError, ClockMs: time.Now().UnixMilli(), Go: runtime.Version(),
	}
	out.Durable, out.Restoring, out.Stalled, out.Disputed = s.Durable, s.Restoring, s.Stalled, s.Disputed
	out.Name, out.LagSeconds, out.Initializing, out.Blocked = r.Name(), s.ApplyLag.Seconds(), s.Initializing, s.Blocked
	out.QuorumConnected, out.WriteAgeSeconds, out.CommitWaitSeconds = s.QuorumPresent, seconds(s.WriteAgeMs), seconds(s.CommitWaitMs)
	out.Differences, out.Foreign = differencesOf(s.Lists), member.Numbers(s.Foreign)
	out.OtherServices, out.FailedLogins = slices.Sorted(maps.Values(s.OtherServices)), s.FailedLogins
	out.StalledCommand, out.TimeAheadSeconds = s.StalledCommand, s.TimeAhead.Seconds()
	out.Ancestors, out.Certificates, out.DeletedFiles = s.Ancestors, r.Certificates(), s.DeletedFiles
	for _, l := range s.LeftBehind {
		out.LeftBehind = append(out.LeftBehind, LeftBehind{member.Number(l.ServerID), l.Dir, l.Amount, l.Unexpected})
	}
	if s.Ensemble != 0 {
		out.Ensemble = hex(s.Ensemble)
	}
	if err := r.Err(); err != nil {
		out.Stopped = err.Error()
	}
	for _, m := range s.Members {
		kind := "voter"
		switch {
		case m.Observer:
			kind = "observer"
		case m.Learner:
			kind = "guest"
		}
		out.Members = append(out.Members, Member{
			Server: m.ServerID, RaftID: hex(uint64(m.RaftID)), Kind: kind, PeerAddr: m.PeerAddr, ClientAddr: m.ClientAddr,
			Connected: m.Connected, Active: m.Active, Match: m.Match, Priority: m.Priority,
			Announced: m.Announced, Version: m.Application.Version, Name: m.Application.Name,
			Measured: m.Measured, DiskSeconds: seconds(m.DiskLatencyMs), RoundTripSeconds: seconds(m.RoundTripMs), ClockOffsetSeconds: seconds(m.ClockOffsetMs),
		})
	}
	slices.SortStableFunc(out.Members, func(a, b Member) int { return cmp.Compare(member.Number(a.Server), member.Number(b.Server)) })
	return out
}

func seconds(ms int64) float64 { return (time.Duration(ms) * time.Millisecond).Seconds() }
