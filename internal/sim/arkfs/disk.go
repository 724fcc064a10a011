package arkfs

import (
	"bytes"
	"errors"
	"path"
	"sync/atomic"
	"testing/synctest"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

// disk is a drive of a host. Its faults outlast restarts.
type disk struct {
	dir      string
	slot     topology.Slot // 0 for a metadata server's
	capacity int64

	// These belong to the operator's goroutine.
	mem       *vfstest.Mem
	mode      topology.Mode // that the operator has asked for
	exchanged bool          // its contents were replaced while it was being removed
	detached  bool          // it has been removed, and the server is started without it

	failed atomic.Bool
	hung   atomic.Bool
	full   atomic.Bool // other data have taken its free space

	// room, if positive, is the bytes of chunks beyond which the disk is full. Deleting some ends that.
	room atomic.Int64

	slow     atomic.Int64 // a time.Duration that is added to each access
	slowSync atomic.Int64 // likewise, to each sync of data, logs and databases
	stallIn  atomic.Int32 // if positive, the syncs of its database stall from the one with this number on
	damaged  atomic.Bool  // the current action has tampered with its database
}

func (d *disk) isBad() bool { return d.failed.Load() || d.hung.Load() }

// image is an atomic copy of the disk.
func (d *disk) image() *vfstest.Mem { return clone(d.mem) }

func clone(mem *vfstest.Mem) *vfstest.Mem {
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
func removeAll(mem *vfstest.Mem, name string) (err error) {
	children, _ := mem.List(name) // a file has none
	for _, child := range children {
		err = errors.Join(err, removeAll(mem, path.Join(name, child)))
	}
	return errors.Join(err, mem.Remove(name), mem.SyncDir(path.Dir(name)))
}
