package doctor

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	numbers "gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// healthyVoters are the answers of servers 0 to n-1, of which 0 leads.
func healthyVoters(n int) []Member {
	members, all := make([]admin.Member, n), make([]Member, n)
	for i := range n {
		id := numbers.Inside(uint64(i))
		members[i] = admin.Member{Server: id, RaftID: strconv.Itoa(i), Kind: "voter", Connected: i != 0}
		all[i].Status = &admin.Status{Server: id, RaftID: strconv.Itoa(i), Leader: numbers.Inside(0), Leads: i == 0, Phase: "running", Members: members}
	}
	return all
}

func TestRestartPlan(t *testing.T) {
	type answers = []Member
	keep := func(ids ...uint) Restart { return Restart{Keep: ids} }
	descending := func(ids ...uint) Restart { return Restart{Keep: ids, Descending: true} }
	alone := func(a answers) { a[0].Status.Leader, a[0].Status.Leads, a[1].Status, a[2].Status = 0, false, nil, nil }
	for name, tt := range map[string]struct {
		voters  int
		plan    Restart
		change  func(answers)
		refusal string
	}{
		"healthy":                       {voters: 3},
		"1 to 3":                        {voters: 1, plan: keep(0, 1, 2)},
		"5 to 4":                        {voters: 5, plan: keep(0, 1, 2, 3), change: func(a answers) { a[4].Status = nil }},
		"5 to 3":                        {voters: 5, plan: keep(0, 1, 2), refusal: "gopherwood cluster remove 3; gopherwood cluster remove 4"},
		"3 to 1":                        {voters: 3, plan: keep(0), refusal: "2 of 3 voters would leave"},
		"2 to 1":                        {voters: 2, plan: keep(0), refusal: "1 of 2 voters would leave"},
		"3 to 2, one removed":           {voters: 3, plan: keep(0, 1), change: func(a answers) { a[0].Status.Members[2].Kind = "guest" }},
		"one is down":                   {voters: 3, change: func(a answers) { a[0].Status = nil }, refusal: "server 0 does not answer"},
		"one is cut off":                {voters: 3, change: func(a answers) { a[0].Status.Members[1].Connected = false }, refusal: "server 1 is not connected"},
		"one is loading":                {voters: 3, change: func(a answers) { a[1].Status.Phase = "loading" }, refusal: "server 1 is loading"},
		"a new disk":                    {voters: 3, change: func(a answers) { a[2].Status.RaftID = "new" }, refusal: "server 2 has lost its data"},
		"a full disk":                   {voters: 3, change: func(a answers) { a[2].Status.DiskFull = true }, refusal: "server 2 has a full disk"},
		"a stalled disk":                {voters: 3, change: func(a answers) { a[2].Status.WriteAgeSeconds = 13 }, refusal: "server 2 has a stalled disk"},
		"resizing":                      {voters: 3, change: func(a answers) { a[0].Status.Joint = true }, refusal: "a membership change is in progress"},
		"no leader":                     {voters: 1, change: func(a answers) { a[0].Status.Leader = 0 }, refusal: "has no leader"},
		"never formed":                  {voters: 1, change: func(a answers) { a[0].Status = &admin.Status{Forming: "waits for 1"} }},
		"unreachable":                   {voters: 1, change: func(a answers) { a[0].Status = nil }, refusal: "no server answers"},
		"two ensembles":                 {voters: 3, change: func(a answers) { a[2].Status.Ensemble = "other" }, refusal: "different ensembles"},
		"an address is missing":         {voters: 3, change: func(a answers) { a[2] = a[1] }, refusal: "server 2 is not in --admin"},
		"unknown IDs":                   {voters: 3, plan: keep(7, 8), refusal: "names none of the voters"},
		"the client port":               {voters: 1, plan: Restart{MayBeAbsent: true}, change: func(a answers) { a[0] = Member{Cause: HungUp} }, refusal: "no server answers"},
		"the first to restart is down":  {voters: 3, plan: descending(), change: func(a answers) { a[2].Status = nil }},
		"a later one is down":           {voters: 3, plan: descending(), change: func(a answers) { a[1].Status = nil }, refusal: "while server 2 restarts, 1 healthy voters"},
		"one of five is down":           {voters: 5, plan: descending(), change: func(a answers) { a[1].Status = nil }},
		"the first and another of five": {voters: 5, plan: descending(), change: func(a answers) { a[4].Status, a[1].Status = nil, nil }},
		"two later ones of five":        {voters: 5, plan: descending(), change: func(a answers) { a[3].Status, a[1].Status = nil, nil }, refusal: "repair servers [1 3] first"},
		"one is down, and one leaves":   {voters: 5, plan: descending(0, 1, 2, 3), change: func(a answers) { a[1].Status = nil }, refusal: "while server 3 restarts"},
		"a rollback from 3 to 1":        {voters: 3, plan: descending(0), refusal: "2 of 3 voters would leave"},
		"the missing voters return":     {voters: 3, plan: descending(0, 1, 2), change: alone},
		"they stay away":                {voters: 3, plan: descending(0), change: alone, refusal: "1 of 3 voters would stay"},
		"not installed":                 {voters: 1, plan: Restart{MayBeAbsent: true}, change: func(a answers) { a[0].Status = nil }},
	} {
		all := healthyVoters(tt.voters)
		if tt.change != nil {
			tt.change(all)
		}
		report := tt.plan.examine(all)
		var text strings.Builder
		for _, f := range report.Findings {
			fmt.Fprintf(&text, "%s: %s\n    %s\n", f.Level, f.What, f.Do)
		}
		if report.Healthy != (tt.refusal == "") || !strings.Contains(text.String(), tt.refusal) {
			t.Errorf("%s: want refusal %q, got:\n%s", name, tt.refusal, &text)
		}
	}
}

// An election must not pass for an ensemble that has no quorum to lose.
func TestRestartWaitsForALeader(t *testing.T) {
	all, plan := healthyVoters(1), Restart{Descending: true}
	if !isConclusive(plan.examine(all), all) {
		t.Error("a healthy ensemble is examined again")
	}
	all[0].Status.Leader = 0
	if r := plan.examine(all); !r.Healthy || isConclusive(r, all) {
		t.Errorf("without a leader: %+v", r)
	}
}
