package systems

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"gopherwood/client"
	"gopherwood/client/recipe"
	"gopherwood/e2e/internal/soak"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// This load fills the history and the audit log within the first quarter of the run, and causes frequent snapshots.
const (
	registers, registerBytes = 8, 2 << 10
	registerPause            = 50 * time.Millisecond
	visitors, visitorPause   = 3, time.Second
	contenders, lockPause    = 3, 200 * time.Millisecond
	lockHeld                 = 10 * time.Millisecond
	// steadyTimeout is the session timeout of Kafka's default configuration.
	steadyTimeout = 18 * time.Second
)

// churn is the soak test's own clients, which keep records.
type churn struct {
	*soak.Test
	servers string
	tls     *tls.Config

	visits, abandoned, turns atomic.Int64
	holders                  atomic.Int64
	lastToken                atomic.Int64
}

// startChurn adds the clients. check compares their records with the tree after the run, and returns how many
// sessions may have been left to expire.
func startChurn(s *soak.Test, b *stage, config *tls.Config) (check func() int) {
	c := &churn{Test: s, servers: b.servers.Connect(), tls: config}
	admin := c.steady()
	for _, path := range []string{"/registers", "/visitors"} {
		_, err := admin.Create(s.Context(), path, nil, client.CreateOptions{})
		c.must(err)
	}
	var all []*register
	for i := range registers {
		r := &register{client: c.steady(), path: fmt.Sprint("/registers/", i)}
		_, err := admin.Create(s.Context(), r.path, nil, client.CreateOptions{})
		c.must(err)
		all = append(all, r)
		s.Client("set and get", registerPause, r.step)
	}
	watch, err := admin.AddWatch(s.Context(), "/", zk.AddWatchPersistentRecursive)
	c.must(err)
	var events atomic.Int64
	watch.Do(func(client.Event) { events.Add(1) })
	for range visitors {
		s.Client("short session", visitorPause, c.visit)
	}
	for range contenders {
		lock := &recipe.Lock{Client: c.steady(), Path: "/lock"}
		s.Client("lock", lockPause, func(ctx context.Context) error { return c.contend(ctx, lock) })
	}
	checkTenants := startTenants(c, b)
	return func() int {
		checkTenants()
		writes := 0
		for _, r := range all {
			c.must(admin.Sync(s.Context(), r.path))
			c.must(r.verify(s.Context(), admin))
			writes += int(r.version)
		}
		poll.Options{Timeout: stepLimit}.NoError(s, "the abandoned sessions expire", func() error {
			left, _, err := admin.Children(s.Context(), "/visitors")
			return poll.Expect(err == nil && len(left) == 0, "%d znodes are left: %v", len(left), err)
		})
		c.must(watch.Err())
		s.Logf("FIGURE %d writes verified, %d short sessions, %d turns at the lock, %d watch events",
			writes, c.visits.Load(), c.turns.Load(), events.Load())
		return int(c.abandoned.Load())
	}
}

func (c *churn) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// steady returns a client whose session must last for the whole run.
func (c *churn) steady() *client.Client {
	one, err := client.Connect(c.Context(), c.servers, client.Options{TLS: c.tls, SessionTimeout: steadyTimeout})
	c.must(err)
	c.Cleanup(func() { _ = one.Close() }) // the servers end too
	return one
}

// register is a znode with one writer, which knows what it must contain.
type register struct {
	client  *client.Client
	path    string
	version int32
	value   []byte
	pending []byte // of a write whose outcome is unknown
}

func (r *register) step(ctx context.Context) error {
	r.pending = make([]byte, registerBytes)
	_, _ = rand.Read(r.pending) // it never fails
	switch _, err := r.client.Set(ctx, r.path, r.pending, r.version); {
	case err == nil:
		r.version, r.value, r.pending = r.version+1, r.pending, nil
	case !client.OutcomeUnknown(err):
		return err
	}
	return r.verify(ctx, r.client)
}

func (r *register) verify(ctx context.Context, c *client.Client) error {
	value, stat, err := c.Get(ctx, r.path)
	for errors.Is(err, zk.ErrConnectionLoss) {
		value, stat, err = c.Get(ctx, r.path)
	}
	if err != nil {
		return err
	}
	if r.pending != nil && stat.Version == r.version+1 {
		r.version, r.value = stat.Version, r.pending
	}
	if r.pending = nil; stat.Version != r.version || !bytes.Equal(value, r.value) {
		return fmt.Errorf("%s has version %d, but not the value of version %d", r.path, stat.Version, r.version)
	}
	return nil
}

// visit is a session that leaves ephemeral znodes and watches behind. Every third one is abandoned instead of closed.
func (c *churn) visit(ctx context.Context) error {
	began := time.Now()
	one, err := client.Connect(ctx, c.servers, client.Options{TLS: c.tls})
	if err != nil {
		return err
	}
	c.abandoned.Add(int64(time.Since(began) / time.Second)) // a handshake that timed out may have made a session
	n := c.visits.Add(1)
	_, err = one.Create(ctx, "/visitors/", make([]byte, 200), client.CreateOptions{Mode: zk.ModeEphemeralSequential})
	if err == nil {
		_, _, _, err = one.ExistsW(ctx, fmt.Sprint("/never/", n))
	}
	if err == nil {
		_, _, _, err = one.ChildrenW(ctx, "/visitors")
	}
	if n%3 == 0 {
		one.Detach()
		c.abandoned.Add(1)
	} else if closed := one.Close(); closed != nil || err != nil { // during a fault
		c.abandoned.Add(1)
	}
	if client.OutcomeUnknown(err) || errors.Is(err, zk.ErrSessionExpired) {
		return nil // with a timeout of 10 s, a fault may keep it from the servers for too long
	}
	return err
}

func (c *churn) contend(ctx context.Context, lock *recipe.Lock) error {
	held, err := lock.Acquire(ctx)
	if err != nil {
		return err
	}
	holders, last := c.holders.Add(1), c.lastToken.Swap(held.Token)
	select {
	case <-held.Context().Done():
	case <-time.After(lockHeld):
	}
	c.holders.Add(-1)
	c.turns.Add(1)
	_ = held.Release() // a lock that stays held makes the other contenders time out
	if holders != 1 || held.Token <= last {
		return fmt.Errorf("the lock has %d holders, and the token %d follows %d", holders, held.Token, last)
	}
	return nil
}
