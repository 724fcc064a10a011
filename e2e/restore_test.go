package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/raw"
	"gopherwood/internal/platform/test/poll"
)

// TestRestore puts a snapshot back through the admin port of a follower: first in peace, then while the leader is killed. Whatever the answer is, all servers come to
// the same state, that of before or that of the snapshot, and it is the one that the answer promises.
func TestRestore(t *testing.T) {
	need(t)
	if target() == ensemble.ZooKeeper {
		t.Skip("its admin port wants libraries that are not fetched")
	}
	const znodes = 100_000
	e := ensemble.Start(t, ensemble.Options{Target: target(), Servers: 3, Config: []string{"admin.rateLimiterIntervalInMS=1"}})
	fill(t, []string{e.Servers[0].Addr(), e.Servers[1].Addr(), e.Servers[2].Addr()}, znodes)
	snapshot := getSnapshot(t, e.Servers[0])
	seen := make(map[string]int)
	for round, tries := 0, 0; round <= 2*rounds(t); {
		leader, err := e.Leader()
		if err != nil {
			t.Fatal(err)
		}
		asked := e.Servers[(leader.ID)%3] // ids begin with 1: the next one
		makeMarker(t, asked)
		began := time.Now()
		if round > 0 {
			time.AfterFunc(time.Duration(rand.IntN(600))*time.Millisecond, leader.KillNow)
		}
		status, answer := postSnapshot(t, asked, snapshot)
		outcome := "failed"
		switch {
		case status == 200:
			outcome = "restored"
		case strings.Contains(answer, "nothing was changed"):
			outcome = "unchanged"
		case strings.Contains(answer, "it is unknown whether"):
			outcome = "unknown"
		default:
			t.Errorf("%d %s", status, answer)
		}
		seen[outcome]++
		t.Logf("round %d: %s after %v", round, outcome, time.Since(began).Round(time.Millisecond))
		if round > 0 {
			time.Sleep(600*time.Millisecond - time.Since(began)) // until the leader is dead
			leader.Kill()
			if err := leader.Start(); err != nil {
				t.Fatal(err)
			}
			if err := e.StartAll(); err != nil {
				t.Fatal(err)
			}
		}
		equalStates(t, e)
		if marked := hasMarker(t, asked); marked && outcome == "restored" || !marked && outcome == "unchanged" {
			t.Errorf("the restore is told as %s, but what was made after the snapshot is there: %v", outcome, marked)
		}
		count(t, asked, znodes)
		if seen["restored"] > 0 { // an election can interrupt round 0, too
			round++
		} else if tries++; tries == 5 {
			t.Fatalf("no restore succeeded: %v", seen)
		}
	}
	t.Logf("FIGURE restore: %d MiB, with the leader killed at a random moment: %v", len(snapshot)>>20, seen)
}

const restoreMarker = "/made-after-the-snapshot"

func makeMarker(t *testing.T, s *ensemble.Server) {
	t.Helper()
	c, err := raw.Dial(s.Addr(), raw.Session{TimeoutMs: faultTimeoutMs})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	const nodeExists = -110
	if r, err := c.Call(raw.Create(nil, 1, restoreMarker, nil, raw.Persistent)); err != nil || r.Err != 0 && r.Err != nodeExists {
		t.Fatalf("create: error %d, %v", r.Err, err)
	}
	if r, err := c.Call(raw.CloseSession(nil, 2)); err != nil || r.Err != 0 {
		t.Fatalf("close: error %d, %v", r.Err, err)
	}
}

func hasMarker(t *testing.T, s *ensemble.Server) bool {
	t.Helper()
	c, err := raw.Dial(s.Addr(), raw.Session{TimeoutMs: faultTimeoutMs})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	r, err := c.Call(raw.Read(nil, 1, raw.OpExists, restoreMarker))
	if err != nil {
		t.Fatal(err)
	}
	return r.Err == 0
}

// postSnapshot is what curl --data-binary does.
func postSnapshot(t *testing.T, s *ensemble.Server, snapshot []byte) (status int, answer string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Scale(90*time.Second))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.AdminURL()+"/commands/restore", bytes.NewReader(snapshot))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "digest any:body")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(b)
}

// snapshotPatience covers elections, slow disks and the expiry of sessions; nothing is measured by it.
var snapshotPatience = poll.Options{Timeout: 90 * time.Second, Interval: 200 * time.Millisecond}

// getSnapshot downloads a server's state. It retries, as a server refuses during an election and while it catches up.
func getSnapshot(t *testing.T, s *ensemble.Server) (snapshot []byte) {
	t.Helper()
	snapshotPatience.NoError(t, fmt.Sprint("a snapshot of server ", s.ID), func() error {
		resp, b, err := tryGet(t.Context(), s.AdminURL()+"/commands/snapshot", "digest any:body")
		if err == nil && resp.StatusCode == http.StatusOK {
			snapshot = b
			return nil
		}
		if err == nil {
			err = fmt.Errorf("%s: %s", resp.Status, b)
		}
		if !s.Running() {
			t.Fatalf("server %d ended with code %d: %v", s.ID, s.ExitCode(), err)
		}
		return err
	})
	return snapshot
}

// equalStates waits until the snapshots of all servers are the same bytes: sessions may be expiring.
func equalStates(t *testing.T, e *ensemble.Ensemble) {
	t.Helper()
	snapshotPatience.NoError(t, "all snapshots are equal", func() error {
		first := getSnapshot(t, e.Servers[0])
		other := slices.IndexFunc(e.Servers[1:], func(s *ensemble.Server) bool { return !bytes.Equal(getSnapshot(t, s), first) })
		return poll.Expect(other < 0, "those of servers %d and %d differ", e.Servers[0].ID, e.Servers[1+other].ID)
	})
}
