package chunkstore

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

const (
	testTable    = "/d/" + tableDir
	testDatabase = testTable + "/" + database.DirName
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t testing.TB, fs vfs.FS, name string) []byte {
	t.Helper()
	b, err := vfs.ReadFile(fs, name, 1<<30)
	must(t, err)
	return b
}

// releasedDisk returns a disk of format 4, whose table is a snapshot, and its chunks. The chunk "a" has a patch, and shares
// its block with a quarantined version.
func releasedDisk(t *testing.T) (*vfstest.Mem, map[chain.ChunkID][]byte) {
	mem := vfstest.NewMem(1)
	d := openPOSIX(t, mem)
	want := map[chain.ChunkID][]byte{"a": testData(1, 20_000), "b": testData(2, 30_000), "c": testData(3, 100)}
	for _, id := range []chain.ChunkID{"a", "b", "c"} {
		commitIt(t, d, id, 1, chain.Change{Data: want[id]})
	}
	d.Quarantine(target).Add("a", time.UnixMicro(5))
	commitIt(t, d, "a", 2, chain.Change{Offset: 10, Data: testData(4, 10)})
	want["a"] = overlay(want["a"], 10, testData(4, 10))
	must(t, d.log.sync(t.Context()))
	must(t, d.table.save(t.Context()))
	snapshot := snapshotOf(t, machine{d.table})
	mustClose(t, d)
	must(t, mem.Rename(testTable, "/d/converted"))
	c := offline.RestoreConfig{Dir: testTable, ServerID: 1, Logger: slog.New(slog.DiscardHandler)}
	c.FS = mem
	must(t, offline.Seed(c, func(w io.Writer) error {
		_, err := w.Write(snapshot)
		return err
	}))
	must(t, vfs.WriteFile(mem, IdentityFile("/d"), []byte(`{"format":4,"file_system":5,"disk":3,"server":1,"place":0}`)))
	return mem, want
}

// TestConversion converts a disk, with a power cut at steps throughout.
func TestConversion(t *testing.T) {
	skipUnderRace(t)
	virtualtime.Test(t, func(t *testing.T) {
		released, want := releasedDisk(t)
		whole := released.Crash(nil)
		mustClose(t, mustOpen(t, whole))
		for cut := int64(0); cut <= whole.Steps(); cut += 1 + whole.Steps()/100 {
			mem := released.Crash(nil)
			mem.CutPower(cut)
			if d, err := openCaching(t, mem, 1); err == nil {
				_ = d.Close() // it may have lost power
			}
			t.Logf("power cut after %d steps", cut)
			checkConverted(t, mem.Crash(nil), want)
		}
	})
}

func checkConverted(t *testing.T, mem *vfstest.Mem, want map[chain.ChunkID][]byte) {
	d := mustOpenCaching(t, mem, 1)
	defer mustClose(t, d)
	commitIt(t, d, "d", 3, chain.Change{Data: testData(5, 20_000)}) // it must get a free block
	for id, data := range want {
		if !bytes.Equal(content(t, d, id), data) {
			t.Fatalf("%s differs", id)
		}
	}
	d.Remove(target, "a")
	checkRecount(t, d)
	c := d.Quarantine(target).Versions("a", versionOf(1))[0]
	defer c.Release()
	if got, err := c.Read(0, MaxChunkBytes); err != nil || !bytes.Equal(got.Bytes, testData(1, 20_000)) {
		t.Fatalf("the quarantined version differs: %v", err)
	}
	const identity = `{"format":5,"file_system":5,"disk":3,"server":1,"place":0,"features":4}` + "\n"
	if got := readFile(t, mem, IdentityFile("/d")); string(got) != identity {
		t.Fatalf("disk.json is %s, read as %+v", got, d.Identity())
	}
}

// TestConversionNeedsSpace: a disk that is too full is left as the previous version can read it.
func TestConversionNeedsSpace(t *testing.T) {
	mem, want := releasedDisk(t)
	before := readFile(t, mem, IdentityFile("/d"))
	mem.SetCapacity(8 << 20)
	_, err := openCaching(t, mem, 0)
	if _, ok := errors.AsType[ConfigError](err); !ok || !strings.Contains(err.Error(), "free some space") {
		t.Fatalf("got %v", err)
	}
	if _, err := mem.List(testDatabase); err == nil || !bytes.Equal(readFile(t, mem, IdentityFile("/d")), before) {
		t.Error("the disk was changed")
	}
	mem.SetCapacity(1 << 30)
	checkConverted(t, mem, want)
}

// TestTableSetAside: without its database a disk starts empty, and keeps its blocks.
func TestTableSetAside(t *testing.T) {
	skipUnderRace(t)
	overwrite := func(part string) func(*testing.T, *vfstest.Mem) {
		return func(t *testing.T, mem *vfstest.Mem) {
			names, err := mem.List(testDatabase)
			must(t, err)
			for _, name := range names {
				if name = path.Join(testDatabase, name); strings.Contains(name, part) {
					must(t, mem.Scribble(name, 0, testData(1, len(readFile(t, mem, name)))))
				}
			}
		}
	}
	for name, damage := range map[string]func(*testing.T, *vfstest.Mem){
		"missing":          func(t *testing.T, mem *vfstest.Mem) { must(t, mem.Rename(testDatabase, testTable+"/moved")) },
		"corrupt tables":   overwrite(".sst"),
		"corrupt manifest": overwrite("/MANIFEST-"),
	} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				mem := vfstest.NewMem(1)
				d := openPOSIX(t, mem)
				for n := range uint64(3) {
					commitIt(t, d, chain.ChunkID(fmt.Sprint(n)), 1, chain.Change{Data: testData(n, 100_000)})
				}
				must(t, d.log.r.Snapshot(t.Context()))
				mustClose(t, d)
				blocks := readFile(t, mem, "/d/blocks/128k.0")
				damage(t, mem)
				d = mustOpen(t, &meter{Mem: mem})
				defer mustClose(t, d)
				time.Sleep(5 * reclaimEvery)
				if _, err := mem.List(testTable + database.AsideSuffix); err != nil || d.Generation() != 1 || d.Summary() != (Summary{}) {
					t.Errorf("generation %d, %+v; the old table: %v", d.Generation(), d.Summary(), err)
				}
				if !bytes.Equal(readFile(t, mem, "/d/blocks/128k.0"), blocks) {
					t.Error("the blocks have changed")
				}
			})
		})
	}
}
