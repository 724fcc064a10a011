package admission

import (
	"cmp"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/server/metrics"
)

// Throttle is what a server lets its clients do at a time. Zero fields mean what ZooKeeper does without the key: no
// limit, or the default that is named.
type Throttle struct {
	// Tokens is a bucket that each opening of a session takes from (connection_throttle_tokens); 0: no limit. Every
	// FillTimeMs, 0: 1 ms, it gets FillCount, 0: 1, back.
	Tokens, FillTimeMs, FillCount int
	// FreezeMs is how often the share of openings that are dropped at random changes (BlueThrottle); 0: none is. It
	// grows by DropIncrease, 0: 0.02, if the bucket is empty, and falls by DropDecrease, 0: 0.002, if no more than
	// DecreaseRatio of the bucket is gone.
	FreezeMs                                  int
	DropIncrease, DropDecrease, DecreaseRatio float64
	// Weighted makes a new session take NewWeight tokens, 0: 3, a local one LocalWeight, 0: 1, and one that comes back
	// RenewWeight, 0: 2. The bucket is NewWeight times as large.
	Weighted                            bool
	NewWeight, RenewWeight, LocalWeight int

	// GlobalOutstanding: while more requests than this are unanswered, a connection with one of them is not read
	// (globalOutstandingLimit); 0: no limit.
	GlobalOutstanding int
	// MaxRequests: so many writes and syncs are under way at a time, further ones wait, the oldest first
	// (request_throttle_max_requests); 0: no limit.
	MaxRequests int
	// OpWait: a request that has waited longer for MaxRequests is answered THROTTLEDOP (throttled_op_wait_time); 0:
	// none is.
	OpWait time.Duration

	// LargeThreshold is the size in bytes from which on a request is a large one; 0: there are none. All that are under
	// way may have LargeMaxBytes, 0: 100 MiB; the connection that would exceed it is closed.
	LargeThreshold, LargeMaxBytes int
}

// WithDefaults puts the defaults in place of zeros.
func (t *Throttle) WithDefaults() {
	t.FillTimeMs = cmp.Or(t.FillTimeMs, 1)
	t.FillCount = cmp.Or(t.FillCount, 1)
	t.DropIncrease = cmp.Or(t.DropIncrease, 0.02)
	t.DropDecrease = cmp.Or(t.DropDecrease, 0.002)
	t.NewWeight = cmp.Or(t.NewWeight, 3)
	t.RenewWeight = cmp.Or(t.RenewWeight, 2)
	t.LocalWeight = cmp.Or(t.LocalWeight, 1)
	t.LargeMaxBytes = cmp.Or(t.LargeMaxBytes, 100<<20)
}

// TokenBucket is the bucket (BlueThrottle). The zero time is the server's start.
type TokenBucket struct {
	// constant
	cfg                Throttle
	random             func() float64
	max, fill          int64
	newCost, renewCost int64 // what opening a session takes

	mu sync.Mutex
	// guarded by mu
	left     int64
	filledMs int64
	frozenMs int64
	drop     float64
	Deficit  metrics.Spread
}

// NewTokenBucket returns a full bucket. local says that new sessions are local.
func NewTokenBucket(cfg Throttle, local bool) *TokenBucket {
	if !cfg.Weighted {
		cfg.NewWeight, cfg.RenewWeight, cfg.LocalWeight = 1, 1, 1
	}
	b := &TokenBucket{cfg: cfg, random: rand.Float64, newCost: int64(cfg.NewWeight), renewCost: int64(cfg.RenewWeight)}
	b.max, b.fill = int64(cfg.Tokens)*b.newCost, int64(cfg.FillCount)*b.newCost
	b.left = b.max
	if local {
		b.newCost = int64(cfg.LocalWeight)
	}
	return b
}

// Take says whether a session may be opened, a new one or one that comes back.
func (b *TokenBucket) Take(nowMs int64, renew bool) bool {
	if b.max == 0 {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if since := nowMs - b.filledMs; since > int64(b.cfg.FillTimeMs) {
		added := float64(since) * float64(b.fill) / float64(b.cfg.FillTimeMs)
		b.left = int64(min(float64(b.left)+added, float64(b.max)))
		b.filledMs = nowMs
	}
	need := b.newCost
	if renew {
		need = b.renewCost
	}
	if (b.cfg.FreezeMs > 0 && b.drops(nowMs)) || b.left < need {
		return false
	}
	b.left -= need
	b.Deficit.Add(b.max - b.left)
	return true
}

// drops draws whether this opening is one that is dropped.
func (b *TokenBucket) drops(nowMs int64) bool {
	if nowMs-b.frozenMs > int64(b.cfg.FreezeMs) {
		gone := b.max - b.left
		switch {
		case gone == b.max:
			b.drop = min(b.drop+b.cfg.DropIncrease, 1)
		case float64(gone) <= math.Round(float64(b.max)*b.cfg.DecreaseRatio):
			b.drop = max(b.drop-b.cfg.DropDecrease, 0)
		}
		b.frozenMs = nowMs
	}
	return b.random() < b.drop
}

// DropChance is the share that is dropped at random.
func (b *TokenBucket) DropChance() float64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.drop
}

// Turnstile lets so many in at a time; the others wait, and who has waited longest is next. Waiting costs a place in a
// list, of which there are at most as many as connections.
type Turnstile struct {
	Limit int // constant; 0: it is always open

	mu sync.Mutex
	// guarded by mu
	inside  int
	pauses  int
	waiting []waiter // oldest first
}

// waiter is told when it has got its place.
type waiter interface{ GrantTurn() }

// Enter waits until there is room for c. false: the connection ends, and is not in. Only c's reader calls it, with no
// lock held.
func (t *Turnstile) Enter(c Client) bool {
	return t.TryEnter() || t.await(c, c.AwaitTurn)
}

func (t *Turnstile) width() int {
	if t.Limit == gateWide {
		return GateWidth()
	}
	return t.Limit
}

// Hold puts the place of a caller that has entered on its ticket.
func (t *Turnstile) Hold(ticket *Ticket) {
	if t.Limit != 0 {
		ticket.turn = t
	}
}

// Load returns how many are inside, and how many wait.
func (t *Turnstile) Load() (inside, waiting int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.inside, len(t.waiting)
}

// TryEnter is Enter if nobody has to wait.
func (t *Turnstile) TryEnter() bool {
	if t.Limit == 0 {
		return true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.inside >= t.width() || len(t.waiting) > 0 {
		return false
	}
	t.inside++
	return true
}

// await puts w in line. wait blocks until w is granted its turn, or gives up and returns false.
func (t *Turnstile) await(w waiter, wait func() bool) bool {
	t.mu.Lock()
	t.waiting = append(t.waiting, w)
	t.mu.Unlock()
	t.admit(0, 0) // a place may have become free meanwhile
	alive := wait()
	if !alive && !t.giveUp(w) { // it was let in meanwhile
		t.Leave()
	}
	return alive
}

// giveUp takes w out of those who wait; false: it is not among them any more.
func (t *Turnstile) giveUp(w waiter) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := slices.Index(t.waiting, w)
	if i >= 0 {
		t.waiting = slices.Delete(t.waiting, i, i+1)
	}
	return i >= 0
}

// Leave ends a turn, and lets in who is next. No lock of a connection may be held.
func (t *Turnstile) Leave() { t.admit(1, 0) }

// Pause keeps those who wait from being let in until Resume, so that a batch of the log wakes them all at its end.
func (t *Turnstile) Pause() { t.admit(0, +1) }

// Resume ends a Pause. No lock of a connection may be held.
func (t *Turnstile) Resume() { t.admit(0, -1) }

// admit adjusts the counts, and gives the free places to those who wait.
func (t *Turnstile) admit(left, pauses int) {
	if t.Limit == 0 {
		return
	}
	t.mu.Lock()
	t.inside -= left
	t.pauses += pauses
	free := 0
	if t.pauses == 0 {
		free = max(0, min(t.width()-t.inside, len(t.waiting)))
	}
	next := t.waiting[:free:free]
	if t.waiting = t.waiting[free:]; len(t.waiting) == 0 {
		t.waiting = nil
	}
	t.inside += free
	t.mu.Unlock()
	for _, c := range next {
		c.GrantTurn()
	}
}

// errTooLarge is returned when large requests that are under way have too much memory together.
var errTooLarge = errors.New("server: too many large requests are in flight across all clients (largeRequestMaxBytes)")

// LargeRequests bounds the memory of the large ones among the requests that are under way.
type LargeRequests struct {
	Threshold, Max int           // constant: a request over Threshold bytes is large (0: none is); Max bounds their sum
	Refused        *atomic.Int64 // constant

	Bytes atomic.Int64
}

func (l *LargeRequests) has(n int) bool { return l.Threshold > 0 && n > l.Threshold }

// Expect refuses a request of n bytes that is announced and would be one too many
// (ZooKeeperServer.checkRequestSizeWhenReceivingMessage).
func (l *LargeRequests) Expect(n int) error {
	if !l.has(n) || l.Bytes.Load()+int64(n) <= int64(l.Max) {
		return nil
	}
	l.Refused.Add(1)
	return errTooLarge
}

// Take counts a write or a sync of n bytes until its ticket is returned.
func (l *LargeRequests) Take(t *Ticket, n int) error {
	if !l.has(n) {
		return nil
	}
	if l.Bytes.Add(int64(n)) > int64(l.Max) {
		l.Bytes.Add(-int64(n))
		l.Refused.Add(1)
		return errTooLarge
	}
	t.large, t.largeBytes = l, n
	return nil
}
