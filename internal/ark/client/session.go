package client

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// session identifies a client to the metadata servers. Files open for writing, pins and locks belong to a session and
// are lost with it; the client then begins a new one.
type session struct {
	id    uint64
	lease atomic.Int64 // cluster time until which storage accepts its writes
	ended atomic.Bool
	// confirmed is when a command was sent that has kept it alive, by Config.LeaseClock; nil before the first.
	confirmed atomic.Pointer[time.Time]

	temps []namespace.Attr // guarded by Client.mu
	more  int              // size of the next batch of unnamed files
}

// isAliveAt reports whether the servers can't expire the session until well after a time of Config.LeaseClock.
func (s *session) isAliveAt(now time.Time) bool {
	confirmed := s.confirmed.Load()
	return confirmed != nil && now.Sub(*confirmed) < surelyAlive
}

// currentSession returns the live session, or nil if there is none.
func (c *Client) currentSession() (*session, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, ErrClosed
	}
	if c.session != nil && c.session.ended.Load() {
		c.session = nil
	}
	return c.session, c.identity.check()
}

// ensureSession returns the session, a new one if there is none.
func (c *Client) ensureSession(ctx context.Context) (*session, error) {
	if s, err := c.currentSession(); s != nil || err != nil {
		return s, err
	}
	if err := c.sessionSem.Acquire(ctx); err != nil {
		return nil, err
	}
	defer c.sessionSem.Unlock()
	if s, err := c.currentSession(); s != nil || err != nil { // another goroutine has created it
		return s, err
	}
	d := &wire.Result{}
	err := c.router.Call(ctx, wire.KindCommand, c.addressed(c.identity.describe(&wire.Command{Op: wire.OpOpenSession}, c.Level())), d)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
		return nil, ErrClosed
	case err != nil:
		return nil, err
	case d.Evicted:
		c.identity.evicted.Store(true)
		return nil, ErrEvicted
	}
	c.identity.lastSession.Store(d.Session)
	c.observeTime(d.Time)
	c.session = &session{id: d.Session}
	c.session.lease.Store(d.Lease)
	return c.session, nil
}

// Do executes a metadata command that leaves no file open, exactly once. If the error is a namespace error, the reply
// is returned too.
func (c *Client) Do(ctx context.Context, cmd *wire.Command) (*wire.Result, error) {
	d, _, err := c.doInAnySession(ctx, cmd)
	return d, err
}

// doInAnySession executes a command in the current session, or in a new one.
func (c *Client) doInAnySession(ctx context.Context, cmd *wire.Command) (d *wire.Result, s *session, err error) {
	ctx, cancel := c.opContext(ctx)
	defer cancel()
	if err := c.AwaitUsable(ctx); err != nil {
		return nil, nil, err
	}
	for range sessionTries {
		if s, err = c.ensureSession(ctx); err != nil {
			break
		}
		if d, err = c.send(ctx, s, cmd); !errors.Is(err, ErrSession) {
			break
		}
	}
	return d, s, err
}

// doInSession executes a command in session s, which owns the state that the command refers to.
func (c *Client) doInSession(ctx context.Context, s *session, cmd *wire.Command) (*wire.Result, error) {
	ctx, cancel := c.opContext(ctx)
	defer cancel()
	return c.send(ctx, s, cmd)
}

// send is doInSession without a timeout of its own.
func (c *Client) send(ctx context.Context, s *session, cmd *wire.Command) (*wire.Result, error) {
	if s.ended.Load() {
		return nil, ErrSession
	}
	var ch *channel
	select {
	case ch = <-c.commandChannels:
	case <-ctx.Done():
		if closes(cmd) {
			c.holds.close(s, cmd.Inode, true)
		}
		return nil, fmt.Errorf("%w: %w", ErrUnknown, ctx.Err())
	}
	ch.seq++
	c.holds.noteRequest()
	cmd.Session, cmd.Channel, cmd.Seq = s.id, ch.number, ch.seq
	d, endChange := &wire.Result{}, c.names.beginChange(cmd)
	finish := func() {
		endChange()
		c.commandChannels <- ch
	}
	sent, leaseTime := time.Now(), c.cfg.LeaseClock()
	err := c.router.Call(ctx, wire.KindCommand, c.addressed(cmd), d)
	if err == nil || ctx.Err() == nil || !c.resolveLater(s, *cmd, finish) {
		finish()
	}
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("%w: %w", ErrUnknown, err)
	}
	if err != nil {
		return nil, mapRefusal(err)
	}
	c.commitTime.Store(int64(time.Since(sent)))
	if !d.NoSession {
		s.confirmed.Store(&leaseTime)
	}
	return c.received(s, cmd, d)
}

// received processes the reply to a command, and returns it as send does.
func (c *Client) received(s *session, cmd *wire.Command, d *wire.Result) (*wire.Result, error) {
	c.observeTime(max(d.Time, d.After))
	raise(&s.lease, d.Lease)
	switch {
	case d.Evicted:
		s.ended.Store(true)
		c.identity.evicted.Store(true)
		return nil, ErrEvicted
	case d.NoSession:
		s.ended.Store(true)
		return nil, ErrSession
	case d.Text != "" && d.Error == 0:
		return nil, errors.New(d.Text)
	}
	return d, outcome(cmd.Op, d)
}

// addressed adds the file system's ID and the feature level to a command, and the time of its writes if it begins or
// reports some.
func (c *Client) addressed(cmd *wire.Command) *wire.Command {
	cmd.FileSystem, cmd.Level = c.Cluster().ID, max(cmd.NeededLevel(), min(c.Level(), topology.MaxLevel))
	if cmd.Op == wire.OpOpen || cmd.Op == wire.OpSync || cmd.Op == wire.OpLinkTemp || cmd.Op == wire.OpUnshare {
		cmd.Time = c.time.Load()
	}
	return cmd
}

func opens(cmd *wire.Command) bool {
	return cmd.Op == wire.OpOpen || cmd.Op == wire.OpCreate || cmd.Op == wire.OpCreateTemp || cmd.Flags&wire.Opens != 0
}

func closes(cmd *wire.Command) bool { return cmd.Flags&wire.Closes != 0 }

// resolveLater determines the outcome of a timed-out command that opens or closes files, and closes them. They would
// otherwise stay open as long as the session, and keep their space after they are removed. It also settles a command
// that removes an entry, which must not be applied once that entry may be cached again.
//
// It reports whether it has taken the command over, and then calls finish when the outcome is final.
func (c *Client) resolveLater(s *session, cmd wire.Command, finish func()) bool {
	if !closes(&cmd) && !opens(&cmd) && !cmd.RemovesEntry() {
		return false
	}
	c.resolving.Add(1)
	return c.background(func() {
		defer c.resolving.Add(-1)
		// A command with the same sequence number gets the original's reply if that was applied, and otherwise prevents
		// it from being applied.
		d, probe := &wire.Result{}, &wire.Command{Op: wire.OpKeepAlive, Session: s.id, Channel: cmd.Channel, Seq: cmd.Seq}
		err := c.router.Call(c.ctx, wire.KindCommand, c.addressed(probe), d)
		finish()
		switch applied := d.Time == 0 && d.Error == 0; {
		case err != nil || d.NoSession:
		case closes(&cmd) && !applied:
			c.holds.close(s, cmd.Inode, true)
		case opens(&cmd) && applied && d.Text == "":
			for _, a := range d.Files {
				if a.Kind == namespace.File || cmd.Op == wire.OpBeginCopy && a.ID != cmd.Dir {
					c.holds.close(s, a.ID, false)
				}
			}
		}
	})
}

// observeTime advances the known cluster time.
func (c *Client) observeTime(time int64) { raise(&c.time, time) }

func raise(v *atomic.Int64, to int64) {
	for old := v.Load(); to > old && !v.CompareAndSwap(old, to); old = v.Load() {
	}
}
