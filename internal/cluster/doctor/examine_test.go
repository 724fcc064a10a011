package doctor

import (
	"strings"
	"testing"
	"time"

	"gopherwood/replica/admin"
)

var now = time.UnixMilli(1_700_000_000_000)

// TestExamine: each thing that can be wrong, with what to do about it.
func TestExamine(t *testing.T) {
	voter := func(s *admin.Status, server uint16, connected bool) {
		s.Members = append(s.Members, admin.Member{Server: server, Kind: "voter", Connected: connected, Match: 100})
	}
	for _, c := range []struct {
		name   string
		change func(*admin.Status)
		want   []Finding
	}{
		{"healthy", func(*admin.Status) {}, nil},
		{"stopped", func(s *admin.Status) { s.Stopped = "a panic" }, []Finding{{"error", 1, "it has stopped: a panic", "read its log"}}},
		{"forming", func(s *admin.Status) { s.Forming, s.Phase = "waiting", "" }, []Finding{{"error", 1, "it has not joined an ensemble yet: waiting", "start the servers that it is waiting for"}}},
		{"no leader", func(s *admin.Status) { s.Leader, s.Leads = 0, false }, []Finding{{"error", 1, "it has no leader", "cluster recover"}}},
		{"disk full", func(s *admin.Status) { s.DiskFull = true }, []Finding{{"error", 1, "its disk is full", "free space"}}},
		{"stalled", func(s *admin.Status) { s.Stalled, s.Applied = true, 7 }, []Finding{{"error", 1, "its state machine is not making progress, at index 7", "check its database"}}},
		{"disputed", func(s *admin.Status) { s.Disputed = true },
			[]Finding{{"error", 1, "its state differs from the leader's", "start all voters"}}},
		{"restoring", func(s *admin.Status) { s.Restoring = true }, []Finding{{"warning", 1, "it is restoring a snapshot", "wait"}}},
		{"slow", func(s *admin.Status) { s.LagSeconds = 9 }, []Finding{{"warning", 1, "its state machine is more than 9 s behind", "reduce the write load"}}},
		{"no transfer", func(s *admin.Status) { s.SnapshotError, s.Durable = "no space", true }, []Finding{{"error", 1, "transfer of the state failed", "both data directories"}}},
		{"wrong database", func(s *admin.Status) { s.Forming, s.Durable = "mismatch", true }, []Finding{{"error", 1, "mismatch", "check the paths"}}},
		{"loading", func(s *admin.Status) { s.Role, s.Phase, s.Leader, s.Leads = "loading", "loading a snapshot", 0, false }, []Finding{{"error", 1, "it is loading its state", "wait"}}},
		{"rejoining", func(s *admin.Status) {
			s.Members[2].Connected = false
			s.Members = append(s.Members, admin.Member{Server: 3, RaftID: "new", Kind: "guest", Connected: true, Match: 100})
		}, []Finding{{"error", 3, "is rejoining", "wait"}}},
		{"no snapshot", func(s *admin.Status) { s.SnapshotError = "no ink" }, []Finding{{"error", 1, "its last snapshot failed: no ink", "fix the cause"}}},
		{"starting", func(s *admin.Status) { s.Phase, s.Done, s.Total, s.LeftSeconds = "replaying the log", 2, 8, 6 }, []Finding{{"warning", 1, "it is replaying the log, 2 of 8", "wait about 6 more seconds"}}},
		{"other name", func(s *admin.Status) { s.OtherServices = []string{"server 2 belongs to \x1b"} }, []Finding{{"warning", 1, "another service: server 2 belongs to \uFFFD", "ensembleName"}}},
		{"new disk", func(s *admin.Status) { s.Phase = "forming" }, []Finding{{"warning", 1, "waiting for the leader's snapshot", "wait"}}},
		{"long log", func(s *admin.Status) { s.LogBytes = 5 << 30 }, []Finding{{"warning", 1, "its Raft log has grown by 5120 MiB", "gopherwood cluster snapshot"}}},
		{"log within the limit", func(s *admin.Status) { s.LogBytes = maxHealthyLog }, nil},
		{"clock ahead", func(s *admin.Status) { s.ClockMs += 60_000 }, []Finding{{"warning", 1, "its clock is off by 1m0s", "NTP"}}},
		{"clock behind", func(s *admin.Status) { s.ClockMs -= 2001 }, []Finding{{"warning", 1, "its clock is off by 2.001s", "NTP"}}},
		{"clock unknown", func(s *admin.Status) { s.ClockMs = 0 }, nil},
		{"lag", func(s *admin.Status) { s.Last, s.Members[0].Match, s.Members[2].Match = 20_099, 20_099, 20_099 }, []Finding{{"warning", 2, "it is 20000 entries behind the leader", "disk and network"}}},
		{"lag of one with nothing", func(s *admin.Status) {
			s.Last, s.Members[0].Match, s.Members[1].Match, s.Members[2].Match = 20_000, 20_000, 0, 20_000
		}, []Finding{{"warning", 2, "it is 20000 entries behind the leader", "disk and network"}}},
		{"lag that a follower knows", func(s *admin.Status) {
			s.Leads, s.Last, s.Members[0].Match, s.Members[2].Match = false, 20_099, 0, 0
		}, []Finding{{"warning", 2, "it is 20000 entries behind the leader", "disk and network"}}},
		{"lag that a follower does not know", func(s *admin.Status) {
			s.Leads, s.Last, s.Members[0].Match, s.Members[1].Match, s.Members[2].Match = false, 20_099, 0, 0, 0
		}, nil},
		{"away", func(s *admin.Status) { voter(s, 4, true); voter(s, 5, false) }, []Finding{{"error", 5, "server 1 has no connection to this voter", "gopherwood cluster remove "}}},
		{"observer away", func(s *admin.Status) {
			s.Members = append(s.Members, admin.Member{Server: 4, Kind: "observer", Match: 100})
		}, []Finding{{"error", 4, "server 1 has no connection to this observer", "gopherwood cluster remove "}}},
		{"guest away", func(s *admin.Status) {
			s.Members = append(s.Members, admin.Member{Server: 4, Kind: "guest", Match: 100})
		}, nil},
		{"one more stops all", func(s *admin.Status) { s.Members[1].Connected = false }, []Finding{
			{"error", 2, "has no connection to this voter", "start it"}, {"warning", 0, "2 of 3 voters are connected: the loss of one more stops all writes", "start server 2 soon"},
		}},
		{"no majority", func(s *admin.Status) { s.Members[1].Connected, s.Members[2].Connected = false, false }, []Finding{
			{"error", 2, "has no connection to this voter", "start it"}, {"error", 3, "has no connection to this voter", "start it"},
			{"error", 0, "1 of 3 voters are connected: no quorum", "writes are unavailable;"},
		}},
		{"even", func(s *admin.Status) { s.Members = s.Members[:2] }, []Finding{{"warning", 0, "2 voters tolerate no more failures than 1 would", "add or remove a voter"}}},
		{"alone", func(s *admin.Status) { s.Members = s.Members[:1] }, nil},
		{"joint", func(s *admin.Status) { s.Joint = true }, []Finding{
			{"error", 0, "a membership change is in progress (joint consensus)", "keep the disks"},
		}},
	} {
		s := leader()
		c.change(s)
		expect(t, c.name, examine([]Member{{Addr: "x", Status: s, At: now}}), c.want...)
	}
}

// TestExamineSeveral: what only shows where several were asked.
func TestExamineSeveral(t *testing.T) {
	one, two := Member{Addr: "x", Status: leader(), At: now}, Member{Addr: "y", Status: leader(), At: now}
	gone := Member{Addr: "z", Problem: "refused", At: now}
	silent := Finding{"error", 0, "z does not respond: refused", "start it, or correct --admin"}
	two.Status.Server = 2
	expect(t, "two leaders", examine([]Member{one, two}), Finding{"error", 0, "servers [1 2] are leaders in the same term, 3", "stop all of them"})
	two.Status.Term = 4
	expect(t, "a leader that does not know of the next", examine([]Member{one, two}))
	two.Status.Ensemble = "b"
	expect(t, "two ensembles", examine([]Member{one, two, gone}), silent, Finding{"error", 0, "the members belong to 2 different ensembles", "list the members of one"})
	two.Status.Ensemble = "" // it has none yet
	expect(t, "one ensemble", examine([]Member{one, two}))
	expect(t, "nobody", examine([]Member{gone}), silent)
}

func TestBest(t *testing.T) {
	gone, follower, other, leads := Member{Addr: "gone"}, Member{Addr: "follower", Status: &admin.Status{}}, Member{Addr: "other", Status: &admin.Status{}}, Member{Addr: "leader", Status: leader()}
	for _, c := range []struct {
		want string
		all  []Member
	}{
		{"", nil},
		{"", []Member{gone}},
		{"follower", []Member{gone, follower, other}},
		{"leader", []Member{gone, follower, leads, other}},
	} {
		got := ""
		if m := Best(c.all); m != nil {
			got = m.Addr
		}
		if got != c.want {
			t.Errorf("best is %q, want %q", got, c.want)
		}
	}
}

// leader is how the leader of three healthy voters tells of itself and the others.
func leader() *admin.Status {
	return &admin.Status{Server: 1, Leader: 1, Leads: true, Term: 3, Ensemble: "a", Phase: "running", ClockMs: now.UnixMilli(), Last: 100, Members: []admin.Member{
		{Server: 1, Kind: "voter", Match: 100}, {Server: 2, Kind: "voter", Connected: true, Match: 99}, {Server: 3, Kind: "voter", Connected: true, Match: 100},
	}}
}

// expect compares findings, each as "level server: what; do". The parts that are wanted may be the beginnings.
func expect(t *testing.T, name string, r *Report, want ...Finding) {
	t.Helper()
	healthy := true
	same := len(r.Findings) == len(want)
	for i, w := range want {
		healthy = healthy && w.Level != "error"
		if same {
			f := r.Findings[i]
			same = f.Level == w.Level && f.Server == w.Server && strings.Contains(f.What, w.What) && strings.Contains(f.Do, w.Do) && f.Do != ""
		}
	}
	if !same || r.Healthy != healthy {
		t.Errorf("%s: healthy %t, %+v\nwant %t, %+v", name, r.Healthy, r.Findings, healthy, want)
	}
}
