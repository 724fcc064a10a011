package migrate

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/client"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

const (
	crowdWriters  = 12                   // sessions that write, of a crowd
	crowdParallel = 32                   // sessions that are opened or checked at a time
	writeInterval = 5 * time.Millisecond // between a writer's acknowledgement and its next write
	stepSettles   = 5 * time.Second      // of load after each step, in which a late pause still counts towards it
	crowdPatience = 2 * time.Minute      // for all sessions to be served again
)

// crowd is a set of connected sessions. Each owns an ephemeral znode, and some write to theirs all the time.
type crowd struct {
	sessions []*client.Client
	writers  []*counter
	stop     context.CancelFunc
	writing  sync.WaitGroup
}

func ownedPath(i int) string { return fmt.Sprintf("/session%d", i) }

func startCrowd(t *testing.T, a access, sessions int) *crowd {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	c := &crowd{sessions: make([]*client.Client, sessions), stop: stop}
	t.Cleanup(c.close)
	err := c.each(func(i int) (err error) {
		if c.sessions[i], err = a.connect(t, i); err == nil {
			_, err = c.sessions[i].Create(ctx, ownedPath(i), nil, client.CreateOptions{Mode: zk.ModeEphemeral, ACL: a.acl})
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for i := range min(crowdWriters, sessions) {
		w := &counter{c: c.sessions[i], path: ownedPath(i), last: time.Now()}
		c.writers = append(c.writers, w)
		c.writing.Go(func() { w.run(ctx) })
	}
	return c
}

// each calls do with the number of every session, and returns the first error.
func (c *crowd) each(do func(i int) error) error {
	var g errgroup.Group
	g.SetLimit(crowdParallel)
	for i := range c.sessions {
		g.Go(func() error {
			if err := do(i); err != nil {
				return fmt.Errorf("session %d: %w", i, err)
			}
			return nil
		})
	}
	return g.Wait()
}

func (c *crowd) close() {
	c.stop()
	c.writing.Wait()
	for _, s := range c.sessions {
		if s != nil {
			s.Detach() // the servers are about to be killed
		}
	}
}

// step runs do under load, wants every session and every write to have survived it, and returns each writer's longest pause.
func (c *crowd) step(t *testing.T, name string, do func()) (pauses []pause) {
	t.Helper()
	began := time.Now()
	do()
	took := time.Since(began)
	time.Sleep(stepSettles)
	c.wantSessions(t, name)
	var writes int
	var longest [len(groups)]time.Duration
	for i, w := range c.writers {
		n, p, err := w.take()
		if err != nil {
			t.Fatalf("%s: %s: %v", name, w.path, err)
		}
		writes, pauses = writes+n, append(pauses, p)
		longest[i%len(groups)] = max(longest[i%len(groups)], p.length.Round(time.Millisecond))
	}
	t.Logf("FIGURE %s: took %v, %d writes; longest write pause of clients of %q: %v", name, took.Round(time.Millisecond), writes, groups, longest)
	return pauses
}

// wantSessions wants every session to be served, and to own its znode still.
func (c *crowd) wantSessions(t *testing.T, when string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Scale(crowdPatience))
	defer cancel()
	err := c.each(func(i int) error {
		stat, err := currentStat(ctx, c.sessions[i], ownedPath(i))
		if err == nil && stat.EphemeralOwner != c.sessions[i].SessionID() {
			err = fmt.Errorf("its znode belongs to session %#x", stat.EphemeralOwner)
		}
		return err
	})
	if err != nil {
		t.Fatalf("%s: %v", when, err)
	}
}

// stopWriting ends the load, and wants the last writes to be there, too.
func (c *crowd) stopWriting(t *testing.T) {
	t.Helper()
	c.stop()
	c.writing.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Scale(crowdPatience))
	defer cancel()
	for _, w := range c.writers {
		if err := w.resolve(ctx); err != nil || w.err != nil {
			t.Errorf("%s: %v", w.path, errors.Join(w.err, err))
		}
	}
}

// currentStat is a znode's stat after a sync, however often the connection is lost.
func currentStat(ctx context.Context, c *client.Client, path string) (stat zk.Stat, err error) {
	for {
		if err = c.Sync(ctx, path); err == nil {
			_, stat, err = c.Get(ctx, path)
		}
		if !interrupted(err) || ctx.Err() != nil {
			return stat, err
		}
		time.Sleep(writeInterval)
	}
}

// interrupted reports whether a request has ended with its connection, while the session goes on.
func interrupted(err error) bool {
	return errors.Is(err, zk.ErrConnectionLoss) || errors.Is(err, zk.ErrSessionMoved)
}
