package ark_test

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/platform/vfs"
)

const (
	mib       = 1 << 20
	largeFile = 3 * mib
)

// tightDisk reports the free space that a test sets, apart for the metadata and the data.
type tightDisk struct {
	vfs.FS
	data, metadata atomic.Uint64 // 0: as it is
}

func (d *tightDisk) Free(dir string) (uint64, error) {
	free := d.data.Load()
	if strings.HasSuffix(dir, server.MasterDirName) {
		free = d.metadata.Load()
	}
	if free == 0 {
		return d.FS.Free(dir)
	}
	return free, nil
}

func (d *tightDisk) Capacity(dir string) (uint64, error) {
	if strings.HasSuffix(dir, server.MasterDirName) {
		return 0, nil // so that it is another file system
	}
	return d.FS.Capacity(dir)
}

// withTrashedFiles runs a test after /d, with a small file and 8 large ones, has been in the trash for long enough.
func withTrashedFiles(t *testing.T, test func(*memoryCluster, *ark.Client, *tightDisk)) {
	disk := &tightDisk{}
	inMemoryWith(t, 1, func(c *server.Config) {
		disk.FS, c.Env.Trash, c.Env.ChunkBytes, c.Env.KeepRemoved = c.Env.FS(c.Dir), 0, 0, time.Second
		c.Env.FS, c.ScrubRate = func(string) vfs.FS { return disk }, -1
	}, func(_ *testing.T, m *memoryCluster) {
		c := m.patientClient()
		m.must(c.Mkdir(m.ctx, "/d", 0o755))
		m.must(c.WriteFile(m.ctx, "/d/0-empty", nil))
		for i := 8; i > 0; i-- { // the first to go are last on the disk, which can't punch holes
			m.must(c.WriteFile(m.ctx, fmt.Sprint("/d/", i), make([]byte, largeFile)))
		}
		m.must(c.RemoveAll(m.ctx, "/d"))
		time.Sleep(2 * time.Second)
		test(m, c, disk)
	})
}

// lack makes the data disk short of some bytes. It reports what Ark frees from then on after a delay.
func (m *memoryCluster) lack(disk *tightDisk, bytes int64, delay time.Duration) {
	stats := m.Servers[0].Storage()
	stored := func() int64 { return stats.Stats().Disks[0].Stored.Bytes }
	before := stored()
	disk.data.Store(uint64(leader.ReserveBytes - bytes))
	done := make(chan struct{})
	m.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		for history := make([]int64, delay/time.Second); m.ctx.Err() == nil; time.Sleep(time.Second) {
			history = append(history, before-stored())
			disk.data.Store(uint64(leader.ReserveBytes - bytes + history[0]))
			history = history[1:]
		}
	}()
	time.Sleep(time.Second)
}

func lostEarly(names ...string) (all []ark.Conflict) {
	for _, name := range names {
		all = append(all, ark.Conflict{Path: name, Reason: "deleted_early"})
	}
	return all
}

// A write need not wait for the trash, and costs it little.
func TestTrashGivesWayToAWrite(t *testing.T) {
	withTrashedFiles(t, func(m *memoryCluster, c *ark.Client, disk *tightDisk) {
		m.lack(disk, mib, 0)
		if time.Sleep(3 * time.Second); m.trashFiles(c) != 10 {
			t.Fatalf("without a write, the trash has %d files left", m.trashFiles(c))
		}
		began := time.Now()
		if m.must(c.WriteFile(m.ctx, "/new", make([]byte, mib))); time.Since(began) > time.Second {
			t.Fatalf("the write has waited for %v", time.Since(began))
		}
		time.Sleep(3 * time.Second)
		s, err := c.Status(m.ctx)
		all, _, listErr := c.Trash().Removals(m.ctx, ark.TrashFilter{})
		if err != nil || listErr != nil || s.TrashLost.Bytes != largeFile || s.Servers[0].Disks[0].Full || len(all) != 1 ||
			all[0].LostFiles != 1 {
			t.Fatalf("%+v, %+v; %v, %v", s, all, err, listErr)
		}
		m.restore(c, under("/d"), lostEarly("/d/1")...)
	})
}

// The disk has a fifth of its room left when the dataset is removed. Small writes fit beside it.
func TestMistakeOnANearlyFullDiskIsUndone(t *testing.T) {
	withTrashedFiles(t, func(m *memoryCluster, c *ark.Client, disk *tightDisk) {
		m.lack(disk, -2*mib, 0)
		for i := range 5 {
			m.must(c.WriteFile(m.ctx, fmt.Sprint("/log", i), make([]byte, 100<<10)))
			time.Sleep(time.Second)
		}
		m.restore(c, under("/d"))
	})
}

// Another program takes the space that the trash frees, or the file system does not report it.
func TestTrashStopsGivingWayWithoutEffect(t *testing.T) {
	testenv.Long(t)
	withTrashedFiles(t, func(m *memoryCluster, c *ark.Client, disk *tightDisk) {
		disk.data.Store(leader.ReserveBytes - mib)
		time.Sleep(time.Second)
		var written int
		for written < 100 && c.WriteFile(m.ctx, fmt.Sprint("/new", written), make([]byte, 64<<10)) == nil {
			written++
			time.Sleep(100 * time.Millisecond)
		}
		s, err := c.Status(m.ctx)
		if m.must(err); s.TrashLost.Bytes > int64(written)*largeFile {
			t.Errorf("%d small writes have displaced %d bytes", written, s.TrashLost.Bytes)
		}
	})
}

func TestTrashStaysUnlessItHelps(t *testing.T) {
	withTrashedFiles(t, func(m *memoryCluster, c *ark.Client, disk *tightDisk) {
		m.must(c.WriteFile(m.ctx, "/linked", make([]byte, 4*largeFile)))
		m.must(c.Link(m.ctx, "/linked", "/link"))
		m.must(c.Remove(m.ctx, "/link"))
		disk.metadata.Store(leader.MetadataReserveBytes - 64<<10)
		time.Sleep(3 * time.Second)
		m.fails(c.Mkdir(m.ctx, "/new", 0o755), ark.ErrNoSpace)
		disk.metadata.Store(0)
		m.lack(disk, 9*largeFile, 0)
		m.fails(c.WriteFile(m.ctx, "/new", []byte("new")), ark.ErrNoSpace)
		if n := m.trashFiles(c); n != 11 {
			t.Errorf("the trash has %d files left", n)
		}
	})
}

func TestRemovingFilesFreesTheMetadataDisk(t *testing.T) {
	withTrashedFiles(t, func(m *memoryCluster, c *ark.Client, disk *tightDisk) {
		_, err := c.Admin().Configure(m.ctx, ark.Change{Trash: new(time.Duration(0))})
		m.must(err)
		value, random := make([]byte, 60<<10), rand.NewChaCha8([32]byte{})
		for i := range 150 {
			name := fmt.Sprint("/many/", i)
			_, _ = random.Read(value)
			m.must(c.MkdirAll(m.ctx, name, fs.ModePerm))
			m.must(c.Setxattr(m.ctx, name, "user.a", value, 0))
		}
		disk.metadata.Store(leader.MetadataReserveBytes)
		size := m.Servers[0].Master().State().DatabaseBytes
		time.Sleep(5 * time.Second)
		before := size()
		m.must(c.RemoveAll(m.ctx, "/many"))
		if time.Sleep(10 * time.Second); before < 8*mib || size() > before/10 {
			t.Errorf("the database has gone from %d to %d bytes", before, size())
		}
	})
}

func TestTrashGivesUpExtendedAttributes(t *testing.T) {
	for _, kind := range []fs.FileMode{0, fs.ModeDir} {
		withTrashedFiles(t, func(m *memoryCluster, c *ark.Client, disk *tightDisk) {
			value, random := make([]byte, 60<<10), rand.NewChaCha8([32]byte{})
			m.must(c.Mkdir(m.ctx, "/many", fs.ModePerm))
			for i := range 40 {
				name := fmt.Sprint("/many/", i)
				if _, _ = random.Read(value); kind == fs.ModeDir {
					m.must(c.Mkdir(m.ctx, name, fs.ModePerm))
				} else {
					m.must(c.WriteFile(m.ctx, name, nil))
				}
				m.must(c.Setxattr(m.ctx, name, "user.a", value, 0))
			}
			m.must(c.RemoveAll(m.ctx, "/many"))
			disk.metadata.Store(leader.MetadataReserveBytes - 64<<10)
			time.Sleep(10 * time.Second)
			defer time.AfterFunc(10*time.Second, func() { disk.metadata.Store(0) }).Stop()
			m.must(c.Mkdir(m.ctx, "/new", 0o755))
			if s, err := c.Status(m.ctx); err != nil || s.TrashLost.Files == 0 || s.TrashLost.Bytes > 0 {
				t.Errorf("%+v, %v", s.TrashLost, err)
			}
		})
	}
}

func TestRestoreNamesWhatWasLostBeforeAStall(t *testing.T) {
	withTrashedFiles(t, func(m *memoryCluster, c *ark.Client, disk *tightDisk) {
		m.restore(c, under("/d"))
		m.must(c.Mkdir(m.ctx, "/e", 0o755))
		m.must(c.WriteFile(m.ctx, "/e/1", make([]byte, largeFile)))
		m.remove(c, "/e/1")
		time.Sleep(11 * time.Second)
		m.remove(c, "/e")
		m.lack(disk, mib, 0)
		m.must(c.WriteFile(m.ctx, "/new", make([]byte, 6*largeFile)))
		time.Sleep(5 * time.Second)
		m.restore(c, under("/e"), lostEarly("/e/1")...)
	})
}
