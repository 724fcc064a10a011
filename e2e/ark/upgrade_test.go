package ark

import (
	"bytes"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"gopherwood/ark"
	"gopherwood/e2e/internal/ensemble"
)

// TestUpgrade upgrades a cluster of the last release one server at a time, and takes one back on the way, while clients
// of both versions write and verify files.
func TestUpgrade(t *testing.T) {
	need(t)
	r := &run{fleet: newFleet(t, 3)}
	old := newShell(t, "GOPHERWOOD_ARK="+r.Connect())
	var err error
	old.path, err = ensemble.Binary(ensemble.Released)
	r.must(err)
	for _, s := range r.Servers {
		r.must(s.Use(ensemble.Released))
	}
	r.start()
	c := r.dial()
	sparse := r.writeSparse(c, "/sparse")
	r.load, err = newLoad(t.Context(), 1, []*ark.Client{c}, r.fault)
	r.must(err)
	r.load.run(t.Context())
	defer r.load.end()
	var rounds atomic.Int64
	r.load.again(func() { r.roundTrip(old, uint64(rounds.Add(1))) })
	for i, target := range []ensemble.Target{ensemble.Gopherwood, ensemble.Released, ensemble.Gopherwood, ensemble.Gopherwood, ensemble.Gopherwood} {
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
		return s.FeatureLevel == 1 && s.Chains.MinCopies == 2 && s.LastCheck.CheckedFiles > 0
	})
	r.load.end()
	r.roundTrip(old, 0)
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

// roundTrip puts a file and reads it back.
func (r *run) roundTrip(s *shell, n uint64) {
	data, name := make([]byte, 1+n*1_234_567%(6<<20)), fmt.Sprint("/old", n)
	fill(data, 1, n, 0)
	put := s.command(r.Context(), "put", "-", name)
	put.Stdin = bytes.NewReader(data)
	if out, err := put.CombinedOutput(); err != nil {
		r.fault(fmt.Sprintf("put %s: %v: %s", name, err, out))
	}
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
