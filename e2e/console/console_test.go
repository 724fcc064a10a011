// Package console looks at the console's pages in a browser, with a tree as large as users have, and measures what they cost.
package console

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/coord/bench"
	"gopherwood/zk"
)

// nodes is how many there are; three of ten are below one parent. GOPHERWOOD_E2E_ZNODES says another number.
const nodes = 1_000_000

// many has most children.
const many = "/devices"

// pages are those that are looked at.
var pages = []struct{ name, path string }{
	{"overview", ""}, {"names", "names"}, {"service", "names?service=s7"}, {"locks", "locks"}, {"lock", "locks?path=/locks/job"}, {"tree", "tree"},
	{"children", "tree?path=" + many}, {"children-found", "tree?path=" + many + "&find=99"}, {"node", "tree?path=/config"}, {"clients", "clients"}, {"login", "login"},
}

func need(t *testing.T) {
	t.Helper()
	if os.Getenv("GOPHERWOOD_CONSOLE") == "" {
		t.Skip("runs with `make console` (GOPHERWOOD_CONSOLE=1)")
	}
}

// world is an ensemble with a large tree, services and locks.
type world struct {
	*testing.T
	*ensemble.Ensemble
	client *client.Client
	ui     string // URL of the first server's pages
}

func newWorld(t *testing.T) *world {
	t.Helper()
	e := ensemble.Start(t, ensemble.Options{Servers: 3, Args: []string{"--names", "/services", "--ui-write"}})
	c, err := client.Connect(t.Context(), e.Connect(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	w := &world{t, e, c, e.Servers[0].AdminURL() + "/ui/"}
	n := nodes
	if text := os.Getenv("GOPHERWOOD_E2E_ZNODES"); text != "" {
		if n, err = strconv.Atoi(text); err != nil {
			t.Fatal(err)
		}
	}
	w.fill(n)
	for range 3 {
		w.wait("/locks/job")
	}
	return w
}

// fill makes n nodes.
func (w *world) fill(n int) {
	w.Helper()
	pipe := w.client.Pipeline()
	var last *client.Pending[client.Created]
	add := func(path, data string) { last = pipe.Create(w.Context(), path, []byte(data), client.CreateOptions{}) }
	for _, path := range []string{"/services", "/locks", many, "/app"} {
		add(path, "")
	}
	add("/config", `{"database":{"host":"db1","port":5432},"features":["a","b"]}`)
	for i := range 300 {
		add(fmt.Sprintf("/services/s%d", i), "")
		add(fmt.Sprintf("/services/s%d/a", i), fmt.Sprintf(`{"address":"10.0.%d.1","port":80,"enabled":%v}`, i%250, i%20 != 0))
	}
	for i := range n * 3 / 10 {
		add(fmt.Sprintf("%s/device-%07d", many, i), `{"state":"on"}`)
	}
	for i := range n * 7 / 10 {
		if i%1000 == 0 {
			add(fmt.Sprintf("/app/%d", i/1000), "")
		}
		add(fmt.Sprintf("/app/%d/item-%d", i/1000, i%1000), strings.Repeat("x", 100))
	}
	if _, err := last.Wait(w.Context()); err != nil {
		w.Fatal(err)
	}
}

// wait has one more client stand in line for a lock.
func (w *world) wait(path string) {
	w.Helper()
	c, err := client.Connect(w.Context(), w.Connect(), client.Options{})
	if err != nil {
		w.Fatal(err)
	}
	w.Cleanup(func() { _ = c.Close() })
	if _, err := c.Create(w.Context(), path, nil, client.CreateOptions{}); err != nil && !errors.Is(err, zk.ErrNodeExists) {
		w.Fatal(err)
	}
	if _, err := c.Create(w.Context(), path+"/_c_"+strconv.Itoa(int(c.SessionID()&0xffff))+"-lock-", []byte("worker"), client.CreateOptions{Mode: zk.ModeEphemeralSequential}); err != nil {
		w.Fatal(err)
	}
}

// TestPages has Chromium take a picture of each page (look.py), and measures them.
func TestPages(t *testing.T) {
	need(t)
	w := newWorld(t)
	cache, err := ensemble.Cache()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(cache, "console")
	args := []string{"look.py", w.ui, dir}
	for _, p := range pages {
		args = append(args, p.name+"="+p.path)
	}
	cmd := exec.CommandContext(t.Context(), filepath.Join(dir, "venv", "bin", "python"), args...)
	var complaints bytes.Buffer
	cmd.Stderr = &complaints
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	ensemble.EndWithParent(cmd)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if rest, ok := strings.CutPrefix(lines.Text(), "change "); ok {
			node, text, _ := strings.Cut(rest, " ")
			if _, err := w.client.Set(t.Context(), node, []byte(text), -1); err != nil {
				t.Error(err)
			}
		}
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("%v\n%s", err, &complaints)
	}
	t.Logf("pictures in %s", dir)
	w.measure()
	w.cost()
}

// measure says how long each page takes, and how long it is.
func (w *world) measure() {
	w.Helper()
	w.Logf("%-16s %9s %10s %10s", "page", "first byte", "bytes", "sent")
	for _, p := range pages {
		var best time.Duration
		var sent, size int64
		for range 5 {
			req, err := http.NewRequestWithContext(w.Context(), http.MethodGet, w.ui+p.path, nil)
			if err != nil {
				w.Fatal(err)
			}
			req.Header.Set("Accept-Encoding", "gzip")
			began := time.Now()
			resp, err := http.DefaultTransport.RoundTrip(req)
			if err != nil {
				w.Fatal(err)
			}
			if d := time.Since(began); best == 0 || d < best {
				best = d
			}
			var packed bytes.Buffer
			_, _ = io.Copy(&packed, resp.Body)
			_ = resp.Body.Close()
			sent = int64(packed.Len())
			z, err := gzip.NewReader(&packed)
			if err != nil || resp.StatusCode != http.StatusOK {
				w.Fatalf("%s: %s, %v", p.name, resp.Status, err)
			}
			size, _ = io.Copy(io.Discard, z)
		}
		w.Logf("%-16s %7.1f ms %10d %10d", p.name, float64(best)/float64(time.Millisecond), size, sent)
	}
}

// cost compares what the ensemble does under load without an open page, and with ten, in turns.
func (w *world) cost() {
	w.Helper()
	const turns, open = 3, 10
	for range turns {
		for _, n := range []int{0, open} {
			ctx, cancel := context.WithCancel(w.Context())
			var wg sync.WaitGroup
			for i := range n {
				wg.Go(func() { w.follow(ctx, pages[i%len(pages)].path) })
			}
			c := bench.Config{Op: bench.OpMixed, ReadRatio: 0.9, Duration: 8 * time.Second, Warmup: time.Second}
			for _, s := range w.Servers {
				c.Servers, c.Pids = append(c.Servers, s.Addr()), append(c.Pids, s.Pid())
			}
			if err := c.Validate(); err != nil {
				w.Fatal(err)
			}
			r, err := bench.Run(w.Context(), c)
			cancel()
			wg.Wait()
			if err != nil {
				w.Fatal(err)
			}
			w.Logf("%2d pages open: %.0f operations/s, %.1f µs of the servers' processors for each, 99 of 100 gets within %.0f µs", n, r.PerSecond,
				r.ServerCPUPerOp, r.Kinds[0].Latency.P99)
		}
	}
}

// follow is a page that somebody has open.
func (w *world) follow(ctx context.Context, page string) {
	u, err := url.Parse(w.ui + page)
	if err != nil {
		w.Error(err)
		return
	}
	q := u.Query()
	q.Set("live", "")
	u.RawQuery = q.Encode()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		w.Error(err)
		return
	}
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		w.Error(err)
		return
	}
	defer resp.Body.Close()
	_, _ = io.Copy(io.Discard, resp.Body) // until ctx ends
}
