package fusefs

import (
	"context"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/platform/buffer"
)

// CopyFileRange copies data without passing them through the kernel. Like a write, it is durable after Fsync or Flush.
func (f files) CopyFileRange(cancel <-chan struct{}, in *fuse.CopyFileRangeIn) (copied uint32, status fuse.Status) {
	from := f.m.open.get(in.FhIn)
	status = f.m.withHandle(cancel, &in.InHeader, in.FhOut, func(ctx context.Context, to *handle) error {
		mode := to.Attr().Mode
		if from == nil || from.uncached || to.synchronous || unixmode.WithoutPrivileges(mode) != mode {
			return syscall.EOPNOTSUPP // the kernel then reads and writes, which honors those flags and clears those bits
		}
		if err := f.m.stop.check(true); err != nil {
			return err
		}
		f.m.beginChange(to.id, in.Pid)
		defer f.m.endChange(to.id, in.Pid)
		for total := uint32(min(in.Len, copyBytes)); copied < total; {
			at := int64(in.OffOut) + int64(copied)
			n, err := copyPart(ctx, from, to, int64(in.OffIn)+int64(copied), at, total-copied)
			copied += n
			if n > 0 {
				f.m.noteExtension(to.id, at+int64(n))
			}
			if n == 0 || err != nil {
				return err
			}
		}
		return nil
	})
	if copied > 0 {
		return copied, fuse.OK // the next call reports an error that lasts
	}
	return 0, status
}

// copyPart copies as much as one read request would.
func copyPart(ctx context.Context, from, to *handle, fromOff, toOff int64, most uint32) (n uint32, err error) {
	room := buffer.Get(int(min(most, requestBytes)))
	v, err := from.View(ctx, room, fromOff)
	if err != nil {
		return 0, err // the buffer may still be in use
	}
	defer buffer.Put(room)
	defer v.Release()
	for _, part := range v.Parts {
		if len(part) == 0 {
			break
		}
		to.wrote.Store(true)
		if err := to.Write(ctx, part, toOff+int64(n)); err != nil {
			return n, err
		}
		n += uint32(len(part))
	}
	return n, nil
}
