package client

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/ark/common/workerpool"
	"gopherwood/internal/platform/test/virtualtime"
)

// slowCombiner has batches of up to four requests, which take a second. They mark their requests when they end.
func slowCombiner(t *testing.T) (c *combiner[*bool], sizes func() []int) {
	var mu sync.Mutex
	var all []int
	c = &combiner[*bool]{}
	c.init(t.Context(), workerpool.Until(t.Context().Done()), 4, func(ctx context.Context, batch []*bool) {
		mu.Lock()
		all = append(all, len(batch))
		mu.Unlock()
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			time.Sleep(time.Millisecond)
		}
		for _, ended := range batch {
			*ended = true
		}
	})
	return c, func() []int {
		synctest.Wait()
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(all)
	}
}

func TestBatchIsSentWhenFullOrOverdue(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c, sizes := slowCombiner(t)
		var callers sync.WaitGroup
		defer callers.Wait()
		for _, step := range []struct {
			callers int
			wait    time.Duration
			want    []int
		}{{1, 0, []int{1}}, {3, 0, []int{1}}, {1, 0, []int{1, 4}}, {2, combineWait, []int{1, 4, 2}}} {
			for range step.callers {
				callers.Go(func() {
					if ended := false; !c.do(t.Context(), 0, &ended, 1) || !ended {
						t.Error("a request has not been served")
					}
				})
			}
			if time.Sleep(step.wait); !slices.Equal(sizes(), step.want) {
				t.Errorf("the batches have %v requests, want %v", sizes(), step.want)
			}
		}
	})
}

// A batch reads into its callers' memory, so none of them may return before it has ended.
func TestCallerThatGivesUpOutlastsItsBatch(t *testing.T) {
	for _, patience := range []time.Duration{combineWait / 2, 10 * combineWait} { // before and after it is sent
		virtualtime.Test(t, func(t *testing.T) {
			c, _ := slowCombiner(t)
			var callers sync.WaitGroup
			defer callers.Wait()
			callers.Go(func() { c.do(t.Context(), 0, new(bool), 1) })
			synctest.Wait()
			impatient, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			for _, ctx := range []context.Context{t.Context(), impatient} {
				callers.Go(func() {
					ended, began := false, time.Now()
					served := c.do(ctx, 0, &ended, 1)
					if served || !ended || time.Since(began) > patience+time.Millisecond {
						t.Errorf("served: %v, ended: %v, after %v", served, ended, time.Since(began))
					}
				})
			}
			callers.Wait()
		})
	}
}

func TestSingleCallerGoesAloneAgain(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c, _ := slowCombiner(t)
		got := []bool{c.enter(), c.enter()}
		c.leave()
		c.leave()
		got = append(got, c.enter())
		c.do(t.Context(), 0, new(bool), 1)
		c.leave()
		if got, want := append(got, c.enter()), []bool{true, false, false, true}; !slices.Equal(got, want) {
			t.Errorf("alone: %v, want %v", got, want)
		}
	})
}
