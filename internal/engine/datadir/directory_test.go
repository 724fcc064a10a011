package datadir

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"syscall"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// inMemory is server 1's directory, one of three.
func inMemory(fsys vfs.FS) *Dir {
	return New(Config{FS: fsys, Path: "data", Server: 1})
}

// begin starts a server with a directory, which may have been used before.
func begin(d *Dir) error {
	if err := d.Lock("test"); err != nil {
		return err
	}
	if err := d.Identify(3); err != nil {
		return err
	}
	return d.Open()
}

// The power may go at any moment while a server founds or joins an ensemble: the next start finds the server in it, or
// goes on as if it had never tried.
func TestDirectoryPowerLoss(t *testing.T) {
	t.Parallel()
	enter := map[string]func(*Dir) error{
		"found": func(d *Dir) error {
			return d.Bootstrap([]member.ID{d.ID.RaftID, member.MakeID(2, 7), member.MakeID(3, 7)})
		},
		"join": func(d *Dir) error { return d.Join(7) },
	}
	for name, enter := range enter {
		t.Run(name, func(t *testing.T) {
			outcomes := map[bool]int{}
			for steps := int64(0); ; steps++ {
				disk := vfstest.NewMem(uint64(steps))
				d := inMemory(disk)
				if err := begin(d); err != nil {
					t.Fatal(err)
				}
				disk.CutPower(steps)
				err := enter(d)
				if err != nil && !errors.Is(err, vfstest.ErrPowerOff) {
					t.Fatalf("after %d steps: %v", steps, err)
				}
				again := inMemory(disk.Crash(nil))
				if err := begin(again); err != nil {
					t.Fatalf("start after a power loss after %d steps: %v", steps, err)
				}
				in := again.ID.Formed()
				outcomes[in]++
				switch {
				case in != (again.Log != nil):
					t.Fatalf("after %d steps: in an ensemble %v, has a log %v", steps, in, again.Log != nil)
				case in && name == "found" && (again.ID.RaftID != d.ID.RaftID || again.Log.Empty()):
					t.Fatalf("after %d steps: a founder, but its log is empty, or it is another incarnation", steps)
				case in && name == "join" && again.ID.RaftID == d.ID.RaftID:
					t.Fatalf("after %d steps: goes on with an empty log under its old id", steps)
				case !in && err == nil:
					t.Fatalf("it was in the ensemble, and is not after the power loss")
				case !in:
					if err := enter(again); err != nil {
						t.Fatalf("a second try after %d steps: %v", steps, err)
					}
				}
				if err := again.CloseLog(); err != nil {
					t.Fatal(err)
				}
				if err == nil {
					break
				}
			}
			if outcomes[true] == 0 || outcomes[false] == 0 {
				t.Errorf("outcomes %v, want some of both", outcomes)
			}
		})
	}
}

func TestTornTailIsLogged(t *testing.T) {
	disk := vfstest.WithErrors(vfstest.NewMem(1))
	d, log := bootstrapped(t, disk), &strings.Builder{}
	d.Logger = slog.New(slog.NewTextHandler(log, nil))
	if err := d.openLog(); err != nil || log.Len() > 0 {
		t.Fatalf("after a crash between writes: %v, %s", err, log)
	}
	last, _ := d.Log.LastIndex()
	entry := &pb.Entry{Index: new(last + 1), Term: new(uint64(9)), Data: bytes.Repeat([]byte("x"), 16<<10)}
	disk.Add(&vfstest.Rule{Ops: vfstest.OpWrite, Err: syscall.EIO, Written: 4096})
	if d.Log.Writer().Write([]*raftlog.Record{{Entries: []*pb.Entry{entry}}}) == nil {
		t.Fatal("the write was not torn")
	}
	if err := d.openLog(); err != nil || !strings.Contains(log.String(), "incomplete tail") {
		t.Errorf("after a torn write: %v, %q", err, log)
	}
}
