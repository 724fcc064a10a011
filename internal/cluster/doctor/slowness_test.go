package doctor

import (
	"fmt"
	"strings"
	"testing"

	"gopherwood/replica/admin"
)

// measured is the status of one of three healthy servers.
func measured(server uint16) *admin.Status {
	s := &admin.Status{Server: server, Ensemble: "e", Leader: 1, Leads: server == 1, Phase: "running", QuorumConnected: true}
	for id := uint16(1); id <= 3; id++ {
		s.Members = append(s.Members, admin.Member{Server: id, Kind: "voter", Connected: true, Measured: true, DiskSeconds: 0.004})
	}
	return s
}

func TestSlowness(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(s *admin.Status)
		healthy bool
		want    string
	}{
		"nothing":   {func(*admin.Status) {}, true, ""},
		"slow disk": {func(s *admin.Status) { s.Members[2].DiskSeconds = 1.503 }, true, "3: its disk is slow: a recent sync took 1.5s\n"},
		"stall": {func(s *admin.Status) {
			if s.CommitWaitSeconds = 12.2; s.Server == 2 {
				s.WriteAgeSeconds = 12.3
			}
		}, false, "2: its disk is stalled: a sync has been in progress for 12s\n0: no write has been committed for 12s\n"},
		"slow link of a server that was not asked": {func(s *admin.Status) { s.Members[2].RoundTripSeconds = 0.301 }, true,
			"3: its network is slow: a round trip takes 300ms to server 1\n3: its network is slow: a round trip takes 300ms to server 2\n"},
		"slow link": {func(s *admin.Status) {
			if s.Members[2-s.Server].RoundTripSeconds = 0.301; s.Server == 2 {
				s.Members[2].RoundTripSeconds = 0.301
			}
		}, true, "2: its network is slow: a round trip takes 300ms to server 1 and 300ms to server 3\n"},
		"bootstrap": {func(s *admin.Status) {
			*s = admin.Status{Server: s.Server, Forming: "writing its first Raft log to disk", Initializing: true}
		}, false,
			"1: it has not joined an ensemble yet: writing its first Raft log to disk\n2: it has not joined an ensemble yet: writing its first Raft log to disk\n"},
		"clock":    {func(s *admin.Status) { s.Members[1].ClockOffsetSeconds = -28800 }, true, "2: its clock is 8h0m0s behind the ensemble's time\n"},
		"election": {func(s *admin.Status) { s.Leader, s.Leads = 0, false }, false, "1: it has no leader, although a majority of the voters is connected\n2: it has no leader, although a majority of the voters is connected\n"},
	} {
		var all []Member
		for server := uint16(1); server <= 2; server++ {
			s := measured(server)
			c.change(s)
			all = append(all, Member{Status: s})
		}
		r := examine(all)
		var got strings.Builder
		for _, f := range r.Findings {
			fmt.Fprintf(&got, "%d: %s\n", f.Server, f.What)
			if strings.Contains(f.Do, "recover") {
				t.Errorf("%s: suggests %q", name, f.Do)
			}
		}
		if got.String() != c.want || r.Healthy != c.healthy {
			t.Errorf("%s: healthy %v with\n%swant %v with\n%s", name, r.Healthy, &got, c.healthy, c.want)
		}
	}
}
