package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/cluster/machine"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/replica/admin"
)

// aMove is how a member tells of a move after which all of ZooKeeper's old servers follow.
func aMove() *adminserver.Migration {
	return &adminserver.Migration{
		State: "leading", MayFollow: true, Servers: "server.1=zk1:2888:3888:participant;2181\nserver.2=zk2:2888:3888:participant;2181\nserver.3=zk3:2888:3888:observer;2181\n",
		Standby: []adminserver.Standby{{ID: 1, Follows: true, HeardMs: 400}, {ID: 2, Follows: true, Behind: 20, HeardMs: 400}},
	}
}

// adminOf is an admin port that tells of a healthy ensemble of one, and of a move unless that is nil. It lacks
// the routes that are named, as an older release would.
func adminOf(t *testing.T, server uint16, move *adminserver.Migration, lacks ...string) string {
	mux := http.NewServeMux()
	answer := func(path string, v func() any) {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(v()) })
	}
	answer(admin.Prefix+"status", func() any {
		return &admin.Status{Machine: machine.Coordination, Server: server, Leader: 1, Leads: server == 1, Phase: "running", ClockMs: time.Now().UnixMilli(), Members: []admin.Member{{Server: 1, Kind: "voter", Connected: true}}}
	})
	answer("/migration", func() any { return move })
	answer("/", func() any { return struct{}{} })
	for _, path := range []string{adminserver.SequencesPath, adminserver.ListingsPath, adminserver.LogTimePath} {
		if slices.Contains(lacks, path) {
			mux.Handle("GET "+path, http.NotFoundHandler())
		} else {
			answer(path, func() any { return nil })
		}
	}
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// TestDoctorAsksForTheStandby: a ZooKeeper follows over any member, and an ensemble that has not moved has none.
func TestDoctorAsksForTheStandby(t *testing.T) {
	leader, other := aMove(), aMove()
	leader.Standby, other.Standby = leader.Standby[:1], other.Standby[1:]
	one, two := adminOf(t, 1, leader), adminOf(t, 2, other)
	for addrs, want := range map[string]string{
		one + "," + two:    "healthy: 2 asked, 0 findings\n",
		one:                "server 2 at zk2 is not following any",
		adminOf(t, 1, nil): "healthy: 1 asked, 0 findings\n",
	} {
		if got := run(t.Context(), "", "cluster", "doctor", "--admin", addrs); got.code != 0 || !strings.Contains(got.out, want) {
			t.Errorf("%s: %+v, want %q", addrs, got, want)
		}
	}
	leader.Rivals = []adminserver.Rival{{ID: 2, Addr: "zk2:2181", Mode: "leader"}}
	if got := run(t.Context(), "", "cluster", "doctor", "--admin", one); got.code != cliutil.ExitUnhealthy || !strings.Contains(got.out, "error: ensemble: ZooKeeper's old server 2 at zk2:2181 is a leader again (leader)\n    stop that server") {
		t.Errorf("doctor: %+v", got)
	}
	if got := run(t.Context(), "", "migrate", "status", "--admin", one); !strings.Contains(got.out, "ERROR: ZooKeeper's old server 2 at zk2:2181 leads again (leader)\n    stop that server") {
		t.Errorf("migrate status: %+v", got)
	}
}
