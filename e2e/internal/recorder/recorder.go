// Package recorder is a ZooKeeper client that writes ten times a second and keeps its own record of what was
// acknowledged. Deployment tests judge an operation by that record.
package recorder

import (
	"errors"
	"fmt"
	"path"
	"sync"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"gopherwood/internal/platform/test/poll"
)

const (
	interval       = 100 * time.Millisecond
	sessionTimeout = 30 * time.Second
	// maxWait bounds the wait for the next acknowledged write.
	maxWait = 3 * time.Minute
)

// Recorder writes until its test ends.
type Recorder struct {
	t    testing.TB
	conn *zk.Conn
	dir  string

	mu      sync.Mutex
	names   []string // acknowledged znodes
	last    time.Time
	longest time.Duration
	expired int
}

// Result describes the time since the previous Check.
type Result struct {
	LongestPause    time.Duration // between two acknowledged writes
	ExpiredSessions int
}

type silent struct{}

func (silent) Printf(string, ...any) {}

// Start returns after the first acknowledged write. The servers are IP addresses with ports.
func Start(t testing.TB, dial zk.Dialer, servers ...string) *Recorder {
	t.Helper()
	r := &Recorder{t: t, dir: fmt.Sprint("/recorded-", time.Now().UnixNano())}
	var err error
	r.conn, _, err = zk.Connect(servers, sessionTimeout, zk.WithDialer(dial), zk.WithLogger(silent{}), zk.WithEventCallback(r.note))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Stop)
	go r.run()
	r.awaitWrite()
	r.take()
	return r
}

// Stop ends the writes before the test does.
func (r *Recorder) Stop() { r.conn.Close() }

func (r *Recorder) note(e zk.Event) {
	if e.State == zk.StateExpired {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.expired++
	}
}

func (r *Recorder) run() {
	for ; ; time.Sleep(interval) {
		name, err := r.conn.Create(r.dir+"/n", nil, zk.FlagSequence, zk.WorldACL(zk.PermAll))
		switch {
		case err == nil:
			r.mu.Lock()
			if !r.last.IsZero() {
				r.longest = max(r.longest, time.Since(r.last))
			}
			r.names, r.last = append(r.names, path.Base(name)), time.Now()
			r.mu.Unlock()
		case errors.Is(err, zk.ErrNoNode):
			_, _ = r.conn.Create(r.dir, nil, 0, zk.WorldACL(zk.PermAll)) // the next write tells whether it worked
		case r.t.Context().Err() != nil:
			return
		}
	}
}

func (r *Recorder) awaitWrite() {
	r.t.Helper()
	began := time.Now()
	poll.Options{Timeout: maxWait, Interval: interval}.Until(r.t, "a write is acknowledged", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.last.After(began)
	})
}

func (r *Recorder) take() (Result, []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	result := Result{r.longest, r.expired}
	r.longest, r.expired = 0, 0
	return result, r.names
}

// Check waits for another write, fails the test if an acknowledged one is missing, and logs the longest pause.
func (r *Recorder) Check(operation string) Result {
	r.t.Helper()
	r.awaitWrite()
	result, names := r.take()
	stored := r.stored()
	missing := 0
	for _, name := range names {
		if !stored[name] {
			missing++
		}
		delete(stored, name) // a name that was given twice hides a lost write
	}
	if missing > 0 {
		r.t.Errorf("%s: %d of %d acknowledged writes are missing", operation, missing, len(names))
	}
	r.t.Logf("%s: longest write pause %.1f s, %d expired sessions, %d writes so far",
		operation, result.LongestPause.Seconds(), result.ExpiredSessions, len(names))
	return result
}

func (r *Recorder) stored() map[string]bool {
	r.t.Helper()
	var children []string
	poll.Options{Timeout: maxWait, Interval: interval}.NoError(r.t, "the list of writes", func() (err error) {
		children, _, err = r.conn.Children(r.dir)
		return err
	})
	stored := map[string]bool{}
	for _, name := range children {
		stored[name] = true
	}
	return stored
}
