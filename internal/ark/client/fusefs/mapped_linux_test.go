package fusefs

import (
	"math"
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs/vfstest"
)

func TestWriteBackThatRevealsSharedMemory(t *testing.T) {
	const page = 4096
	lock := func(owner uint64, kind uint32, start, last uint64) fuse.LkIn {
		return fuse.LkIn{Owner: owner, Lk: fuse.FileLock{Typ: kind, Start: start, End: last}}
	}
	reader, flock := lock(1, syscall.F_RDLCK, page+128, page+128), lock(1, syscall.F_RDLCK, 0, math.MaxInt64)
	flock.LkFlags = fuse.LK_FLOCK
	virtualtime.Test(t, func(t *testing.T) {
		fs := inMemory(t, vfstest.NewMem(1), nil)
		for name, tt := range map[string]struct {
			locks []fuse.LkIn
			want  bool
		}{
			"no lock":                {nil, false},
			"a shared byte":          {[]fuse.LkIn{reader}, true},
			"a byte of another page": {[]fuse.LkIn{lock(1, syscall.F_RDLCK, 128, 128)}, false},
			"a shared header":        {[]fuse.LkIn{lock(1, syscall.F_RDLCK, page, page+127)}, false},
			"a shared flock":         {[]fuse.LkIn{flock}, false},
			"a released byte":        {[]fuse.LkIn{reader, lock(1, syscall.F_UNLCK, 0, math.MaxInt64)}, false},
			"an exclusive byte":      {[]fuse.LkIn{lock(1, syscall.F_WRLCK, page, page)}, false},
			"another byte is locked": {[]fuse.LkIn{reader, lock(1, syscall.F_WRLCK, page, page)}, true},
		} {
			w := created(t, fs, inRoot, name, syscall.O_RDWR)
			for _, in := range tt.locks {
				in.InHeader, in.Fh = w.InHeader, w.Fh
				succeeds(t, fs.SetLk(nil, &in))
			}
			h := fs.m.open.get(w.Fh)
			if got := h.file.maps.noteWriteBack(h, namespace.Range{Start: page, End: 2 * page}); got != tt.want {
				t.Errorf("%s: the file is shared memory: %v", name, got)
			}
		}
	})
}
