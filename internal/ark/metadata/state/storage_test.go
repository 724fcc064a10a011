package state

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
	public "gopherwood/replica"
)

const dataDir = "/metadata"

func inMemory(fsys vfs.FS) database.Config {
	return database.Config{FS: fsys, Dir: dataDir + "/" + database.DirName, Logger: slog.New(slog.DiscardHandler)}
}

// newState returns an empty state, which is closed when the test ends.
func newState(t *testing.T) *State { return openState(t, inMemory(vfstest.NewMem(1))) }

func openState(t *testing.T, cfg database.Config) *State {
	t.Helper()
	s := New(Config{Database: cfg})
	t.Cleanup(func() { must(t, s.Close()) })
	_, err := s.Open()
	must(t, err)
	return s
}

// partBytes returns the size of the namespace in a snapshot of an old format.
func partBytes(t *testing.T, s *State) int64 {
	out := &codec.Writer{W: new(bytes.Buffer)}
	must(t, writeParts(s.names, func(v any) { must(t, out.Write(v)) }))
	return out.N
}

// memoryDisk implements replicatest.Disk.
type memoryDisk struct {
	mem   *vfstest.Mem
	state *State
}

func (d *memoryDisk) Machine() (public.StateMachine, error) {
	d.state = New(Config{Database: inMemory(d.mem)})
	return publicState{d.state}, nil
}

func (d *memoryDisk) LosePower(r *rand.Rand) error {
	d.mem = d.mem.Crash(r)
	if len(d.state.storage.turn) > 0 { // within a batch
		d.state.EndBatch()
	}
	return d.state.Close()
}

// TestFormat7 continues from a snapshot of format 4, and has records in every table.
func TestFormat7(t *testing.T) {
	h := newPOSIX(t).fork(0)
	var b strings.Builder
	var session, seq uint64
	do := func(c wire.Command) *wire.Result {
		t.Helper()
		if c.Level, c.Session = levelDatabase, session; session != 0 {
			seq++
			c.Seq = seq
		}
		d := h.apply(&c)
		if d.Error != 0 || d.Text != "" || d.NoSession {
			t.Fatalf("command %d: %+v", c.Op, d)
		}
		fmt.Fprintf(&b, "%x\n", codec.Append(nil, &c))
		return d
	}
	do(wire.Command{Op: wire.OpUpgrade, ID: 77})
	session = do(wire.Command{Op: wire.OpOpenSession}).Session
	f := do(wire.Command{Op: wire.OpCreateAt, Dir: namespace.Root, Name: "f", Node: &wire.Node{}, Flags: wire.Opens}).Files[0].ID
	do(wire.Command{Op: wire.OpCreateAt, Dir: namespace.Root, Name: "l", Node: &wire.Node{Kind: namespace.Link, Target: "f"}})
	do(wire.Command{Op: wire.OpSync, Inode: f, Length: 50, Written: []namespace.Range{{End: 10}, {Start: 20, End: 50}}, Flags: wire.Edited})
	do(wire.Command{Op: wire.OpTruncate, Inode: f, Length: 30})
	do(wire.Command{Op: wire.OpSetXattr, Inode: f, Name: "user.a"})
	do(lockAll(f))
	do(pin(f))
	codectest.Lines(t, "testdata/state-7", fmt.Sprintf("%s%x\n", &b, snapshotOfLevel(t, h.State)))

	s, _ := stored(t, 7)
	if a, err := s.names.Resolve(namespace.Root, "/l"); err != nil || a != h.stat(f) ||
		s.written().File(f).WrittenEnd(namespace.Range{End: 50}) != 30 {
		t.Errorf("%+v, %v", a, err)
	}
}

// TestFailedDatabaseIsNotALaterVersion: the operator is to check the disk, not to upgrade the server.
func TestFailedDatabaseIsNotALaterVersion(t *testing.T) {
	h := newHistory(t)
	h.storage.db.Fail(syscall.EIO)
	d := h.do(&wire.Command{Op: wire.OpOpenSession})
	if err := h.Err(); d.Session != 0 || !errors.Is(err, syscall.EIO) || strings.Contains(err.Error(), "later version") {
		t.Errorf("%+v, %v", d, err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
