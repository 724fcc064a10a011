package ark

import (
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// TestMountStat checks the attributes by which tar, rsync and cp decide what to copy.
func TestMountStat(t *testing.T) {
	needFUSE(t)
	f := startAlone(t)
	a, b := f.mount(), f.mount()
	t.Run("TimesAfterClose", func(t *testing.T) { timesAfterClose(f.in(t), a, b) })
	t.Run("BlocksOfMappedFile", func(t *testing.T) { blocksOfMappedFile(f.in(t), a) })
}

// timesAfterClose compares the times that stat shows right after a close with those that the servers end up with.
func timesAfterClose(f *fleet, a, b *mount) {
	times := func(path string, flags int) [2]unix.StatxTimestamp {
		var st unix.Statx_t
		f.must(unix.Statx(unix.AT_FDCWD, path, flags, unix.STATX_BASIC_STATS, &st))
		return [2]unix.StatxTimestamp{st.Mtime, st.Ctime}
	}
	for _, length := range []int{100, 100_000, chunkBytes + 1} {
		name := fmt.Sprint("times", length)
		for _, flag := range []int{os.O_CREATE, 0, os.O_APPEND, os.O_TRUNC} {
			file := f.open(a.path(name), os.O_WRONLY|flag)
			_, err := file.Write(pattern(1, length))
			f.must(err, statAll(file.Name()), file.Close()) // the kernel has attributes from before the close
			closed := times(a.path(name), 0)
			again := f.open(a.path(name), os.O_RDONLY)
			f.must(again.Sync(), again.Close())
			for _, m := range []*mount{a, b} {
				f.must(f.open(m.path(name), os.O_RDONLY).Close())
				if final := times(m.path(name), unix.AT_STATX_FORCE_SYNC); final != closed {
					f.Errorf("%d bytes with flags %#o: the times were %v, and then %v", length, flag, closed, final)
				}
			}
		}
	}
}

// blocksOfMappedFile checks that data in a map count: tar --sparse does not read a file without blocks.
func blocksOfMappedFile(f *fleet, m *mount) {
	file := f.open(m.path("mapped"), os.O_RDWR|os.O_CREATE)
	f.must(file.Truncate(chunkBytes))
	mapped := f.mapShared(file, chunkBytes, readWrite)
	copy(mapped, "data")
	expectBlocks := func(when string) {
		var st unix.Stat_t
		f.must(unix.Stat(file.Name(), &st))
		if st.Blocks == 0 {
			f.Errorf("the file has no blocks %s", when)
		}
	}
	expectBlocks("while it is open")
	f.must(unix.Munmap(mapped), file.Close())
	expectBlocks("after it is closed")
}
