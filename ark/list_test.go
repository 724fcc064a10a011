package ark_test

import (
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/wire"
)

// TestList has a directory of a little more than one page.
func TestList(t *testing.T) {
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		var pages, namesOnly atomic.Int64
		var oldServer atomic.Bool
		c := m.tapped(&tap{query: func(q *wire.Query) {
			if q.List {
				pages.Add(1)
			}
			if q.NamesOnly {
				namesOnly.Add(1)
			}
			q.NamesOnly = q.NamesOnly && !oldServer.Load()
		}})
		fetched := func(want, wantNamesOnly int64) {
			t.Helper()
			if n, k := pages.Swap(0), namesOnly.Swap(0); n != want || k != wantNamesOnly {
				t.Errorf("%d pages, %d of them without attributes; want %d and %d", n, k, want, wantNamesOnly)
			}
		}
		var want []string
		var g errgroup.Group
		g.SetLimit(64)
		for i := range 1000 {
			name := fmt.Sprintf("%04d", i)
			want = append(want, "d "+name+"/")
			g.Go(func() error { return c.Mkdir(m.ctx, name, 0o755) })
		}
		m.must(g.Wait())
		m.must(c.WriteFile(m.ctx, "file", []byte("data")))
		m.must(c.Symlink(m.ctx, "file", "link"))
		want = append(want, "- file", "L link")

		for _, old := range []bool{false, true} {
			oldServer.Store(old)
			var got []string
			var last fs.DirEntry
			for e, err := range c.List(m.ctx, "/", ark.ListOptions{NamesOnly: true}) {
				m.must(err)
				got, last = append(got, fs.FormatDirEntry(e)), e
			}
			if !slices.Equal(got, want) {
				t.Fatalf("old server %t: %d entries differ from the expected %d", old, len(got), len(want))
			}
			if i, err := last.Info(); err != nil || i.Name() != "link" || i.Sys().(*ark.Inode).Target != "file" {
				t.Errorf("old server %t: Info returns %v, %v", old, i, err)
			}
			fetched(2, 2)
		}

		for range c.List(m.ctx, "/", ark.ListOptions{}) {
			break
		}
		fetched(1, 0)

		f, err := c.FS("/").Open(".")
		m.must(err)
		for _, step := range []struct{ n, want, pages int }{{999, 999, 1}, {2, 2, 1}, {-1, 1, 0}} {
			if list, err := f.(fs.ReadDirFile).ReadDir(step.n); err != nil || len(list) != step.want {
				t.Errorf("ReadDir(%d): %d entries, %v", step.n, len(list), err)
			}
			fetched(int64(step.pages), 0)
		}
		_, err = f.(fs.ReadDirFile).ReadDir(1)
		m.fails(err, io.EOF)

		var errs []error
		for _, err := range c.List(m.ctx, "/none", ark.ListOptions{}) {
			errs = append(errs, err)
		}
		if len(errs) != 1 {
			t.Fatalf("a missing directory: %v", errs)
		}
		m.fails(errs[0], fs.ErrNotExist)
	})
}
