package ark

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

// TestMountSharing checks what programs on two hosts see of each other.
func TestMountSharing(t *testing.T) {
	needFUSE(t)
	f, a, b := startMounted(t)
	for _, part := range []struct {
		name string
		run  func(f *fleet, a, b *mount)
	}{
		{"CloseToOpen", closeToOpen}, {"RemovedWhileOpen", removedWhileOpen}, {"Append", appendFromBoth},
		{"AppendAfterFcntl", appendAfterFcntl},
		{"Locks", locksExclude}, {"LockedCounter", lockedCounter}, {"SQLite", sqliteFromBoth},
		{"ReadOnly", readOnlyMount}, {"SIGTERM", sigtermFlushes},
	} {
		t.Run(part.name, func(t *testing.T) { part.run(f.in(t), a, b) })
	}
}

// closeToOpen never waits: what one mount has closed, the other has at its next open, whatever it has cached.
func closeToOpen(f *fleet, a, b *mount) {
	if _, err := os.Stat(b.path("shared")); !errors.Is(err, fs.ErrNotExist) {
		f.Fatalf("before the file is created: %v", err)
	}
	for i, n := range []int{100, 100, chunkBytes + 1, 5000, 0, 5000} {
		want := pattern(uint64(i+1), n)
		f.must(os.WriteFile(a.path("shared"), want, 0o644))
		f.expect(b.path("shared"), want)

		w := f.open(b.path("shared"), os.O_WRONLY)
		fill(want[n/2:], 2, 1, 0)
		_, err := w.WriteAt(want[n/2:], int64(n/2))
		f.must(err, w.Close())
		f.expect(a.path("shared"), want)

		want = pattern(uint64(i+100), n)
		f.must(os.WriteFile(a.path("shared.new"), want, 0o644), os.Rename(a.path("shared.new"), a.path("shared")))
		f.expect(b.path("shared"), want)
	}
	if _, err := os.OpenFile(b.path("shared"), os.O_CREATE|os.O_EXCL, 0o644); !errors.Is(err, fs.ErrExist) {
		f.Errorf("exclusive create of an existing file: %v", err)
	}
	f.must(os.Remove(a.path("shared")))
	if _, err := os.ReadFile(b.path("shared")); !errors.Is(err, fs.ErrNotExist) {
		f.Errorf("after the file was removed: %v", err)
	}
}

func removedWhileOpen(f *fleet, a, b *mount) {
	want := pattern(1, chunkBytes+1)
	f.must(os.WriteFile(a.path("removed"), want, 0o644), os.WriteFile(a.path("replaced"), want, 0o644))
	files := []*os.File{f.open(b.path("removed"), os.O_RDONLY), f.open(b.path("replaced"), os.O_RDONLY)}
	f.must(os.Remove(a.path("removed")), os.WriteFile(a.path("new"), nil, 0o644), os.Rename(a.path("new"), a.path("replaced")))
	if seconds := mountSize(f.T, "OPEN_SECONDS", 0, int(givenBack.Seconds())); seconds > 0 {
		time.Sleep(time.Duration(seconds) * time.Second) // files that nobody has open are collected meanwhile
	}
	for _, file := range files {
		got, err := io.ReadAll(file)
		f.must(err, sameBytes(got, want), file.Close())
	}
}

// appendFromBoth has two writers on each mount append lines. One of them reopens the file for every line.
func appendFromBoth(f *fleet, a, b *mount) {
	records := mountSize(f.T, "RECORDS", 20, 2000)
	line := func(writer, n int) string { return fmt.Sprintf("%d %d %s\n", writer, n, strings.Repeat("x", n*37%300)) }
	writers := []*mount{a, a, b, b}
	var g errgroup.Group
	for writer, m := range writers {
		batch := []int{1, records}[writer%2]
		g.Go(func() error {
			for n := 0; n < records; n += batch {
				w, err := os.OpenFile(m.path("log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
				for i := n; i < n+batch && err == nil; i++ {
					_, err = w.WriteString(line(writer, i))
				}
				if err := errors.Join(err, w.Close()); err != nil {
					return err
				}
			}
			return nil
		})
	}
	f.must(g.Wait())
	log, err := os.ReadFile(a.path("log"))
	f.must(err)
	f.expect(b.path("log"), log)
	next := make([]int, len(writers))
	for got := range strings.Lines(string(log)) {
		writer := int(got[0] - '0')
		if writer >= len(writers) || got != line(writer, next[writer]) {
			f.Fatalf("after %v lines of each writer comes %.100q", next, got)
		}
		next[writer]++
	}
	for writer, n := range next {
		if n != records {
			f.Errorf("writer %d has %d lines, want %d", writer, n, records)
		}
	}
}

// lockRange sets or clears a lock with fcntl.
func lockRange(file *os.File, command int, kind int16, start, length int64) error {
	return retryEINTR(func() error {
		return unix.FcntlFlock(file.Fd(), command, &unix.Flock_t{Type: kind, Start: start, Len: length})
	})
}

func flock(file *os.File, how int) error {
	return retryEINTR(func() error { return unix.Flock(int(file.Fd()), how) })
}

// retryEINTR repeats a call that one of the Go runtime's signals interrupted.
func retryEINTR(call func() error) error {
	for {
		if err := call(); err != unix.EINTR {
			return err
		}
	}
}

// locksExclude sets a process's locks on one mount against an open file description's on the other.
func locksExclude(f *fleet, a, b *mount) {
	x, y := f.open(a.path("locked"), os.O_RDWR|os.O_CREATE), f.open(b.path("locked"), os.O_RDWR)
	refused := func(what string, err error) {
		f.Helper()
		if !errors.Is(err, unix.EAGAIN) {
			f.Fatalf("%s: got %v, want EAGAIN", what, err)
		}
	}
	f.must(flock(x, unix.LOCK_SH), flock(y, unix.LOCK_SH), flock(y, unix.LOCK_UN))
	refused("exclusive flock beside a shared one", flock(y, unix.LOCK_EX|unix.LOCK_NB))
	f.must(flock(x, unix.LOCK_EX))
	refused("shared flock beside an exclusive one", flock(y, unix.LOCK_SH|unix.LOCK_NB))

	f.must(lockRange(y, unix.F_OFD_SETLK, unix.F_WRLCK, 0, 10), lockRange(x, unix.F_SETLK, unix.F_WRLCK, 10, 90))
	refused("overlapping range", lockRange(y, unix.F_OFD_SETLK, unix.F_RDLCK, 99, 5))
	holder := unix.Flock_t{Type: unix.F_RDLCK, Start: 50, Len: 1}
	f.must(unix.FcntlFlock(y.Fd(), unix.F_OFD_GETLK, &holder))
	if holder.Type != unix.F_WRLCK || holder.Start != 10 || holder.Len != 90 {
		f.Errorf("F_GETLK returns %+v, want a write lock on 90 bytes from 10 on", holder)
	}
	f.must(lockRange(x, unix.F_SETLK, unix.F_UNLCK, 40, 20), lockRange(y, unix.F_OFD_SETLK, unix.F_WRLCK, 40, 20))
	refused("the rest of a split range", lockRange(y, unix.F_OFD_SETLK, unix.F_WRLCK, 60, 1))

	f.must(x.Close(), lockRange(y, unix.F_OFD_SETLK, unix.F_WRLCK, 0, 0))
	f.until("closing a file releases its flock", func() (bool, string) { // the kernel reports the last close asynchronously
		err := flock(y, unix.LOCK_EX|unix.LOCK_NB)
		return err == nil, fmt.Sprint(err)
	})
}

// lockedCounter increments a number in a file that stays open, so only the locks make the mounts see each other.
func lockedCounter(f *fleet, a, b *mount) {
	increments := mountSize(f.T, "RECORDS", 20, 2000)
	for name, set := range map[string]func(file *os.File, lock bool) error{
		"flock": func(file *os.File, lock bool) error {
			return flock(file, map[bool]int{true: unix.LOCK_EX, false: unix.LOCK_UN}[lock])
		},
		"fcntl": func(file *os.File, lock bool) error {
			return lockRange(file, unix.F_OFD_SETLKW, map[bool]int16{true: unix.F_WRLCK, false: unix.F_UNLCK}[lock], 0, 0)
		},
	} {
		f.must(os.WriteFile(a.path(name), []byte("0"), 0o644))
		var g errgroup.Group
		for _, m := range []*mount{a, b} {
			file := f.open(m.path(name), os.O_RDWR)
			g.Go(func() (err error) {
				for i := 0; i < increments && err == nil; i++ {
					err = errors.Join(set(file, true), increment(file), set(file, false))
				}
				return errors.Join(err, file.Close())
			})
		}
		f.must(g.Wait())
		f.expect(a.path(name), []byte(strconv.Itoa(2*increments)))
	}
}

func increment(file *os.File) error {
	text, err := io.ReadAll(io.NewSectionReader(file, 0, 20))
	if err != nil {
		return err
	}
	n, err := strconv.Atoi(string(text))
	if err == nil {
		_, err = file.WriteAt([]byte(strconv.Itoa(n+1)), 0)
	}
	return err
}

func sqliteFromBoth(f *fleet, a, b *mount) {
	const script = "testdata/sqlite_writer.py"
	rows := mountSize(f.T, "ROWS", 20, 2000)
	f.tool("python3", script, "create", a.path("db"))
	g, ctx := errgroup.WithContext(f.Context())
	for writer, m := range []*mount{a, b} {
		g.Go(func() error {
			_, err := runTool(ctx, "python3", script, "write", m.path("db"), strconv.Itoa(writer), strconv.Itoa(rows))
			return err
		})
	}
	f.must(g.Wait())
	want := fmt.Sprintf("integrity ok, rows %d, counter %[1]d", 2*rows)
	for _, m := range []*mount{a, b} {
		if got := f.tool("python3", script, "check", m.path("db")); got != want {
			f.Errorf("got %q, want %q", got, want)
		}
	}
}

func readOnlyMount(f *fleet, a, _ *mount) {
	want, m := pattern(1, 100), f.mount("--read-only")
	f.must(os.WriteFile(a.path("constant"), want, 0o644))
	for _, err := range []error{os.WriteFile(m.path("constant"), nil, 0o644), os.Mkdir(m.path("dir"), 0o755)} {
		if !errors.Is(err, unix.EROFS) {
			f.Errorf("got %v, want EROFS", err)
		}
	}
	f.expect(m.path("constant"), want)
}

// sigtermFlushes ends a mount while a file is open and has dirty data.
func sigtermFlushes(f *fleet, _, b *mount) {
	want, m := pattern(1, chunkBytes+12345), f.mount()
	_, err := f.open(m.path("dirty"), os.O_WRONLY|os.O_CREATE).Write(want)
	f.must(err, m.Terminate())
	if m.ExitCode() != 0 || m.isMounted() {
		f.Errorf("exit code %d, still mounted: %t\n%s", m.ExitCode(), m.isMounted(), m.LogTail())
	}
	f.expect(b.path("dirty"), want)
}

// appendAfterFcntl has both mounts append through descriptors that got O_APPEND after the open, as with fdopen.
func appendAfterFcntl(f *fleet, a, b *mount) {
	const records, size = 40, 333
	f.must(os.WriteFile(a.path("late"), nil, 0o644))
	files := []*os.File{f.open(a.path("late"), os.O_RDWR), f.open(b.path("late"), os.O_RDWR)}
	for _, w := range files {
		_, err := unix.FcntlInt(w.Fd(), unix.F_SETFL, unix.O_APPEND)
		f.must(err)
	}
	var want []byte
	for n := range records {
		record := bytes.Repeat([]byte{byte('A' + n)}, size)
		_, err := files[n%2].Write(record)
		f.must(err, files[n%2].Sync())
		want = append(want, record...)
		_, _ = files[n%2].ReadAt(make([]byte, len(want)), 0) // fills the page cache; the length may lag
	}
	f.must(files[0].Close(), files[1].Close())
	f.expect(a.path("late"), want)
	f.expect(b.path("late"), want)
}
