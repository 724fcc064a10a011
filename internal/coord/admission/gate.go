package admission

import (
	"runtime"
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
type Gates struct{ Work, Reads, Handshakes, Sends Turnstile }

// Init makes each gate admit GateWidth goroutines. Under a task.Runtime nobody waits at one, since one task runs at a
// time.
func (g *Gates) Init() {
	g.Work.Limit, g.Reads.Limit, g.Handshakes.Limit, g.Sends.Limit = gateWide, gateWide, gateWide, gateWide
}

// gateWide is the Turnstile.Limit that stands for GateWidth.
const gateWide = -1

// GateWidth is one fewer than there are processors, but at least one. It is read anew each time, because GOMAXPROCS
// follows the load.
func GateWidth() int { return max(1, runtime.GOMAXPROCS(0)-1) }

// Pass is Enter for any goroutine. While it waits it calls stay every WaitPollEvery, and gives up if that returns
// false.
func (t *Turnstile) Pass(stay func() bool) bool {
	// The rest of a herd may be runnable, and has to find the place taken. And a goroutine that is woken runs next, so
	// a line of them would keep others waiting.
	defer runtime.Gosched()
	if t.TryEnter() {
		return true
	}
	turn := make(turnSignal)
	return t.await(turn, func() bool { return turn.await(stay) })
}

// turnSignal is the waiter of Pass.
type turnSignal chan struct{}

func (s turnSignal) GrantTurn() { close(s) }

func (s turnSignal) await(stay func() bool) bool {
	for tick := time.Tick(WaitPollEvery); ; {
		select {
		case <-s:
			return true
		case <-tick:
			if !stay() {
				return false
			}
		}
	}
}
