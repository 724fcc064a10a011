package health

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/coord/server"
	"gopherwood/replica/admin"
)

// finding is a doctor.Finding whose texts are parts of the real ones.
type finding struct {
	Level    string
	Server   uint16
	What, Do string
}

var now = time.UnixMilli(1_700_000_000_000)

// leader is how the leader of three healthy voters tells of itself and the others.
func leader() *admin.Status {
	return &admin.Status{Server: 1, Leader: 1, Leads: true, Term: 3, Ensemble: "a", Phase: "running", ClockMs: now.UnixMilli(), Last: 100, Members: []admin.Member{
		{Server: 1, Kind: "voter", Match: 100}, {Server: 2, Kind: "voter", Connected: true, Match: 99}, {Server: 3, Kind: "voter", Connected: true, Match: 100},
	}}
}

// expect compares findings, each as "level server: what; do". The parts that are wanted may be the beginnings.
func expect(t *testing.T, name string, r *doctor.Report, want ...finding) {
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

func examine(all []doctor.Member) *doctor.Report {
	return doctor.Examine(context.Background(), doctor.Input{Members: all, Services: []doctor.Service{Service(nil)}})
}

func coordinator(from doctor.Source) doctor.Member {
	s := leader()
	s.Machine = fmt.Sprintf("%T", (*server.Server)(nil))
	return doctor.Member{Status: s, At: now, Source: from}
}

// portWith is an admin port with nothing to report, except that one route fails with a status.
func portWith(t *testing.T, path string, status int) doctor.Source {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == path {
			http.Error(w, "a new reason\x1b", status)
			return
		}
		fmt.Fprint(w, "null")
	}))
	t.Cleanup(s.Close)
	return doctor.Remote{Client: &admin.Client{Addr: s.URL}}
}

func TestCheckThatCannotRunIsAFinding(t *testing.T) {
	readyRoute := &doctor.Route{Path: "/readyz", Subject: "readiness"}
	routes := []*doctor.Route{readyRoute}
	for _, c := range Service(nil).Checks {
		routes = append(routes, c.Needs...)
	}
	for _, r := range routes {
		for status, do := range map[int]string{404: "upgrade it", 403: "--auth", 500: "try again"} {
			want := finding{"warning", 1, "could not run on it (" + r.Subject + ")", do}
			if status == 500 && (r == readyRoute || r == resourcesRoute) {
				want.Level = "error"
			}
			m := coordinator(portWith(t, r.Path, status))
			expect(t, fmt.Sprint(r.Path, status), examine([]doctor.Member{m}), want)
			m.Status.Machine = "*main.store"
			expect(t, "another service", examine([]doctor.Member{m}))
		}
	}
}

func TestOneServerAnswersForTheEnsemble(t *testing.T) {
	old, upgraded := coordinator(portWith(t, listingsRoute.Path, 404)), coordinator(portWith(t, "", 0))
	upgraded.Status.Server, upgraded.Status.Leads = 2, false
	expect(t, "an older leader", examine([]doctor.Member{upgraded, old}))
}

func TestReadinessGivesTheServersReason(t *testing.T) {
	m := coordinator(portWith(t, "/readyz", http.StatusServiceUnavailable))
	want := finding{"error", 1, "it is not ready: a new reason\uFFFD", ""}
	expect(t, "asked", examine([]doctor.Member{m}), want)
	m.Source = doctor.Record(t.Context(), m.Source, Service(nil))
	expect(t, "recorded", examine([]doctor.Member{m}), want, finding{doctor.Note, 1, "(sequences, log time, listings)", ""})
}

func TestSettings(t *testing.T) {
	history := func(maxBytes int64, excluded ...string) change.Status {
		return change.Status{Enabled: true, MaxAgeMs: 3_600_000, MaxBytes: maxBytes, Excluded: excluded}
	}
	for name, c := range map[string]struct {
		third    map[string]string
		itsState change.Status
		want     []finding
	}{
		"equal":         {map[string]string{"tickTime": "2000"}, history(10, "/b", "/a"), nil},
		"older release": {nil, history(10, "/a", "/b"), nil},
		"tickTime":      {map[string]string{"tickTime": "500"}, history(10, "/a", "/b"), []finding{{"warning", 0, `tickTime differs: "2000" on server 1 and server 2; "500" on server 3`, "same value"}}},
		"history": {nil, history(20, "/a"), []finding{
			{"warning", 0, `history.exclude differs: "/a" on server 3; "/a,/b" on`, "can be read from the others"}, {"warning", 0, "history.maxBytes differs", "same value"},
		}},
		"history is off": {nil, change.Status{}, []finding{{"warning", 0, `history.maxAge differs: "0s" on server 3`, "same value"}}},
	} {
		s := Settings{}
		for _, server := range []uint16{1, 2} {
			s.Add(server, map[string]string{"tickTime": "2000"})
			s.AddHistory(server, history(10, "/a", "/b"))
		}
		s.Add(3, c.third)
		s.AddHistory(3, c.itsState)
		r := &doctor.Report{Healthy: true}
		compareSettings(r, s)
		expect(t, name, r, c.want...)
	}
}
