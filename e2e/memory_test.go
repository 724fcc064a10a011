package e2e

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/testenv"
	"gopherwood/zk"
)

// memoryGroups makes a cgroup for each server, below the test's own, and returns the prefix that starts a server in its group.
func memoryGroups(t *testing.T, limitsMiB ...int) (prefix []string) {
	own, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		testenv.Missing(t, "cgroups")
	}
	parent, file := "/sys/fs/cgroup", "memory.max" // in version 2, a group with processes can't have limited children
	for line := range strings.Lines(string(own)) {
		if _, path, ok := strings.Cut(strings.TrimSpace(line), ":memory:"); ok {
			parent, file = "/sys/fs/cgroup/memory"+path, "memory.limit_in_bytes"
		}
	}
	base := filepath.Join(parent, fmt.Sprintf("gopherwood-test-%d-", os.Getpid()))
	for i, limit := range limitsMiB {
		dir := base + "server-" + strconv.Itoa(i+1)
		if err := os.Mkdir(dir, 0o755); err != nil {
			testenv.Missing(t, "cannot create a cgroup: ", err)
		}
		t.Cleanup(func() { _ = os.Remove(dir) }) // after the servers have ended
		if err := os.WriteFile(filepath.Join(dir, file), []byte(strconv.Itoa(limit<<20)), 0); err != nil {
			testenv.Missing(t, "cannot limit a cgroup's memory: ", err)
		}
	}
	return []string{"sh", "-c", `echo $$ >"$0${PWD##*/}/cgroup.procs" && exec "$@"`, base}
}

// filling is a load that fills the servers.
type filling struct {
	limitsMiB         []int
	valueBytes, batch int // of a znode, and znodes in a multi
	clients, inFlight int // in all, and of each
}

// TestFaultMemoryLimit fills three servers under real memory limits until they refuse. With more than one round, it tries all
// sizes of values.
func TestFaultMemoryLimit(t *testing.T) {
	needGopherwood(t)
	testenv.Long(t)
	even := []int{256, 256, 256}
	for name, f := range map[string]filling{
		"medium": {even, 10_000, 1, 6, 32},
		"tiny":   {even, 10, 500, 6, 4},
		"large":  {even, 1_000_000, 1, 150, 1},
		"uneven": {[]int{1024, 1024, 256}, 100_000, 1, 6, 8},
	} {
		if rounds, _ := strconv.Atoi(os.Getenv("GOPHERWOOD_E2E_ROUNDS")); name == "medium" || rounds > 1 {
			t.Run(name, f.run)
		}
	}
}

func (f filling) run(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	e := ensemble.Start(t, ensemble.Options{Servers: 3, TickMs: 2000, Prefix: memoryGroups(t, f.limitsMiB...)})
	connect := func(s *ensemble.Server) *client.Client {
		c, err := client.Connect(ctx, s.Addr(), client.Options{SessionTimeout: 40 * time.Second})
		noError(t, err)
		t.Cleanup(func() { c.Close() })
		return c
	}
	alive := func(when string) {
		t.Helper()
		for _, s := range e.Servers {
			if !s.Running() {
				t.Fatalf("server %d was killed %s:\n%s", s.ID, when, s.LogTail())
			}
			peak, _ := s.PeakBytes()
			t.Logf("%s: server %d has had at most %d MiB", when, s.ID, peak>>20)
		}
	}
	c, value := connect(e.Servers[0]), make([]byte, f.valueBytes)
	_, _ = rand.Read(value)
	_, err := c.Create(ctx, "/fill", nil, client.CreateOptions{})
	noError(t, err)
	var clients []*client.Client
	for i := range f.clients {
		clients = append(clients, connect(e.Servers[i%3]))
	}
	var created, named atomic.Int64
	fill := func(c *client.Client) error {
		for {
			var txn client.Txn
			for range f.batch {
				txn.Create(fmt.Sprintf("/fill/%d", named.Add(1)), value, client.CreateOptions{})
			}
			if _, err := c.Multi(ctx, &txn); errors.Is(err, zk.ErrQuotaExceeded) {
				return nil
			} else if err != nil {
				return err
			}
			created.Add(int64(f.batch))
		}
	}
	// A slow snapshot can make the servers refuse early, until it ends.
	for !t.Failed() && metric(t, e.Servers[0], "memory_data_bytes") < max(1, metric(t, e.Servers[0], "memory_data_limit_bytes")) {
		f.each(t, clients, fill)
	}
	alive("while filling")
	t.Logf("%d znodes of %d bytes fit: %.0f of %.0f MiB", created.Load(), f.valueBytes,
		metric(t, e.Servers[0], "memory_data_bytes")/(1<<20), metric(t, e.Servers[0], "memory_data_limit_bytes")/(1<<20))
	if out, err := clusterCommand(t, e.Servers, "doctor"); err == nil || !strings.Contains(out+err.Error(), "writes that add data are refused") {
		t.Errorf("doctor: %v\n%s", err, out)
	}

	// Rewriting everything, while one server is down, makes snapshots keep old values, and that server install one.
	e.Servers[2].Kill()
	_, err = e.Leader()
	noError(t, err)
	clients = []*client.Client{connect(e.Servers[0]), connect(e.Servers[1])}
	names, _, err := c.Children(ctx, "/fill")
	noError(t, err)
	names = names[:min(len(names), 20_000)]
	var next atomic.Int64
	f.each(t, clients, func(c *client.Client) error {
		for i := next.Add(1); i <= 2*int64(len(names)); i = next.Add(1) {
			for { // large values are refused while a slow snapshot keeps the old ones
				if _, err := c.Set(ctx, "/fill/"+names[i%int64(len(names))], value, client.AnyVersion); err == nil {
					break
				} else if !errors.Is(err, zk.ErrQuotaExceeded) || len(value) <= 4<<10 {
					return err
				}
				time.Sleep(200 * time.Millisecond)
			}
		}
		return nil
	})
	noError(t, errors.Join(e.Servers[2].Start(), e.CatchUp()))
	alive("while rewriting")

	e.KillAll()
	noError(t, errors.Join(e.StartAll(), e.CatchUp()))
	for _, s := range e.Servers {
		c = connect(s)
		noError(t, c.Sync(ctx, "/fill"))
		if stat, _, err := c.Exists(ctx, "/fill"); err != nil || int64(stat.NumChildren) != created.Load() {
			t.Fatalf("server %d has %d of %d znodes: %v", s.ID, stat.NumChildren, created.Load(), err)
		}
	}
	if _, err := c.Create(ctx, "/more", value, client.CreateOptions{}); !errors.Is(err, zk.ErrQuotaExceeded) {
		t.Errorf("a create after the restart: %v", err)
	}
	if code, _, stderr := runTool(t, "deleteall", "/fill", "--server", e.Connect()); code != 0 {
		t.Fatalf("deleteall: %s", stderr)
	}
	noError(t, c.Sync(ctx, "/"))
	_, err = c.Create(ctx, "/more", value, client.CreateOptions{})
	noError(t, err)
	alive("after the restart")
}

// each runs inFlight workers for each client.
func (f filling) each(t *testing.T, clients []*client.Client, work func(*client.Client) error) {
	var wg sync.WaitGroup
	for worker := range f.clients * f.inFlight {
		wg.Go(func() {
			if err := work(clients[worker%len(clients)]); err != nil {
				t.Errorf("worker %d: %v", worker, err)
			}
		})
	}
	wg.Wait()
}
