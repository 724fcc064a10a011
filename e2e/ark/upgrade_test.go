package ark

import (
	"bytes"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/ark/topology"
)

// TestUpgrade upgrades a cluster of 0.2.0 one server at a time, takes one back on the way, and adds a fourth,
// while clients of both versions write and verify files.
func TestUpgrade(t *testing.T) {
	need(t)
	r := &run{fleet: newGrowingFleet(t, 1)}
	old := newShell(t, "GOPHERWOOD_ARK="+r.Connect())
	var err error
	old.path, err = ensemble.Binary(ensemble.SecondRelease)
	r.must(err)
	for _, s := range r.Servers {
		r.must(s.Use(ensemble.SecondRelease))
	}
	r.start()
	c := r.dial()
	sparse := r.writeSparse(c, "/sparse")
	r.load, err = newLoad(t.Context(), 1, []*ark.Client{c}, r.fault)
	r.must(err)
	var rounds atomic.Int64
	for range 4 {
		r.roundTrip(old, uint64(rounds.Add(1)))
	}
	r.load.run(t.Context())
	defer r.load.end()
	r.load.again(func() { r.roundTrip(old, uint64(rounds.Add(1))) })
	for i, target := range []ensemble.Target{ensemble.Gopherwood, ensemble.SecondRelease, ensemble.Gopherwood, ensemble.Gopherwood, ensemble.Gopherwood} {
		if s, err := c.Status(t.Context()); err != nil || s.FeatureLevel != 0 {
			t.Fatalf("before step %d: %+v, %v", i, s, err)
		}
		s := r.Servers[max(0, i-2)]
		r.must(s.Terminate(), s.Use(target), s.Start())
		r.awaitHTTP(s, "/healthz", http.StatusOK)
		before := rounds.Load()
		r.until("the old client goes on", func() (bool, string) { return rounds.Load() > before+1, "" })
		r.until("all chains are whole", func() (bool, string) { return whole(t.Context(), c) })
	}
	r.awaitStatus(c, "the level rises", func(s *ark.Status) bool {
		return s.FeatureLevel == int(topology.MaxLevel) && s.Chains.MinCopies == 2 && s.LastCheck.CheckedFiles > 0
	})
	r.load.end()
	r.load.stop.Store(false) // only the old client goes on; TestScaling covers the new one
	r.load.again(func() { r.roundTrip(old, uint64(rounds.Add(1))) })
	_, err = c.Admin().Configure(t.Context(), ark.Change{MoveRate: 1 << 30})
	r.must(err)
	began := time.Now()
	r.grow()
	r.awaitStatus(c, "the fourth server has its share", func(s *ark.Status) bool { return balanced(s, r.Servers) })
	t.Logf("FIGURE the fourth server had its share after %.1f s", time.Since(began).Seconds())
	r.load.end()
	r.roundTrip(old, 0)
	for n := range uint64(5) { // the first four were written before the upgrade
		r.readBack(old, n)
	}
	r.readAll([]*ark.Client{c})
	t.Logf("FIGURE %d writes of the new client and %d round trips of the old one", r.load.version.Load(), rounds.Load())
	if got, err := c.ReadFile(t.Context(), "/sparse"); err != nil || !bytes.Equal(got, sparse) || old.ok("cat", "/sparse") != string(sparse) {
		t.Errorf("the sparse file differs: %v", err)
	}
	if report, err := c.Check(t.Context(), ark.CheckOptions{}); err != nil || report.AffectedFiles+report.OrphanedChunks > 0 {
		t.Errorf("%+v, %v", report, err)
	}

	r.replaceDisks(r.Servers...) // what the release has written is now an error for both, and not zeros
	now := newShell(t, old.env...)
	now.ok("promote", "--apply")
	now.refused(1, "part of the file is missing", "cat", "/old1")
	old.refused(1, "missing from this file", "cat", "/old1")
}

func oldFile(n uint64) (name string, data []byte) {
	data = make([]byte, 1+n*1_234_567%(6<<20))
	fill(data, 1, n, 0)
	return fmt.Sprint("/old", n), data
}

// roundTrip puts a file and reads it back.
func (r *run) roundTrip(s *shell, n uint64) {
	name, data := oldFile(n)
	put := s.command(r.Context(), "put", "-", name)
	put.Stdin = bytes.NewReader(data)
	if out, err := put.CombinedOutput(); err != nil {
		r.fault(fmt.Sprintf("put %s: %v: %s", name, err, out))
	}
	r.readBack(s, n)
}

func (r *run) readBack(s *shell, n uint64) {
	name, data := oldFile(n)
	if got, err := s.command(r.Context(), "cat", name).Output(); err != nil || !bytes.Equal(got, data) {
		r.fault(fmt.Sprintf("cat %s: %d of %d bytes, %v", name, len(got), len(data), err))
	}
}

// writeSparse makes a file with an absent first chunk, a short one and another absent one, and returns its contents.
func (f *fleet) writeSparse(c *ark.Client, name string) []byte {
	w, err := c.Create(f.Context(), name, 0o644)
	f.must(err)
	want := make([]byte, 13<<20+4)
	for _, off := range []int64{5 << 20, 13 << 20} {
		copy(want[off:], "data")
		_, err := w.WriteAt([]byte("data"), off)
		f.must(err)
	}
	f.must(w.Close())
	return want
}
