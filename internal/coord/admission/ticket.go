package admission

import "net/netip"

// Client is a connection, as admission knows one. Only its reader calls these methods, apart from GrantTurn.
type Client interface {
	// Identity returns its session and its address.
	Identity() (session int64, address netip.Addr)
	// AwaitTurn blocks until GrantTurn is called. It returns false if the connection ends first.
	AwaitTurn() bool
	GrantTurn()
	// WhileUnread returns a function to call now and then while a request waits. It keeps the session alive, and
	// returns false once the connection has ended.
	WhileUnread() func() bool
	// QueuedBytes is how much of its input waits in the kernel.
	QueuedBytes() int64
}

// Ticket is all that a request holds while it is under way. The zero value holds nothing.
type Ticket struct {
	turn       *Turnstile     // that it has passed
	large      *LargeRequests // that counts it with largeBytes
	memory     *Memory        // that counts it with writing, or has given it the grant
	grant      *reserveGrant
	creating   []*Limiter // once for each ephemeral znode
	largeBytes int
	writing    int
}

// IsEmpty reports whether there is nothing to return.
func (t *Ticket) IsEmpty() bool {
	return t.turn == nil && t.large == nil && t.memory == nil && t.creating == nil
}

// Return gives everything back, and empties the ticket. result is that of the applied write, in which case the caller
// holds the tree's lock, or nil. No lock of a connection may be held.
func (t *Ticket) Return(result any) {
	if t.large != nil {
		t.large.Bytes.Add(-int64(t.largeBytes))
	}
	if m := t.memory; m != nil {
		m.writing.Add(-int64(t.writing))
		m.Locks.settle(t.grant, m.cfg.Store.Tree, result)
	}
	if t.turn != nil {
		t.turn.Leave()
	}
	t.returnEphemerals()
	*t = Ticket{}
}
