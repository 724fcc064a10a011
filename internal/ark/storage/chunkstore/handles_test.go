package chunkstore

import (
	"context"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/semaphore"

	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

func TestHandlesStayWithinTheirBudget(t *testing.T) {
	for name, tt := range map[string]struct {
		budget, descriptors int64
		readers             int
		want                int64
	}{
		"one after the other": {100, 100, 1, 0},
		"at once":             {100, 100, 10, 9},
		"a small budget":      {3, 100, 10, 3},
		"no descriptors":      {100, 0, 10, 0},
	} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				mem, budget := vfstest.NewMem(1), semaphore.NewWeighted(tt.budget)
				first, _ := mem.Create("/f")
				var opened atomic.Int64
				hs := newHandles(first, func() (vfs.File, error) {
					if opened.Load() >= tt.descriptors {
						return nil, syscall.EMFILE
					}
					opened.Add(1)
					return mem.Open("/f")
				}, budget)
				read := func(vfs.File) error {
					time.Sleep(time.Millisecond)
					return nil
				}
				var all sync.WaitGroup
				for range tt.readers {
					all.Go(func() {
						for range 50 {
							if err := hs.lend(&hs.reads, read); err != nil {
								t.Error(err)
							}
						}
					})
				}
				all.Wait()
				if err := hs.close(); err != nil || opened.Load() != tt.want || !budget.TryAcquire(tt.budget) {
					t.Errorf("%d further handles, want %d, or the budget is not returned; %v", opened.Load(), tt.want,
						err)
				}
			})
		})
	}
}

func TestSpareHandlesReturnToTheBudget(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const burst = 8
		budget := semaphore.NewWeighted(burst)
		b, err := openBlocks(vfstest.NewMem(1), "/b", budget)
		if err != nil {
			t.Fatal(err)
		}
		f, _, err := b.file(b.allocate(smallestBlock))
		if err != nil {
			t.Fatal(err)
		}
		var background sync.WaitGroup
		b.reclaim()
		ctx, stop := context.WithCancel(t.Context())
		background.Go(func() { b.punch(ctx) })
		time.Sleep(time.Second / 2) // so that no read begins or ends just as handles are closed
		var used sync.Map           // all handles that were ever lent
		read := func(h vfs.File) error {
			used.Store(h, nil)
			time.Sleep(time.Second)
			return nil
		}
		load := func(readers int) {
			var all sync.WaitGroup
			for range readers {
				all.Go(func() {
					for range 3 * spareHandlesEvery / (2 * time.Second) {
						if err := f.handles.lend(&f.handles.reads, read); err != nil {
							t.Error(err)
						}
						time.Sleep(time.Second)
					}
				})
			}
			all.Wait()
		}
		for _, step := range []struct{ readers, further int }{{burst, burst - 1}, {2, 2}, {0, 0}} {
			if load(step.readers); step.readers == 0 {
				time.Sleep(3 * spareHandlesEvery)
			}
			free := int64(burst - step.further)
			if !budget.TryAcquire(free) || budget.TryAcquire(1) {
				t.Errorf("%d readers do not leave %d of the budget", step.readers, free)
				break
			}
			budget.Release(free)
		}
		opened := 0
		for range used.Range {
			opened++
		}
		stop()
		background.Wait()
		if err := b.close(); err != nil || opened != burst {
			t.Errorf("%d handles were used, want %d, as none that is needed is closed; %v", opened, burst, err)
		}
	})
}
