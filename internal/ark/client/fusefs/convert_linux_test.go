package fusefs

import (
	"context"
	"fmt"
	"io/fs"
	"math"
	"os"
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/metadata/namespace"
)

func TestParseThread(t *testing.T) {
	status := func(thread, shared, blocked uint64) string {
		return fmt.Sprintf("Name:\tcp\nSigQ:\t1/15\nSigPnd:\t%016x\nShdPnd:\t%016x\nSigBlk:\t%016x\nSigIgn:\t%016x\n", thread, shared, blocked, 0xff)
	}
	const running, exiting = "7 (cp) S 1 7 7 0 -1 4194304 9", "7 (cp) D 1 7 7 0 -1 4195340 9"
	const sigint, sigkill, sigterm = 0x2, 0x100, 0x4000
	for name, tt := range map[string]struct {
		status, stat string
		want         thread
	}{
		"no signal":          {status(0, 0, 0), running, thread{}},
		"of both kinds":      {status(sigint, sigterm, 0), running, thread{pending: sigint | sigterm}},
		"one is blocked":     {status(sigint, sigterm, sigterm), running, thread{pending: sigint}},
		"killed":             {status(sigkill, 0, 0), running, thread{pending: sigkill, killed: true}},
		"closing its files":  {status(0, 0, 0), exiting, thread{killed: true, exiting: true}},
		"a name with fields": {status(0, 0, 0), "7 (a) 1 1 1 1 1 1 1024 ) S 1 7 7 0 -1 4194304 9", thread{}},
		"empty files":        {},
	} {
		if got := parseThread(tt.status, tt.stat); got != tt.want {
			t.Errorf("%s: %+v, want %+v", name, got, tt.want)
		}
	}
	if self, known := threadOf(uint32(os.Getpid())); !known || self.killed {
		t.Errorf("this process: %+v, %v", self, known)
	}
	if _, known := threadOf(0); known {
		t.Error("a caller in another PID namespace is known")
	}
}

func TestHarmlessSignals(t *testing.T) {
	for s, want := range map[syscall.Signal]bool{
		syscall.SIGURG: true, syscall.SIGCHLD: true, 32: true, 64: true,
		syscall.SIGINT: false, syscall.SIGTERM: false, syscall.SIGHUP: false, syscall.SIGALRM: false, syscall.SIGSYS: false,
	} {
		if got := harmless&bit(s) != 0; got != want {
			t.Errorf("signal %d is harmless: %v", s, got)
		}
	}
}

func TestErrnoOf(t *testing.T) {
	for err, want := range map[error]syscall.Errno{
		syscall.ENOTEMPTY:        syscall.ENOTEMPTY, // although it matches fs.ErrExist
		client.ErrStale:          syscall.ESTALE,    // although it matches fs.ErrNotExist
		client.ErrRemoved:        syscall.ESTALE,
		client.ErrNoSpace:        syscall.ENOSPC,
		client.ErrLocked:         syscall.EAGAIN,
		client.ErrNoAttribute:    syscall.ENODATA,
		client.ErrMissing:        syscall.EIO,
		client.ErrSession:        syscall.EIO,
		context.DeadlineExceeded: syscall.EIO,
		fs.ErrNotExist:           syscall.ENOENT,
		fs.ErrExist:              syscall.EEXIST,
		namespace.Invalid:        syscall.EINVAL,
		namespace.TooLong:        syscall.ENAMETOOLONG,
		namespace.TooLarge:       syscall.EFBIG,

		fmt.Errorf("chunk 1: %w", client.ErrNoSpace):            syscall.ENOSPC,
		fmt.Errorf("dial: %w", syscall.ECONNREFUSED):            syscall.EIO,
		fmt.Errorf("%w: %w", client.ErrUnknown, fs.ErrNotExist): syscall.EIO,
	} {
		if got := client.Errno(err); got != want {
			t.Errorf("%v: %v, want %v", err, got, want)
		}
	}
}

func TestLockOf(t *testing.T) {
	const last = math.MaxInt64
	for in, want := range map[fuse.LkIn]namespace.Lock{
		{Owner: 5, Lk: fuse.FileLock{Start: 3, End: 3, Typ: syscall.F_RDLCK, Pid: 6}}: {Owner: 5, PID: 6, Start: 3, End: 4, Mode: namespace.Shared},
		{LkFlags: fuse.LK_FLOCK, Lk: fuse.FileLock{End: last, Typ: syscall.F_WRLCK}}:  {Flock: true, End: last, Mode: namespace.Exclusive},
		{Lk: fuse.FileLock{Start: last, End: last, Typ: syscall.F_UNLCK}}:             {Start: last - 1, End: last},
	} {
		if got := lockOf(&in); got != want || !got.Valid() {
			t.Errorf("%+v: %+v, want %+v", in.Lk, got, want)
		}
	}
}

func TestFill(t *testing.T) {
	fill := func(a namespace.Attr) (out fuse.Attr) {
		(&mount{}).fill(&a, &out)
		return out
	}
	file := namespace.Attr{ID: 9, Mode: 0o4640, Nlink: 2, UID: 3, GID: 4, Length: 1<<20 + 1, Holes: 1 << 20, Modified: 1500, ModifiedNs: 7, Changed: 2001}
	want := fuse.Attr{
		Ino: 9, Mode: syscall.S_IFREG | 0o4640, Nlink: 2, Owner: fuse.Owner{Uid: 3, Gid: 4}, Size: 1<<20 + 1, Blocks: 8, Blksize: ioBytes,
		Mtime: 1, Mtimensec: 500_000_007, Atime: 1, Atimensec: 500_000_007, Ctime: 2, Ctimensec: 1_000_000,
	}
	if got := fill(file); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	if got := fill(namespace.Attr{HasAccessed: true, Accessed: -1, AccessedNs: 5}); int64(got.Atime) != -1 || got.Atimensec != 999_000_005 {
		t.Errorf("before 1970: %+v", got)
	}
	if got := fill(namespace.Attr{ID: namespace.Root, Kind: namespace.Dir, Subdirs: 3}); got.Nlink != 5 || got.Uid != 0 || got.Gid != 0 || !got.IsDir() {
		t.Errorf("the root: %+v", got)
	}
	if got := fill(namespace.Attr{ID: 9, Kind: namespace.Dir}); got.Nlink != 0 {
		t.Errorf("a removed directory: %+v", got)
	}
	if got := fill(namespace.Attr{Kind: namespace.Link, Target: "abc"}); got.Size != 3 || !got.IsSymlink() {
		t.Errorf("a link: %+v", got)
	}
	if got := fill(namespace.Attr{Kind: namespace.BlockDevice, Major: 0xabc, Minor: 0xdef12}); uint64(got.Rdev) != unix.Mkdev(0xabc, 0xdef12) || !got.IsBlock() {
		t.Errorf("a device: %+v", got)
	}
}

func TestUpdateOf(t *testing.T) {
	in := &fuse.SetAttrIn{}
	in.Valid, in.Mode, in.Mtime, in.Mtimensec = fuse.FATTR_SIZE, syscall.S_IFREG|0o600, math.MaxUint64, 999_000_005
	if u := updateOf(in); u != nil {
		t.Errorf("a truncation sets %+v", u)
	}
	in.Valid = fuse.FATTR_MODE | fuse.FATTR_GID | fuse.FATTR_MTIME
	a := namespace.Attr{UID: 3, GID: 4}
	if updateOf(in).Apply(&a); a != (namespace.Attr{Mode: 0o600, UID: 3, Modified: -1, ModifiedNs: 5}) {
		t.Errorf("%+v", a)
	}
}
