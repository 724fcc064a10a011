package e2e

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
)

// TestRestartTime starts three servers at once on the same snapshots, in turn with this version and the last release.
func TestRestartTime(t *testing.T) {
	need(t)
	n := setting(t, "GOPHERWOOD_E2E_RESTART_ZNODES", 0)
	if n == 0 {
		t.Skip("it runs with `make restart-time`")
	}
	e := ensemble.Start(t, ensemble.Options{Target: ensemble.Released, Servers: 3})
	fillByMultis(t, e.Connect(), n)
	for _, s := range e.Servers {
		takeSnapshot(t, s)
	}
	var ratios []float64
	for range 3 {
		released, now := restartAs(t, e, ensemble.Released), restartAs(t, e, ensemble.Gopherwood)
		ratios = append(ratios, now.Seconds()/released.Seconds())
	}
	count(t, e.Servers[0], n)
	slices.Sort(ratios)
	t.Logf("FIGURE %d znodes: this version takes %.2f of the last release's time", n, ratios)
}

// fillByMultis makes the same tree as fill, in less time.
func fillByMultis(t *testing.T, servers string, n int) {
	t.Helper()
	c, err := client.Connect(t.Context(), servers, client.Options{SessionTimeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Create(t.Context(), "/z", nil, client.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	var g errgroup.Group
	g.SetLimit(4)
	data := make([]byte, 100)
	for folder := 0; folder*folderNodes < n; folder++ {
		g.Go(func() error {
			parent, txn := fmt.Sprintf("/z/d%d", folder), new(client.Txn)
			txn.Create(parent, nil, client.CreateOptions{})
			for i := range min(folderNodes, n-folder*folderNodes) {
				txn.Create(fmt.Sprintf("%s/n%010d", parent, i), data, client.CreateOptions{})
			}
			_, err := c.Multi(t.Context(), txn)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
}

func takeSnapshot(t *testing.T, s *ensemble.Server) {
	t.Helper()
	binary, err := ensemble.Binary(ensemble.Gopherwood)
	if err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(binary, "cluster", "snapshot", "--admin", s.AdminURL(), "--timeout", "5m").CombinedOutput(); err != nil {
		t.Fatalf("cluster snapshot: %v\n%s", err, out)
	}
}

// restartAs stops all servers, starts them as a target, and returns the time until the first write.
func restartAs(t *testing.T, e *ensemble.Ensemble, target ensemble.Target) time.Duration {
	t.Helper()
	for _, s := range e.Servers {
		if err := errors.Join(s.Terminate(), s.Use(target)); err != nil {
			t.Fatal(err)
		}
	}
	began := time.Now()
	for _, s := range e.Servers {
		if err := s.Start(); err != nil {
			t.Fatal(err)
		}
	}
	took := firstServed(t, e.Servers[0]).Sub(began)
	if err := e.StartAll(); err != nil {
		t.Fatal(err)
	}
	t.Logf("FIGURE %s: first write after %v, %d MiB resident", target, took.Round(time.Millisecond), resident(t, e.Servers[0])>>20)
	return took
}
