package ark_test

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"reflect"
	"slices"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/test/poll"
)

const (
	smallBytes = int64(len("/live/sub/small"))
	chunked    = largeBytes + smallBytes // what /live has in chunks
	liveBytes  = chunked + inlineBytes
)

// awaitSpace waits until the disk has so many bytes in chunks, and so many bytes are shared.
func (l *liveTree) awaitSpace(stored, shared int64) {
	l.Helper()
	poll.NoError(l, "the space is as expected", func() error {
		s, err := l.c.Status(l.ctx)
		if err != nil {
			return err
		}
		got := s.Servers[0].Disks[0].StoredBytes
		return poll.Expect(got == stored && s.SharedBytes == shared && s.Removed == 0,
			"%d bytes stored, want %d; %d shared, want %d; %d removed", got, stored, s.SharedBytes, shared, s.Removed)
	})
}

func (l *liveTree) emptyTrash() {
	l.Helper()
	_, _, err := l.c.Trash().Empty(l.ctx, ark.TrashFilter{Path: "/"})
	l.must(err)
}

func TestFirstWriteKeepsInodeLinksAndLocks(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		before, want := *l.inode("/live/large"), l.snapshot("/s")
		other := l.patientClient()
		holder, rival := l.open(l.c, "/live/large", os.O_RDWR), l.open(other, "/live/sub/twin", os.O_RDWR)
		l.must(holder.TryLock(l.ctx, ark.Lock{}))
		l.awaitSpace(chunked, liveBytes)
		l.must(second(holder.WriteAt([]byte("first"), smallChunk)))
		l.must(holder.Sync())
		l.fails(rival.TryLock(l.ctx, ark.Lock{}), ark.ErrLocked)
		l.must(holder.Close())

		// The rival has opened the file while it was shared, and must not copy the old data again.
		l.must(second(rival.WriteAt([]byte("second"), 0)))
		l.must(rival.Close())
		l.has(other, "/live/sub/twin", patched(patched(some(1, largeBytes), smallChunk, "first"), 0, "second"))
		if after := *l.inode("/live/large"); after != before {
			l.Errorf("the inode was %+v, and is %+v", before, after)
		}
		if a, b := l.inode("/s/large"), l.inode("/s/sub/twin"); *a != *b || a.Number == before.Number {
			l.Errorf("the snapshot's links are %+v and %+v", a, b)
		}
		l.shows("/s", want)
		l.awaitSpace(chunked+largeBytes, liveBytes-largeBytes)
	})
}

func TestReaderFollowsAFileThatGetsItsOwnData(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		reader := l.open(l.patientClient(), "/live/large", os.O_RDONLY)
		l.snapshot("/s")
		l.patch("/live/large", 0, "new")
		l.must(l.c.Snapshots().Delete(l.ctx, "/s"))
		l.awaitSpace(chunked, 0)
		got, err := io.ReadAll(reader)
		if err != nil || !bytes.Equal(got, patched(some(1, largeBytes), 0, "new")) {
			l.Errorf("%d bytes, %v", len(got), err)
		}
		l.must(reader.Close())
	})
}

func TestOpenFileOutlivesItsSnapshot(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		l.snapshot("/s")
		reader := l.open(l.patientClient(), "/s/large", os.O_RDONLY)
		l.must(l.c.RemoveAll(l.ctx, "/live"))
		l.emptyTrash()
		l.must(l.c.Snapshots().Delete(l.ctx, "/s"))
		time.Sleep(3 * keepRemoved)
		if got, err := io.ReadAll(reader); err != nil || !bytes.Equal(got, some(1, largeBytes)) {
			l.Errorf("%d bytes, %v", len(got), err)
		}
		l.must(reader.Close())
		l.awaitSpace(0, 0)
	})
}

func TestFirstWriteKeepsHoles(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		const middle, size = 100 * smallChunk, 300 * smallChunk
		l.patch("/live/empty", middle, "middle")
		l.must(l.c.Truncate(l.ctx, "/live/empty", size))
		l.snapshot("/s")
		l.patch("/live/empty", 0, "start")
		old := patched(make([]byte, size), middle, "middle")
		l.has(l.c, "/s/empty", old)
		l.has(l.c, "/live/empty", patched(old, 0, "start"))
		for name, want := range map[string]int{"/s/empty": 1, "/live/empty": 2} {
			f := l.open(l.c, name, os.O_RDONLY)
			if s, err := f.Sparse(l.ctx); err != nil || s == nil || len(s.Extents) != want {
				l.Errorf("%s: %+v, %v", name, s, err)
			}
			l.must(f.Close())
		}
		l.awaitSpace(chunked+int64(len("middle"+"middle"+"start")), liveBytes)
	})
}

func TestEmptyingASharedFileCopiesNothing(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		want, tp := l.snapshot("/s"), &tap{}
		l.must(l.c.Snapshots().Clone(l.ctx, "/s", "/clone"))
		c := l.tapped(tp)
		l.must(c.Truncate(l.ctx, "/live/large", 0))
		l.must(l.open(c, "/clone/large", os.O_WRONLY|os.O_TRUNC).Close())
		l.must(l.open(c, "/clone/sub/small", os.O_RDWR).Close())
		l.must(c.WriteFile(l.ctx, "/live/sub/small", nil))
		if sent := tp.take(); total(sent[wire.KindWrite])+total(sent[wire.KindRead])+total(sent[wire.KindReads]) > 0 {
			l.Errorf("requests: %v", sent)
		}
		l.has(l.c, "/live/sub/twin", nil)
		l.must(l.c.Truncate(l.ctx, "/clone/large", 100))
		l.has(l.c, "/clone/large", make([]byte, 100))
		l.shows("/s", want)
	})
}

func TestSpaceIsFreedWithItsLastUser(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		l.awaitSpace(chunked, 0)
		want := l.snapshot("/s")
		l.must(l.c.Snapshots().Clone(l.ctx, "/s", "/clone"))
		l.awaitSpace(chunked, 2*liveBytes)

		l.must(l.c.RemoveAll(l.ctx, "/live"))
		l.must(l.c.Snapshots().Delete(l.ctx, "/s"))
		l.awaitSpace(chunked, liveBytes)
		_, err := l.c.Trash().Restore(l.ctx, under("/s"))
		l.fails(err, ark.ErrNotInTrash)
		l.restore(l.c, under("/live"))
		l.has(l.c, "/live/large", some(1, largeBytes))
		l.has(l.c, "/live/inline", some(2, inlineBytes))

		l.must(l.c.RemoveAll(l.ctx, "/live"))
		l.emptyTrash()
		l.awaitSpace(chunked, 0)
		l.shows("/clone", want)
		l.patch("/clone/large", 0, "new")
		l.awaitSpace(chunked, 0)
		l.must(l.c.RemoveAll(l.ctx, "/clone"))
		l.emptyTrash()
		l.awaitSpace(0, 0)
		l.awaitFiles(l.c, 1)
		if s, err := l.c.Status(l.ctx); err != nil || s.InlineBytes != 0 {
			l.Errorf("%+v, %v", s, err)
		}
	})
}

// What the trash has counts as free, unless a snapshot has the same data.
func TestSharedTrashIsNotFreeSpace(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		const size = 8 << 20
		l.must(l.c.WriteFile(l.ctx, "/live/huge", some(5, size)))
		l.snapshot("/s")
		l.awaitSpace(chunked+size, liveBytes+size)
		before, err := l.c.StatFS(l.ctx)
		l.must(err)
		l.must(l.c.Remove(l.ctx, "/live/huge"))
		time.Sleep(keepRemoved)
		if after, err := l.c.StatFS(l.ctx); err != nil || after.Free > before.Free+size/2 {
			l.Errorf("%d bytes were free, and now %d are: %v", before.Free, after.Free, err)
		}
	})
}

func TestSnapshotsCountInQuotas(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		const charged = liveBytes + largeBytes // each name of a file counts
		uses := func(bytes int64) {
			l.Helper()
			if all, err := l.c.Quotas().All(l.ctx); err != nil || len(all) != 1 || all[0].Bytes != bytes {
				l.Fatalf("%+v, %v; want one quota with %d bytes", all, err, bytes)
			}
		}
		l.must(l.c.Mkdir(l.ctx, "/team", 0o755))
		_, err := l.c.Quotas().Set(l.ctx, "/team", ark.Limits{Bytes: new(2*charged + 10)})
		l.must(err)
		l.snapshot("/team/s")
		uses(charged)
		l.must(l.c.Snapshots().Clone(l.ctx, "/team/s", "/team/clone"))
		l.patch("/team/clone/large", 0, "the copy needs no room")
		uses(2 * charged)
		_, err = l.c.Snapshots().Create(l.ctx, "/live", "/team/more")
		l.fails(err, ark.ErrQuota)
		l.fails(l.c.Snapshots().Clone(l.ctx, "/team/s", "/team/more"), ark.ErrQuota)
		l.lists(l.c, "/team", "clone", "s")
		l.must(l.c.Snapshots().Delete(l.ctx, "/team/s"))
		uses(charged)
		l.must(l.c.Truncate(l.ctx, "/team/clone/large", 0))
		uses(charged - 2*largeBytes)
	})
}

func TestCheckNamesEveryUserOfDamagedData(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		l.snapshot("/s")
		l.must(l.c.Snapshots().Clone(l.ctx, "/s", "/clone"))
		l.must(l.c.Snapshots().Clone(l.ctx, "/s", "/rewritten"))
		l.patch("/rewritten/sub/small", 0, "new")
		l.patch("/live/large", 0, "new")
		if r, err := l.c.Check(l.ctx, ark.CheckOptions{}); err != nil || r.AffectedFiles+r.OrphanedChunks > 0 {
			l.Fatalf("%+v, %v", r, err)
		}
		a, _ := l.ask(wire.Query{Path: "/s/sub/small", Shares: true})
		l.purge(a.DataID())
		r, err := l.c.Check(l.ctx, ark.CheckOptions{})
		l.must(err)
		var got []string
		for _, f := range r.Files {
			got = append(got, f.Problem+" "+f.Path)
		}
		slices.Sort(got)
		want := []string{"missing /clone/sub/small", "missing /live/sub/small", "missing /s/sub/small"}
		if !reflect.DeepEqual(got, want) || r.DamagedFiles != 3 {
			l.Errorf("%q, %+v", got, r.CheckSummary)
		}
		_, err = l.c.ReadFile(l.ctx, "/s/sub/small")
		l.fails(err, ark.ErrMissing)
		f := l.open(l.c, "/clone/sub/small", os.O_WRONLY)
		l.fails(second(f.WriteAt([]byte("x"), 0)), ark.ErrMissing) // zeros must not replace the data
		_ = f.Close()                                              // it may repeat that error
	})
}

func TestSnapshotsOfAnOrdinaryUser(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		const uid, gid = 54321, 54322
		user := l.clientOf(unixmode.User{UID: uid, GID: gid})
		create := func(name string) error {
			_, err := user.Snapshots().Create(l.ctx, "/live", name)
			return err
		}
		l.plant(l.c, "/locked/note")
		l.must(l.c.Mkdir(l.ctx, "/home", 0o755))
		l.must(l.c.Chown(l.ctx, "/home", uid, gid))
		l.must(l.c.Chmod(l.ctx, "/live/large", 0o755|fs.ModeSetuid|fs.ModeSetgid))
		l.fails(create("/locked/s"), fs.ErrPermission)
		closedAndOpen := map[string][2]fs.FileMode{"/live/sub/small": {0o600, 0o644}, "/live/sub": {0o711, 0o755}}
		for name, modes := range closedAndOpen {
			l.must(l.c.Chmod(l.ctx, name, modes[0]))
			l.fails(create("/home/s"), fs.ErrPermission)
			l.snapshot("/locked/s")
			l.fails(user.Snapshots().Clone(l.ctx, "/locked/s", "/home/clone"), fs.ErrPermission)
			l.fails(user.Snapshots().Delete(l.ctx, "/locked/s"), fs.ErrPermission)
			l.must(l.c.Snapshots().Delete(l.ctx, "/locked/s"))
			l.must(l.c.Chmod(l.ctx, name, modes[1]))
		}
		l.must(l.c.Mknod(l.ctx, "/live/device", ark.Node{Type: fs.ModeDevice | fs.ModeCharDevice, Major: 1, Minor: 3}))
		l.must(create("/home/s"))
		l.must(user.Snapshots().Clone(l.ctx, "/home/s", "/home/clone"))
		l.must(l.c.Snapshots().Clone(l.ctx, "/home/s", "/by-root"))
		for name, want := range map[string][2]uint32{
			"/home/s": {uid, 0}, "/home/s/large": {}, "/by-root/large": {},
			"/home/clone": {uid, 0}, "/home/clone/sub": {uid, 0}, "/home/clone/large": {uid, 0},
			"/home/clone/device": {},
		} {
			if n := l.inode(name); [2]uint32{n.UID, n.GID} != want {
				l.Errorf("%s belongs to %d:%d, want %v", name, n.UID, n.GID, want)
			}
		}
		for _, name := range []string{"/home/s/large", "/home/clone/large"} {
			if info, err := user.Stat(l.ctx, name); err != nil || info.Mode() != 0o755 {
				l.Errorf("%s, a copy of a setuid file: %v, %v", name, info, err)
			}
		}
		l.must(user.Truncate(l.ctx, "/home/clone/large", 10))
		l.must(user.Snapshots().Delete(l.ctx, "/home/s"))
	})
}

func TestSharedSmallFilesMoveToChunks(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		want := l.snapshot("/s")
		l.must(l.c.Snapshots().Clone(l.ctx, "/s", "/clone"))
		l.patch("/clone/inline", smallChunk, "beyond the metadata")
		_, err := l.c.Admin().MoveSmallFiles(l.ctx)
		l.must(err)
		l.shows("/s", want)
		l.shows("/live", want)
		l.has(l.c, "/clone/inline", patched(some(2, inlineBytes), smallChunk, "beyond the metadata"))
		if r, err := l.c.Check(l.ctx, ark.CheckOptions{}); err != nil || r.AffectedFiles+r.OrphanedChunks > 0 {
			l.Errorf("%+v, %v", r, err)
		}
	})
}
