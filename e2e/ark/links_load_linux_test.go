package ark

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"gopherwood/ark"
)

// linkWorkload is a row of the table.
type linkWorkload struct {
	name, title string
	heals       bool // it needs Ark, a spare server and a cluster of its own
	run         func(*linkLab) (fraction float64)
}

// linkWorkloads are in the order in which they run. The last that shares a cluster kills a server.
var linkWorkloads = []linkWorkload{
	{"tcp", "Plain TCP", false, (*linkLab).plainTCP},
	{"read", "Sequential readers", false, func(l *linkLab) float64 { return l.read(l.clients, true, 0) }},
	{"same", "All read the same file", false, func(l *linkLab) float64 { return l.read(l.clients, false, 0) }},
	{"one", "One fast reader", false, func(l *linkLab) float64 { return l.read(1, false, 0) }},
	{"110k", "Shuffled 110 KB files", false, func(l *linkLab) float64 { return l.sample(110_000, l.rate/2) }},
	{"8k", "Shuffled 8 KB files", false, func(l *linkLab) float64 { return l.sample(8000, linkSmallRate) }},
	{"write", "Large writes, of a third", false, (*linkLab).write},
	{"dead", "Sequential readers, a server dead", false,
		func(l *linkLab) float64 { return l.read(l.clients, true, 1) }},
	{"heal", "Healing", true, (*linkLab).heal},
	{"restarted", "Healing after a rolling restart", true, func(l *linkLab) float64 { return l.restartAll().heal() }},
}

// linkJob moves data, and reports each amount, until that returns false.
type linkJob func(moved func(bytes int) (more bool)) error

var linkBlock = pattern(1, 1<<20)

// measure returns the jobs' steady rate in bytes per second. The clients that have jobs get twice the servers'
// bandwidth together.
func (l *linkLab) measure(rate, clients int, jobs []linkJob) float64 {
	l.limit(rate, 2*rate*len(l.servers)/clients)
	var all errgroup.Group
	var total atomic.Int64
	var stop atomic.Bool
	for _, job := range jobs {
		all.Go(func() error { return job(func(n int) bool { total.Add(int64(n)); return !stop.Load() }) })
	}
	time.Sleep(l.warm)
	var n, x, y, xx, xy float64 // for the slope of a regression line, as streams advance in bursts
	for began := time.Now(); time.Since(began) < l.measured; time.Sleep(linkSampleEvery) {
		at, done := time.Since(began).Seconds(), float64(total.Load())
		n, x, y, xx, xy = n+1, x+at, y+done, xx+at*at, xy+at*done
	}
	stop.Store(true)
	l.must(all.Wait())
	l.limit(0, 0) // not sooner: starting a process flushes the jobs' files, and stalls the LAN meanwhile
	return (n*xy - x*y) / (n*xx - x*x)
}

// plainTCP is the control: a stream from each server to each client.
func (l *linkLab) plainTCP() float64 {
	var jobs []linkJob
	for _, server := range l.servers {
		var listener net.Listener
		l.must(server.Enter(func() (err error) {
			listener, err = net.Listen("tcp", server.BridgeAddress()+":0")
			return err
		}))
		for _, client := range l.callers {
			near, err := client.Dial("tcp", listener.Addr().String(), stepLimit)
			l.must(err)
			far, err := listener.Accept()
			l.must(err)
			jobs = append(jobs, func(moved func(int) bool) error { return pump(far, near, moved) })
		}
		l.must(listener.Close())
	}
	return l.measure(l.rate, l.clients, jobs) / float64(l.rate*len(l.servers))
}

func pump(from, to net.Conn, moved func(int) bool) error {
	defer from.Close()
	defer to.Close()
	go func() {
		for err := error(nil); err == nil; {
			_, err = from.Write(linkBlock)
		}
	}()
	for into := make([]byte, 256<<10); ; {
		if n, err := to.Read(into); err != nil || !moved(n) {
			return err
		}
	}
}

// save writes a file that repeats linkBlock, unless it exists.
func save(path string, size int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, os.ErrExist) {
		return nil
	}
	for ; size > 0 && err == nil; size -= int64(len(linkBlock)) {
		_, err = f.Write(linkBlock[:min(size, int64(len(linkBlock)))])
	}
	return cmp.Or(err, f.Sync(), f.Close())
}

// withBuffer passes memory that is aligned for direct I/O.
func withBuffer(use func([]byte) error) error {
	into, err := unix.Mmap(-1, 0, len(linkBlock), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return err
	}
	return cmp.Or(use(into), unix.Munmap(into))
}

// readDirect passes the descriptor of a file that bypasses the page cache.
func readDirect(path string, use func(fd int) error) error {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_DIRECT|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	return cmp.Or(use(fd), unix.Close(fd))
}

func expectBlock(fd int, into []byte, off int64, size int) error {
	n, err := unix.Pread(fd, into, off)
	if err == nil && !bytes.Equal(into[:n], linkBlock[:size]) {
		err = fmt.Errorf("the %d bytes at %d are wrong", n, off)
	}
	return err
}

// read has some clients read one file in a loop, from different offsets or from its start, after killing some servers.
func (l *linkLab) read(clients int, apart bool, dead int) float64 {
	l.must(save(filepath.Join(l.mounts[0], "large"), l.fileBytes))
	for i := range dead {
		l.kill(len(l.servers) - 1 - i)
	}
	var jobs []linkJob
	block := int64(len(linkBlock))
	for i, dir := range l.mounts[:clients] {
		var at int64
		if apart {
			at = l.fileBytes / block * int64(i) / int64(clients) * block
		}
		jobs = append(jobs, func(moved func(int) bool) error {
			return readDirect(filepath.Join(dir, "large"), func(fd int) error {
				return withBuffer(func(into []byte) (err error) {
					for more := true; more && err == nil; at, more = at+block, moved(len(into)) {
						err = expectBlock(fd, into, at%l.fileBytes, len(into))
					}
					return err
				})
			})
		})
	}
	return l.measure(l.rate, clients, jobs) / float64(l.rate*(len(l.servers)-dead))
}

// sample reads small files in random order, with six threads for each server.
func (l *linkLab) sample(size, rate int) float64 {
	name := func(mount string, i int) string { return fmt.Sprintf("%s/%d/%d", mount, size, i) }
	l.must(os.Mkdir(filepath.Dir(name(l.mounts[0], 0)), 0o755))
	var writers errgroup.Group
	writers.SetLimit(l.clients)
	for i := range linkSamples {
		writers.Go(func() error { return save(name(l.mounts[0], i), int64(size)) })
	}
	l.must(writers.Wait())
	var jobs []linkJob
	for i := range 6 * len(l.servers) {
		jobs = append(jobs, func(moved func(int) bool) error {
			return withBuffer(func(into []byte) (err error) {
				for more := true; more && err == nil; more = moved(size) {
					err = readDirect(name(l.mounts[i%l.clients], rand.IntN(linkSamples)), func(fd int) error {
						return expectBlock(fd, into[:128<<10], 0, size)
					})
				}
				return err
			})
		})
	}
	return l.measure(rate, l.clients, jobs) / float64(rate*len(l.servers))
}

// write has each client write a file. It measures for longer, as the write-back caches fill first.
func (l *linkLab) write() float64 {
	var jobs []linkJob
	for i, dir := range l.mounts {
		jobs = append(jobs, func(moved func(int) bool) error {
			f, err := os.Create(fmt.Sprint(dir, "/written", i))
			for more := true; more && err == nil; more = moved(len(linkBlock)) {
				_, err = f.Write(linkBlock)
			}
			return cmp.Or(err, f.Truncate(0), f.Close())
		})
	}
	longer := *l
	longer.warm, longer.measured = 2*l.warm, 2*l.measured
	return linkCopies * longer.measure(l.rate, l.clients, jobs) / float64(l.rate*len(l.servers))
}

func (l *linkLab) awaitWhole() {
	l.fleet.until("all chains are whole", func() (bool, string) { return whole(l.Context(), l.admin) })
}

func (l *linkLab) restartAll() *linkLab {
	for _, s := range l.fleet.Servers {
		l.fleet.must(s.Terminate(), s.Start())
		l.fleet.awaitHTTP(s, "/readyz", http.StatusOK)
		l.awaitWhole()
	}
	return l
}

// heal returns the ideal time to recreate the last server's replicas, over the real one.
func (l *linkLab) heal() float64 {
	n := int64(len(l.servers))
	size := l.fileBytes * max(1, n/linkHealServers)
	l.must(save(filepath.Join(l.mounts[0], "large"), size))
	l.fleet.awaitStatus(l.admin, "the file is whole, and reported", func(s *ark.Status) bool {
		var stored int64
		for _, server := range s.Servers {
			stored += server.Disks[0].StoredBytes
		}
		return s.Movement.Settled && stored == linkCopies*size
	})
	s, err := l.admin.Status(l.Context())
	l.must(err)
	share := float64(s.Servers[n-1].Disks[0].StoredBytes / (n - 1))
	rate := max(share/linkHealTime.Seconds(), linkMinHealRate)
	l.limit(int(rate), 0)
	l.kill(len(l.servers) - 1)
	_, err = l.admin.Admin().Configure(l.Context(), ark.Change{HealAfter: time.Second})
	l.must(err)
	l.fleet.awaitStatus(l.admin, "healing begins", func(s *ark.Status) bool { return len(s.Movement.Running) > 0 })
	began := time.Now()
	l.fleet.until("all chains are healed", func() (bool, string) {
		time.Sleep(4 * linkSampleEvery) // the status takes the leader's bandwidth
		return whole(l.Context(), l.admin)
	})
	return share / rate / time.Since(began).Seconds()
}
