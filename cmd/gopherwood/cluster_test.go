package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/replica"
	"gopherwood/replica/admin"
)

// The cluster commands against three servers of this program; examples/fsmaster has the same test against itself.
func TestClusterCommands(t *testing.T) {
	dir := t.TempDir()
	client, peer, port := map[string]string{}, map[string]string{}, map[string]string{}
	for _, id := range []string{"1", "2", "3"} {
		client[id], peer[id], port[id] = clitest.UnusedPort(t), clitest.UnusedPort(t), clitest.UnusedPort(t)
	}
	list := func(ids ...string) string {
		var all []string
		for _, id := range ids {
			all = append(all, id+"=127.0.0.1:"+peer[id])
		}
		return strings.Join(all, ",")
	}
	start := func(id, name, peers string) *running {
		args := []string{"serve", "--data-dir", filepath.Join(dir, name), "--client-port", client[id], "--admin-port", port[id], "--id", id}
		if peers != "" {
			args = append(args, "--peers", peers)
		}
		return launch(t, args...)
	}
	addrs := "127.0.0.1:" + port["1"] + ",127.0.0.1:" + port["2"] + ",127.0.0.1:" + port["3"]
	ctx, cancel := context.WithTimeout(t.Context(), 2*clitest.Patience)
	defer cancel()
	cluster := func(code int, args ...string) string {
		t.Helper()
		out := run(ctx, "", append([]string{"cluster"}, args...)...)
		if out.code != code {
			t.Fatalf("cluster %v: code %d, want %d: %s%s", args, out.code, code, out.out, out.err)
		}
		return out.out + out.err
	}

	one := start("1", "one", list("1", "2"))
	two := start("2", "two", list("1", "2"))
	awaitMode(t, "127.0.0.1:"+client["1"])
	awaitMode(t, "127.0.0.1:"+client["2"])
	if out := run(ctx, "", "create", "/a", "blue", "--server", "127.0.0.1:"+client["1"]); out.code != 0 {
		t.Fatalf("create: %+v", out)
	}
	if text := cluster(0, "members", "--admin", addrs); !strings.Contains(text, "leader") || strings.Count(text, "voter") != 2 {
		t.Errorf("members: %s", text)
	}
	cluster(cliutil.ExitRefused, "add", "3", "--admin", addrs, "--wait", "0s")
	three := start("3", "three", list("1", "2", "3"))
	awaitMode(t, "127.0.0.1:"+client["3"])
	cluster(0, "add", "3", "--observer", "--admin", addrs)
	text := cluster(0, "promote", "3", "--admin", addrs, "--json")
	var s admin.Status
	if err := json.Unmarshal([]byte(text), &s); err != nil || len(s.Members) != 3 || s.Members[2].Kind != "voter" {
		t.Errorf("promote: %s (%v)", text, err)
	}
	cluster(0, "transfer", "3", "--admin", addrs)
	awaitLeader(ctx, t, "127.0.0.1:"+port["3"])
	for _, id := range []string{"1", "2"} {
		follower := &admin.Client{Addr: "127.0.0.1:" + port[id]}
		poll.NoError(t, "server "+id+" knows the new leader", func() error {
			status, err := follower.Status(ctx)
			return poll.Expect(err == nil && status.Leader == 3, "%+v, %v", status, err)
		})
	}
	if text := cluster(cliutil.ExitNotLeader, "transfer", "--admin", "127.0.0.1:"+port["1"]); !strings.Contains(text, "the leader, server 3,") {
		t.Errorf("transfer asked of a follower: %s", text)
	}
	if text := cluster(0, "doctor", "--admin", addrs); !strings.Contains(text, "healthy: 3 asked") {
		t.Errorf("doctor: %s", text)
	}
	cluster(0, "snapshot", "--admin", addrs)
	backup := filepath.Join(dir, "backup")
	if text := cluster(0, "backup", backup, "--admin", addrs); !strings.Contains(text, "coordination service, ensemble ") {
		t.Errorf("backup: %s", text)
	}
	piped := run(ctx, "", "cluster", "backup", "-", "--admin", addrs)
	if _, err := replica.VerifyBackup(strings.NewReader(piped.out)); err != nil || piped.code != 0 || !strings.Contains(piped.err, "standard output holds") {
		t.Errorf("backup -: %v, code %d, %s", err, piped.code, piped.err)
	}
	if text := cluster(0, "log", "dump", "--admin", addrs); !strings.Contains(text, "the log has the entries from") {
		t.Errorf("log dump: %s", text)
	}
	cluster(0, "transfer", "1", "--admin", addrs)
	awaitLeader(ctx, t, "127.0.0.1:"+port["1"])
	if text := cluster(0, "remove", "3", "--dry-run", "--admin", addrs); !strings.Contains(text, "would remove server 3") {
		t.Errorf("dry run: %s", text)
	}
	cluster(0, "remove", "3", "--admin", addrs)
	stop(t, three)
	if text := cluster(cliutil.ExitNoServer, "snapshot", "--admin", "127.0.0.1:"+port["3"]+","+addrs); strings.Count(text, "has a snapshot at") != 2 || !strings.Contains(text, "refused") {
		t.Errorf("snapshot with a dead member: %s", text)
	}
	cluster(0, "transfer", "2", "--admin", "127.0.0.1:"+port["3"]+","+addrs)
	cluster(0, "transfer", "1", "--admin", addrs)
	awaitLeader(ctx, t, "127.0.0.1:"+port["1"])
	stop(t, two)
	if text := cluster(cliutil.ExitUnhealthy, "doctor", "--admin", addrs); !strings.Contains(text, "not healthy") || !strings.Contains(text, "no quorum") && !strings.Contains(text, "has no leader") {
		t.Errorf("doctor, with one of two servers: %s", text)
	}
	stop(t, one)
	cluster(cliutil.ExitNoServer, "members", "--admin", addrs)

	cluster(cliutil.ExitUsage, "restore", "-")
	if err := os.RemoveAll(filepath.Join(dir, "one")); err != nil {
		t.Fatal(err)
	}
	for _, code := range []int{0, cliutil.ExitOther} {
		if got := run(ctx, piped.out, "cluster", "restore", "-", "--data-dir", filepath.Join(dir, "one"), "--id", "1"); got.code != code {
			t.Fatalf("restore -: %+v, want code %d", got, code)
		}
	}
	restored := filepath.Join(dir, "for a zoo.cfg")
	cluster(0, "restore", backup, "--data-dir", restored, "--id", "2")
	file := clitest.SecretFile(t, "dataDir="+restored+"\nserver.1=a:2888:3888;2181\nserver.2=b:2888:3888;2181\n")
	if c, err := zoocfg.Load(file); err != nil || c.MyID != 2 {
		t.Errorf("a zoo.cfg does not find server 2 in the restored directory: %+v, %v", c, err)
	}
	start("1", "one", list("1", "2"))
	start("2", "two again", list("1", "2"))
	awaitMode(t, "127.0.0.1:"+client["2"])
	if out := run(ctx, "", "get", "/a", "--server", "127.0.0.1:"+client["2"]); out.code != 0 || out.out != "blue" {
		t.Errorf("after the restore: %+v", out)
	}
	poll.NoError(t, "the restored server forgets that it was alone", func() error {
		id, err := os.ReadFile(filepath.Join(dir, "one", "identity"))
		if err != nil {
			t.Fatal(err)
		}
		return poll.Expect(!strings.Contains(string(id), "restored"), "its identity is %s", id)
	})
}

func stop(t *testing.T, r *running) {
	t.Helper()
	r.cancel()
	if err := <-r.done; err != nil {
		t.Error(err)
	}
}

func awaitLeader(ctx context.Context, t *testing.T, addr string) {
	t.Helper()
	c := &admin.Client{Addr: addr}
	poll.NoError(t, addr+" leads", func() error {
		s, err := c.Status(ctx)
		return poll.Expect(err == nil && s.Leads, "%+v, %v", s, err)
	})
}
