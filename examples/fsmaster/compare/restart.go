package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"gopherwood/examples/fsmaster/core"
	"gopherwood/examples/fsmaster/fsclient"
	"gopherwood/examples/fsmaster/journal"
	"gopherwood/examples/fsmaster/stage"
)

// journalBatch is how many records the journal of the restarts has in a write.
const journalBatch = 1000

// measureRestarts builds the same files for both kinds, and starts the masters on them in turns. The Raft masters get
// theirs by an import of the journal.
func (o *settings) measureRestarts(ctx context.Context, s *stage.Stage, t *table) error {
	zk, err := s.NewMasters("zookeeper", "many-zookeeper", 3, "--quiet")
	if err != nil {
		return err
	}
	dir, err := s.MkdirShared("many-zookeeper")
	if err != nil {
		return err
	}
	want, offset, err := o.writeJournal(dir)
	if err != nil {
		return err
	}
	raft, err := importJournal(ctx, s, dir)
	if err != nil {
		return err
	}
	for turn := range o.restarts {
		err := os.Remove(filepath.Join(dir, "checkpoint")) // the masters write one after a long replay
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		if err := restartBoth(ctx, "the log", turn, zk, raft, want, t); err != nil {
			return err
		}
	}
	if err := journal.WriteCheckpoint(dir, want.View(), offset, uint64(want.Len()-1), 1); err != nil {
		return err
	}
	if err := finishImport(ctx, s, raft); err != nil {
		return err
	}
	for turn := range o.restarts {
		if err := restartBoth(ctx, "a snapshot", turn, zk, raft, want, t); err != nil {
			return err
		}
	}
	return nil
}

// importJournal returns stopped Raft masters that hold a journal. The import is not finished, which would take a
// snapshot.
func importJournal(ctx context.Context, s *stage.Stage, dir string) (*stage.Masters, error) {
	m, err := s.StartMasters("raft", "many-raft", 3, "--quiet")
	if err != nil {
		return nil, err
	}
	defer stopAll(m)
	began := time.Now()
	if _, err := s.Fsmaster(ctx, "import", "--journal", dir, "--to", strings.Join(m.Addrs(), ",")); err != nil {
		return nil, err
	}
	say("imported in %.1f s", time.Since(began).Seconds())
	_, err = m.Level(ctx)
	return m, err
}

// finishImport leaves the stopped masters with a snapshot each.
func finishImport(ctx context.Context, s *stage.Stage, m *stage.Masters) error {
	if err := m.Start(); err != nil {
		return err
	}
	defer stopAll(m)
	if _, err := fsclient.New(m.Addrs(), 1).Do(ctx, core.Op{Kind: core.Imported}); err != nil {
		return err
	}
	if _, err := m.Level(ctx); err != nil {
		return err
	}
	_, err := s.Gopherwood(ctx, "cluster", "snapshot", "--timeout", "300s", "--admin", strings.Join(m.Addrs(), ","))
	return err
}

// restartCost is what a start takes until the first read.
type restartCost struct{ elapsed, cpu time.Duration }

// restartBoth measures one start of each kind.
func restartBoth(ctx context.Context, from string, turn int, zk, raft *stage.Masters, want *core.FS, t *table) error {
	costs := make(map[*stage.Masters]restartCost)
	for _, m := range inTurn(turn, zk, raft) {
		cost, err := restart(ctx, m, want)
		if err != nil {
			return fmt.Errorf("%s, from %s: %w", m.HA, from, err)
		}
		costs[m] = cost
	}
	title := fmt.Sprintf("Restart with %d inodes from %s", want.Len(), from)
	t.add(title+", CPU time", "s", costs[zk].cpu.Seconds(), costs[raft].cpu.Seconds())
	t.add(title+", elapsed", "s", costs[zk].elapsed.Seconds(), costs[raft].elapsed.Seconds())
	return nil
}

// restart starts stopped masters, reads, checks that all of them have all files, and stops them again.
func restart(ctx context.Context, m *stage.Masters, want *core.FS) (cost restartCost, err error) {
	began := time.Now()
	if err := m.Start(); err != nil {
		return cost, err
	}
	defer stopAll(m)
	active, err := m.Active(ctx)
	if err != nil {
		return cost, err
	}
	bounded, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := stat(bounded, fsclient.New([]string{active.Addr}, 1), "/", 0); err != nil {
		return cost, err
	}
	cost.elapsed = time.Since(began)
	served, err := active.Status(bounded)
	if err != nil {
		return cost, err
	}
	cost.cpu = time.Duration(served.CPUNs)
	level, err := m.Level(ctx)
	if err != nil {
		return cost, err
	}
	for _, s := range []*fsclient.Status{served, level} {
		if s.Inodes != want.Len() || s.Digest != fmt.Sprintf("%x", want.Digest()) {
			return cost, fmt.Errorf("there are %d inodes with digest %s, want %d with %x",
				s.Inodes, s.Digest, want.Len(), want.Digest())
		}
	}
	say("%s: first read after %.2f s and %.3f s of CPU time; %d Raft commands replayed",
		m.HA, cost.elapsed.Seconds(), cost.cpu.Seconds(), served.Replayed)
	return cost, nil
}

// writeJournal writes what an active master would have written, and returns what it comes to.
func (o *settings) writeJournal(dir string) (*core.FS, int64, error) {
	w, err := journal.OpenWriter(dir, 1, true)
	if err != nil {
		return nil, 0, err
	}
	defer w.Close()
	fs := core.New()
	var batch []core.Record
	seq := uint64(0)
	add := func(op core.Op) error {
		seq++
		rec := core.Record{Seq: seq, TimeMs: 1_700_000_000_000 + int64(seq), Epoch: 1, Op: op}
		if err := fs.Apply(&rec.Op, core.Env{TimeMs: rec.TimeMs, Term: 1}).Err(); err != nil {
			return err
		}
		if batch = append(batch, rec); len(batch) < journalBatch {
			return nil
		}
		err := w.Append(batch)
		batch = batch[:0]
		return err
	}
	const perDir = 1000
	for n := 0; fs.Len() < o.inodes; n++ {
		path := fmt.Sprintf("/d%d", n/perDir)
		if n%perDir == 0 {
			if err := add(core.Op{Kind: core.Mkdir, Path: path}); err != nil {
				return nil, 0, err
			}
			continue
		}
		if err := add(core.Op{Kind: core.Create, Path: fmt.Sprintf("%s/part-%05d", path, n%perDir), Owner: "hive"}); err != nil {
			return nil, 0, err
		}
	}
	if err := w.Append(batch); err != nil {
		return nil, 0, err
	}
	f, err := os.Open(filepath.Join(dir, "journal"))
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()
	end, err := f.Seek(0, io.SeekEnd)
	return fs, end, err
}
