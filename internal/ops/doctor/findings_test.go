package doctor

import (
	"slices"
	"testing"

	"gopherwood/history/change"
	"gopherwood/replica/admin"
)

func TestLeftBehind(t *testing.T) {
	const amount = "3 newer writes"
	for name, c := range map[string]struct {
		left    admin.LeftBehind
		foreign []uint64
		want    []Finding
	}{
		"accepted": {admin.LeftBehind{Server: 2, Dir: "/d/old", Amount: amount}, nil,
			[]Finding{{"warning", 2, "/d/old holds 3 newer writes, which this ensemble lacks", "cluster recover /d/old --data-dir"}}},
		"unexpected": {admin.LeftBehind{Server: 2, Dir: "/d/old", Amount: amount, Unexpected: true}, nil,
			[]Finding{{"error", 2, "/d/old holds 3 newer writes", "move it out of the data directory"}}},
		"fenced": {admin.LeftBehind{Server: 3, Amount: amount, Unexpected: true}, []uint64{2, 3},
			[]Finding{{"error", 3, "it was fenced, and its data directory holds 3 newer writes", "do not delete its data"}, {"warning", 2, "another ensemble's data", ""}}},
		"control characters": {admin.LeftBehind{Server: 2, Dir: "old\x1b", Amount: "\x1b"}, nil,
			[]Finding{{"warning", 2, "old\uFFFD holds \uFFFD", "recover old\uFFFD"}}},
	} {
		one, two := leader(), leader()
		two.Server, two.Leads = 2, false
		for _, s := range []*admin.Status{one, two} { // what two servers report is one finding
			s.LeftBehind, s.Foreign = []admin.LeftBehind{c.left}, c.foreign
		}
		expect(t, name, examine([]Member{{Addr: "x", Status: one, At: now}, {Addr: "y", Status: two, At: now}}), c.want...)
	}
}

func TestLeftBehindOnArk(t *testing.T) {
	for _, dir := range []string{"", "/srv/ark/master/old"} {
		s := leader()
		s.Machine = "*masters.State"
		s.LeftBehind = []admin.LeftBehind{{Server: 3, Dir: dir, Amount: "3 newer writes", Unexpected: true}}
		expect(t, "directory "+dir, examine([]Member{{Addr: "x", Status: s, At: now}}),
			Finding{"error", 3, "holds 3 newer writes", "gopherwood ark recover"})
	}
}

func TestSettings(t *testing.T) {
	history := func(maxBytes int64, excluded ...string) change.Status {
		return change.Status{Enabled: true, MaxAgeMs: 3_600_000, MaxBytes: maxBytes, Excluded: excluded}
	}
	for name, c := range map[string]struct {
		third    map[string]string
		itsState change.Status
		want     []Finding
	}{
		"equal":         {map[string]string{"tickTime": "2000"}, history(10, "/b", "/a"), nil},
		"older release": {nil, history(10, "/a", "/b"), nil},
		"tickTime":      {map[string]string{"tickTime": "500"}, history(10, "/a", "/b"), []Finding{{"warning", 0, `tickTime differs: "2000" on server 1 and server 2; "500" on server 3`, "same value"}}},
		"history": {nil, history(20, "/a"), []Finding{
			{"warning", 0, `history.exclude differs: "/a" on server 3; "/a,/b" on`, "can be read from the others"}, {"warning", 0, "history.maxBytes differs", "same value"},
		}},
		"history is off": {nil, change.Status{}, []Finding{{"warning", 0, `history.maxAge differs: "0s" on server 3`, "same value"}}},
	} {
		s := Settings{}
		for _, server := range []uint16{1, 2} {
			s.Add(server, map[string]string{"tickTime": "2000"})
			s.AddHistory(server, history(10, "/a", "/b"))
		}
		s.Add(3, c.third)
		s.AddHistory(3, c.itsState)
		r := &Report{Healthy: true}
		r.settings(s)
		expect(t, name, r, c.want...)
	}
}

func TestUnasked(t *testing.T) {
	one, two := leader(), leader()
	two.Server, two.Leads = 2, false
	one.Members = append(one.Members, admin.Member{Server: 4, Kind: "observer"}, admin.Member{Server: 5, Kind: "guest"})
	if got := Unasked([]Member{{Status: two}, {Problem: "refused"}, {Status: one}}); !slices.Equal(got, []uint16{3, 4}) {
		t.Errorf("servers %d, want 3 and 4", got)
	}
	if got := Unasked([]Member{{Problem: "refused"}}); got != nil {
		t.Errorf("without an answer: %d", got)
	}
}

func TestUnexamined(t *testing.T) {
	heard := Finding{"warning", 3, "takes part in the ensemble, but was not examined: its admin port was not found (refused\uFFFD)", "--admin"}
	silent := Finding{"error", 3, "no server that was asked hears from it", "check that it is running"}
	for name, c := range map[string]struct {
		member admin.Member
		want   Finding
	}{
		"active":               {admin.Member{Server: 3, Connected: true, Active: true}, heard},
		"measured":             {admin.Member{Server: 3, Connected: true, Measured: true}, heard},
		"connected, but quiet": {admin.Member{Server: 3, Connected: true}, silent},
		"disconnected":         {admin.Member{Server: 3, Active: true}, silent},
	} {
		s := leader()
		s.Members[1].Active, s.Members[2] = true, c.member
		r := &Report{Healthy: true}
		r.unexamined([]Member{{Problem: "refused"}, {Status: s}}, 3, "refused\x1b")
		expect(t, name, r, c.want)
	}
}
