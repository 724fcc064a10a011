package service

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"gopherwood/internal/platform/test/poll"
)

// seeds returns how many seeds a test runs: GOPHERWOOD_SERVICE_SEEDS, or a default.
func seeds(t *testing.T) uint64 {
	if text := os.Getenv("GOPHERWOOD_SERVICE_SEEDS"); text != "" {
		return got(strconv.ParseUint(text, 10, 64)).ok(t)
	}
	if testing.Short() {
		return 1
	}
	return 4
}

// counterModel is one counter. The input says whether a call adds, and the output is the total, or nil if it is unknown.
var counterModel = porcupine.Model{
	Init: func() any { return 0 },
	Step: func(state, adds, result any) (bool, any) {
		total := state.(int)
		if adds.(bool) {
			total++
		}
		return result == nil || result == total, total
	},
}

// history records the calls of clients whose network loses requests and replies.
type history struct {
	t           *testing.T
	began       time.Time
	deduplicate bool
	blackout    atomic.Bool // all replies are lost
	lost        atomic.Int64
	impatient   atomic.Int64 // calls that may still give up; each one multiplies the checker's work

	mu    sync.Mutex
	calls []porcupine.Operation
}

// runClient makes calls until stop has ended.
func (h *history) runClient(stop context.Context, members []string, r *rand.Rand) {
	network, giveUp := direct(h.t), func() {}
	lossy := transport(func(req *http.Request) (*http.Response, error) {
		if !h.deduplicate {
			req.Header.Del(headerSession)
			req.Header.Del(headerSequence)
		}
		if r.IntN(20) == 0 {
			return nil, errLost
		}
		response, err := network.RoundTrip(req)
		if err == nil && (r.IntN(5) == 0 || h.blackout.Load()) {
			response.Body.Close()
			h.lost.Add(1)
			response, err = nil, errLost
		}
		if err != nil && r.IntN(30) == 0 && h.impatient.Add(-1) >= 0 {
			giveUp()
		}
		return response, err
	})
	client := newClient(h.t, ClientConfig{Transport: lossy, AttemptTimeout: 200 * time.Millisecond}, members...)
	for stop.Err() == nil {
		ctx, cancel := context.WithTimeout(h.t.Context(), poll.Timeout())
		giveUp = cancel
		h.record(ctx, client, r.IntN(3) > 0)
		cancel()
	}
}

func (h *history) record(ctx context.Context, client *Client, adds bool) {
	call, do := porcupine.Operation{Input: adds, Call: int64(time.Since(h.began))}, total.Read
	if adds {
		do = add.Do
	}
	result, err := do(ctx, client, "counter")
	call.Output, call.Return = result, int64(time.Since(h.began))
	switch {
	case err == nil:
	case !errors.Is(err, context.Canceled):
		h.t.Error(err)
		return
	case errors.Is(err, ErrOutcomeUnknown):
		call.Output, call.Return = nil, math.MaxInt64
	default:
		return // it must have had no effect
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.calls = append(h.calls, call)
}

func (h *history) awaitProgress() {
	count := func() int {
		h.mu.Lock()
		defer h.mu.Unlock()
		return len(h.calls)
	}
	calls, lost := count(), h.lost.Load()
	poll.Until(h.t, "calls succeed, and replies are lost", func() bool {
		return count() > calls+20 && h.lost.Load() > lost+8
	})
}

// check runs clients while faults does its work, and checks their calls.
func (h *history) check(c *cluster, seed uint64, faults func()) porcupine.CheckResult {
	var clients sync.WaitGroup
	stop, cancel := context.WithCancel(h.t.Context())
	defer clients.Wait()
	defer cancel()
	h.impatient.Store(5)
	for i := range uint64(4) {
		clients.Go(func() { h.runClient(stop, c.Addrs(), rand.New(rand.NewPCG(seed, i))) })
	}
	h.awaitProgress()
	faults()
	cancel()
	clients.Wait()
	h.t.Logf("%d calls, %d lost replies", len(h.calls), h.lost.Load())
	return porcupine.CheckOperationsTimeout(counterModel, h.calls, poll.Timeout())
}

func (h *history) disturb(c *cluster, r *rand.Rand) {
	victim := func() uint16 { return uint16(1 + r.IntN(3)) }
	stop := func(id uint16) {
		c.Stop(id)
		h.awaitProgress()
		c.Start(id)
	}
	isolate := func(id uint16) {
		c.Isolate(id)
		h.awaitProgress()
		c.Heal()
	}
	faults := []func(){
		func() { stop(c.Leader()) }, func() { stop(victim()) },
		func() { isolate(c.Leader()) }, func() { isolate(victim()) },
		func() { c.Restart(c.Running()...) },
		func() { // No client learns of what the restore undoes, but their retries span it.
			h.blackout.Store(true)
			defer h.blackout.Store(false)
			restore(h.t, c, backUp(h.t, c))
		},
	}
	for _, i := range r.Perm(len(faults)) {
		faults[i]()
		h.awaitProgress()
	}
}

func TestHistoryIsLinearizable(t *testing.T) {
	t.Parallel()
	for seed := range seeds(t) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			c, h := newCluster(t, 3), &history{t: t, began: time.Now(), deduplicate: true}
			result := h.check(c, seed, func() { h.disturb(c, rand.New(rand.NewPCG(seed, math.MaxUint64))) })
			got(result, nil).is(t, porcupine.Ok)
		})
	}
}

func TestHistoryWithoutSessionsIsNotLinearizable(t *testing.T) {
	t.Parallel()
	h := &history{t: t, began: time.Now()}
	got(h.check(newCluster(t, 1), 0, func() {
		for range 3 {
			h.awaitProgress()
		}
	}), nil).is(t, porcupine.Illegal)
}
