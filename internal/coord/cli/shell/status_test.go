package shell

import (
	"strings"
	"testing"
)

func TestCompare(t *testing.T) {
	for _, tt := range []struct {
		name    string
		members []*member
		leader  string
		lags    []int64 // -1: not told
		summary string
	}{
		{"one", []*member{{Address: "a", Role: "standalone", zxid: 5}}, "a", []int64{0}, "1 of 1 serve, standalone"},
		{"epochs of ZooKeeper", []*member{{Address: "a", Role: "leader", zxid: 2<<32 + 1}, {Address: "b", Role: "follower", zxid: 1<<32 + 9}}, "a", []int64{0, -1}, "2 of 2 serve, leader a"},
		{"one count", []*member{{Address: "a", Role: "leader", zxid: 2<<32 + 1, Version: "3.9.5-gopherwood"}, {Address: "b", Role: "follower", zxid: 1<<32 + 1}}, "a", []int64{0, 1 << 32}, "2 of 2 serve, leader a"},
		{"ahead by the time between", []*member{{Address: "a", Role: "leader", zxid: 5}, {Address: "b", Role: "observer", zxid: 6}}, "a", []int64{0, 0}, "2 of 2 serve, leader a"},
		{"leader not asked", []*member{{Address: "b", Role: "follower", zxid: 6}}, "", []int64{-1}, "1 of 1 serve, the leader is not in --server"},
		{"none", []*member{{Address: "b", Role: "down", Error: "x"}}, "", []int64{-1}, "0 of 1 serve: no quorum"},
	} {
		e := &overview{Members: tt.members}
		e.compare()
		if e.Leader != tt.leader || e.summary() != tt.summary {
			t.Errorf("%s: leader %q, %q", tt.name, e.Leader, e.summary())
		}
		for i, m := range e.Members {
			lag := int64(-1)
			if m.Lag != nil {
				lag = *m.Lag
			}
			if lag != tt.lags[i] {
				t.Errorf("%s: %s is %d behind, want %d", tt.name, m.Address, lag, tt.lags[i])
			}
		}
	}
}

func TestStatusRemarks(t *testing.T) {
	e := &overview{Members: []*member{{Address: "a", Version: "3.9.5"}, {Address: "b", Version: "3.8.4"}, {Address: "c", Version: "3.9.5"}, {Address: "d", Error: "no answer"}}}
	if got, want := strings.Join(e.remarks(), "\n"), "d: no answer\nversion 3.9.5 on a, c\nversion 3.8.4 on b"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	for want, addresses := range map[string][]string{
		"zk-0.…:2181 zk-1.…:2181":                   {"zk-0.zk-headless.default.svc.cluster.local:2181", "zk-1.zk-headless.default.svc.cluster.local:2181"},
		"zk.example.com:2181 10.0.0.1:2181":         {"zk.example.com:2181", "10.0.0.1:2181"},
		"zk.the-first-of-many.example.com:1 zk.b:1": {"zk.the-first-of-many.example.com:1", "zk.b:1"},
	} {
		e := &overview{}
		for _, a := range addresses {
			e.Members = append(e.Members, &member{Address: a})
		}
		if got := strings.Join(e.names(), " "); got != want {
			t.Errorf("names %q, want %q", got, want)
		}
	}
	for in, want := range map[string]string{"0/1.6925/10": "0/1.7/10", "0/0.0/0": "0/0/0", "": "", "?": "?"} {
		if got := shortLatency(in); got != want {
			t.Errorf("latency %q: %q, want %q", in, got, want)
		}
	}
}

func TestReadConf(t *testing.T) {
	for line, want := range map[string]string{
		"server.1=h:2888:3888:participant;2181":           "h:2181",
		"server.1=h:2888:3888:participant;0.0.0.0:2181":   "h:2181",
		"server.1=h:2888:3888:participant;c.example:2182": "c.example:2182",
		"server.1=h:2888:3888:observer;[fe80::1]:2182":    "[fe80::1]:2182",
		"server.1=h:2888:3888:participant":                "",
		"server.1=[::1]:2888:3888:participant;[::]:2181":  "[::1]:2181",
		"server.1=a:2888:3888|b:2889:3889:observer;2181":  "a:2181", // ZooKeeper's multiAddress.enabled
		"server.1=a:2888:3888|b:2889:3889;c.example:2182": "c.example:2182",
		"server.100000=h:2888:3888:participant;2181":      "h:2181", // ZooKeeper's IDs have 64 bits
		"nonsense": "",
	} {
		var m member
		m.readConf(line)
		if got := strings.Join(m.peers, " "); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}
