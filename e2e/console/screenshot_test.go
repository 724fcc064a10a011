package console

import (
	"bytes"
	"context"
	"image/png"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/zk"
)

// TestScreenshot takes docs/img/console.png: the overview of three servers after five minutes, the shortest period of
// the graphs. The number of clients varies, and the leader is killed and restarted.
func TestScreenshot(t *testing.T) {
	need(t)
	e := ensemble.Start(t, ensemble.Options{Servers: 3, TickMs: 2000})
	w := &world{T: t, Ensemble: e, client: connect(t, e.Connect())}
	w.fill(20_000)
	leader, err := e.Leader()
	if err != nil {
		t.Fatal(err)
	}
	shown := e.Servers[0] // must keep running, since the graphs are in its memory
	if shown == leader {
		shown = e.Servers[1]
	}

	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	const second = time.Second
	for _, g := range []struct {
		clients     int
		from, until time.Duration
	}{{30, 0, time.Hour}, {24, 40 * second, 130 * second}, {36, 85 * second, 230 * second}, {15, 205 * second, time.Hour}} {
		for i := range g.clients {
			ctx, cancel := context.WithTimeout(ctx, g.until+time.Duration(i)*second/2)
			clients.Go(func() {
				defer cancel()
				time.Sleep(g.from + time.Duration(i)*second/2)
				work(ctx, t, e.Servers[i%len(e.Servers)].Addr(), i)
			})
		}
	}
	time.Sleep(165 * second)
	leader.Kill()
	time.Sleep(2 * second)
	if err := leader.Start(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(105 * second)
	capture(t, shown.AdminURL()+"/ui/")
}

func connect(t *testing.T, servers string) *client.Client {
	t.Helper()
	c, err := client.Connect(t.Context(), servers, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// work is a client with an ephemeral znode and a watch that sends 50 requests a second, a tenth of them writes.
func work(ctx context.Context, t *testing.T, server string, id int) {
	c, err := client.Connect(ctx, server, client.Options{})
	if err != nil {
		t.Errorf("client %d: %v", id, err)
		return
	}
	defer c.Close()
	own, err := c.Create(ctx, "/app/worker-", nil, client.CreateOptions{Mode: zk.ModeEphemeralSequential})
	if err == nil {
		_, _, _, err = c.GetW(ctx, "/config")
	}
	if err != nil {
		t.Errorf("client %d: %v", id, err)
		return
	}
	tick := time.Tick(20 * time.Millisecond)
	for n := id; ctx.Err() == nil; n++ { // requests fail while the client's server is down
		if <-tick; n%10 == 0 {
			_, _ = c.Set(ctx, own, []byte(strconv.Itoa(n)), -1)
		} else {
			_, _, _ = c.Get(ctx, "/config")
		}
	}
}

// capture has Chromium take the screenshot, and stores it with the best compression.
func capture(t *testing.T, url string) {
	t.Helper()
	root, err := ensemble.Root()
	if err != nil {
		t.Fatal(err)
	}
	cache, err := ensemble.Cache()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(cache, "console")
	cmd := exec.CommandContext(t.Context(), filepath.Join(dir, "venv", "bin", "python"), "screenshot.py", url, dir)
	ensemble.EndWithParent(cmd)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	raw, err := os.ReadFile(filepath.Join(dir, "graphs-light-1120.png"))
	if err != nil {
		t.Fatal(err)
	}
	img, err := png.Decode(bytes.NewReader(raw))
	if err != nil {
		t.Fatal(err)
	}
	var packed bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&packed, img); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(root, "docs", "img", "console.png"), packed.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}
