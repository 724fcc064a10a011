package ark

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"gopherwood/ark"
	"gopherwood/e2e/internal/ensemble"
)

// TestMountCrashes kills a mount while it writes, again and again. Another mount resumes a third of the files at once, a third in
// part, and the others when the dead sessions have expired.
func TestMountCrashes(t *testing.T) {
	needFUSE(t)
	f := newFleet(t, 5)
	f.start()
	f.pauseRebalancing()
	a, b, waiting := f.mount(), f.mount(), f.mount()
	random, lost := rand.New(rand.NewPCG(uint64(mountSeed(t)), 0)), 0
	records := make([]*record, mountSize(t, "CRASHES", 9, 200))
	var appenders []*job
	for n := range records {
		r := newRecord(random, n, 2*chunkBytes+random.IntN(2*chunkBytes))
		records[n] = r
		f.crashWhileWriting(a, r, random)
		if f.inspect(b, r) {
			lost++
		}
		switch when := n / int(styles) % 3; {
		case when == 0 && r.style == appending: // it may have to wait for the dead appender's turn to end
			rest := filepath.Join(t.TempDir(), "rest")
			f.must(os.WriteFile(rest, r.image(len(r.plan))[r.length:], 0o644))
			appenders = append(appenders, f.begin("dd", "if="+rest, "of="+waiting.path(r.name), "bs=1M", "oflag=append", "conv=notrunc"))
		case when == 0 && r.style == sequential:
			f.must(r.resume(b, os.O_APPEND, 1))
		case when < 2:
			f.must(r.resume(b, 0, 0.25))
		}
		a.abort()
		f.must(a.Start())
		f.awaitMounted(a)
	}

	t.Parallel() // other tests run while the sessions expire
	for _, j := range appenders {
		f.result(j)
	}
	for n, r := range records {
		file := f.open(b.path(r.name), os.O_RDONLY)
		f.until("the dead session expires", func() (bool, string) {
			err := flock(file, unix.LOCK_EX|unix.LOCK_NB)
			return err == nil, fmt.Sprint(err)
		})
		f.must(file.Close())
		switch when := n / int(styles) % 3; {
		case when == 2:
			f.inspect(a, r)
			f.expectHole(a, r)
			f.must(r.resume(a, r.flags(), 1))
		case when == 1 && r.style != scattered:
			f.must(r.resume(a, os.O_APPEND, 1))
		}
		want := r.image(len(r.plan))
		f.expect(a.path(r.name), want)
		f.expect(b.path(r.name), want)
	}
	f.expectHealthy(f.dial())
	if lost == 0 {
		t.Error("no kill has lost any data")
	}
	t.Logf("FIGURE %d kills of a mount, %d of which lost unsynced writes: every file was a prefix, and right after it was resumed", len(records), lost)
}

// crashWhileWriting kills a mount at a random point of a plan. Mostly a storage server is stopped meanwhile, so that later
// chunks overtake earlier ones. The session keeps a lock on the file.
func (f *fleet) crashWhileWriting(m *mount, r *record, random *rand.Rand) {
	f.Helper()
	file := f.open(m.path(r.name), r.flags())
	f.must(flock(file, unix.LOCK_EX), r.write(file, random.IntN(len(r.plan)/2)))
	if random.IntN(4) > 0 {
		slow := f.Servers[maxMasters+random.IntN(len(f.Servers)-maxMasters)]
		f.must(slow.Signal(syscall.SIGSTOP))
		defer func() { f.must(slow.Signal(syscall.SIGCONT)) }()
	}
	var killed atomic.Bool
	early := make(chan error, 1)
	go func() {
		if err := r.write(file, len(r.plan)); !killed.Load() {
			early <- err
		}
		close(early)
	}()
	time.Sleep(time.Duration(random.Int64N(int64(crashSpread))))
	killed.Store(true)
	f.crash(m)
	f.must(<-early)
	_ = file.Close() // its mount is dead
}

// TestMountNoSpace fills one disk of six under files that are being written, so that only some of their chunks fail.
func TestMountNoSpace(t *testing.T) {
	needFUSE(t)
	f := newFleet(t, 6)
	for _, s := range f.Servers {
		f.resizeDisk(f.limitDisk(s), 2*largeDisk)
	}
	f.start()
	f.pauseRebalancing()
	a, b, c := f.mount(), f.mount(), f.dial()
	random := rand.New(rand.NewPCG(uint64(mountSeed(t)), 0))
	n, failures, cut := 0, 0, 0
	for wanted := mountSize(t, "FAILURES", 4, 200); failures < wanted; {
		if n > 4*(wanted+filesAtOnce) {
			t.Fatalf("only %d of %d files have got ENOSPC", failures, n)
		}
		records := make([]*record, filesAtOnce)
		for i := range records {
			records[i] = newRecord(random, n, 4*chunkBytes+random.IntN(2*chunkBytes))
			n++
		}
		f.writeWhileFull(a, f.Servers[random.IntN(len(f.Servers))], c, records, random, func(r *record) {
			if failures++; f.inspect(b, r) {
				cut++
			}
			f.inspect(a, r)
		})
		for _, r := range records {
			m := []*mount{a, b}[random.IntN(2)]
			if r.style == scattered {
				f.expectHole(m, r)
			}
			f.until("the file can be resumed", func() (bool, string) { // each server learns of the room from its own heartbeat
				err := r.resume(m, r.flags(), 1)
				if !errors.Is(err, unix.ENOSPC) {
					f.must(err)
				}
				return err == nil, fmt.Sprint(err)
			})
			f.expect(a.path(r.name), r.image(len(r.plan)))
			f.expect(b.path(r.name), r.image(len(r.plan)))
		}
		f.expectHealthy(c)
		for _, r := range records {
			f.must(os.Truncate(a.path(r.name), 0))
		}
	}
	t.Logf("FIGURE %d of %d files got ENOSPC, and %d lost writes: every one was a prefix, and right after it was resumed", failures, n, cut)
}

// writeWhileFull begins some files, fills a server's disk, and goes on. It calls failed for each file that gets ENOSPC, which is
// sometimes still open, and makes room again.
func (f *fleet) writeWhileFull(m *mount, s *ensemble.Server, c *ark.Client, records []*record, random *rand.Rand, failed func(*record)) {
	f.Helper()
	files := make([]*os.File, len(records))
	for i, r := range records {
		files[i] = f.open(m.path(r.name), r.flags())
		f.must(r.write(files[i], random.IntN(len(r.plan)/3)))
	}
	awaitFull := func(full bool) {
		f.awaitStatus(c, fmt.Sprint("the disk is full: ", full), func(st *ark.Status) bool { return st.Servers[s.ID-1].Disks[0].Full == full })
	}
	f.resizeDisk(diskDir(s), tightDisk)
	awaitFull(true)
	for i, r := range records {
		err := r.write(files[i], len(r.plan))
		if err == nil {
			f.must(files[i].Close())
			continue
		}
		isOpen := random.IntN(2) == 0
		if !errors.Is(err, unix.ENOSPC) || !isOpen && !errors.Is(files[i].Close(), unix.ENOSPC) {
			f.Fatalf("%s: got %v, want ENOSPC from that and from close", r.name, err)
		}
		failed(r)
		_ = files[i].Close() // it has failed before
	}
	f.resizeDisk(diskDir(s), 2*largeDisk)
	awaitFull(false)
}

func (f *fleet) resizeDisk(dir string, bytes int) {
	f.Helper()
	f.must(unix.Mount("", dir, "", unix.MS_REMOUNT, fmt.Sprintf("size=%d", bytes)))
}

func (f *fleet) pauseRebalancing() {
	f.Helper()
	newShell(f.T, "GOPHERWOOD_ARK="+f.Connect()).ok("rebalance", "--pause")
}

// expectHealthy runs fsck.
func (f *fleet) expectHealthy(c *ark.Client) {
	f.Helper()
	if report, err := c.Check(f.Context(), ark.CheckOptions{}); err != nil || report.AffectedFiles+report.OrphanedChunks > 0 {
		f.Fatalf("fsck: %+v, %v", report, err)
	}
}
