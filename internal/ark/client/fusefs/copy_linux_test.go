package fusefs

import (
	"bytes"
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs/vfstest"
)

func TestCopyFileRange(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		fs := inMemory(t, vfstest.NewMem(1), nil)
		from, to := created(t, fs, inRoot, "from", syscall.O_RDWR), created(t, fs, inRoot, "to", syscall.O_RDWR)
		data := make([]byte, 5*requestBytes+77)
		_, _ = rand.NewChaCha8([32]byte{}).Read(data)
		_, status := fs.Write(nil, from, data)
		succeeds(t, status)
		copyTo := func(to *fuse.WriteIn, off uint64) (uint32, fuse.Status) {
			return fs.CopyFileRange(nil, &fuse.CopyFileRangeIn{
				InHeader: from.InHeader, FhIn: from.Fh, OffIn: off, NodeIdOut: to.NodeId, FhOut: to.Fh,
				OffOut: 10, Len: 1 << 40,
			})
		}
		if n, status := copyTo(to, 3); int(n) != len(data)-3 || !status.Ok() {
			t.Fatalf("%d of %d bytes were copied: %v", n, len(data)-3, status)
		}
		if n, status := copyTo(to, uint64(len(data))); n != 0 || !status.Ok() {
			t.Errorf("%d bytes were copied from the end: %v", n, status)
		}
		succeeds(t, fs.Flush(nil, &fuse.FlushIn{InHeader: to.InHeader, Fh: to.Fh}))
		h, got := fs.m.open.get(to.Fh), make([]byte, 2*len(data))
		n, err := h.Read(t.Context(), got, 0)
		if want := append(make([]byte, 10), data[3:]...); err != nil || !bytes.Equal(got[:n], want) {
			t.Errorf("the copy's %d bytes differ from the expected %d: %v", n, len(want), err)
		}
		if stored := h.Reported().Length; stored != int64(n) {
			t.Errorf("the servers have %d of %d bytes", stored, n)
		}
		chmod := fuse.SetAttrInCommon{InHeader: to.InHeader, Valid: fuse.FATTR_MODE, Mode: 0o4777}
		succeeds(t, fs.SetAttr(nil, &fuse.SetAttrIn{SetAttrInCommon: chmod}, &fuse.AttrOut{}))
		if _, status := copyTo(to, 0); status != fuse.Status(syscall.EOPNOTSUPP) {
			t.Errorf("a copy to a setuid file, which only a write can clear: %v", status)
		}
		synchronous := created(t, fs, inRoot, "synchronous", syscall.O_WRONLY|syscall.O_SYNC)
		if _, status := copyTo(synchronous, 0); status != fuse.Status(syscall.EOPNOTSUPP) {
			t.Errorf("a copy with O_SYNC: %v", status)
		}
	})
}
