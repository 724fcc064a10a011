package chunkstore

import (
	"bytes"
	"errors"
	"log/slog"
	"sync"
	"syscall"
	"testing"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/platform/vfs/vfstest"
)

// commitIt persists and commits a version.
func commitIt(t testing.TB, d *Disk, id chain.ChunkID, seq uint64, c chain.Change) {
	t.Helper()
	if !persistIt(d, id, seq, c) {
		t.Fatal(d.Err())
	}
	d.mu.Lock()
	w := d.writing[key{target, id}]
	d.mu.Unlock()
	if w != nil {
		<-w.finished // a write reports its result before it ends
	}
	d.Commit(target, id, chain.Version{Chain: 1, Seq: seq})
}

// TestLostStays: a partial write to a lost chunk is accepted, but does not make the chunk intact.
func TestLostStays(t *testing.T) {
	d := mustOpen(t, vfstest.NewMem(1))
	defer mustClose(t, d)
	commitIt(t, d, "a", 1, chain.Change{Whole: true, Lost: true})
	for seq, c := range []chain.Change{{Data: testData(1, 10)}, {Offset: 10, Data: testData(1, 10)}} {
		commitIt(t, d, "a", uint64(seq+2), c)
		got := d.Committed(target, "a")
		if data, err := got.Read(0, 100); !errors.Is(err, ErrLost) {
			t.Errorf("after %d bytes at %d there are %d, %v", len(c.Data), c.Offset, len(data.Bytes), err)
		}
		got.Release()
	}
	commitIt(t, d, "a", 9, chain.Change{Whole: true, Data: testData(2, 50)})
	if !bytes.Equal(content(t, d, "a"), testData(2, 50)) {
		t.Error("the whole is not there")
	}
}

// TestBadPage: a page that can't be read costs its chunk, not the disk.
func TestBadPage(t *testing.T) {
	fs := vfstest.WithErrors(vfstest.NewMem(1))
	lost := make(chan topology.TargetID, 9)
	d, err := Open(t.Context(), Config{Dir: "/d", FS: fs, Logger: slog.New(slog.DiscardHandler), Lost: func(t topology.TargetID, _ chain.ChunkID) { lost <- t }})
	if err != nil {
		t.Fatal(err)
	}
	defer mustClose(t, d)
	for _, id := range []chain.ChunkID{"a", "b"} {
		commitIt(t, d, id, 1, chain.Change{Data: testData(1, 20_000)})
	}
	fs.Add(&vfstest.Rule{Ops: vfstest.OpRead, Path: "blocks", Last: -1, Err: syscall.EIO})
	commitIt(t, d, "a", 2, chain.Change{Offset: 20_000, Data: testData(2, 10)})
	fs.Clear()
	if got := <-lost; got != target {
		t.Errorf("target %d is named", got)
	}
	if all := d.List(target, "", "", 9); len(all) != 2 || !all[0].Corrupt || all[1].Corrupt {
		t.Errorf("%+v", all)
	}
	commitIt(t, d, "b", 2, chain.Change{Offset: 20_000, Data: testData(2, 10)})
	if want := append(testData(1, 20_000), testData(2, 10)...); !bytes.Equal(content(t, d, "b"), want) {
		t.Error("the other chunk suffers")
	}
}

// TestSaveAtStart: a checkpoint may begin while the disk is being opened.
func TestSaveAtStart(t *testing.T) {
	d, m := unopenedDisk(t)
	replayAll(m, sampleChanges()...)
	want := recordsOf(t, m)
	for range 500 {
		var wg sync.WaitGroup
		wg.Go(func() { d.recoverBlocks() })
		if got := recordsOf(t, m); got != want {
			t.Errorf("saved\n%s\nwant\n%s", got, want)
		}
		wg.Wait()
	}
}
