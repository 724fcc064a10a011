package admin

import (
	"context"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/storage"
	"gopherwood/internal/platform/test/virtualtime"
)

// pageCluster is a healthy cluster whose disks of 1 TiB are a quarter full.
func pageCluster(servers, disks int) *ark.Status {
	s := &ark.Status{
		Leader: 1, FeatureLevel: int(topology.MinLevel), Files: 1234,
		Chains:   ark.ChainStatus{All: 24, Whole: 24, Copies: 3, FewestCopies: 3},
		Settings: ark.Settings{Copies: 3, HealAfterMs: 300_000, MoveRate: 100 << 20}, Movement: ark.Movement{Settled: true},
	}
	for id := 1; id <= servers; id++ {
		one := ark.ServerStatus{ID: uint16(id), Addr: fmt.Sprintf("ark%d:7400", id), Rack: fmt.Sprint("r", id%3), Serving: 12 * disks}
		for range disks {
			one.Disks = append(one.Disks, ark.DiskStatus{CapacityBytes: 1 << 40, FreeBytes: 768 << 30, StoredBytes: 200 << 30, Serving: 12, Mode: "active"})
		}
		s.Servers = append(s.Servers, one)
	}
	return s
}

func pageMux(examine func(context.Context) Health, own ownState) *http.ServeMux {
	mux := http.NewServeMux()
	(&statusPage{id: 2, examine: examine, own: func() ownState { return own }}).route(mux)
	return mux
}

func pageOf(s *ark.Status, f ...Finding) *http.ServeMux {
	return pageMux(func(context.Context) Health { return Health{Status: s, Findings: f} }, ownState{})
}

func getPage(h http.Handler, target string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, target, nil))
	return w
}

// pageShows checks the text of a page. What begins with "!" must be absent.
func pageShows(t *testing.T, w *httptest.ResponseRecorder, want ...string) {
	t.Helper()
	text := html.UnescapeString(strings.Join(strings.Fields(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(w.Body.String(), " ")), " "))
	for _, one := range append(want, "!Cannot render") {
		if part, absent := strings.CutPrefix(one, "!"); strings.Contains(text, part) == absent {
			t.Errorf("want %q in: %.3000s", one, text)
		}
	}
}

func TestPageRoutes(t *testing.T) {
	h := pageOf(pageCluster(3, 1))
	want := map[string]int{"/": 303, "/ui": 303, "/ui/": 200, "/ui/?server=1": 200, "/ui/?server=0": 400, "/ui/?server=x": 400, "/ui/?server=65536": 400}
	assets := regexp.MustCompile(`"(static/[^"]+)"`).FindAllStringSubmatch(getPage(h, "/ui/").Body.String(), -1)
	if len(assets) < 3 {
		t.Errorf("the page loads only %q", assets)
	}
	for _, m := range assets {
		want["/ui/"+m[1]] = 200
	}
	for target, status := range want {
		w := getPage(h, target)
		if w.Code != status || status == 303 && w.Header().Get("Location") != "ui/" || !strings.HasPrefix(w.Header().Get("Content-Security-Policy"), "default-src 'none'") {
			t.Errorf("%s: %d, %v", target, w.Code, w.Header())
		}
	}
	pageShows(t, getPage(h, "/ui/"), "Healthy", "Capacity 3.0 TiB 2.3 TiB free", "No replica is being moved", "Maintenance mode off", "Rebalancing on")
	pageShows(t, getPage(h, "/ui/?server=9"), "The cluster has no server 9")
}

func TestPageDuringRepair(t *testing.T) {
	s := pageCluster(4, 2)
	s.Chains.Whole, s.Chains.Fewer, s.Chains.ReadOnly, s.Chains.FewestCopies = 18, 6, 1, 1
	s.Settings.RebalancingPaused, s.Settings.MaintenanceUntil = true, time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	s.Servers[3].AgoMs, s.Servers[3].Disks[0].Lost, s.Servers[3].Disks[1].HealInMs = 400_000, true, 90_000
	s.Servers[2].Disks[0].Mode, s.Servers[2].Disks[1].Mode, s.Servers[0].Disks[1].Incoming = "draining", "drained", 1
	s.Movement = ark.Movement{
		Running: []ark.Move{{Chain: 7, Reason: "heal", From: "4:0", To: "1:1", Bytes: 8 << 30, CopiedBytes: 2 << 30}},
		Queued:  5, LeftBytes: 46 << 30, DoneBytes: 2 << 30, Rate: 100 << 20, LeftMs: 3_720_000, Blocked: []ark.Blocked{{Cause: "no_space", Chains: 2}},
	}
	pageShows(t, getPage(pageOf(s, Finding{Error, "server_down", "server 4 is down", "start it"}), "/ui/"),
		"Unhealthy: 1 error server 4 is down start it", "Capacity 4.0 TiB 3.0 TiB free", "Servers up 3 of 4", "Disks working 6 of 8",
		"18 of 24 Degraded 6 Read-only 1 Unavailable 0 Fewest replicas 1 of 3", "Self-healing after 5m Bandwidth for moves 100 MiB/s",
		"Rebalancing paused", "until 2030-01-02 03:04:05 UTC", "Running 1 Queued 5", "about 1h2m", "7 heal 4:0 1:1 2.0 GiB of 8.0 GiB",
		"Blocked for 2 chains: the other disks have too little space",
		"1 leader ark1:7400 r1 up 2 of 2 25% of 2.0 TiB", "2 this server", "up, drained, draining",
		"down for 6m40s 0 of 2", "1:1 active ok 25% of 1.0 TiB 200 GiB 12, 1 incoming", "4:0 active down; lost",
		"down; too few servers")
	s.Servers[2].Disks[0].Mode = Active
	pageShows(t, getPage(pageOf(s), "/ui/"), "down; self-healing waits for the end of the maintenance")
	s.Settings.MaintenanceUntil = time.Time{}
	pageShows(t, getPage(pageOf(s), "/ui/"), "down; self-healing starts in 1m30s")
}

func TestPageWithTooFewServers(t *testing.T) {
	s := pageCluster(3, 1)
	s.Servers[0].AgoMs = -1
	s.Servers[0].Disks[0] = ark.DiskStatus{Mode: Active, Behind: 12, HealInMs: 240_000} // as a new leader sees it
	pageShows(t, getPage(pageOf(s), "/ui/"), "too few servers are left for self-healing – unknown", "0 of 1 – unknown",
		"400 GiB including replicas, on working disks", "!4m", "! 0 B")
}

func TestPageCountsSharedFileSystemOnce(t *testing.T) {
	s := pageCluster(3, 1)
	for i := range s.Servers {
		s.Servers[i].Addr = fmt.Sprint("127.0.0.1:", 7400+3*i)
	}
	pageShows(t, getPage(pageOf(s), "/ui/"), "Capacity 1.0 TiB 768 GiB free", "Stored 600 GiB")
}

func TestPageShowsQuotas(t *testing.T) {
	h := Health{Status: pageCluster(3, 1), quotas: []ark.Quota{
		{Path: "/a", Bytes: 1 << 20, MaxBytes: 4 << 20, Files: 7},
		{Path: "/b ", Bytes: 1, MaxBytes: 1 << 10, Files: 5, MaxFiles: 5},
	}}
	pageShows(t, getPage(pageMux(func(context.Context) Health { return h }, ownState{}), "/ui/"),
		"/b␣ has reached its quota", "/b␣ 100% 1 B of 1.0 KiB 5 of 5 /a 25% 1.0 MiB of 4.0 MiB 7")
}

func TestPageOfLargeCluster(t *testing.T) {
	s := pageCluster(180, 16)
	for i := range 10 {
		s.Servers[i].Disks[0].Mode = "draining"
		s.Servers[10+i].Disks[0].Mode = "removed"
	}
	s.Servers[179].Disks[15].Bad = "input/output error"
	pageShows(t, getPage(pageOf(s), "/ui/"), "Capacity 2.8 PiB", "Disks working 2,869 of 2,870", "Replicas 180:15 active failed: input/output error", "10:0 draining", "!11:0", "!180:14")
	pageShows(t, getPage(pageOf(s), "/ui/?server=180"), "180:0 active ok", "180:15", "!10:0", "!ark179")

	for i := range 90 {
		s.Servers[i].AgoMs = -1
	}
	s.Movement.Running = make([]ark.Move, 1000)
	w := getPage(pageOf(s, make([]Finding, 500)...), "/ui/")
	pageShows(t, w, "488 more findings", "And 975 more", "And 1,367 more", "ark180:7400")
	if w.Body.Len() > 150<<10 {
		t.Errorf("the page has %d bytes", w.Body.Len())
	}
}

func TestPageShowsTextAsText(t *testing.T) {
	const text, shown = "<img src=x>\"\r\n\u202e", `<img src=x>"\x0d\x0a\u{202e}`
	s := pageCluster(1, 2)
	one := &s.Servers[0]
	one.Addr, one.Rack, one.Disks[0].Bad, one.Disks[1].Warning = "A"+text, "R"+text, text, text
	own := ownState{
		Disks:   []storage.DiskStats{{Dir: "D" + text, State: wire.DiskState{Bad: text}}},
		Servers: []topology.Server{{ID: 1, Addr: "A" + text, Rack: "R" + text}},
	}
	for status, also := range map[*ark.Status]string{s: "refilling: " + shown, nil: "D" + shown} {
		w := getPage(pageMux(func(context.Context) Health {
			return Health{status, []Finding{{Error, "K", "W" + text, "F" + text}}, []ark.Session{{Host: text,
				Address: text, Certificate: text, Purpose: text}, {Process: &ark.Process{Program: text}}},
				[]ark.Quota{{Path: text}}}
		}, own), "/ui/")
		pageShows(t, w, "A"+shown, "R"+shown, "W"+shown, "F"+shown, "failed: "+shown, also)
		if body := w.Body.String(); strings.Contains(body, "<img src=x") || strings.ContainsAny(body, "\r\u202e") {
			t.Errorf("not escaped: %s", body)
		}
	}
}

// TestPageStreams: open pages share the leader's answers, are sent each change once, and are bounded in number.
func TestPageStreams(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var asked atomic.Int64
		var status atomic.Pointer[ark.Status]
		h := pageMux(func(context.Context) Health { asked.Add(1); return Health{Status: status.Load()} }, ownState{})
		first := getPage(h, "/ui/")
		pageShows(t, first, "No metadata leader responds", "has not joined")
		target := "/ui/?live=" + regexp.MustCompile(`data-hash="(\w+)"`).FindStringSubmatch(first.Body.String())[1]
		ctx, closePages := context.WithCancel(t.Context())
		defer closePages()
		var streams []*httptest.ResponseRecorder
		for range maxPageStreams {
			w := httptest.NewRecorder()
			streams = append(streams, w)
			go h.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, target, nil))
		}
		time.Sleep(5 * time.Second)
		if w := getPage(h, target); w.Code != http.StatusServiceUnavailable {
			t.Errorf("one stream too many: %d", w.Code)
		}
		status.Store(pageCluster(3, 1))
		time.Sleep(6 * time.Second)
		closePages()
		synctest.Wait()
		for _, w := range streams {
			if body := w.Body.String(); strings.Count(body, "id: ") != 1 || !strings.Contains(body, "Healthy") {
				t.Fatalf("want one update: %s", body)
			}
		}
		if asked.Load() > 11 {
			t.Errorf("the leader was asked %d times in 11 s", asked.Load())
		}
	})
}
