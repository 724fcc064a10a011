package migrate

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
)

// handingOver are the options of ZooKeepers whose members can change.
func handingOver(version string) ensemble.Options {
	o := options(version, 3)
	o.Config = append(o.Config, "reconfigEnabled=true", "standaloneEnabled=false")
	return o
}

// sideBySide starts ZooKeepers whose members can change, and an ensemble that follows them.
func sideBySide(t *testing.T, version string) (theirs, ours *ensemble.Ensemble) {
	t.Helper()
	theirs = ensemble.Start(t, handingOver(version))
	ours = followers(t, theirs, 3)
	followed(t, ours)
	return theirs, ours
}

// TestHandover has ZooKeeper hand over by a change of its members, under clients of both sides that write, hold sessions and watch.
func TestHandover(t *testing.T) {
	need(t)
	for _, version := range []string{"3.5.10", "3.7.2", "3.8.0", "3.9.5"} {
		t.Run(version, func(t *testing.T) {
			theirs, ours := sideBySide(t, version)
			g := group{servers: theirs.Connect()}
			g.tell(t, "at ZooKeeper")
			g.clients = survivors(t, g.servers, watched)
			writers := append(startWriters(t, g.servers), startWriters(t, ours.Connect())...)
			g.stay(t, "still at ZooKeeper")

			run(t, "migrate", "switch", "--admin", admins(ours), "--zookeeper-auth", "digest:"+string(super.Auth))
			g.stay(t, "at the standby")
			standingBy(t, ours, 3)
			lackNothing(t, ours, 2)
			ended(t, connect(t, ours.Connect()), writers, version)
			follow(t, ours, theirs)
		})
	}
}

// lackNothing wants n ZooKeepers to follow with the state that they had: all but their old leader do, which may have proposed more.
func lackNothing(t *testing.T, ours *ensemble.Ensemble, n int) {
	t.Helper()
	got := 0
	for _, s := range ours.Servers {
		b, err := os.ReadFile(s.LogPath())
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(b)) {
			if strings.Contains(line, "a ZooKeeper standby is following") && strings.Contains(line, "whole=false") {
				got++
			}
		}
	}
	if got < n {
		t.Errorf("%d ZooKeepers went on with the state that they had, want %d", got, n)
	}
}

// TestThereAndBack has ZooKeeper hand over, and get it back, under clients of both sides.
func TestThereAndBack(t *testing.T) {
	need(t)
	for round := range rounds() {
		versions := []string{"3.8.0", "3.9.5"}
		if round == 0 && rounds() > 1 {
			versions = append(versions, "3.5.10", "3.7.2")
		}
		for _, version := range versions {
			t.Run(fmt.Sprintf("%s %d", version, round), func(t *testing.T) { testThereAndBack(t, version) })
		}
	}
}

// TestCutoverAndRollback is one round of TestThereAndBack, for `make ci`.
func TestCutoverAndRollback(t *testing.T) {
	need(t)
	testThereAndBack(t, "3.9.5")
}

func testThereAndBack(t *testing.T, version string) {
	theirs, ours := sideBySide(t, version)
	g := group{servers: theirs.Connect()}
	g.tell(t, "at ZooKeeper")
	g.clients = survivors(t, g.servers, watched)
	both := theirs.Connect() + "," + ours.Connect()
	writers := append(startWriters(t, g.servers), startWriters(t, both)...)
	run(t, "migrate", "switch", "--admin", admins(ours), "--zookeeper-auth", "digest:"+string(super.Auth))
	g.stay(t, "at the standby")
	standingBy(t, ours, 3)

	j := newJanitor(t, theirs)
	j.before = func(s *ensemble.Server) error { // as it was
		lines := ""
		for _, m := range theirs.Servers {
			lines += fmt.Sprintf("server.%d=%s\n", m.ID, m.Line("participant"))
		}
		return restoreServers(s, lines)
	}
	run(t, "migrate", "back", "--admin", admins(ours), "--stop-command", j.command("stop"), "--start-command", j.command("start"))
	g.stay(t, "back at ZooKeeper")
	ended(t, connect(t, g.servers), writers, version+" there and back")
	alike(t, theirs, ours)
}

// TestTwice: a ZooKeeper that was away during the time in which the say was there and back gets all that has happened then.
func TestTwice(t *testing.T) {
	need(t)
	theirs, ours := sideBySide(t, "3.9.5")
	there := func(args ...string) {
		run(t, append([]string{"migrate", "switch", "--admin", admins(ours), "--zookeeper-auth", "digest:" + string(super.Auth)}, args...)...)
	}
	write := func(name string) {
		c := connect(t, ours.Connect())
		for i := range 20 {
			if _, err := c.Create(t.Context(), fmt.Sprintf("/%s %d", name, i), nil, client.CreateOptions{}); err != nil {
				t.Fatal(err)
			}
		}
	}
	there()
	standingBy(t, ours, 3)
	write("there")
	follow(t, ours, theirs)
	away := theirs.Servers[0] // none of them leads now
	away.Kill()
	run(t, "migrate", "back", "--admin", admins(ours))
	write("back")
	there("--gone", fmt.Sprint(away.ID))
	write("there again")
	if err := away.Start(); err != nil {
		t.Fatal(err)
	}
	standingBy(t, ours, 3)
	follow(t, ours, theirs)
}

// restoreServers gives a ZooKeeper its own server.N lines back, wherever a change of members has written others.
func restoreServers(s *ensemble.Server, lines string) error {
	written, err := filepath.Glob(filepath.Join(s.Dir, "zoo.cfg.dynamic*"))
	for _, name := range written {
		err = errors.Join(err, os.Remove(name))
	}
	if err != nil {
		return err
	}
	config := filepath.Join(s.Dir, "zoo.cfg")
	text, err := os.ReadFile(config)
	if err != nil {
		return err
	}
	var b strings.Builder
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, "dynamicConfigFile") {
			b.WriteString(line)
		}
	}
	if !strings.Contains(b.String(), "clientPort=") { // it has gone to the server's line
		fmt.Fprintf(&b, "clientPort=%d\n", s.ClientPort)
	}
	if err := os.WriteFile(config, []byte(b.String()), 0o644); err != nil {
		return err
	}
	return setServers(s, lines)
}
