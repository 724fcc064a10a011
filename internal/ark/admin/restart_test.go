package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/platform/test/virtualtime"
)

// fiveServers is a healthy cluster whose first three servers keep the metadata.
func fiveServers() *ark.Status {
	s := &ark.Status{Chains: ark.ChainStatus{All: 40, Whole: 40, Copies: 3}}
	for id := uint16(1); id <= 5; id++ {
		disks := []ark.DiskStatus{{Mode: Active}, {Mode: Active}}
		s.Servers = append(s.Servers, ark.ServerStatus{ID: id, Serving: 24, Disks: disks})
	}
	s.MetadataServers = []ark.MetadataServer{{ID: 1}, {ID: 2}, {ID: 3}}
	return s
}

func TestRestart(t *testing.T) {
	type change = func(*ark.Status)
	down := func(id int) change {
		return func(s *ark.Status) {
			one := &s.Servers[id-1]
			one.AgoMs, one.Serving, one.Behind, s.Chains.Whole = -1, 0, 24, 16
		}
	}
	modes := func(id int, first, second string) change {
		return func(s *ark.Status) { s.Servers[id-1].Disks = []ark.DiskStatus{{Mode: first}, {Mode: second}} }
	}
	rollout, shrink := doctor.Restart{Descending: true}, doctor.Restart{Keep: []uint{1, 2, 3}, Descending: true}
	for name, c := range map[string]struct {
		plan    doctor.Restart
		changes []change
		want    string // in the only finding; empty: there is none
	}{
		"healthy":                   {rollout, nil, ""},
		"a server is down":          {rollout, []change{down(4)}, "on server 4"},
		"the first to restart is":   {rollout, []change{down(5)}, ""},
		"but the order is unknown":  {doctor.Restart{}, []change{down(5)}, "on server 5"},
		"and so is another":         {rollout, []change{down(5), down(1)}, "on server 1"},
		"its chains have not moved": {rollout, []change{func(s *ark.Status) { s.Servers[0].AgoMs = -1 }}, "1 is down"},
		"its data has been healed": {
			rollout, []change{func(s *ark.Status) { s.Servers[3].AgoMs, s.Servers[3].Serving = -1, 0 }}, "",
		},
		"its metadata has not": {
			rollout, []change{func(s *ark.Status) { s.MetadataServers[1].Silent = true }}, "metadata server 2",
		},
		"new replicas are filling": {rollout, []change{func(s *ark.Status) { s.Chains.Whole-- }}, "1 of 40 chains"},
		"servers leave with data":  {shrink, nil, "ark remove 4 5"},
		"a removal is unfinished": {
			shrink, []change{modes(4, Removed, Drained), modes(5, Removed, Removing)}, "ark remove 5",
		},
		"they are empty": {shrink, []change{modes(4, Removed, Drained), modes(5, Removed, Removed)}, ""},
	} {
		s := fiveServers()
		for _, apply := range c.changes {
			apply(s)
		}
		got := examineRestart(c.plan, s)
		if len(got) != min(1, len(c.want)) || !strings.Contains(fmt.Sprint(got), c.want) {
			t.Errorf("%s: %v, want %q", name, got, c.want)
		}
	}
}

func TestRedundancyProbe(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var local, leader error
		status, asked := fiveServers(), 0
		p := &readyProbe{
			local:  func() error { return local },
			status: func(context.Context) (*ark.Status, error) { asked++; return status, leader },
		}
		expect := func(url, want string, wantAsked int) {
			t.Helper()
			got := fmt.Sprint(p.check(httptest.NewRequest("GET", url, nil)))
			if !strings.Contains(got, want) || asked != wantAsked {
				t.Errorf("%s: %s after %d requests to the leader, want %s after %d", url, got, asked, want, wantAsked)
			}
		}
		status.Chains.Whole--
		expect("/readyz", "<nil>", 0)
		expect("/readyz?redundancy", "waiting for full redundancy", 1)
		status.Chains.Whole++
		expect("/readyz?redundancy", "waiting for full redundancy", 1)
		time.Sleep(statusAge)
		expect("/readyz?redundancy", "<nil>", 2)
		local = errStarting
		expect("/readyz?redundancy", "starting", 2)
		local, leader = nil, errors.New("timed out")
		time.Sleep(statusAge)
		expect("/readyz?redundancy", "has not reported", 3)
	})
}
