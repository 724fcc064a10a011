package migrate

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// followers prepares Gopherwoods that follow ZooKeepers.
func followers(t *testing.T, zk *ensemble.Ensemble, servers int) *ensemble.Ensemble {
	t.Helper()
	o := ourOptions(servers)
	o.Config = append(o.Config, "follow="+zk.Connect())
	return ensemble.Start(t, o)
}

// alike waits until an ensemble has the last transaction of another, and compares everything that clients see.
func alike(t *testing.T, zk, ours *ensemble.Ensemble) {
	t.Helper()
	leader, err := zk.Leader() // up to 3.4 the others don't know all sessions
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range ours.Servers {
		comparing := poll.Options{Timeout: 5 * time.Minute, Interval: 200 * time.Millisecond} // the tree may be large
		if err := comparing.Wait(fmt.Sprintf("server %d shows what ZooKeeper shows", s.ID), func() error {
			ctx, cancel := context.WithTimeout(t.Context(), poll.Scale(comparing.Timeout))
			defer cancel()
			differences, err := compare(ctx, leader, s) // each time: what clients had asked for when they ended may still be done
			return poll.Expect(err == nil && len(differences) == 0,
				"%v\n%v", err, differences[:min(len(differences), 10)])
		}); err != nil {
			t.Error(err)
		}
	}
}

func compare(ctx context.Context, theirs, ours *ensemble.Server) (differences []string, err error) {
	want, err := readState(ctx, theirs.Addr())
	if err != nil {
		return nil, err
	}
	got, err := readState(ctx, ours.Addr())
	if err != nil {
		return nil, err
	}
	want.Sessions, err = readSessions(theirs.Addr()) // some may have ended while the nodes were read
	if err == nil {
		got.Sessions, err = readSessions(ours.Addr())
	}
	return compareStates(want, got), err
}

// killLeaders kills each ensemble's leader, one after the other, and starts it again.
func killLeaders(t *testing.T, pause time.Duration, all ...*ensemble.Ensemble) {
	t.Helper()
	for _, e := range all {
		leader, err := e.Leader()
		if err != nil {
			t.Fatal(err)
		}
		leader.Kill()
		time.Sleep(pause)
		if err := leader.Start(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestFollow has Gopherwoods follow ZooKeepers under load from clients of both, while leaders of both die.
func TestFollow(t *testing.T) {
	need(t)
	for _, version := range versions {
		t.Run(version, func(t *testing.T) {
			zk := ensemble.Start(t, options(version, 3))
			theirs := startSteadyLoad(t, zk.Connect(), version, 3)
			time.Sleep(time.Second)
			ours := followers(t, zk, 3)
			here := startSteadyLoad(t, ours.Connect(), version, 3)
			for range 2 {
				time.Sleep(3 * time.Second)
				killLeaders(t, 3*time.Second, zk, ours)
			}
			// The counts are the last leader's, which may not have found ZooKeeper's new leader yet.
			statusPoll.NoError(t, "100 transactions are followed", func() error {
				s := moveStatus(t, ours)
				return poll.Expect(s.Txns >= 100, "%+v", s)
			})
			here.end()
			theirs.end()
			alike(t, zk, ours)
			if s := moveStatus(t, ours); s.Txns < 100 || version >= "3.6" && s.Digests < s.Txns/2 {
				t.Errorf("the leader has taken over %d transactions, and compared the digests of %d", s.Txns, s.Digests)
			}
		})
	}
}

// TestFollowOld: what ZooKeeper 3.4 does not know is refused, and ends no link: others go on writing.
func TestFollowOld(t *testing.T) {
	need(t)
	zk34 := ensemble.Start(t, options("3.4.14", 3))
	ours := followers(t, zk34, 3)
	followed(t, ours)
	c := connect(t, ours.Connect())
	if _, err := c.Create(t.Context(), "/container", nil, client.CreateOptions{Mode: zk.ModeContainer}); !errors.Is(err, zk.ErrUnimplemented) {
		t.Errorf("a container: %v", err)
	}
	var txn client.Txn
	txn.Create("/several", nil, client.CreateOptions{}).Create("/several/container", nil, client.CreateOptions{Mode: zk.ModeContainer})
	if _, err := c.Multi(t.Context(), &txn); !errors.Is(err, zk.ErrUnimplemented) {
		t.Errorf("a container among others: %v", err)
	}
	began := time.Now()
	for range 50 {
		if _, err := c.Create(t.Context(), "/n", nil, client.CreateOptions{Mode: zk.ModePersistentSequential}); err != nil {
			t.Fatal(err)
		}
	}
	if took := time.Since(began); took > 5*time.Second { // nobody waits until the leader looks for what there is
		t.Errorf("50 writes took %v", took)
	}
	alike(t, zk34, ours)
	if s := moveStatus(t, ours); s.Links != 1 {
		t.Errorf("it took %d links", s.Links)
	}
}

// TestFollowReconfig: who of ZooKeeper's servers decides is known, also after it has changed.
func TestFollowReconfig(t *testing.T) {
	need(t)
	o := options("3.9.5", 4)
	o.Config = append(o.Config, "reconfigEnabled=true")
	theirs := ensemble.Start(t, o)
	ours := followers(t, theirs, 1)
	followed(t, ours)
	cache, err := ensemble.Cache()
	if err != nil {
		t.Fatal(err)
	}
	leader, err := theirs.Leader()
	if err != nil {
		t.Fatal(err)
	}
	leaving := strconv.Itoa(leader.ID%4 + 1)
	const program = `import sys; from kazoo.client import KazooClient
c = KazooClient(sys.argv[1]); c.start(); c.add_auth("digest", "super:test")
c.reconfig(joining=None, leaving=sys.argv[2], new_members=None); c.stop()`
	if out, err := exec.Command(filepath.Join(cache, "venv", "bin", "python"), "-c", program, leader.Addr(), leaving).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	statusPoll.NoError(t, "server "+leaving+" is known to have left", func() error {
		s := moveStatus(t, ours)
		return poll.Expect(s.Follows && !strings.Contains(s.Servers, "server."+leaving+"="), "%+v", s)
	})
}
