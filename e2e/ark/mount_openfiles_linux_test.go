package ark

import (
	"errors"
	"io"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"gopherwood/internal/platform/test/poll"
)

// openFileBytes is the length of a file before its change.
const openFileBytes = 64 * pageBytes

// TestMountOpenFiles keeps files open while another host changes them. Each way to read gets files of its own, so that
// none refreshes the caches for another.
func TestMountOpenFiles(t *testing.T) {
	needFUSE(t)
	f := startAlone(t)
	writer, m := f.mount(), f.mount()
	before := pattern(1, openFileBytes)
	eventually := map[string]func() error{}
	for _, access := range []struct {
		name   string
		flag   int
		reader func(*fleet, *os.File) contentReader
	}{
		{"read", os.O_RDONLY, readerByPread}, {"map", os.O_RDONLY, readerByMap},
		{"sendfile", os.O_RDONLY, readerBySendfile}, {"O_APPEND", os.O_RDWR | os.O_APPEND, readerByPread},
		{"O_DIRECT", os.O_RDONLY | unix.O_DIRECT, readerByPread},
	} {
		for how, change := range remoteChanges {
			name := access.name + " after " + how
			f.must(os.WriteFile(writer.path(name), before, 0o644))
			read := access.reader(f, f.open(m.path(name), access.flag))
			f.must(read.expect(before))
			file := f.open(writer.path(name), os.O_WRONLY)
			f.must(change(file), file.Close())
			want, err := os.ReadFile(writer.path(name))
			f.must(err)
			if access.flag&unix.O_DIRECT == 0 {
				eventually[name] = func() error { return read.expect(want) }
			} else if err := read.expect(want); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	for name, check := range eventually {
		t.Run(name, func(t *testing.T) {
			poll.Options{Timeout: visibleLimit, Interval: lookEvery}.NoError(t, "the change is visible", check)
		})
	}
}

// TestMountLengthUnderLock has another host shorten and extend a file between locks. The accesses are those before
// which the kernel fetches no length, after a write that makes it ignore the replies to its read-ahead.
func TestMountLengthUnderLock(t *testing.T) {
	needFUSE(t)
	f := startAlone(t)
	writer, m := f.mount(), f.mount()
	f.must(os.WriteFile(writer.path("table"), nil, 0o644))
	there, here := f.open(writer.path("table"), os.O_RDWR), f.open(m.path("table"), os.O_RDWR)
	read, mapped := readerBySendfile(f, here), f.mapShared(here, openFileBytes, readWrite)
	for round := range 30 {
		want := pattern(uint64(round+1), []int{openFileBytes, 5000, 4*pageBytes + 1}[round%3])
		_, err := there.WriteAt(want, 0)
		f.must(err, there.Truncate(int64(len(want))), there.Sync(), flock(here, unix.LOCK_EX))
		last := len(want) - 1
		_, err = here.WriteAt(want[last:], int64(last))
		f.must(err, read.expect(want))
		want[last]++
		mapped[last]++
		f.must(flock(here, unix.LOCK_UN))
		f.expect(writer.path("table"), want)
	}
}

var remoteChanges = map[string]func(*os.File) error{
	"overwrite": func(file *os.File) error { return writeNewPages(file, 0) },
	"growth":    func(file *os.File) error { return writeNewPages(file, openFileBytes) },
	"shrinking": func(file *os.File) error { return file.Truncate(openFileBytes / 2) },
	"overwrite with the old time": func(file *os.File) error {
		info, err := file.Stat()
		if err != nil {
			return err
		}
		return errors.Join(writeNewPages(file, 0), file.Sync(), os.Chtimes(file.Name(), info.ModTime(), info.ModTime()))
	},
}

func writeNewPages(file *os.File, offset int64) error {
	_, err := file.WriteAt(pattern(2, openFileBytes/2), offset)
	return err
}

// contentReader returns all of an open file. It never calls stat(2), which would refresh the kernel's length.
type contentReader func() ([]byte, error)

func (read contentReader) expect(want []byte) error {
	got, err := read()
	if err != nil {
		return err
	}
	return sameBytes(got, want)
}

func readerByPread(_ *fleet, file *os.File) contentReader {
	return func() ([]byte, error) {
		data := make([]byte, 2*openFileBytes)
		n, err := file.ReadAt(data, 0)
		if err == io.EOF {
			err = nil
		}
		return data[:n], err
	}
}

// readerByMap lets the kernel copy from the map, so that a page beyond the end is an error and not a SIGBUS.
func readerByMap(f *fleet, file *os.File) contentReader {
	mapped := f.mapShared(file, 2*openFileBytes, unix.PROT_READ)
	return readerByCopy(f, func(to int, offset int64) (int, error) {
		n, err := unix.Write(to, mapped[offset:offset+pageBytes])
		if err == unix.EFAULT {
			return 0, nil
		}
		return n, err
	})
}

func readerBySendfile(f *fleet, file *os.File) contentReader {
	return readerByCopy(f, func(to int, offset int64) (int, error) {
		return unix.Sendfile(to, int(file.Fd()), &offset, pageBytes)
	})
}

// readerByCopy has copyPage write one page after the other into a pipe, until it returns 0.
func readerByCopy(f *fleet, copyPage func(to int, offset int64) (int, error)) contentReader {
	out, in, err := os.Pipe()
	f.must(err)
	f.Cleanup(func() { f.must(in.Close(), out.Close()) })
	return func() (data []byte, err error) {
		for {
			n, err := copyPage(int(in.Fd()), int64(len(data)))
			if n <= 0 {
				return data, err
			}
			page := make([]byte, n)
			if _, err := io.ReadFull(out, page); err != nil {
				return nil, err
			}
			data = append(data, page...)
		}
	}
}

// mapShared maps a file until the test ends.
func (f *fleet) mapShared(file *os.File, length, protection int) []byte {
	f.Helper()
	mapped, err := unix.Mmap(int(file.Fd()), 0, length, protection, unix.MAP_SHARED)
	f.must(err)
	f.Cleanup(func() { _ = unix.Munmap(mapped) }) // tests that care have unmapped it
	return mapped
}
