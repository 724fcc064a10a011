package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/virtualtime"
)

// tiny makes each worker do one operation.
var tiny = Options{Files: 2, FileBytes: 1 << 20}

// withCluster runs a test with a function that connects a client to a directory /d with one file.
func withCluster(t *testing.T, test func(t *testing.T, dial func() *ark.Client)) {
	virtualtime.Test(t, func(t *testing.T) {
		var network socktest.SlowNetwork
		cluster := arktest.Start(t, arktest.Options{Network: &network})
		dial := func() *ark.Client {
			c, err := ark.Dial(t.Context(), ark.Config{Servers: cluster.Addrs(), Dial: network.Dial})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { c.Close() })
			return c
		}
		c := dial()
		if err := errors.Join(c.Mkdir(t.Context(), "/d", 0o755), c.WriteFile(t.Context(), "/d/kept", nil)); err != nil {
			t.Fatal(err)
		}
		test(t, dial)
		if left, err := c.ReadDir(t.Context(), "/d"); err != nil || len(left) != 1 || left[0].Name() != "kept" {
			t.Errorf("the directory has %v: %v", left, err)
		}
		_, err := c.Trash().Walk(t.Context(), ark.TrashFilter{}, func(e ark.TrashEntry) error {
			if e.Bytes > 0 || e.Files > 1 { // more than the empty directory
				return fmt.Errorf("the trash has %+v", e)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestHostsGetTheSameTotals(t *testing.T) {
	withCluster(t, func(t *testing.T, dial func() *ark.Client) {
		var results [3][]Result
		var hosts sync.WaitGroup
		for i := range results {
			c := dial()
			hosts.Go(func() {
				time.Sleep(time.Duration(i) * time.Second)
				var err error
				if results[i], err = Run(t.Context(), c, "/d", len(results), tiny); err != nil {
					t.Error(err)
				}
			})
		}
		hosts.Wait()
		for _, all := range results {
			var done []float64
			for _, r := range all {
				done = append(done, r.Done)
			}
			const values = 3 * cacheWorkers * cacheBatch
			want := []float64{6, 6, 3 * Readers, 3 * creators, 3 * creators, values, values}
			if !slices.Equal(done, want) {
				t.Errorf("%v were done, want %v", done, want)
			}
		}
	})
}

func TestInterruptStopsAllHosts(t *testing.T) {
	withCluster(t, func(t *testing.T, dial func() *ark.Client) {
		waiting, stopped := dial(), make(chan error)
		go func() {
			_, err := Run(t.Context(), waiting, "/d", 3, tiny)
			stopped <- err
		}()
		time.Sleep(time.Second)
		if _, err := Run(t.Context(), dial(), "/d", 1, tiny); !errors.Is(err, fs.ErrExist) {
			t.Errorf("another run in the same directory: %v", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := Run(ctx, dial(), "/d", 3, tiny); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the interrupted host: %v", err)
		}
		if err := <-stopped; err == nil {
			t.Error("the other host has succeeded")
		}
	})
}

// cutting loses the end of each file.
type cutting struct{ System }

func (c cutting) Write(ctx context.Context, name string, data io.Reader, size int64) error {
	return c.System.Write(ctx, name, io.LimitReader(data, size-1), size-1)
}

func TestShortFileIsNoticed(t *testing.T) {
	withCluster(t, func(t *testing.T, dial func() *ark.Client) {
		write, read, _, _, _ := Workloads(cutting{Client{dial()}}, Options{Prefix: "/f", Files: 1, FileBytes: 5000})
		if _, err := write.Run(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, err := read.Run(t.Context()); !errors.Is(err, ErrMismatch) {
			t.Errorf("got %v", err)
		}
	})
}

func TestDifferentSettingsAreRefused(t *testing.T) {
	withCluster(t, func(t *testing.T, dial func() *ark.Client) {
		var errs [2]error
		var hosts sync.WaitGroup
		for i := range errs {
			c := dial()
			hosts.Go(func() { _, errs[i] = Run(t.Context(), c, "/d", 2+i, tiny) })
		}
		hosts.Wait()
		if errs[0] == nil || errs[1] == nil || !strings.Contains(errors.Join(errs[:]...).Error(), "--hosts 3") {
			t.Errorf("got %v", errs)
		}
	})
}

func TestOtherFilesInTheDirectoryStay(t *testing.T) {
	withCluster(t, func(t *testing.T, dial func() *ark.Client) {
		const mine = "/" + DirName + "/mine"
		c, ctx := dial(), t.Context()
		err := errors.Join(c.Mkdir(ctx, "/"+DirName, 0o755), c.WriteFile(ctx, mine, nil))
		_, runErr := Run(ctx, c, "/", 1, tiny)
		_, statErr := c.Stat(ctx, mine)
		if err := errors.Join(err, runErr, statErr); err != nil {
			t.Error(err)
		}
	})
}
