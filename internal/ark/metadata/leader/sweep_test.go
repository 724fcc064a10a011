package leader_test

import (
	"fmt"
	"testing"
	"time"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/metadata/masters/masterstest"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs/vfstest"
)

// TestSweeper uses FIFOs, which are collected like files but need no storage server.
func TestSweeper(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		m, err := masterstest.StartOn(vfstest.NewMem(1))
		must(t, err)
		defer m.Close()
		var session, seq uint64
		do := func(c wire.Command) *wire.Result {
			t.Helper()
			seq++
			c.Session, c.Seq = session, seq
			result, err := m.Replica().Do(t.Context(), codec.Append(nil, &c))
			must(t, err)
			d := result.(*wire.Result)
			if d.Error != 0 || d.Text != "" || d.NoSession {
				t.Fatalf("%+v: %+v", c, d)
			}
			return d
		}
		left := func(after time.Duration, want int) {
			t.Helper()
			for range after / time.Second {
				time.Sleep(time.Second)
				do(wire.Command{Op: wire.OpKeepAlive})
			}
			v := m.State().Read()
			defer v.Release()
			if got := v.Names().Len() - 1; got != want {
				t.Errorf("%d inodes are left, want %d", got, want)
			}
		}
		session = do(wire.Command{Op: wire.OpOpenSession}).Session
		do(wire.Command{Op: wire.OpMkdir, Path: "/older/a/b", All: true})
		for i := range leader.SweepDirs + 1 {
			do(wire.Command{Op: wire.OpMkdir, Path: fmt.Sprint("/top/", i, "/sub"), All: true})
		}
		do(wire.Command{Op: wire.OpRename, Path: "/older", To: "/top/0/sub/older"}) // it has a lower number than its parent
		for _, path := range []string{"/top/0/sub/older/a/b/first", "/second"} {
			do(wire.Command{Op: wire.OpMknod, Path: path, Node: &wire.Node{Kind: namespace.FIFO}})
		}
		const margin = leader.KeepRemoved / 6
		do(wire.Command{Op: wire.OpRemove, Path: "/top", All: true})
		left(margin, 2)
		left(2*margin, 2)
		do(wire.Command{Op: wire.OpRemove, Path: "/second"})
		left(3*margin-time.Second, 2)
		left(margin+time.Second, 1)
		left(2*margin-time.Second, 1)
		left(margin+time.Second, 0)
	})
}
