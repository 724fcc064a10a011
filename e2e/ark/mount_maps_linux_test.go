package ark

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"testing"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

const readWrite = unix.PROT_READ | unix.PROT_WRITE

// TestMountSharedMaps has two hosts modify one file through maps.
func TestMountSharedMaps(t *testing.T) {
	needFUSE(t)
	f := startAlone(t)
	a, b := f.mount(), f.mount()
	for _, part := range []struct {
		name string
		run  func(f *fleet, a, b *mount)
	}{
		{"LMDB", lmdbLocks}, {"DifferentPages", differentPages}, {"Counter", mappedCounter},
	} {
		t.Run(part.name, func(t *testing.T) { part.run(f.in(t), a, b) })
	}
}

// lmdbLocks does with a lock file what LMDB does: the first process initializes it under an exclusive lock on one byte,
// which it then downgrades. Others wait for a shared lock, and rely on the mutexes in the map.
func lmdbLocks(f *fleet, a, b *mount) {
	first := f.open(a.path("lock.mdb"), os.O_RDWR|os.O_CREATE)
	f.must(lockRange(first, unix.F_SETLK, unix.F_WRLCK, 0, 1), first.Truncate(2*pageBytes))
	mapped := f.mapShared(first, 2*pageBytes, readWrite)
	copy(mapped, "initialized")
	f.must(lockRange(first, unix.F_SETLK, unix.F_RDLCK, 0, 1))

	second := f.open(b.path("lock.mdb"), os.O_RDWR)
	before := f.refusals(b)
	if err := lockRange(second, unix.F_SETLKW, unix.F_RDLCK, 0, 1); !errors.Is(err, unix.ENOLCK) {
		f.Fatalf("the second host's shared lock: got %v, want ENOLCK", err)
	}
	if f.refusals(b) == before {
		f.Errorf("the log does not say why:\n%s", b.LogTail())
	}
	neighbor := f.open(a.path("lock.mdb"), os.O_RDWR)
	f.must(lockRange(neighbor, unix.F_OFD_SETLK, unix.F_RDLCK, 0, 1))

	want := pattern(1, len(mapped))
	copy(mapped, want)
	f.must(unix.Munmap(mapped), first.Close(), neighbor.Close())
	f.until("the second host gets the lock", func() (bool, string) { // the kernel reports the last close asynchronously
		err := lockRange(second, unix.F_SETLK, unix.F_WRLCK, 0, 1)
		return err == nil, fmt.Sprint(err)
	})
	f.must(readerByPread(f, second).expect(want))

	// A process that joins a database downgrades no lock, and commits before it has touched its locks again.
	f.must(lockRange(second, unix.F_SETLK, unix.F_UNLCK, 0, 1), lockRange(second, unix.F_SETLKW, unix.F_RDLCK, 0, 1))
	third := f.open(a.path("lock.mdb"), os.O_RDWR)
	if err := lockRange(third, unix.F_SETLKW, unix.F_RDLCK, 0, 1); !errors.Is(err, unix.ENOLCK) {
		f.Fatalf("a shared lock beside a host that has only joined: got %v, want ENOLCK", err)
	}
}

// differentPages has each host modify every other page, without locks and with a lock on each page.
func differentPages(f *fleet, a, b *mount) {
	want := pattern(1, 16*pageBytes)
	for name, lock := range map[string]func(file *os.File, kind int16, start int) error{
		"unlocked": func(*os.File, int16, int) error { return nil },
		"locked": func(file *os.File, kind int16, start int) error {
			return lockRange(file, unix.F_SETLK, kind, int64(start), pageBytes)
		},
	} {
		f.must(os.WriteFile(a.path(name), make([]byte, len(want)), 0o644))
		var hosts errgroup.Group
		for host, m := range []*mount{a, b} {
			file := f.open(m.path(name), os.O_RDWR)
			mapped := f.mapShared(file, len(want), readWrite)
			hosts.Go(func() error {
				for start := host * pageBytes; start < len(want); start += 2 * pageBytes {
					if err := lock(file, unix.F_WRLCK, start); err != nil {
						return err
					}
					copy(mapped[start:start+pageBytes], want[start:])
					if err := lock(file, unix.F_UNLCK, start); err != nil {
						return err
					}
				}
				return errors.Join(unix.Msync(mapped, unix.MS_SYNC), file.Close())
			})
		}
		f.must(hosts.Wait())
		f.expect(a.path(name), want)
		f.expect(b.path(name), want)
	}
}

// mappedCounter has the hosts take turns to increment a number in a map, under an exclusive lock and without msync(2).
func mappedCounter(f *fleet, a, b *mount) {
	for name, lock := range map[string]func(file *os.File, kind int16) error{
		"fcntl": func(file *os.File, kind int16) error { return lockRange(file, unix.F_SETLKW, kind, 0, 0) },
		"flock": func(file *os.File, kind int16) error {
			return flock(file, map[int16]int{unix.F_WRLCK: unix.LOCK_EX, unix.F_UNLCK: unix.LOCK_UN}[kind])
		},
	} {
		f.must(os.WriteFile(a.path(name), make([]byte, 8), 0o644))
		files := []*os.File{f.open(a.path(name), os.O_RDWR), f.open(b.path(name), os.O_RDWR)}
		counters := [][]byte{f.mapShared(files[0], 8, readWrite), f.mapShared(files[1], 8, readWrite)}
		for turn := range uint64(mountSize(f.T, "RECORDS", 20, 2000)) {
			file, counter := files[turn%2], counters[turn%2]
			f.must(lock(file, unix.F_WRLCK))
			if got := binary.BigEndian.Uint64(counter); got != turn {
				f.Fatalf("with %s, the counter is %d after %d increments", name, got, turn)
			}
			binary.BigEndian.PutUint64(counter, turn+1)
			f.must(lock(file, unix.F_UNLCK))
		}
	}
}
