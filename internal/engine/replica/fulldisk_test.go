package replica

import (
	"syscall"
	"testing"

	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// On a copy-on-write file system, a write into a segment or the watermark needs new space too.
func TestFullCopyOnWriteDiskPausesWrites(t *testing.T) {
	for name, buffered := range map[string]bool{"direct": false, "buffered": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fsys := vfstest.WithErrors(vfs.OS())
			s := startOn(t, fsys, Config{BufferedLog: buffered})
			s.add(2)
			fsys.Add(&vfstest.Rule{Ops: vfstest.OpWrite, Path: "watermark", Last: -1, Err: syscall.ENOSPC})
			s.add(3)
			writes := fsys.Count(vfstest.OpWrite)
			fsys.Add(&vfstest.Rule{Ops: vfstest.OpWrite, Last: -1, Err: syscall.ENOSPC})
			done := make(chan error, 1)
			go func() {
				_, err := s.r.Do(within(t), number(2))
				done <- err
			}()
			poll.Until(t, "writes are blocked, and are tried again", func() bool {
				return s.r.Err() != nil || s.r.Status().DiskFull && fsys.Count(vfstest.OpWrite) > writes+5
			})
			if total, _ := s.sm.get(); total != 5 {
				t.Errorf("the sum is %d while the disk is full", total)
			}
			fsys.Clear()
			if err := <-done; err != nil || s.r.Status().DiskFull {
				t.Fatalf("writes do not resume: %v", err)
			}
			if err := s.r.Close(); err != nil {
				t.Fatal(err)
			}
			s.start()
			s.wantSum(7, 3)
		})
	}
}
