// Command compare measures fsmaster both ways on one machine, and prints a table for docs/reference/benchmarks.md.
//
//	go run ./examples/fsmaster/compare                          four minutes
//	go run ./examples/fsmaster/compare -rounds 3 -seconds 5s -inodes 100000
//
// It starts three masters of each kind, as processes. --ha=zookeeper also has three Gopherwood servers (or the
// ZooKeeper that -zookeeper names) and a shared directory on the local disk, with fencing. Everything shares the
// machine's processors and its disk, so the kinds take short turns, and the ratios say more than the figures. CPU time
// is the user and system time of the serving master, which is the active one or the leader.
//
//	creates, stats  each client sends the active master its next request when it has the answer to the last
//	spread stats    the same, but to all masters in turn; the serving master's CPU time is divided by all requests
//	standby lag     from the answer to the client until a standby has the file
//	failover        the active master is killed under a client: from its last success before to the first one after
//	restart         all masters are started on a journal, or on their data directories: until the first read
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"gopherwood/examples/fsmaster/core"
	"gopherwood/examples/fsmaster/fsclient"
	"gopherwood/examples/fsmaster/stage"
)

// settings are the flags.
type settings struct {
	rounds, clients, turns, inodes, restarts int
	seconds                                  time.Duration
	zookeeper, bin                           string
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(1)
	}
}

func run() error {
	var o settings
	flag.IntVar(&o.rounds, "rounds", 10, "how often the active master is killed; 0: never")
	flag.IntVar(&o.clients, "clients", 64, "clients that create and stat files")
	flag.DurationVar(&o.seconds, "seconds", 9*time.Second, "how long each load is measured; 0: none is, nor the lag")
	flag.IntVar(&o.turns, "turns", 9, "into how many turns that time is cut")
	flag.IntVar(&o.inodes, "inodes", 1_000_000, "inodes of the restarts; 0: none is measured")
	flag.IntVar(&o.restarts, "restarts", 5, "how often each restart is measured")
	flag.StringVar(&o.zookeeper, "zookeeper", "", "servers of a ZooKeeper to use; empty: three of Gopherwood are started")
	flag.StringVar(&o.bin, "bin", "", "`directory` with the programs gopherwood and fsmaster; empty: they are built")
	flag.Parse()
	if o.clients < 1 || o.turns < 1 || o.restarts < 1 {
		return errors.New("-clients, -turns and -restarts must be positive")
	}
	dir, err := os.MkdirTemp("", "compare")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	s, err := o.stage(dir)
	if err != nil {
		return err
	}
	defer s.Close()
	if s.ZooKeeper = o.zookeeper; s.ZooKeeper == "" {
		if err := s.StartZooKeeper(ctx, 3); err != nil {
			return err
		}
	}
	var t table
	if o.seconds > 0 || o.rounds > 0 {
		if err := o.measure(ctx, s, &t); err != nil {
			return err
		}
	}
	if o.inodes > 0 {
		if err := o.measureRestarts(ctx, s, &t); err != nil {
			return fmt.Errorf("restart: %w", err)
		}
	}
	fmt.Print(t.markdown())
	return nil
}

func (o *settings) stage(dir string) (*stage.Stage, error) {
	if o.bin != "" {
		return stage.Prebuilt(dir, o.bin), nil
	}
	return stage.New(dir)
}

func say(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }

// measure starts masters of both kinds and lets them take turns.
func (o *settings) measure(ctx context.Context, s *stage.Stage, t *table) error {
	zk, err := s.StartMasters("zookeeper", "measured-zookeeper", 3, "--quiet")
	if err != nil {
		return err
	}
	defer stopAll(zk)
	raft, err := s.StartMasters("raft", "measured-raft", 3, "--quiet")
	if err != nil {
		return err
	}
	defer stopAll(raft)
	if o.seconds > 0 {
		if err := o.measureLoads(ctx, s, zk, raft, t); err != nil {
			return err
		}
		err := t.addDurations("Standby lag", "ms", time.Millisecond, zk, raft,
			func(m *stage.Masters) (time.Duration, error) { return lag(ctx, m) })
		if err != nil {
			return err
		}
	}
	for round := range o.rounds {
		say("failover %d of %d", round+1, o.rounds)
		err := t.addDurations("Failover after SIGKILL", "s", time.Second, zk, raft,
			func(m *stage.Masters) (time.Duration, error) { return failover(ctx, m, round) })
		if err != nil {
			return err
		}
	}
	return nil
}

// stopAll kills Raft masters. It ends the others in order, so that the next ones need not wait for their sessions.
func stopAll(m *stage.Masters) {
	for _, p := range m.Procs {
		if m.HA == "raft" {
			p.Kill()
		} else {
			p.Terminate()
		}
	}
}

// lag is how long after the answer a standby has a file.
func lag(ctx context.Context, m *stage.Masters) (time.Duration, error) {
	active, err := m.Active(ctx)
	if err != nil {
		return 0, err
	}
	var standby *stage.Proc
	for _, p := range m.Procs {
		if p != active {
			standby = p
		}
	}
	if _, err := m.Level(ctx); err != nil {
		return 0, err
	}
	c, w := fsclient.New(m.Addrs(), 1), fsclient.New([]string{standby.Addr}, 1)
	before, err := w.Status(ctx, standby.Addr)
	if err != nil {
		return 0, err
	}
	var lags []time.Duration
	for k := range 50 {
		if _, err := c.Do(ctx, core.Op{Kind: core.Create, Path: fmt.Sprintf("/load/lag-%d", k)}); err != nil {
			return 0, err
		}
		began := time.Now()
		for {
			s, err := w.Status(ctx, standby.Addr)
			if err != nil {
				return 0, err
			}
			if s.Inodes > before.Inodes+k {
				break
			}
		}
		lags = append(lags, time.Since(began))
	}
	slices.Sort(lags)
	return lags[len(lags)/2], nil
}

// failover kills the active master under a client, and starts it again afterwards.
func failover(ctx context.Context, m *stage.Masters, round int) (time.Duration, error) {
	if _, err := m.Level(ctx); err != nil {
		return 0, err
	}
	active, err := m.Active(ctx)
	if err != nil {
		return 0, err
	}
	c := fsclient.New(m.Addrs(), 1)
	c.Timeout = time.Second
	var last time.Time
	var gap time.Duration
	killed := false
	for k := 0; ; k++ {
		bounded, cancel := context.WithTimeout(ctx, time.Minute)
		_, err := c.Do(bounded, core.Op{Kind: core.Create, Path: fmt.Sprintf("/failover-%d-%d", round, k)})
		cancel()
		now := time.Now()
		switch {
		case errors.Is(err, fsclient.ErrUnknown):
			continue
		case err != nil:
			return 0, err
		}
		if killed {
			gap = now.Sub(last)
			break
		}
		last = now
		if k == 50 {
			active.Kill()
			killed = true
		}
	}
	return gap, m.Restart(active)
}
