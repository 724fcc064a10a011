package e2e

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/load"
	"gopherwood/e2e/internal/raw"
	"gopherwood/internal/platform/test/poll"
)

// The load of the fault tests.
const (
	faultClients   = 64
	faultDepth     = 16
	faultDataBytes = 100
	// faultTimeoutMs is the session timeout: longer than a round, so that a session that ends was ended by a fault, not by time.
	faultTimeoutMs = 10_000
)

// setting reads a number from the environment.
func setting(t *testing.T, name string, otherwise int) int {
	t.Helper()
	v := os.Getenv(name)
	if v == "" {
		return otherwise
	}
	n, err := strconv.Atoi(v)
	if err != nil {
		t.Fatalf("%s=%s: %v", name, v, err)
	}
	return n
}

// rounds is how often a fault test does its fault.
func rounds(t *testing.T) int { return setting(t, "GOPHERWOOD_E2E_ROUNDS", 1) }

// strict tells whether figures are held to what was promised, not only printed: on a machine that does nothing else.
func strict() bool { return os.Getenv("GOPHERWOOD_E2E_STRICT") != "" }

// running is a set of load clients at work.
type running struct {
	clients    []*load.Client
	errs       []error // by client, after wait
	stop, mark atomic.Bool
	ended      [faultClients]atomic.Bool
	all        sync.WaitGroup
}

// startLoad opens clients spread over the addresses, writing in the folder, and lets them run.
func startLoad(t *testing.T, folder string, addrs []string) *running {
	t.Helper()
	if err := load.MakeFolder(addrs[0], folder, faultTimeoutMs); err != nil {
		t.Fatal(err)
	}
	r := &running{errs: make([]error, faultClients)}
	data := make([]byte, faultDataBytes)
	for i := range faultClients {
		c := &load.Client{ID: i, Addr: addrs[i%len(addrs)], Folder: folder, Depth: faultDepth, Data: data}
		if err := c.Open(faultTimeoutMs); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Conn.Close() })
		r.clients = append(r.clients, c)
	}
	for i, c := range r.clients {
		r.all.Go(func() {
			r.errs[i] = c.Run(&r.stop, &r.mark)
			r.ended[i].Store(true)
		})
	}
	return r
}

// runFor lets the load run for d, and then until a write that was sent after the call has been acknowledged to every
// client that is still running. Thus a slow machine cannot leave a phase of a test without writes.
func (r *running) runFor(t *testing.T, d time.Duration) {
	t.Helper()
	sent := make([]int64, len(r.clients)) // at most
	for i, c := range r.clients {
		sent[i] = c.Acked.Load() + faultDepth
	}
	time.Sleep(d)
	for i, c := range r.clients {
		poll.Until(t, fmt.Sprintf("client %d makes progress", i), func() bool {
			return c.Acked.Load() > sent[i] || r.ended[i].Load()
		})
	}
}

// acked is how many writes have been acknowledged, after wait.
func (r *running) acked() (n int) {
	for _, c := range r.clients {
		n += c.SetsAcked + c.CreatesAcked
	}
	return n
}

// verify reports what is wrong with the folder, seen through one server.
func (r *running) verify(t *testing.T, addr string) {
	t.Helper()
	wrong, err := load.Verify(addr, r.clients[0].Folder, r.clients, faultTimeoutMs)
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range wrong {
		t.Error(w)
	}
}

// TestFaultLeaderKilled kills the leader while clients of the two followers write in pipelines: none of them may lose its connection,
// its session or a write, and writes go on soon.
func TestFaultLeaderKilled(t *testing.T) {
	need(t)
	if target() == ensemble.ZooKeeper {
		t.Skip("ZooKeeper hangs up on every client when its leader dies")
	}
	e := ensemble.Start(t, ensemble.Options{Target: target(), Servers: 3})
	var first, worst []time.Duration
	for round := range rounds(t) {
		f, w := leaderKilled(t, e, fmt.Sprintf("/leader%d", round))
		if t.Failed() {
			t.Fatalf("round %d failed", round)
		}
		t.Logf("round %d: first write answered %v after the kill; no client waited longer than %v", round, f, w)
		first, worst = append(first, f), append(worst, w)
	}
	slices.Sort(first)
	slices.Sort(worst)
	median, slowest := first[len(first)/2], first[len(first)-1]
	t.Logf("FIGURE fail-over: %d rounds, first write answered after: median %v, worst %v; longest wait of any client: median %v, worst %v",
		len(first), median, slowest, worst[len(worst)/2], worst[len(worst)-1])
	if strict() && (median > 150*time.Millisecond || slowest > 600*time.Millisecond) {
		t.Errorf("median %v and worst %v, promised are 150 ms and 600 ms", median, slowest)
	}
}

// leaderKilled does one round and returns how long after the kill the first write was answered, and the longest that any client waited
// for an answer.
func leaderKilled(t *testing.T, e *ensemble.Ensemble, folder string) (first, worst time.Duration) {
	t.Helper()
	leader, err := e.Leader()
	if err != nil {
		t.Fatal(err)
	}
	var followers []string
	for _, s := range e.Servers {
		if s != leader {
			followers = append(followers, s.Addr())
		}
	}
	r := startLoad(t, folder, followers)
	probes := openProbes(t, folder, followers)
	r.runFor(t, time.Second)
	r.mark.Store(true)
	killed := time.Now()
	leader.Kill()
	first = firstWrite(t, probes).Sub(killed)
	r.runFor(t, 1500*time.Millisecond)
	r.stop.Store(true)
	waitLoad(t, r)
	for i, err := range r.errs {
		if err != nil {
			t.Errorf("client %d of %s: %v", i, r.clients[i].Addr, err)
		}
	}
	if t.Failed() {
		return 0, 0
	}
	for _, c := range r.clients {
		worst = max(worst, longestGap(killed, c.Answered))
	}
	for _, addr := range followers {
		r.verify(t, addr)
	}
	for _, c := range r.clients {
		if reply, err := c.Conn.Call(raw.Read(nil, 1<<29, raw.OpExists, c.Ephemeral())); err != nil || reply.Err != 0 {
			t.Errorf("client %d: its session's ephemeral: error %d, %v", c.ID, reply.Err, err)
		}
		c.Conn.Close()
	}
	if err := e.StartAll(); err != nil {
		t.Fatal(err)
	}
	r.verify(t, leader.Addr())
	return first, worst
}

// openProbes opens one connection to each server that does nothing yet.
func openProbes(t *testing.T, folder string, addrs []string) []*raw.Conn {
	t.Helper()
	var probes []*raw.Conn
	for i, addr := range addrs {
		c, err := raw.Dial(addr, raw.Session{TimeoutMs: faultTimeoutMs})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		// The first request of a connection costs more than later ones.
		if r, err := c.Call(raw.Create(nil, 1, fmt.Sprintf("%s/p%d", folder, i), nil, raw.Persistent)); err != nil || r.Err != 0 {
			t.Fatalf("probe of %s: error %d, %v", addr, r.Err, err)
		}
		probes = append(probes, c)
	}
	return probes
}

// firstWrite writes through every probe at once and returns the time of the first answer. Called when the leader is dead, it cannot be
// answered without a new one; what the load gets answered may have been committed before.
func firstWrite(t *testing.T, probes []*raw.Conn) time.Time {
	t.Helper()
	answered := make(chan time.Time, len(probes))
	for i, c := range probes {
		go func() {
			path := fmt.Sprintf("/probe-%d-%d", i, time.Now().UnixNano())
			r, err := c.Call(raw.Create(nil, 2, path, nil, raw.Persistent))
			if err != nil || r.Err != 0 {
				t.Errorf("probe %d: error %d, %v", i, r.Err, err)
			}
			answered <- time.Now()
		}()
	}
	first := <-answered
	for range probes[1:] {
		<-answered
	}
	return first
}

// longestGap returns the longest silence from start on among the answers.
func longestGap(start time.Time, answered []time.Time) (longest time.Duration) {
	last := start
	for _, at := range answered {
		longest = max(longest, at.Sub(last))
		last = at
	}
	return longest
}

// waitLoad waits for the clients' ends; one that hangs is an error.
func waitLoad(t *testing.T, r *running) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		r.all.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(poll.Timeout()):
		for _, c := range r.clients {
			c.Conn.Close()
		}
		<-done
		t.Errorf("writes were not answered within %v", poll.Timeout())
	}
}

// TestFaultAllKilled kills all servers at the same moment under load and starts them again: nothing acknowledged may be missing, nothing
// may be there twice, and the sessions live.
func TestFaultAllKilled(t *testing.T) {
	need(t)
	for _, servers := range []int{1, 3} {
		t.Run(fmt.Sprintf("servers=%d", servers), func(t *testing.T) {
			e := ensemble.Start(t, ensemble.Options{Target: target(), Servers: servers})
			var before []*running
			for round := range rounds(t) {
				r := allKilled(t, e, fmt.Sprintf("/all%d", round))
				before = append(before, r)
				if t.Failed() {
					t.Fatalf("round %d failed", round)
				}
				t.Logf("round %d: %d writes were acknowledged before the kill, all are there", round, r.acked())
			}
			// What was there after one crash is there after all of them.
			for _, r := range before {
				r.verify(t, e.Servers[0].Addr())
			}
		})
	}
}

func allKilled(t *testing.T, e *ensemble.Ensemble, folder string) *running {
	t.Helper()
	addrs := make([]string, len(e.Servers))
	for i, s := range e.Servers {
		addrs[i] = s.Addr()
	}
	r := startLoad(t, folder, addrs)
	r.runFor(t, time.Second)
	e.KillAll()
	waitLoad(t, r)
	for i, err := range r.errs {
		if !brokenConnection(err) {
			t.Errorf("client %d: %v", i, err)
		}
	}
	if err := e.StartAll(); err != nil {
		t.Fatal(err)
	}
	for _, addr := range addrs {
		r.verify(t, addr)
	}
	for _, c := range r.clients[:4] {
		back, err := raw.Dial(c.Addr, c.Conn.Session)
		if err != nil {
			t.Errorf("client %d: its session after the restart: %v", c.ID, err)
			continue
		}
		if reply, err := back.Call(raw.Read(nil, 1, raw.OpExists, c.Ephemeral())); err != nil || reply.Err != 0 {
			t.Errorf("client %d: its ephemeral after the restart: error %d, %v", c.ID, reply.Err, err)
		}
		back.Close()
	}
	return r
}

// brokenConnection tells an error that a dying server causes from one that no server should.
func brokenConnection(err error) bool {
	var op *net.OpError
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, &op)
}

// TestFaultTerminated ends each server in turn with SIGTERM under load: clients of the others notice nothing, the server ends with
// code 0, leadership is handed over.
func TestFaultTerminated(t *testing.T) {
	need(t)
	if target() == ensemble.ZooKeeper {
		t.Skip("ZooKeeper hangs up on every client when its leader ends")
	}
	e := ensemble.Start(t, ensemble.Options{Target: target(), Servers: 3})
	for i := range 3 * rounds(t) {
		ending := e.Servers[i%3]
		var others []string
		for _, s := range e.Servers {
			if s != ending {
				others = append(others, s.Addr())
			}
		}
		r := startLoad(t, fmt.Sprintf("/term%d", i), others)
		r.runFor(t, 300*time.Millisecond)
		r.mark.Store(true)
		start := time.Now()
		if err := ending.Terminate(); err != nil {
			t.Error(err)
		}
		took := time.Since(start)
		if code := ending.ExitCode(); code != 0 {
			t.Errorf("server %d ended with code %d\n%s", ending.ID, code, ending.LogTail())
		}
		r.runFor(t, 300*time.Millisecond)
		r.stop.Store(true)
		waitLoad(t, r)
		var silence time.Duration
		for i, err := range r.errs {
			if err != nil {
				t.Errorf("client %d of %s: %v", i, r.clients[i].Addr, err)
			}
			silence = max(silence, longestGap(start, r.clients[i].Answered))
		}
		t.Logf("server %d ended in %v; no client waited longer than %v", ending.ID, took, silence)
		r.verify(t, others[0])
		for _, c := range r.clients {
			c.Conn.Close()
		}
		if err := e.StartAll(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestFaultStandstill stops the leader's process for a while (SIGSTOP) and lets it go on: a deposed leader that wakes may neither
// answer nor expire anybody by its old knowledge.
func TestFaultStandstill(t *testing.T) {
	need(t)
	if target() == ensemble.ZooKeeper {
		t.Skip("ZooKeeper hangs up on every client when its leader stands still")
	}
	e := ensemble.Start(t, ensemble.Options{Target: target(), Servers: 3})
	leader, err := e.Leader()
	if err != nil {
		t.Fatal(err)
	}
	var followers []string
	for _, s := range e.Servers {
		if s != leader {
			followers = append(followers, s.Addr())
		}
	}
	r := startLoad(t, "/still", followers)
	r.runFor(t, 300*time.Millisecond)
	if err := leader.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	time.Sleep(3 * time.Second)
	if err := leader.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	r.runFor(t, time.Second)
	r.stop.Store(true)
	waitLoad(t, r)
	for i, err := range r.errs {
		if err != nil {
			t.Errorf("client %d of %s: %v", i, r.clients[i].Addr, err)
		}
	}
	for _, s := range e.Servers {
		firstServed(t, s) // the deposed leader refuses clients until it has caught up
		r.verify(t, s.Addr())
	}
}
