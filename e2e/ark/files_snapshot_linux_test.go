package ark

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/ark"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/testenv"
)

const (
	liveDir     = "/live"
	snapshotDir = "/snapshot"
	probeDir    = "/probes"
)

// TestLargeSnapshot measures a snapshot of many files, what it costs another client, and its deletion.
func TestLargeSnapshot(t *testing.T) {
	need(t)
	testenv.Long(t)
	n := setting(t, "GOPHERWOOD_E2E_SNAPSHOT_FILES", 0)
	short, limit := n == 0, phaseLimit
	if short {
		t.Parallel()
		n, limit = shortSnapshotFiles, stepLimit
	}
	p := startPopulation(t, t.TempDir(), manifest{Top: liveDir, Size: n, Large: min(n, smallEntries)}, limit)
	m := &snapshotMeasurement{measurement: &measurement{population: p, short: short}, other: p.dial()}
	m.populate()
	m.must(m.other.Mkdir(t.Context(), probeDir, 0o755))
	m.idle()
	without := m.names()
	snapshot := m.create()
	m.verifySnapshot(snapshot)
	m.delete(without)
	m.verifySample() // the live files have kept the data that they shared
}

// snapshotMeasurement has a method for each phase of TestLargeSnapshot.
type snapshotMeasurement struct {
	*measurement
	other  *ark.Client  // whose latency is measured
	probes atomic.Int64 // the files that it has created
}

// names counts the cluster's files and directories, except for those of the probes.
func (m *snapshotMeasurement) names() int64 { return int64(m.status().Files) - m.probes.Load() }

func (m *snapshotMeasurement) idle() {
	n := idleProbes
	if m.short {
		n = shortIdleProbes
	}
	m.resetPeaks()
	m.must(m.probe("idle", func(done int) bool { return done >= n }))
	m.memory("before the snapshot")
}

func (m *snapshotMeasurement) create() (snapshot ark.Snapshot) {
	before := m.spaceUsed()
	m.resetPeaks()
	var took time.Duration
	m.whileProbing("during the snapshot", func() {
		var err error
		began := time.Now()
		snapshot, err = m.clients[0].Snapshots().Create(m.Context(), liveDir, snapshotDir)
		took = time.Since(began)
		m.must(err)
	})
	m.row("snapshot", "%.2f s, %.0f files per second", took.Seconds(), float64(m.Files)/took.Seconds())
	m.memory("snapshot")
	after := m.spaceUsed()
	m.growth("metadata database", before.database, after.database)
	m.growth("metadata with its log", before.metadata, after.metadata)
	m.growth("chunk store", before.store, after.store)
	m.row("growth: chunk replicas", "%d to %d", before.chunks, after.chunks)
	return snapshot
}

// verifySnapshot checks the snapshot's totals, and reads random files of it.
func (m *snapshotMeasurement) verifySnapshot(got ark.Snapshot) {
	var bytes int64
	for i := 0; i < m.Files; i += dataEvery {
		bytes += int64(len(contents(m.path(i))))
	}
	if names := int64(m.Files + len(m.dirs)); got.Files != names || got.Bytes != bytes {
		m.Errorf("the snapshot has %d names and %d bytes, want %d and %d", got.Files, got.Bytes, names, bytes)
	}
	m.must(inParallel(m.Context(), rateInFlight, 0, sampleFiles, func(ctx context.Context, _ int) error {
		live := m.path(m.randomWithData())
		return m.verify(ctx, snapshotDir+strings.TrimPrefix(live, liveDir), contents(live))
	}))
}

// delete deletes the snapshot, and waits until the cluster has as many names as it had without it.
func (m *snapshotMeasurement) delete(without int64) {
	m.resetPeaks()
	m.whileProbing("during the deletion", func() {
		began := time.Now()
		m.must(m.clients[0].Snapshots().Delete(m.Context(), snapshotDir))
		m.row("deletion: the call", "%s", since(began))
		poll.Options{Timeout: phaseLimit, Interval: collectPoll}.NoError(m, "the snapshot is collected", func() error {
			s := m.status()
			return poll.Expect(collected(s) && m.names() <= without, "%d names, %d removed", s.Files, s.Removed)
		})
		m.row("deletion: collected", "%s, with the delay of garbage collection", since(began))
	})
	m.memory("deletion")
	if _, err := m.other.Stat(m.Context(), snapshotDir); !errors.Is(err, fs.ErrNotExist) {
		m.Errorf("%s after its deletion: %v", snapshotDir, err)
	}
	m.until("only the snapshot's names are gone", func() (bool, string) {
		now := m.names()
		return now == without, fmt.Sprintf("%d names, want %d", now, without)
	})
}

// whileProbing measures the other client's latency for as long as a phase lasts.
func (m *snapshotMeasurement) whileProbing(when string, phase func()) {
	var stop atomic.Bool
	var g errgroup.Group
	g.Go(func() error { return m.probe(when, func(int) bool { return stop.Load() }) })
	defer func() {
		stop.Store(true)
		m.must(g.Wait())
	}()
	phase()
}

// probe repeats a stat of a live file and, at the same time, a create elsewhere. It prints their latencies.
func (m *snapshotMeasurement) probe(when string, enough func(done int) bool) error {
	var g errgroup.Group
	repeat := func(what string, do func() error) error {
		var all []time.Duration
		for ; len(all) == 0 || !enough(len(all)); time.Sleep(probePause) {
			began := time.Now()
			if err := do(); err != nil {
				return fmt.Errorf("%s %s: %w", what, when, err)
			}
			all = append(all, time.Since(began))
		}
		slices.Sort(all)
		ms := func(percent int) float64 { return all[(len(all)-1)*percent/100].Seconds() * 1000 }
		m.row(what+", "+when, "p50 %.2f ms, p99 %.2f ms, max %.2f ms, of %d", ms(50), ms(99), ms(100), len(all))
		return nil
	}
	g.Go(func() error { return repeat("stat", m.statLive) })
	g.Go(func() error { return repeat("create", m.createProbe) })
	return g.Wait()
}

func (m *snapshotMeasurement) statLive() error {
	_, err := m.other.Stat(m.Context(), m.path(rand.IntN(m.Files)))
	return err
}

func (m *snapshotMeasurement) createProbe() error {
	defer m.probes.Add(1)
	return m.other.WriteFile(m.Context(), probeDir+extraPath(), nil)
}

// spaceUsed is the bytes on disk of the average server, and the chunk replicas of all.
type spaceUsed struct{ database, metadata, store, chunks int64 }

func (m *snapshotMeasurement) spaceUsed() spaceUsed {
	average := func(dir string) (sum int64) {
		for _, s := range m.Servers {
			n, err := allocatedBytes(filepath.Join(dataDir(s), dir))
			m.must(err)
			sum += n
		}
		return sum / int64(len(m.Servers))
	}
	chunks := m.total(m.Servers, "ark_disk_chunks")
	return spaceUsed{average("master/database"), average("master"), average("disk"), chunks}
}

func (m *snapshotMeasurement) growth(what string, before, after int64) {
	m.row("growth: "+what, "%s to %s on each server, %d bytes for each file",
		size(before), size(after), (after-before)/int64(m.Files))
}
