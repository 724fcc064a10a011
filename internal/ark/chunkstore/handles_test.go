package chunkstore

import (
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/semaphore"

	"gopherwood/internal/vfs"
	"gopherwood/internal/virtualtime"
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
				mem, budget := vfs.NewMem(1), semaphore.NewWeighted(tt.budget)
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
