package bubble

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/client"
)

// Progress checks that an ensemble keeps serving during a fault. For each server it runs two clients: one keeps a session
// that begins at this server and writes, the other opens one new session after the other. The loss of a kept session
// fails the run at any time; how long a client may wait is set by Expect. One goroutine calls its methods.
type Progress struct {
	trace  *Trace
	dial   func(ctx context.Context, addr string) (net.Conn, error)
	addrs  []string
	probes []*probe
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	expected []string // addresses
	since    time.Time
	within   time.Duration
}

// probe is one of the clients.
type probe struct {
	addr string
	what string // names a success

	mu       sync.Mutex
	sent, at time.Time // when the last successful request was sent and answered
	err      error     // of a later one
}

// StartProgress starts the clients for the servers with these client addresses.
func StartProgress(t *Trace, dial func(context.Context, string) (net.Conn, error), addrs []string) *Progress {
	ctx, cancel := context.WithCancel(context.Background())
	p := &Progress{trace: t, dial: dial, addrs: addrs, cancel: cancel}
	for _, addr := range addrs {
		writes, sessions := &probe{addr: addr, what: "write"}, &probe{addr: addr, what: "new session"}
		p.probes = append(p.probes, writes, sessions)
		p.tasks.Go(func() { p.write(ctx, writes) })
		p.tasks.Go(func() { p.admit(ctx, sessions) })
	}
	return p
}

// Close ends the clients. Their sessions are left to expire.
func (p *Progress) Close() {
	p.cancel()
	p.tasks.Wait()
}

// Expect demands from now on that no client of these servers waits longer than within. It replaces the last demand.
func (p *Progress) Expect(addrs []string, within time.Duration) {
	p.expected, p.since, p.within = addrs, time.Now(), within
}

// Check fails the run if a client has waited for too long. It is called every StepEvery, and reports whether each client
// of the expected servers has succeeded with a request that it sent after Expect.
func (p *Progress) Check() (served bool) {
	served = true
	for _, c := range p.probes {
		if !slices.Contains(p.expected, c.addr) {
			continue
		}
		sent, at, err := c.last()
		served = served && sent.After(p.since)
		if min(time.Since(at), time.Since(p.since)) > p.within+progressPause {
			p.trace.Failf("no progress: a client of %s has had no %s for %v (last error: %v)", c.addr, c.what, p.within, err)
		}
	}
	return served
}

// write keeps one session, which may move to the other servers.
func (p *Progress) write(ctx context.Context, c *probe) {
	var open atomic.Bool
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) {
		if !open.Load() {
			addr = c.addr
		}
		return p.dial(ctx, addr)
	}
	session, err := connect(ctx, strings.Join(p.addrs, ","), dial)
	for ; err != nil; session, err = connect(ctx, strings.Join(p.addrs, ","), dial) {
		if c.record(time.Now(), err); !Sleep(ctx, progressPause) {
			return
		}
	}
	defer session.Detach()
	open.Store(true)
	for n := 0; Sleep(ctx, progressPause); n++ {
		sent := time.Now()
		_, err := session.Create(ctx, fmt.Sprintf("/progress-%x-%d", uint64(session.SessionID()), n), nil, client.CreateOptions{})
		if c.record(sent, err); session.Err() != nil {
			p.trace.Failf("a session with a timeout of %v that began at %s is lost: %v", ProgressTimeout, c.addr, session.Err())
			return
		}
	}
}

// admit opens sessions at one server.
func (p *Progress) admit(ctx context.Context, c *probe) {
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) { return p.dial(ctx, addr) }
	for Sleep(ctx, progressPause) {
		sent := time.Now()
		session, err := connect(ctx, c.addr, dial)
		if c.record(sent, err); err == nil {
			session.Detach()
		}
	}
}

func connect(ctx context.Context, addrs string, dial dialFunc) (*client.Client, error) {
	options := client.Options{SessionTimeout: ProgressTimeout, ConnectRounds: 1, Dial: dial}
	return client.Connect(ctx, addrs, options)
}

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

func (c *probe) record(sent time.Time, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err = err; err == nil {
		c.sent, c.at = sent, time.Now()
	}
}

func (c *probe) last() (sent, at time.Time, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sent, c.at, c.err
}
