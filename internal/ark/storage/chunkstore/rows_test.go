package chunkstore

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs/vfstest"
)

// checkRecount compares the used blocks and the summaries of an idle disk with a recount of its rows.
func checkRecount(t testing.TB, d *Disk) {
	t.Helper()
	if err := d.log.sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	want, used := newTable(), usedBlocks{}
	for r := range d.table.rowsIn(allKeys) {
		want.updateSummaries(row{}, r)
		for _, i := range []*item{r.Committed, r.Pending} {
			if i != nil && i.Place != 0 {
				used.set(i.Place, true)
			}
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for i, b := range d.table.rows.used.class {
		if !slices.Equal(b.words, used.class[i].words) {
			t.Fatalf("class %d uses the blocks %x, and its rows have %x", i, b.words, used.class[i].words)
		}
	}
	summary := func(of table) string {
		h := of.History[target]
		return fmt.Sprint(of.Stored, of.Quarantined, of.Corrupt, of.Needed, h.Rows, h.Corrupt, h.Quarantined, h.Usage)
	}
	if summary(d.table.live) != summary(want) || summary(d.table.durable) != summary(want) {
		t.Fatalf("the summaries are\n%s live,\n%s durable, and\n%s in a recount",
			summary(d.table.live), summary(d.table.durable), summary(want))
	}
}

// countEntries returns how many entries and blocks are in memory, and how many holds there are.
func countEntries(d *Disk) (entries, blocks, holds int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, e := range d.table.rows.all {
		holds += e.holds
	}
	return len(d.table.rows.all), len(d.images.inUse), holds
}

// TestEntriesStayBounded: neither bulk work nor a restart brings all rows into memory.
func TestEntriesStayBounded(t *testing.T) {
	skipUnderRace(t)
	virtualtime.Test(t, func(t *testing.T) {
		const chunks, page, cached, most = 30_000, 250, 100, 3000
		mem := vfstest.NewMem(1)
		d := mustOpenCaching(t, mem, cached)
		defer func() { mustClose(t, d) }()
		name := func(n int) chain.ChunkID { return chain.ChunkID(fmt.Sprintf("%05d", n)) }
		eachPage := func(what string, do func(first int)) {
			for first := 0; first < chunks; first += page {
				do(first)
				time.Sleep(2 * batchDelay)
				if entries, blocks, _ := countEntries(d); max(entries, blocks) > most {
					t.Fatalf("%s: %d entries and %d blocks after %d chunks", what, entries, blocks, first)
				}
			}
		}
		eachPage("write", func(first int) {
			var wg sync.WaitGroup
			for n := first; n < first+page; n++ {
				c := chain.Change{Whole: true}
				if n%10 == 0 { // all of them would take too much memory
					c.Data = []byte(name(n))
				}
				wg.Add(1)
				d.Persist(target, name(n), &chain.Record{Version: versionOf(1)}, c, wg.Done)
			}
			wg.Wait()
			for n := first; n < first+page; n++ {
				d.Commit(target, name(n), versionOf(1))
			}
		})
		time.Sleep(2 * smallFlushInterval)
		persistIt(d, name(7), 2, chain.Change{Whole: true})
		mustClose(t, d)
		d = mustOpen(t, mem) // its cache keeps whatever is read
		stored, _ := d.Stored(target)
		if entries, _, _ := countEntries(d); entries != 1 || len(stored) != 1 {
			t.Errorf("a start has read %d rows, and %d are dirty", entries, len(stored))
		}
		mustClose(t, d)
		d = mustOpenCaching(t, mem, cached)
		eachPage("list", func(first int) {
			if all := d.List(target, name(first), "", page); len(all) != page || all[page-1].Chunk != name(first+page-1) {
				t.Fatalf("%d chunks from %d on", len(all), first)
			}
		})
		eachPage("verify", func(first int) {
			for _, id := range d.Names(target, name(first), page) {
				d.NoteVerified(target, id, 5)
			}
		})
		eachPage("look up", func(first int) {
			if s := d.Lookup(target, name(first)); s.VerifiedIn != 5 || !bytes.Equal(content(t, d, name(first)), []byte(name(first))) {
				t.Fatalf("%+v", s)
			}
		})
		checkRecount(t, d)
		d.Delete(target, 9)
		time.Sleep(time.Second)
		if entries, blocks, holds := countEntries(d); entries > most || blocks+holds > 0 || d.Summary().Stored.Chunks > 0 {
			t.Errorf("%d entries, %d blocks, %d holds and %+v are left", entries, blocks, holds, d.Summary().Stored)
		}
		checkRecount(t, d)
	})
}

// TestVerifiedEndsWithProcess: what a resync has verified is saved, but does not count after a restart.
func TestVerifiedEndsWithProcess(t *testing.T) {
	mem := vfstest.NewMem(1)
	d := mustOpen(t, mem)
	commitIt(t, d, "a", 1, chain.Change{Whole: true})
	d.NoteVerified(target, "a", 5)
	mustClose(t, d)
	d = mustOpen(t, mem)
	defer mustClose(t, d)
	if s := d.Lookup(target, "a"); s.VerifiedIn != 0 || s.Committed.Version != versionOf(1) {
		t.Errorf("%+v", s)
	}
}

// TestLoadAfterClose: a request that races with Close is still answered, and can tell that the disk is unusable.
func TestLoadAfterClose(t *testing.T) {
	mem := vfstest.NewMem(1)
	d := mustOpen(t, mem)
	commitIt(t, d, "a", 1, chain.Change{Whole: true})
	mustClose(t, d)
	d = mustOpen(t, mem)
	mustClose(t, d)
	var err error
	if d.Load(target, "a", func() { err = d.Err() }); err == nil {
		t.Error("the callback is not called, or sees no error")
	}
}
