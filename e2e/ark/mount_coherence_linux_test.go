package ark

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/platform/test/poll"
)

// TestMountCoherence checks that no mount acts on a stale name, length or page.
//
// A driver draws one operation at a time, and runs it on a local reference directory and on one of three mounts. The
// results must be equal. Meanwhile pollers read on all mounts, and are judged against the states that the reference had
// during their calls. In the second half, mounts and servers are stopped and killed.
//
// The seed fixes the operations of the first half, but not their timing.
func TestMountCoherence(t *testing.T) {
	needFUSE(t)
	half := time.Duration(setting(t, "GOPHERWOOD_E2E_SECONDS", coherenceSeconds)) * time.Second / 2
	c := startCoherence(t)
	c.operateFor(half)
	c.checkExpiry()
	faults := c.operateUnderFaults(half)
	for _, h := range c.hosts {
		c.survey(h)
		h.stopPollers()
	}
	c.judgePolls()
	t.Logf("FIGURE %d calls of the driver, %d of pollers (%d too slow to judge), %d faults",
		c.calls, c.polls.judged, c.polls.unjudged, faults)
}

// coherence is the driver of TestMountCoherence. The test's goroutine owns it.
type coherence struct {
	*fleet
	seed      int
	rand      *rand.Rand
	began     time.Time
	reference string // the directory that is the model
	hosts     []*mountHost
	weighted  []func(*mountHost) // each operation, as often as its weight says

	states *treeHistory
	polls  *pollQueue
	mtimes map[uint64]int64 // by inode of the reference: the time that close has made final

	operations int
	calls      int
	lastCalls  []string

	paused     *mountHost // nil unless a mount is stopped or down
	faultEnded time.Time  // far in the future during a fault
}

// side says where a call runs.
type side int

const (
	onReference side = iota
	onMount
)

// twinCall is a call, or a few, that the driver makes on both sides.
type twinCall func(side) (callResult, error)

func startCoherence(t *testing.T) *coherence {
	c := &coherence{fleet: newFleet(t, 3), seed: mountSeed(t), mtimes: map[uint64]int64{}}
	c.rand = rand.New(rand.NewPCG(uint64(c.seed), 0))
	c.start()
	c.reference = c.newReference()
	c.states = newTreeHistory()
	c.polls = newPollQueue()
	c.weighted = c.weightedOperations()
	c.snapshot(onReference)
	for i := range 3 {
		c.hosts = append(c.hosts, c.startHost(i))
	}
	c.began = time.Now()
	c.stat(location{host: c.hosts[0], path: "."}, 0) // pairs the inodes of the root
	return c
}

func (c *coherence) weightedOperations() (all []func(*mountHost)) {
	for _, o := range []struct {
		weight int
		run    func(*mountHost)
	}{
		{8, c.statPath}, {10, c.readFile}, {5, c.listDir}, {1, c.readLink},
		{8, c.writeFile}, {3, c.makeDir}, {3, c.makeLink}, {2, c.swapSymlink}, {4, c.removeName},
		{5, c.renameAny}, {4, c.renameDir}, {2, c.changeMode}, {1, c.changeOwner}, {3, c.truncatePath},
		{3, c.holdFile}, {2, c.holdDir}, {4, c.readHeld}, {3, c.writeHeld}, {3, c.truncateHeld},
		{7, c.updateUnderLock}, {2, c.mapHeld}, {2, c.mapFile},
	} {
		all = append(all, slices.Repeat([]func(*mountHost){o.run}, o.weight)...)
	}
	return all
}

func (c *coherence) operateFor(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		c.operate()
	}
}

func (c *coherence) operate() {
	if c.operations%pollerPhase == 0 {
		for _, h := range c.hosts { // a poller can provoke a stale cache, but it can also refresh one
			h.polling.Store(c.rand.IntN(3) > 0)
		}
	}
	c.operations++
	if c.operations%expiryEvery == 0 {
		c.checkExpiry()
	}
	c.weighted[c.rand.IntN(len(c.weighted))](c.drawHost())
}

// drawHost returns a mount that is running.
func (c *coherence) drawHost() *mountHost {
	for {
		if h := c.hosts[c.rand.IntN(len(c.hosts))]; h != c.paused {
			return h
		}
	}
}

// change is compare for a call that may change the tree. Pollers may see the old or the new state until it returns.
func (c *coherence) change(h *mountHost, what string, call twinCall) callResult {
	return c.compare(h, what, func(s side) (callResult, error) {
		defer c.snapshot(s)
		return call(s)
	})
}

// compare makes a call on both sides, requires equal results, and returns that of the reference.
func (c *coherence) compare(h *mountHost, what string, call twinCall) callResult {
	want := resultOf(call(onReference))
	c.note("%v: %s; want %v", h, what, want)
	first := c.oldestCached(time.Now())
	got := c.callMount(h, call)
	c.states.commit()
	c.states.pair(got.inode, want.inode)
	got.inode = c.states.inModel[got.inode]
	if got.mayLag && got.inode == want.inode {
		w := c.states.window(first, c.states.returned.Load())
		if w == nil || w.checkAttributes(got.inode, got) == nil {
			got.shownAttributes, got.mtime = want.shownAttributes, 0
		}
	}
	if err := got.differs(want); err != nil {
		c.failf("%v: %s: %v", h, what, err)
	}
	c.checkMtime(want.inode, got.mtime)
	c.judgePolls()
	return want
}

// oldestCached returns the first state that a cache may still show to a call which has begun at a time.
func (c *coherence) oldestCached(began time.Time) int64 {
	return c.states.currentAt(began.Add(-poll.Scale(staleLimit)))
}

// callMount makes a call on a mount, with a time limit.
func (c *coherence) callMount(h *mountHost, call twinCall) callResult {
	c.calls++
	done := make(chan callResult, 1)
	go withoutSignals(func() { done <- resultOf(call(onMount)) })
	select {
	case got := <-done:
		return got
	case <-time.After(poll.Scale(stepLimit)):
		h.mayFail = true
		_ = h.Signal(syscall.SIGQUIT) // logs its goroutines, and ends the call
		c.failf("%v: the last call has not returned within %v", h, poll.Scale(stepLimit))
		return callResult{}
	}
}

// checkMtime requires that a file has the same time on every mount from close until its data is changed again.
func (c *coherence) checkMtime(inode uint64, got int64) {
	final, closed := c.mtimes[inode]
	switch {
	case !closed || got == 0:
	case final == 0:
		c.mtimes[inode] = got
	case got != final:
		c.failf("the mtime of #%d has moved by %v after close", inode, time.Duration(got-final))
	}
}

func (c *coherence) note(format string, args ...any) {
	prefix := fmt.Sprintf("%8.3f s, state %d: ", time.Since(c.began).Seconds(), c.states.begun.Load())
	c.lastCalls = append(c.lastCalls, prefix+fmt.Sprintf(format, args...))
	c.lastCalls = c.lastCalls[max(0, len(c.lastCalls)-shownCalls):]
}

func (c *coherence) failf(format string, args ...any) {
	c.Helper()
	c.Fatalf("GOPHERWOOD_E2E_SEED=%d, after %.1f s and %d calls: %s\nThe last calls (#N is an inode of the model):\n%s",
		c.seed, time.Since(c.began).Seconds(), c.calls, fmt.Sprintf(format, args...), strings.Join(c.lastCalls, "\n"))
}
