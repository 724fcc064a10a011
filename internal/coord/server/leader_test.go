package server

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"gopherwood/internal/coord/wire"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// TestConfigNode: the leader writes the client addresses that the members announce, and a new version when they change.
func TestConfigNode(t *testing.T) {
	e := newEnsemble(t, 2, func(c *Config) { c.ClientAddr = "host" + string(rune('0'+c.ID)) + ":2181" })
	c := e.client(0)
	config := func() string {
		e.quiet()
		data, _, _ := c.get("/zookeeper/config", false)
		return data
	}
	e.members[0].server.Housekeep(0)
	e.quiet()
	e.tick(600)
	if got := config(); got != noConfig {
		t.Errorf("written before all were heard:\n%s", got)
	}
	e.members[1].server.Housekeep(0)
	e.quiet()
	e.tick(1200)
	want := "server.1=10.0.0.1:2888:3888:participant;host1:2181\nserver.2=10.0.0.2:2888:3888:participant;host2:2181\nversion="
	if got := config(); got != want+"1" {
		t.Errorf("got\n%s", got)
	}
	e.lead(1) // a new leader knows what the old one wrote
	e.tick(2000)
	if got := config(); got != want+"1" {
		t.Errorf("under a new leader\n%s", got)
	}
	e.members[0].server.cfg.ClientAddr = "elsewhere:2181"
	e.members[0].server.Housekeep(0)
	e.quiet()
	e.tick(3000)
	if got := config(); got != strings.ReplaceAll(want, "host1", "elsewhere")+"2" {
		t.Errorf("after a change\n%s", got)
	}
}

// TestReaping: the leader deletes containers that are empty again and TTL nodes that are due, once a minute.
func TestReaping(t *testing.T) {
	e := newEnsemble(t, 1, nil)
	c := e.client(0)
	e.tick(50)
	container := &wire.Op{Type: zk.OpCreate, Path: "/c", ACL: zk.OpenACL(), Flags: zk.ModeContainer}
	c.must(zk.OpCreateContainer, container)
	container.Path = "/never"
	c.must(zk.OpCreateContainer, container)
	c.create("/c/x", "", 0)
	c.must(zk.OpDelete, &wire.Op{Type: zk.OpDelete, Path: "/c/x", Version: -1})
	c.must(zk.OpCreateTTL, &wire.Op{Type: zk.OpCreateTTL, Path: "/t", ACL: zk.OpenACL(), Flags: zk.ModeTTL, TTL: 1000})
	there := func(path string) bool {
		e.quiet()
		h, _ := c.call(zk.OpExists, &wire.ReadRequest{Path: path})
		return h.Err == zk.OK
	}
	for at := int64(2000); at <= 58_000; at += 2000 { // the session must not expire meanwhile
		e.tick(at)
		c.must(zk.OpPing, nil)
		e.members[0].server.Housekeep(0)
	}
	if !there("/c") || !there("/t") {
		t.Error("reaped before the minute")
	}
	e.tick(62_000)
	if there("/c") || there("/t") || !there("/never") {
		t.Errorf("container %v, TTL node %v, container that never had a child %v", there("/c"), there("/t"), there("/never"))
	}
}

// The ID that stands for no leader has the number 0, which a server may have too.
func TestServerZeroLogsLostLeader(t *testing.T) {
	var log bytes.Buffer
	s, err := New(Config{ID: 0, Log: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	s.LeaderChanged(replica.Leadership{Leader: member.MakeID(1, 1), Term: 1})
	s.LeaderChanged(replica.Leadership{Term: 2})
	if !strings.Contains(log.String(), "there is no leader") {
		t.Errorf("the log has:\n%s", &log)
	}
}
