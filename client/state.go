package client

import (
	"sync"

	"gopherwood/zk"
)

// StateChange is a step of the client's state machine, drawn in the package comment.
type StateChange struct {
	State     zk.KeeperState
	Server    string // the server that the change is about; "" when closed
	SessionID int64
	Err       error // why a connection was lost or the session ended; nil when connected or closed
}

// isFinal says whether nothing follows the state.
func isFinal(s zk.KeeperState) bool {
	return s == zk.StateExpired || s == zk.StateAuthFailed || s == zk.StateClosed
}

// stateHub hands state changes to subscribers. A subscriber that does not receive loses its oldest changes, never the
// newest.
type stateHub struct {
	mu   sync.Mutex
	last StateChange
	subs map[chan StateChange]struct{}
}

// publish sends the change to all. After a final state every subscriber's channel is closed.
func (h *stateHub) publish(s StateChange) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last = s
	for ch := range h.subs {
		if len(ch) == cap(ch) {
			select {
			case <-ch:
			default: // the subscriber has just made room
			}
		}
		ch <- s // only the hub sends, under its lock
		if isFinal(s.State) {
			close(ch)
			delete(h.subs, ch)
		}
	}
}

// State is the present state.
func (c *Client) State() StateChange {
	c.states.mu.Lock()
	defer c.states.mu.Unlock()
	return c.states.last
}

// States returns a channel that gets the present state and every change from now on, and is closed after a final state
// or by stop, which may be called more than once. A receiver that falls behind by more than a few changes loses older
// ones, never the newest.
func (c *Client) States() (changes <-chan StateChange, stop func()) {
	h := &c.states
	h.mu.Lock()
	defer h.mu.Unlock()
	ch := make(chan StateChange, stateBuffer)
	ch <- h.last
	if isFinal(h.last.State) {
		close(ch)
		return ch, func() {}
	}
	if h.subs == nil {
		h.subs = make(map[chan StateChange]struct{})
	}
	h.subs[ch] = struct{}{}
	return ch, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		if _, ok := h.subs[ch]; ok {
			delete(h.subs, ch)
			close(ch)
		}
	}
}
