package doctor

import (
	"fmt"
	"strings"
	"testing"

	"gopherwood/replica/admin"
)

func TestListDifferences(t *testing.T) {
	for name, c := range map[string]struct {
		d    admin.Difference
		in   uint64 // the lists of so many servers
		want Finding
	}{
		"never got its vote": {admin.Difference{Server: 4, Listed: "voter", ListState: "unconfirmed"}, 2, Finding{"error", 4, "server 1 and server 2, server 4 is listed as a voter", "cluster add 4"}},
		"one wrong file":     {admin.Difference{Server: 4, Listed: "voter", ListState: "edited"}, 1, Finding{"warning", 4, "not a member", "start server 4"}},
		"removed by command": {admin.Difference{Server: 4, Listed: "voter", ListState: "applied"}, 3, Finding{"warning", 4, "not a member", "correct the server list"}},
		"not listed":         {admin.Difference{Server: 3, Actual: "voter"}, 2, Finding{"warning", 3, "is not listed", "cluster remove 3"}},
		"observer":           {admin.Difference{Server: 3, Listed: "observer", Actual: "voter"}, 3, Finding{"warning", 3, "as an observer", "cluster add 3 --observer"}},
		"address":            {admin.Difference{Server: 3, Listed: "voter", Actual: "voter", ListedAddr: "x:1", ActualAddr: "y:1"}, 3, Finding{"warning", 3, "at x:1", "correct the address"}},
	} {
		s := leader()
		for c.d.ListOf = 1; c.d.ListOf <= c.in; c.d.ListOf++ {
			s.Differences = append(s.Differences, c.d)
		}
		expect(t, name, examine([]Member{{Status: s, At: now}}), c.want)
	}
}

func TestOldMemberIsReported(t *testing.T) {
	s := leader()
	s.Foreign = []uint64{4}
	expect(t, "foreign", examine([]Member{{Status: s, At: now}}), Finding{"warning", 4, "another ensemble", "without deleting it"})
}

func TestLostQuorumNamesOnlyRemediesThatWork(t *testing.T) {
	survivor, empty := leader(), &admin.Status{Server: 2, Forming: "waiting"}
	survivor.Leader, survivor.Leads, survivor.Members[1].Connected, survivor.Members[2].Connected = 0, false, false, false
	r := examine([]Member{{Status: empty, At: now}, {Status: survivor, At: now}})
	if worst := r.WorstFirst()[0]; worst.Server != 0 || !strings.Contains(worst.Do, "cluster recover") || strings.Contains(fmt.Sprint(r), "cluster remove") {
		t.Errorf("%+v", r)
	}
}
