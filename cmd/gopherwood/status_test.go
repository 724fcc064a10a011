package main

import (
	"encoding/json"
	"strings"
	"testing"

	"gopherwood/internal/coord/fakezk"
	"gopherwood/internal/platform/cliutil"
)

// wordy is a server that answers four-letter words and nothing else.
func wordy(t *testing.T, words map[string]string) string {
	t.Helper()
	s := fakezk.New()
	t.Cleanup(s.Close)
	for w, answer := range words {
		s.Word(w, answer)
	}
	addr, err := s.Listen()
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

const srvr = `Zookeeper version: 3.9.3-c26634f34490bb0ea7a09cc51e05ede3b4e320ee, built on 2024-10-17 23:21 UTC
Latency min/avg/max: 0/1.5/236
Received: 10043
Sent: 10048
Connections: 12
Outstanding: 3
Zxid: ZXID
Mode: MODE
Node count: 5
`

func srvrOf(mode, zxid string) string {
	return strings.NewReplacer("MODE", mode, "ZXID", zxid).Replace(srvr)
}

func TestStatus(t *testing.T) {
	leader := wordy(t, map[string]string{"srvr": srvrOf("leader", "0x100000010"), "mntr": "zk_watch_count\t7\nzk_synced_followers\t1\n", "conf": "serverId=2\n"})
	follower := wordy(t, map[string]string{
		"srvr": srvrOf("follower", "0x10000000e"),
		"mntr": "zk_disk_full\t1\n",
		"conf": "serverId=1\nmembership: \nserver.1=127.0.0.1:2888:3888:participant\nserver.2=127.0.0.1:2888:3888:participant;" + leader + "\n",
	})
	headless := wordy(t, map[string]string{"srvr": "This ZooKeeper instance is not currently serving requests\n", "mntr": "", "conf": ""})

	got := run(t.Context(), "", "status", "--server", follower+",127.0.0.1:1")
	want := []string{
		"SERVER ROLE ZXID LAG CONNS QUEUED NODES WATCHES LATENCY",
		follower + " follower 0x10000000e 2 12 3 5 - 0/1.5/236",
		"127.0.0.1:1 down - - - - - - -",
		leader + " leader 0x100000010 0 12 3 5 7 0/1.5/236", // found through conf
		follower + ": its disk is full, and writes and new sessions wait until there is space",
		"127.0.0.1:1: connection refused",
		"version 3.9.3",
		"2 of 3 serve, leader " + leader + " with 1 synced followers",
	}
	if got.code != 0 || squeeze(got.out) != strings.Join(want, "\n") {
		t.Errorf("%d %s\n%s", got.code, got.err, got.out)
	}

	for line := range strings.Lines(got.out) {
		if len(line) > 100 {
			t.Errorf("more than 100 columns: %s", line)
		}
	}

	got = run(t.Context(), "", "status", "--server", headless)
	if got.code != cliutil.ExitNoServer || !strings.Contains(got.out, "0 of 1 serve: no quorum") || got.err != "no server of the ensemble is serving" {
		t.Errorf("%+v", got)
	}

	other := wordy(t, map[string]string{"srvr": srvrOf("leader", "0x7"), "mntr": "", "conf": "serverId=3\n"})
	got = run(t.Context(), "", "status", "--server", leader+","+other)
	if got.code != 1 || !strings.Contains(got.err, "there are several leaders") {
		t.Errorf("%+v", got)
	}

	got = run(t.Context(), "", "status", "--server", leader+","+headless, "--json")
	var e struct {
		Leader  string
		Serving int
		Members []struct {
			Role         string
			Lag, Watches *int64
		}
	}
	if err := json.Unmarshal([]byte(got.out), &e); err != nil {
		t.Fatal(err)
	}
	if e.Leader != leader || e.Serving != 1 || len(e.Members) != 2 || e.Members[1].Role != "not serving" || *e.Members[0].Lag != 0 || *e.Members[0].Watches != 7 {
		t.Errorf("%s", got.out)
	}
}

// squeeze makes the columns' spaces single and drops the last newline.
func squeeze(s string) string {
	lines := strings.Split(strings.TrimRight(s, "\n"), "\n")
	for i, l := range lines {
		lines[i] = strings.Join(strings.Fields(l), " ")
	}
	return strings.Join(lines, "\n")
}
