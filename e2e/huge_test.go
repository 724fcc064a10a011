package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
)

// TestHugeListing lists, counts and deletes the children of one znode with both shells, through a follower and with
// default settings, while another client reads and writes. `make huge-trees` runs it.
func TestHugeListing(t *testing.T) {
	need(t)
	sizes := strings.Fields(os.Getenv("GOPHERWOOD_E2E_CHILDREN"))
	if len(sizes) == 0 {
		t.Skip("runs with `make huge-trees`")
	}
	for _, size := range sizes {
		n, err := strconv.Atoi(size)
		if err != nil {
			t.Fatal(err)
		}
		t.Run(size, func(t *testing.T) { hugeListing(t, n) })
	}
}

func hugeListing(t *testing.T, n int) {
	e := ensemble.Start(t, ensemble.Options{Servers: 3, TickMs: 2000})
	leader, err := e.Leader()
	if err != nil {
		t.Fatal(err)
	}
	follower := e.Servers[0]
	if follower == leader {
		follower = e.Servers[1]
	}
	other, err := client.Connect(t.Context(), follower.Addr(), client.Options{SessionTimeout: 30 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if _, err := other.Create(t.Context(), "/other", nil, client.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	createBlocks(t, other, n)
	if err := e.CatchUp(); err != nil {
		t.Fatal(err)
	}
	reader, err := client.Connect(t.Context(), follower.Addr(), client.Options{SessionTimeout: 30 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	b := hugeBench{t, follower, other, reader}
	b.report("idle", func() int64 { time.Sleep(5 * time.Second); return 0 })
	lines := func(want int) func(*outputDigest) bool { return func(o *outputDigest) bool { return o.lines == want } }
	ends := func(want string) func(*outputDigest) bool {
		return func(o *outputDigest) bool { return bytes.Contains(o.tail, []byte(want)) }
	}
	b.command(lines(n), "ls", "/blocks")
	b.command(lines(n+1), "ls", "-R", "/blocks")
	b.command(func(o *outputDigest) bool { return o.bytes > n*len(blockName(0)+", ") }, "zkcli", "ls", "/blocks")
	b.command(ends(fmt.Sprintf("\n%d\n", n)), "zkcli", "getAllChildrenNumber", "/blocks")
	b.command(ends(fmt.Sprintf(`{"path":"/blocks","nodes":%d,`, n+1)), "du", "--json")
	b.command(ends(fmt.Sprintf(`"deleted":%d}`, n+1)), "deleteall", "--json", "/blocks")
	if _, there, err := other.Exists(t.Context(), "/blocks"); there || err != nil {
		t.Errorf("after deleteall: exists %v, %v", there, err)
	}
}

// blockName is a name of 48 bytes like those of ClickHouse's blocks, which come in no order.
func blockName(i int) string {
	return fmt.Sprintf("202401_%020d_%020d", uint64(i)*0x9e3779b97f4a7c15, i)
}

// createBlocks creates /blocks with n children, in transactions of 100.
func createBlocks(t *testing.T, c *client.Client, n int) {
	const writers, batch = 16, 100
	if _, err := c.Create(t.Context(), "/blocks", nil, client.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			for from := w * batch; from < n; from += writers * batch {
				var txn client.Txn
				for i := from; i < min(from+batch, n); i++ {
					txn.Create("/blocks/"+blockName(i), nil, client.CreateOptions{})
				}
				if _, err := c.Multi(t.Context(), &txn); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	if wg.Wait(); t.Failed() {
		t.FailNow()
	}
}

// outputDigest keeps what the test checks of a command's output.
type outputDigest struct {
	lines, bytes int
	tail         []byte
}

func (o *outputDigest) Write(p []byte) (int, error) {
	const kept = 1024
	o.lines, o.bytes = o.lines+bytes.Count(p, []byte{'\n'}), o.bytes+len(p)
	o.tail = append(o.tail[max(0, len(o.tail)-kept):], p[max(0, len(p)-kept):]...)
	return len(p), nil
}

// hugeBench measures commands against one server, to which two other clients are connected.
type hugeBench struct {
	t      *testing.T
	server *ensemble.Server
	other  *client.Client // writes
	reader *client.Client
}

var peakLine = regexp.MustCompile(`VmHWM:\s+(\d+) kB`)

// command runs and reports a command line of the program.
func (b hugeBench) command(right func(*outputDigest) bool, args ...string) {
	program, err := ensemble.Binary(ensemble.Gopherwood)
	if err != nil {
		b.t.Fatal(err)
	}
	name := strings.Join(args, " ")
	if args[0] == "zkcli" {
		args = slices.Insert(args, 1, "-server", b.server.Addr())
	} else {
		args = append(args, "--server", b.server.Addr())
	}
	var out, errs outputDigest
	cmd := exec.CommandContext(b.t.Context(), program, args...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	b.report(name, func() (peak int64) {
		if err = cmd.Start(); err != nil {
			return 0
		}
		stop := repeatedly(10*time.Millisecond, func() { // the child's rusage would include this process's memory
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid))
			if m := peakLine.FindSubmatch(status); m != nil {
				kib, _ := strconv.ParseInt(string(m[1]), 10, 64)
				peak = max(peak, kib<<10)
			}
		})
		err = cmd.Wait()
		stop()
		return peak
	})
	if err != nil || !right(&out) {
		b.t.Errorf("%s: %v, %d lines, ending in %q\n%s", name, err, out.lines, out.tail, errs.tail)
	}
}

// report logs the time of do, the peak memory that it returns, the server's, and the other client's latencies.
func (b hugeBench) report(name string, do func() (peakBytes int64)) {
	before, _ := b.server.ResidentBytes()
	peak := before
	stopMemory := repeatedly(20*time.Millisecond, func() {
		now, _ := b.server.ResidentBytes()
		peak = max(peak, now)
	})
	var reads, writes []time.Duration
	timed := func(all *[]time.Duration, request func(context.Context) error) (stop func()) {
		return repeatedly(2*time.Millisecond, func() {
			start := time.Now()
			if err := request(b.t.Context()); err != nil {
				b.t.Errorf("%s: the other client: %v", name, err)
			}
			*all = append(*all, time.Since(start))
		})
	}
	stopReads := timed(&reads, func(ctx context.Context) error { _, _, err := b.reader.Get(ctx, "/other"); return err })
	stopWrites := timed(&writes, func(ctx context.Context) error {
		_, err := b.other.Set(ctx, "/other", nil, client.AnyVersion)
		return err
	})
	start := time.Now()
	own := do()
	took := time.Since(start)
	stopReads()
	stopWrites()
	stopMemory()
	load, _ := os.ReadFile("/proc/loadavg")
	b.t.Logf("%-36s %6.2f s  client %3d MiB  server %4d -> %4d MiB  get %s  set %s  load %.4s",
		name, took.Seconds(), own>>20, before>>20, peak>>20, tailLatency(reads), tailLatency(writes), load)
}

func tailLatency(all []time.Duration) string {
	slices.Sort(all)
	return fmt.Sprintf("p99 %5.1f max %5.1f ms", all[len(all)*99/100].Seconds()*1000, all[len(all)-1].Seconds()*1000)
}

// repeatedly calls do at least once, with pauses in between, until stop is called.
func repeatedly(pause time.Duration, do func()) (stop func()) {
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			do()
			select {
			case <-done:
				return
			case <-time.After(pause):
			}
		}
	})
	return func() {
		close(done)
		wg.Wait()
	}
}
