package arkfs

import (
	"bytes"
	"context"
	"errors"
	"path"
	"strings"
	"sync/atomic"
	"syscall"
	"testing/synctest"
	"time"

	"gopherwood/internal/ark/masters"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/sim/bubble"
	"gopherwood/internal/vfs"
)

// disk is a drive of a host. Its faults outlast restarts.
type disk struct {
	dir      string
	slot     topology.Slot // 0 for a metadata server's
	capacity int64

	// These belong to the operator's goroutine.
	mem       *vfs.Mem
	mode      topology.Mode // that the operator has asked for
	exchanged bool          // its contents were replaced while it was being removed
	detached  bool          // it has been removed, and the server is started without it

	failed atomic.Bool
	hung   atomic.Bool
	full   atomic.Bool // other data have taken its free space
}

func (d *disk) isBad() bool { return d.failed.Load() || d.hung.Load() }

// image is an atomic copy of the disk.
func (d *disk) image() *vfs.Mem { return clone(d.mem) }

func clone(mem *vfs.Mem) *vfs.Mem {
	synctest.Wait() // images share pages
	return bubble.Clone(mem)
}

// flip inverts a bit wherever the block files contain pattern, and reports whether they do.
func (d *disk) flip(pattern []byte) (found bool) {
	buf := make([]byte, scanBytes)
	for _, name := range bubble.FilesIn(d.mem, d.dir+"/blocks", "") {
		f, err := d.mem.Open(name)
		if err != nil {
			continue
		}
		for off := int64(0); ; off += scanBytes {
			n, _ := f.ReadAt(buf, off) // short at the end
			if bubble.IsZero(buf[:n]) {
				break
			}
			for i := bytes.Index(buf[:n], pattern); i >= 0; i = bytes.Index(buf[:n], pattern) {
				buf[i] ^= 1
				found = d.mem.FlipBit(name, off+int64(i), 0) == nil
			}
		}
		f.Close()
	}
	return found
}

// removeAll durably removes a file or a directory tree.
func removeAll(mem *vfs.Mem, name string) (err error) {
	children, _ := mem.List(name) // a file has none
	for _, child := range children {
		err = errors.Join(err, removeAll(mem, path.Join(name, child)))
	}
	return errors.Join(err, mem.Remove(name), mem.SyncDir(path.Dir(name)))
}

// mount is a disk as one process sees it. Only log appends and block I/O take time, hang or fail: other operations may
// be made under a mutex, and virtual time stands still while a goroutine waits for one.
type mount struct {
	vfs.FS
	disk    *disk
	ctx     context.Context // ends with the process
	latency time.Duration
}

// OpenLog implements vfs.FS.
func (m *mount) OpenLog(name string, create bool) (vfs.File, bool, error) {
	f, direct, err := m.FS.OpenLog(name, create)
	if err == nil && !strings.Contains(strings.ToLower(name), "watermark") {
		f = &mountedFile{File: f, mount: m, blocks: strings.Contains(name, "/blocks/")}
	}
	return f, direct, err
}

// Free implements vfs.FS.
func (m *mount) Free(dir string) (uint64, error) {
	if m.disk.full.Load() {
		return masters.ReserveBytes / 2, nil
	}
	return m.FS.Free(dir)
}

// access waits for the disk.
func (m *mount) access() error {
	time.Sleep(m.latency)
	for m.disk.hung.Load() && bubble.Sleep(m.ctx, bubble.StepEvery) {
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
	defer time.Sleep(f.mount.latency) // a power cut may fall between the write and its sync
	return f.File.WriteAt(b, off)
}
