package admission

import (
	"runtime"
	"slices"
	"sync"
	"time"
)

// Gates bound the goroutines that do expensive work for clients. Go's scheduler has no priorities, so the Raft loop
// and pings would otherwise queue behind hundreds of them.
//
//	costly reads ───▶ reads ──────┬─▶ work
//	TLS handshakes ─▶ handshakes ─┘
//	large output ───▶ sends
//
// Each kind queues at its own gate first, so that a herd of one kind does not get ahead of all work of another. Sends
// bypass work because they free memory, and their turns are much shorter.
type Gates struct{ Work, Reads, Handshakes, Sends Gate }

// Gate admits one goroutine fewer than there are processors, but at least one, in the order of arrival. Under a
// task.Runtime nobody waits at it, since one task runs at a time.
type Gate struct {
	mu sync.Mutex
	// guarded by mu
	inside  int
	waiting []chan struct{} // oldest first; at most one per connection
}

// GateWidth is read anew each time, because GOMAXPROCS follows the load.
func GateWidth() int { return max(1, runtime.GOMAXPROCS(0)-1) }

// Enter waits for a turn. Meanwhile it calls stay every WaitPollEvery, and gives up if that returns false.
func (g *Gate) Enter(stay func() bool) bool {
	g.mu.Lock()
	if len(g.waiting) == 0 && g.inside < GateWidth() {
		g.inside++
		g.mu.Unlock()
		runtime.Gosched() // the rest of a herd may be runnable, and has to find the gate taken
		return true
	}
	turn := make(chan struct{})
	g.waiting = append(g.waiting, turn)
	g.mu.Unlock()
	tick := time.NewTicker(WaitPollEvery)
	defer tick.Stop()
	for {
		select {
		case <-turn:
			runtime.Gosched() // a goroutine that is woken runs next, so a line of them would keep others waiting
			return true
		case <-tick.C:
			if !stay() {
				g.giveUp(turn)
				return false
			}
		}
	}
}

// Waiting is how many goroutines wait for a turn.
func (g *Gate) Waiting() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.waiting)
}

func (g *Gate) giveUp(turn chan struct{}) {
	g.mu.Lock()
	i := slices.Index(g.waiting, turn)
	if i >= 0 {
		g.waiting = slices.Delete(g.waiting, i, i+1)
	}
	g.mu.Unlock()
	if i < 0 { // it was admitted meanwhile
		g.Leave()
	}
}

// Leave ends a turn.
func (g *Gate) Leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for g.inside--; len(g.waiting) > 0 && g.inside < GateWidth(); g.inside++ {
		close(g.waiting[0])
		g.waiting = g.waiting[1:]
	}
}
