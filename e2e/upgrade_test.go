package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// worker is a program that lives through an upgrade: it has a session with an ephemeral node, and counts in a node of its own.
type worker struct {
	id        int
	c         *client.Client
	session   int64
	mine      string
	counted   int // the last number that was acknowledged
	perhaps   int // the last one that was sent
	acked     int
	longest   time.Duration // that a write took
	lastError error
}

func newWorker(ctx context.Context, servers string, id int) (*worker, error) {
	w := &worker{id: id, mine: fmt.Sprintf("/upgrade/e%d", id)}
	var err error
	if w.c, err = client.Connect(ctx, servers, client.Options{SessionTimeout: faultTimeoutMs * time.Millisecond}); err != nil {
		return nil, err
	}
	w.session = w.c.SessionID()
	if _, err := w.c.Create(ctx, w.mine, nil, client.CreateOptions{Mode: zk.ModeEphemeral}); err != nil {
		return nil, err
	}
	_, err = w.c.Create(ctx, w.counter(), []byte("0"), client.CreateOptions{})
	return w, err
}

func (w *worker) counter() string { return fmt.Sprintf("/upgrade/c%d", w.id) }

// run counts until stop. A number whose fate is not known is written again.
func (w *worker) run(ctx context.Context, stop *atomic.Bool) error {
	for n := 1; !stop.Load(); {
		began := time.Now()
		w.perhaps = n
		_, err := w.c.Set(ctx, w.counter(), []byte(strconv.Itoa(n)), client.AnyVersion)
		w.longest = max(w.longest, time.Since(began))
		switch {
		case err == nil:
			w.counted = n
			w.acked++
			n++
		case client.OutcomeUnknown(err), errors.Is(err, zk.ErrConnectionLoss):
			w.lastError = err
		default:
			return fmt.Errorf("worker %d, number %d: %w", w.id, n, err)
		}
	}
	return nil
}

// verify says what is wrong: its session has to be the same, its node there, and the number the one that it has counted to.
func (w *worker) verify(ctx context.Context) error {
	if err := w.c.Err(); err != nil || w.c.SessionID() != w.session {
		return fmt.Errorf("worker %d has lost its session: %v", w.id, err)
	}
	if err := w.c.Sync(ctx, "/"); err != nil {
		return err
	}
	stat, there, err := w.c.Exists(ctx, w.mine)
	if err != nil || !there || stat.EphemeralOwner != w.session {
		return fmt.Errorf("worker %d has lost its ephemeral node: %+v %v", w.id, stat, err)
	}
	data, _, err := w.c.Get(ctx, w.counter())
	if n, _ := strconv.Atoi(string(data)); err != nil || n != w.counted && n != w.perhaps {
		return fmt.Errorf("worker %d has counted to %d, and there is %q: %v", w.id, w.counted, data, err)
	}
	return nil
}

// digest is the state of a server and the zxid that it is of.
func digest(s *ensemble.Server) (string, error) {
	r, err := http.Get(s.AdminURL() + "/commands/hash")
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		return "", err
	}
	var v struct{ Digests []map[string]json.Number }
	if err := json.Unmarshal(b, &v); err != nil || len(v.Digests) != 1 {
		return "", fmt.Errorf("no digest in %s", b)
	}
	return fmt.Sprint(v.Digests[0]), nil
}

// equal waits until all servers have the same state.
func equal(t *testing.T, e *ensemble.Ensemble) {
	t.Helper()
	poll.Options{Interval: 100 * time.Millisecond}.NoError(t, "all servers have the same state", func() error {
		var seen []string
		for _, s := range e.Servers {
			d, err := digest(s)
			if err != nil {
				d = err.Error()
			}
			seen = append(seen, d)
		}
		return poll.Expect(seen[0] == seen[1] && seen[1] == seen[2], "%q", seen)
	})
}

// TestUpgrade exchanges the servers of an ensemble one by one, from each released version to today's and back, while clients work: no session ends, no write is lost,
// and all states are equal. GOPHERWOOD_E2E_ROUNDS is how often.
func TestUpgrade(t *testing.T) {
	need(t)
	if target() != ensemble.Gopherwood {
		t.Skip("there is one way only, from Gopherwood to Gopherwood")
	}
	upgradeAndDowngrade(t, ensemble.Released)
}

func forEachRelease(t *testing.T, test func(*testing.T, ensemble.Target)) {
	need(t)
	if target() != ensemble.Gopherwood {
		t.Skip("there is one way only, from Gopherwood to Gopherwood")
	}
	releases := []ensemble.Target{ensemble.Released}
	if rounds(t) > 1 { // `make upgrade`; `make ci` has time for the last release only
		releases = append(releases,
			ensemble.FourthRelease, ensemble.ThirdRelease, ensemble.SecondRelease, ensemble.FirstRelease)
	}
	for _, release := range releases {
		t.Run(string(release), func(t *testing.T) { test(t, release) })
	}
}

func upgradeAndDowngrade(t *testing.T, release ensemble.Target) {
	e := ensemble.Start(t, ensemble.Options{Target: release, Servers: 3})
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	defer cancel()
	first, err := client.Connect(ctx, e.Connect(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	if _, err := first.Create(ctx, "/upgrade", nil, client.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	var workers []*worker
	var stop atomic.Bool
	var all sync.WaitGroup
	for i := range 16 {
		w, err := newWorker(ctx, e.Connect(), i)
		if err != nil {
			t.Fatal(err)
		}
		defer w.c.Close()
		workers = append(workers, w)
		all.Go(func() {
			if err := w.run(ctx, &stop); err != nil {
				t.Error(err)
			}
		})
	}
	for round := range rounds(t) {
		for _, next := range []ensemble.Target{ensemble.Gopherwood, release} {
			for _, s := range e.Servers {
				if err := s.Terminate(); err != nil {
					t.Error(err)
				}
				if err := s.Use(next); err != nil {
					t.Fatal(err)
				}
				if err := s.Start(); err != nil {
					t.Fatal(err)
				}
				if _, err := s.WaitServing(ctx); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Second) // both versions work together under load
			}
			if t.Failed() {
				t.Fatalf("round %d, to %s", round, next)
			}
		}
	}
	stop.Store(true)
	all.Wait()
	equal(t, e)
	var longest time.Duration
	acked := 0
	for _, w := range workers {
		if err := w.verify(ctx); err != nil {
			t.Error(err)
		}
		longest, acked = max(longest, w.longest), acked+w.acked
	}
	t.Logf("FIGURE upgrade from %s: %d servers exchanged, %d writes acknowledged, none lost; the longest took %v", release, 6*rounds(t), acked, longest)
}

// TestUpgradeKeepsMembers changes the voters by command under a released binary. The server lists are never edited, so
// neither the upgrade nor a later restart may undo that.
func TestUpgradeKeepsMembers(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release ensemble.Target) {
		for _, c := range []struct {
			command         string
			joiners, voters int
		}{{"add", 1, 4}, {"remove", 0, 3}} {
			t.Run(c.command, func(t *testing.T) {
				t.Parallel()
				e := ensemble.Start(t, ensemble.Options{Target: release, Servers: 4, Joiners: c.joiners})
				voters := e.Servers[:c.voters]
				poll.NoError(t, "cluster "+c.command, func() error {
					_, err := clusterCommand(t, e.Servers, c.command, "4")
					if differs := checkVoters(t, voters); differs != nil {
						return errors.Join(err, differs)
					}
					return nil
				})
				if c.command == "remove" { // it returns as a learner, which the leader could promote
					e.Servers[3].Kill()
					removeDisk(t, e.Servers[3])
				}
				for _, s := range e.Servers {
					noError(t, s.Use(ensemble.Gopherwood))
				}
				if release != ensemble.Released { // it can't run beside this version
					restartServers(t, e.Servers...)
				}
				for range 2 { // the first start records the list, and the second compares with it
					for _, s := range e.Servers {
						restartServers(t, s)
					}
					for end := time.Now().Add(unchangedFor); time.Now().Before(end); time.Sleep(retryEvery) {
						noError(t, checkVoters(t, voters))
					}
				}
				poll.NoError(t, "the difference is reported", func() error {
					if metric(t, e.Servers[0], "server_list_differences") == 0 {
						return errors.New("server_list_differences is 0")
					}
					return nil
				})
			})
		}
	})
}

// TestUpgradeByRecovery follows the runbook with the current binary after a released one has lost its quorum.
func TestUpgradeByRecovery(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release ensemble.Target) {
		quorumLoss{from: release, killSurvivor: true}.run(t, readRunbook(t))
	})
}
