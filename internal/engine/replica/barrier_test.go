package replica

import (
	"sync"
	"testing"
)

// TestBarriersKeepTheirPlace: waiters of commands and barriers are told in the order of the calls, on a server that leads and on one that follows.
func TestBarriersKeepTheirPlace(t *testing.T) {
	for _, n := range []int{1, 3} {
		servers := ensemble(t, n)
		leader := leaderOf(t, servers...)
		for _, s := range servers {
			var mu sync.Mutex
			var told []int
			var done sync.WaitGroup
			note := func(i int) Waiter {
				done.Add(1)
				return WaiterFunc(func(_ any, err error) {
					defer done.Done()
					mu.Lock()
					defer mu.Unlock()
					if err != nil {
						t.Errorf("call %d: %v", i, err)
					}
					told = append(told, i)
				})
			}
			for i := 0; i < 900; i += 3 {
				if err := s.r.Propose(number(1), note(i)); err != nil {
					t.Fatal(err)
				}
				s.r.Barrier(note(i + 1))
				if i%2 == 0 {
					s.r.Barrier(note(i + 2))
				} else if err := s.r.Propose(number(1), note(i+2)); err != nil {
					t.Fatal(err)
				}
			}
			done.Wait()
			for i, got := range told {
				if got != i {
					t.Fatalf("%d servers, leads %v: call %d was told in place %d", n, s == leader, got, i)
				}
			}
		}
	}
}
