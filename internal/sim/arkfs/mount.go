package arkfs

import (
	"path"
	"strings"
	"syscall"
	"time"

	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/sim/bubble"
)

// mount is a disk as one process sees it. Log appends, block I/O, the syncs of a database and the reads of a chunk table
// take time, hang or fail. Other operations may be made under a mutex, and virtual time stands still while a goroutine
// waits for one.
type mount struct {
	vfs.FS
	disk    *disk
	world   *world
	process *process
	latency time.Duration
}

// OpenLog implements vfs.FS.
func (m *mount) OpenLog(name string, create bool) (vfs.File, bool, error) {
	f, direct, err := m.FS.OpenLog(name, create)
	if err == nil && !strings.Contains(strings.ToLower(name), "watermark") {
		f = &mountedFile{File: f, mount: m, blocks: strings.Contains(name, "/blocks/"), direct: direct}
	}
	return f, direct, err
}

// Create implements vfs.FS.
func (m *mount) Create(name string) (vfs.File, error) {
	f, err := m.FS.Create(name)
	if err == nil && (isTable(name) || isManifest(name)) {
		f = &databaseFile{f, m}
	} else if err == nil && path.Base(name) == "probe" {
		f = &mountedFile{File: f, mount: m}
	}
	return f, err
}

// Open implements vfs.FS.
func (m *mount) Open(name string) (vfs.File, error) {
	f, err := m.FS.Open(name)
	if err == nil && isTable(name) {
		f = &databaseFile{f, m}
	}
	return f, err
}

// Remove implements vfs.FS.
func (m *mount) Remove(name string) error {
	if isTable(name) && path.Dir(name) == m.disk.databaseDir() {
		m.count("compacted")
	}
	return m.FS.Remove(name)
}

// Rename implements vfs.FS.
func (m *mount) Rename(from, to string) error {
	switch {
	case strings.HasSuffix(to, ".snap"):
		m.count("checkpoint")
	case strings.HasSuffix(to, database.AsideSuffix) && m.process.ctx.Err() == nil:
		if m.count("set aside"); !m.disk.damaged.Load() {
			m.world.Trace.Failf("%s is set aside, although no fault has damaged it", from)
		}
	}
	return m.FS.Rename(from, to)
}

// count records an event of the disk's database.
func (m *mount) count(event string) { m.world.CountSilently(m.disk.databaseKind() + ": " + event) }

// Free implements vfs.FS.
func (m *mount) Free(dir string) (uint64, error) {
	if m.disk.full.Load() {
		return leader.ReserveBytes / 2, nil
	}
	if room, s := m.disk.room.Load(), m.process.server.Load(); room > 0 && s != nil && s.Storage() != nil {
		return uint64(leader.ReserveBytes + room - storedOn(s, m.disk)), nil
	}
	return m.FS.Free(dir)
}

// access waits for the disk.
func (m *mount) access() error {
	time.Sleep(m.latency + time.Duration(m.disk.slow.Load()))
	for m.disk.hung.Load() && bubble.Sleep(m.process.ctx, bubble.StepEvery) {
	}
	if m.disk.failed.Load() {
		return syscall.EIO
	}
	return nil
}

type mountedFile struct {
	vfs.File
	mount  *mount
	blocks bool // a block file; otherwise a log segment
	direct bool
}

// ReadAt implements vfs.File.
func (f *mountedFile) ReadAt(b []byte, off int64) (int, error) {
	if f.blocks {
		if err := f.mount.access(); err != nil {
			return 0, err
		}
	}
	return f.File.ReadAt(b, off)
}

// WriteAt implements vfs.File. Preallocation and segment headers take no time.
func (f *mountedFile) WriteAt(b []byte, off int64) (int, error) {
	if bubble.IsZero(b) || off == 0 && !f.blocks {
		return f.File.WriteAt(b, off)
	}
	if err := f.mount.access(); err != nil {
		return 0, err
	}
	if f.direct {
		time.Sleep(time.Duration(f.mount.disk.slowSync.Load()))
	}
	defer time.Sleep(f.mount.latency) // a power cut may fall between the write and its sync
	return f.File.WriteAt(b, off)
}

// Sync implements vfs.File.
func (f *mountedFile) Sync() error {
	time.Sleep(time.Duration(f.mount.disk.slowSync.Load()))
	return f.File.Sync()
}

// databaseFile is a table or the manifest of a database.
type databaseFile struct {
	vfs.File
	mount *mount
}

// ReadAt implements vfs.File. The namespace is read under a mutex, and so takes no time.
func (f *databaseFile) ReadAt(b []byte, off int64) (int, error) {
	if f.mount.count("read"); !f.mount.disk.hasMetadata() {
		if err := f.mount.access(); err != nil {
			return 0, err
		}
	}
	return f.File.ReadAt(b, off)
}

// Sync implements vfs.File.
func (f *databaseFile) Sync() error {
	m := f.mount
	m.count("sync")
	m.process.syncing.Add(1)
	defer m.process.syncing.Add(-1)
	if n := m.disk.stallIn.Load(); n > 1 {
		m.disk.stallIn.CompareAndSwap(n, n-1)
	} else {
		for m.disk.stallIn.Load() == 1 && bubble.Sleep(m.process.ctx, bubble.StepEvery) {
		}
	}
	if err := m.access(); err != nil {
		return err
	}
	time.Sleep(time.Duration(m.disk.slowSync.Load()))
	return f.File.Sync()
}
