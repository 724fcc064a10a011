package ark

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/ark"
)

// workload does one round of work, and verifies it.
type workload func(ctx context.Context, round int) error

// TestMountKills runs random operations against a model, and fio with verification, while servers are killed.
func TestMountKills(t *testing.T) {
	needFUSE(t)
	f, a, b := startMounted(t)
	seed, operations, mib := mountSeed(t), mountSize(t, "OPERATIONS", 200, 20_000), mountSize(t, "MIB", 4, 256)
	f.underKills(map[string]workload{
		"model": func(ctx context.Context, round int) error {
			return runModel(ctx, []*mount{a, b}, uint64(seed+round), operations)
		},
		"fio": func(ctx context.Context, round int) error { return fioVerify(ctx, a, b, seed+round, mib) },
	})
}

// TestMountFsx runs fsx while servers are killed: on a small file, where operations overlap often, and on one of
// several chunks.
func TestMountFsx(t *testing.T) {
	needAllMountTests(t)
	f, a, b := startMounted(t)
	seed, operations := mountSeed(t), mountSize(t, "OPERATIONS", 2000, 200_000)
	fsx := func(m *mount, name string, operations int) workload {
		return func(ctx context.Context, round int) error {
			artifacts, err := os.MkdirTemp("", "fsx") // kept after a failure, with the expected content
			if err != nil {
				return err
			}
			_, err = runTool(ctx, "fsx", "-f", "testdata/"+name+".toml", "-N", strconv.Itoa(operations),
				"-S", strconv.Itoa(seed+round), "-P", artifacts, m.path(name))
			_ = os.Remove(artifacts)
			return err
		}
	}
	f.underKills(map[string]workload{
		fmt.Sprintf("fsx, %d operations on 256 KiB", operations):  fsx(a, "fsx-small", operations),
		fmt.Sprintf("fsx, %d operations on 9 MiB", operations/10): fsx(b, "fsx-large", operations/10),
	})
}

func mountSeed(t *testing.T) int {
	seed := setting(t, "GOPHERWOOD_E2E_SEED", int(time.Now().UnixNano()%1e6))
	t.Logf("GOPHERWOOD_E2E_SEED=%d", seed)
	return seed
}

// fioVerify writes and verifies files through one mount, then verifies them through another. Each round overwrites
// the files of the last, and every block holds the seed and its offset, so stale and misplaced data are both found.
func fioVerify(ctx context.Context, writer, reader *mount, seed, mib int) error {
	jobs := strings.Fields(fmt.Sprintf(`--size=%dM --randseed=%d --verify=pattern --verify_pattern=0x%08x%%o
		--verify_fatal=1 --verify_state_save=0 --end_fsync=1 --fallocate=none
		--name=sequential --rw=write --bs=1M
		--name=random --rw=randwrite --bs=64k --fsync=32
		--name=direct --rw=randwrite --bs=4k --direct=1 --size=%dk
		--name=mapped --rw=randwrite --bs=16k --ioengine=mmap`, mib, seed, seed, mib<<10/8))
	_, err := runTool(ctx, "fio", append([]string{"--directory=" + writer.dir}, jobs...)...)
	if err == nil {
		_, err = runTool(ctx, "fio", append([]string{"--directory=" + reader.dir, "--verify_only"}, jobs...)...)
	}
	return err
}

// underKills kills one server after the other until every workload has completed a round. Workloads repeat until there
// have been enough kills.
func (f *fleet) underKills(workloads map[string]workload) {
	f.Helper()
	wanted, began := int64(mountSize(f.T, "KILLS", 1, 8)), time.Now()
	var kills atomic.Int64
	ctx, cancel := context.WithCancel(f.Context())
	g, ctx := errgroup.WithContext(ctx)
	for name, run := range workloads {
		g.Go(func() error {
			round := 0
			for ; round == 0 || kills.Load() < wanted; round++ {
				if err := run(ctx, round); err != nil {
					return fmt.Errorf("%s, round %d, after %d kills: %w", name, round, kills.Load(), err)
				}
			}
			f.Logf("FIGURE %s: %d rounds in %.0f s, across %d kills", name, round, time.Since(began).Seconds(), kills.Load())
			return nil
		})
	}
	done := make(chan error, 1)
	go func() { done <- g.Wait() }()
	defer func() { cancel(); _ = g.Wait() }() // for a test that fails here
	c := f.dial()
	for pause := killPause / 10; ; pause = killPause {
		select {
		case err := <-done:
			f.must(err)
			return
		case <-time.After(pause):
			f.killAndRestart(c, int(kills.Load()))
			kills.Add(1)
		}
	}
}

// killAndRestart kills the metadata leader if n is even, or else another server; all of them store data. For two of
// four values of n, the server stays down until its chains have gone on without it.
func (f *fleet) killAndRestart(c *ark.Client, n int) {
	f.Helper()
	var leader int
	f.awaitStatus(c, "there is a leader", func(s *ark.Status) bool { leader = int(s.Leader); return leader != 0 })
	victim := f.Servers[(leader-1+n%2)%len(f.Servers)]
	victim.Kill()
	if n%4 < 2 {
		f.awaitStatus(c, "the chains fail over", func(s *ark.Status) bool { return s.Chains.Fewer == s.Chains.All })
	}
	f.must(victim.Start())
	f.awaitHTTP(victim, "/healthz", http.StatusOK)
	f.until("all chains are whole", func() (bool, string) { return whole(f.Context(), c) })
}
