package ark

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// poller reads paths on one mount in a loop, concurrently with the driver.
type poller struct {
	host   *mountHost
	states *treeHistory // only its counters
	queue  *pollQueue
}

// pollQueue takes the pollers' results to the driver. That judges them between its calls, when it knows all inodes.
type pollQueue struct {
	results    chan pollResult
	latestPath atomic.Pointer[string] // that the driver has drawn, which is where races are likely

	judged, unjudged int // owned by the driver
}

// pollResult is one call of a poller.
type pollResult struct {
	host        *mountHost
	call, path  string // the call is "stat" or "read"
	first, last int64  // the states that existed meanwhile
	began       time.Time
	got         callResult
}

func newPollQueue() *pollQueue { return &pollQueue{results: make(chan pollResult, queuedPolls)} }

func (p *poller) run() {
	r := rand.New(rand.NewPCG(rand.Uint64(), 0)) // no seed can repeat the timing
	for !p.host.isDismissed() {
		time.Sleep(time.Duration(r.Int64N(int64(maxPollerPause))))
		if !p.host.polling.Load() {
			continue
		}
		result := p.call(oneOf(r, "stat", "read"), p.drawPath(r))
		if p.host.isDismissed() { // the mount may have been killed during the call
			return
		}
		select {
		case p.queue.results <- result:
		case <-p.host.stopped:
		}
	}
}

func (p *poller) drawPath(r *rand.Rand) string {
	if latest := p.queue.latestPath.Load(); latest != nil && r.IntN(3) > 0 {
		return *latest
	}
	path := drawName(r)
	for range r.IntN(3) {
		path += "/" + drawName(r)
	}
	return path
}

func (p *poller) call(call, path string) pollResult {
	result := pollResult{host: p.host, call: call, path: path, first: p.states.returned.Load(), began: time.Now()}
	absolute := p.host.roots[onMount] + "/" + path
	if call == "stat" {
		result.got = resultOf(statResult(unix.AT_FDCWD, absolute, 0))
	} else {
		result.got = resultOf(p.read(absolute))
	}
	result.last = p.states.begun.Load()
	return result
}

func (p *poller) read(path string) (callResult, error) {
	file, err := openAt(unix.AT_FDCWD, path, 0)
	if err != nil {
		return callResult{}, err
	}
	r, err := contentResult(file)
	p.host.closing.RLock()
	defer p.host.closing.RUnlock()
	return r, errors.Join(err, file.Close())
}

// judgePolls judges the results that are waiting.
func (c *coherence) judgePolls() {
	for range len(c.polls.results) {
		p := <-c.polls.results
		w := c.states.window(p.first, p.last)
		shown := w
		if p.got.mayLag {
			shown = c.states.window(min(p.first, c.oldestCached(p.began)), p.last)
		}
		if w == nil || shown == nil {
			c.polls.unjudged++
			continue
		}
		c.polls.judged++
		p.got.inode = c.states.inModel[p.got.inode]
		if err := p.check(w, shown); err != nil {
			c.failf("%v: a poller's %s of %s during the states %d to %d got %v: %v",
				p.host, p.call, p.path, p.first, p.last, p.got, err)
		}
	}
}

// check judges the path and the content by w, and the attributes of a stat by shown.
func (p pollResult) check(w, shown stateWindow) error {
	ends := w.resolve(p.path)
	if p.call == "read" && p.got.errno == unix.ENOENT && slices.ContainsFunc(ends, w.isRemovedDir) {
		return nil // as getdents does on a local file system
	}
	switch {
	case !slices.Contains(ends, pathEnd{p.got.inode, p.got.errno}):
		return fmt.Errorf("the path leads to %v", ends)
	case p.got.failed():
		return nil
	case p.call == "stat":
		return shown.checkAttributes(p.got.inode, p.got)
	}
	return w.checkContent(p.got.inode, p.got)
}

func (w stateWindow) isRemovedDir(end pathEnd) bool {
	nodes, removed := w.versions(end.inode)
	return removed && len(nodes) > 0 && nodes[0].format == unix.S_IFDIR
}
