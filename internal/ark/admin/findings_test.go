package admin

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/topology"
)

// healthy has four servers with one disk each.
func healthy() *ark.Status {
	s := &ark.Status{FeatureLevel: int(topology.MinLevel), Chains: ark.ChainStatus{All: 24, Copies: 3, Whole: 24}, Movement: ark.Movement{Settled: true}}
	for id := range uint16(4) {
		s.Servers = append(s.Servers, ark.ServerStatus{ID: id + 1, Addr: "h", Disks: []ark.DiskStatus{{Mode: Active, Serving: 18}}, Serving: 18})
	}
	return s
}

func TestExamine(t *testing.T) {
	const (
		down     = `error: server 4 at "h" is down; `
		degraded = "error: 18 of 24 chains have fewer than 3 intact replicas"
	)
	type disk = ark.DiskStatus
	for name, c := range map[string]struct {
		disk   disk // of server 4
		down   bool
		change func(*ark.Status)
		want   []string // the beginning of each finding, then perhaps … and a part of its remedy
	}{
		"healthy":           {disk: disk{Mode: Active, Serving: 18}},
		"being filled":      {disk: disk{Mode: Active, Incoming: 2}},
		"about to be":       {disk: disk{Mode: Active}, change: func(s *ark.Status) { s.Movement.Settled = false }},
		"unused":            {disk: disk{Mode: Active}, want: []string{"warning: disk 0 of server 4 is unused"}},
		"draining":          {disk: disk{Mode: Draining, Serving: 3}},
		"drained and full":  {disk: disk{Mode: Drained, Full: true}},
		"drained, failed":   {disk: disk{Mode: Drained, Bad: "EIO"}, want: []string{"warning: disk 0 of server 4 has failed…ark remove 4:0"}},
		"removed, failed":   {disk: disk{Mode: Removed, Bad: "EIO"}},
		"full":              {disk: disk{Mode: Active, Serving: 18, Full: true}, want: []string{"error: disk 0 of server 4 is full…add a server"}},
		"failed":            {disk: disk{Mode: Active, Behind: 18, Bad: "EIO", HealInMs: 9000}, want: []string{degraded, `error: disk 0 of server 4 has failed: "EIO"; self-healing starts in 9s`}},
		"grace period":      {disk: disk{Mode: Active, Behind: 18, HealInMs: 240_200}, down: true, want: []string{degraded, down + "self-healing starts in 4m"}},
		"lost":              {disk: disk{Mode: Active, Behind: 18, Lost: true}, down: true, want: []string{degraded, down + "it counts as lost"}},
		"dead and removing": {disk: disk{Mode: Removing, Behind: 18, HealInMs: 5}, down: true, want: []string{degraded, down + "it is being drained"}},
		"healed":            {disk: disk{Mode: Active, Lost: true}, down: true, want: []string{`warning: server 4 at "h" is down; it has no replicas…ark remove 4`}},
		"metadata server": {disk: disk{Mode: Removed}, down: true,
			want: []string{`error: server 4 at "h" is down; its disks are removed…cluster remove 4`}},
		"no spare": {
			disk: disk{Mode: Active, Behind: 18, HealInMs: 5}, down: true, change: func(s *ark.Status) { s.Servers = s.Servers[1:] },
			want: []string{degraded, down + "too few servers"},
		},
		"maintenance": {
			disk: disk{Mode: Active, Behind: 18, HealInMs: 5}, down: true, change: func(s *ark.Status) { s.Settings.MaintenanceUntil = time.Unix(60, 0).UTC() },
			want: []string{degraded, down + "self-healing waits", "warning: maintenance mode suspends self-healing and rebalancing until 1970-01-01T00:01:00Z…maintenance off"},
		},
		"paused": {
			disk: disk{Mode: Active}, change: func(s *ark.Status) { s.Settings.RebalancingPaused = true },
			want: []string{"warning: rebalancing is paused…--resume"},
		},
		"more copies": {
			disk: disk{Mode: Active, Serving: 18}, change: func(s *ark.Status) { s.Chains.Copies, s.Chains.Fewer = 4, 24 },
			want: []string{"warning: 24 of 24 chains have not reached the replication factor of 4"},
		},
		"one rack": {
			disk: disk{Mode: Active, Serving: 18}, change: func(s *ark.Status) { s.Chains.InOneRack = 24 },
			want: []string{"warning: 24 of 24 chains have all their replicas in one rack…--rack"},
		},
		"waiting writes": {
			disk: disk{Mode: Active, Serving: 18},
			change: func(s *ark.Status) {
				s.Faults = []ark.Fault{
					{Kind: "unreachable", Text: "idle", Clients: []string{"a"}},
					{Kind: "unreachable", Text: "client", Clients: []string{"b"}, Blocking: true},
					{Kind: "stalled", Text: "link", Servers: []uint16{1}, Blocking: true},
				}
			},
			want: []string{"error: client; writes are waiting", "error: link; writes are waiting", "warning: idle"},
		},
		"blocked": {
			disk: disk{Mode: Draining, Serving: 3},
			change: func(s *ark.Status) {
				s.Movement.Blocked = []ark.Blocked{{Cause: "no_space", Chains: 2}, {Cause: "new\x1b", Chains: 1}}
			},
			want: []string{"warning: moves of 2 chains are blocked: the other disks…add a server", `warning: moves of 1 chains are blocked: "new\x1b"`},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := healthy()
			last := &s.Servers[3]
			last.Disks[0], last.Serving, last.Behind, s.Chains.Fewer = c.disk, c.disk.Serving, c.disk.Behind, c.disk.Behind
			if c.down {
				last.AgoMs = -1
			}
			if c.change != nil {
				c.change(s)
			}
			got := Examine(s)
			if len(got) != len(c.want) {
				t.Fatalf("got %q, want %q", got, c.want)
			}
			for i, f := range got {
				what, do, _ := strings.Cut(c.want[i], "…")
				if !strings.HasPrefix(fmt.Sprintf("%s: %s", f.Level, f.What), what) || !strings.Contains(f.Do, do) {
					t.Errorf("got %q, want %q", f, c.want[i])
				}
			}
		})
	}
}

func TestGracePeriodIsAnObstacle(t *testing.T) {
	s := healthy()
	s.Servers[3].AgoMs, s.Servers[3].Disks[0].HealInMs = -1, 60_000
	if got := Obstacles(s); len(got) != 1 || got[0].What != "1 disks are down; self-healing starts in 1m" {
		t.Errorf("got %q", got)
	}
}

func TestRoughly(t *testing.T) {
	for ms, want := range map[int64]string{0: "1s", 10_400: "10s", 600_000: "10m", 90_000: "1m30s", 3_599_900: "1h", 4_210_000: "1h10m"} {
		if got := Roughly(ms); got != want {
			t.Errorf("%d ms: %s, want %s", ms, got, want)
		}
	}
}

func TestNoUpgradeWarningBeforeBootstrap(t *testing.T) {
	got := fmt.Sprint(Examine(&ark.Status{Waits: "servers [2] have not reported", UpgradeWaits: []uint16{2}}))
	if strings.Contains(got, "upgrade") || !strings.Contains(got, "servers [2]") {
		t.Error(got)
	}
}

func TestOldClusterIsAnError(t *testing.T) {
	s := &ark.Status{FeatureLevel: 8}
	s.Chains.All = 24
	isOld := func(f Finding) bool { return f.Level == Error && strings.Contains(f.Do, "0.5.0 first") }
	if all := Examine(s); !slices.ContainsFunc(all, isOld) {
		t.Errorf("%+v", all)
	}
}
