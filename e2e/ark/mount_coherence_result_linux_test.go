package ark

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// callResult is what a call has shown. Fields that it does not show, or that may be out of date, are zero.
type callResult struct {
	errno unix.Errno
	other string // an error without a number
	inode uint64
	mtime int64 // of a regular file that has just been opened or locked, in nanoseconds
	// mayLag means that the attributes may be from any recent state: those of stat, for anything but a directory.
	mayLag bool
	shownAttributes
	data string // of a file; the target of a symbolic link; or a directory's names, each with its type
}

// shownAttributes are the attributes that must be the same on both sides.
type shownAttributes struct {
	format uint32 // the bits of S_IFMT
	mode   uint32 // the other bits
	owner  uint32
	links  uint64 // not of a directory
	size   int64  // of a regular file
}

func resultOf(r callResult, err error) callResult {
	var errno unix.Errno
	switch {
	case err == nil:
		return r
	case errors.As(err, &errno):
		return callResult{errno: errno}
	}
	return callResult{other: err.Error()}
}

func (r callResult) failed() bool { return r.errno != 0 || r.other != "" }

func (r callResult) String() string {
	switch {
	case r.errno != 0:
		return unix.ErrnoName(r.errno)
	case r.other != "":
		return r.other
	case r.format == 0:
		return "success"
	}
	text := fmt.Sprintf("#%d", r.inode)
	if r.mode != 0 {
		text += fmt.Sprintf(" (mode %o, owner %d, %d links)", r.mode, r.owner, r.links)
	}
	switch r.format {
	case unix.S_IFDIR:
		return fmt.Sprintf("directory %s %q", text, r.data)
	case unix.S_IFLNK:
		return fmt.Sprintf("symbolic link %s %q", text, r.data)
	}
	return fmt.Sprintf("file %s of %d bytes", text, r.size)
}

// differs compares everything but the time. Both results have inodes of the model.
func (r callResult) differs(want callResult) error {
	r.mtime = want.mtime
	if r == want {
		return nil
	}
	err := fmt.Errorf("got %v, want %v", r, want)
	if r.format == unix.S_IFREG && want.format == unix.S_IFREG {
		return errors.Join(err, sameBytes([]byte(r.data), []byte(want.data)))
	}
	return err
}

// statResult returns the attributes of stat by path.
func statResult(dir int, path string, flags int) (callResult, error) {
	var st unix.Stat_t
	if err := unix.Fstatat(dir, path, &st, flags); err != nil {
		return callResult{}, err
	}
	r := callResult{inode: st.Ino}
	r.format, r.mode, r.owner = st.Mode&unix.S_IFMT, st.Mode&^unix.S_IFMT, st.Uid
	if r.format != unix.S_IFDIR {
		r.links, r.mayLag = uint64(st.Nlink), true
	}
	if r.format == unix.S_IFREG {
		r.size, r.mtime = st.Size, st.Mtim.Nano()
	}
	return r, nil
}

// fstatResult returns the attributes that are current after open or a lock.
func fstatResult(file *os.File) (callResult, error) {
	r, err := statResult(int(file.Fd()), "", unix.AT_EMPTY_PATH)
	shown := shownAttributes{format: r.format, size: r.size}
	return callResult{inode: r.inode, mtime: r.mtime, shownAttributes: shown}, err
}

// contentResult reads a file to its end, or lists a directory. It calls fstat last, because that may refresh a cache.
func contentResult(file *os.File) (callResult, error) {
	data, err := readToEnd(file)
	if errors.Is(err, unix.EISDIR) {
		data, err = readNames(file)
	}
	if err != nil {
		return callResult{}, err
	}
	r, err := fstatResult(file)
	r.data = data
	return r, err
}

// openResult opens a path, and returns its content.
func openResult(dir int, path string, flags int) (callResult, error) {
	file, err := openAt(dir, path, flags)
	if err != nil {
		return callResult{}, err
	}
	r, err := contentResult(file)
	return r, errors.Join(err, file.Close())
}

func openAt(dir int, path string, flags int) (*os.File, error) {
	fd, err := unix.Openat(dir, path, flags|unix.O_CLOEXEC, 0o644)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), path), nil
}

func readToEnd(file *os.File) (string, error) {
	var data strings.Builder
	_, err := io.Copy(&data, io.NewSectionReader(file, 0, math.MaxInt64))
	return data.String(), err
}

// readNames returns the entries of a directory in the form of listedName, sorted and separated by spaces.
func readNames(dir *os.File) (string, error) {
	entries, err := dir.ReadDir(-1)
	var names []string
	for _, e := range entries {
		format := map[os.FileMode]uint32{os.ModeDir: unix.S_IFDIR, os.ModeSymlink: unix.S_IFLNK}[e.Type()]
		names = append(names, listedName(e.Name(), format))
	}
	slices.Sort(names)
	return strings.Join(names, " "), err
}

// listedName marks the type of an entry as ls -F does.
func listedName(name string, format uint32) string {
	return name + map[uint32]string{unix.S_IFDIR: "/", unix.S_IFLNK: "@"}[format]
}

func readlinkResult(dir int, path string) (callResult, error) {
	target := make([]byte, unix.NAME_MAX)
	n, err := unix.Readlinkat(dir, path, target)
	if err != nil {
		return callResult{}, err
	}
	r, err := statResult(dir, path, unix.AT_SYMLINK_NOFOLLOW)
	r.data = string(target[:n])
	return r, err
}
