package service

import (
	"maps"
	"time"

	"gopherwood/replica"
)

// Definition describes a service with the state S, whose feed has events of the type E. Complete it with NewCommand and
// NewQuery before Start, as a rule in the declarations of package variables.
type Definition[S, E any] struct {
	definition
}

// definition is a Definition without its types.
type definition struct {
	operations map[string]*operation
	newState   func() any // returns a pointer
	expire     func(m *machine, key string)
}

// Define returns a Definition. The state begins as the zero value, except that it and its fields are not nil maps.
//
// When a lease ends, onExpire is called like a command for each key that is attached to it (Tx.Attach), in the order of
// the keys. It may be nil.
//
// Like arguments and results, S and E are encoded by their field names, with the tags of encoding/json. Define panics
// if they have unexported fields, interfaces or maps with omitempty. Two pointers to one value are decoded as two
// values, so refer to other parts of the state by their keys.
func Define[S, E any](onExpire func(tx *Tx[S, E], key string)) *Definition[S, E] {
	mustBeEncodable[S]()
	d := &Definition[S, E]{definition{operations: maps.Clone(builtIn), newState: func() any { return new(S) }}}
	d.operations[opFeed] = newOperation[Cursor, []Change[E]](opFeed, (*Service).serveFeed)
	d.expire = func(m *machine, key string) {
		if onExpire != nil {
			onExpire(newTx[S, E](m), key)
		}
	}
	return d
}

// Machine returns a new state machine for replicatest.Kit, in which all commands are enabled.
func (d *Definition[S, E]) Machine() replica.StateMachine {
	m := newMachine(&d.definition, 0)
	m.Version = m.supported
	return m
}

// Seed is replica.Seed with a state that comes from another service.
func (d *Definition[S, E]) Seed(c replica.RestoreConfig, state *S) error {
	m := newMachine(&d.definition, 0)
	m.state = state
	return replica.Seed(c, m.encode)
}

// View is what a query gets. It must not change the state, or keep anything of it besides its result.
type View[S any] struct {
	State  *S
	Caller string // from Options.Authenticate; "" without that, and for calls on a Service
}

// Tx is what a command gets. It is valid only during that call.
type Tx[S, E any] struct {
	State   *S
	Caller  string    // as in View
	ID      ID        // of this command
	Time    time.Time // to be used instead of the clock; see replica.Command.TimeMs
	Version uint64    // that Service.Upgrade has enabled

	m *machine
}

func newTx[S, E any](m *machine) *Tx[S, E] {
	return &Tx[S, E]{m.state.(*S), m.caller, m.Last, time.UnixMilli(m.timeMs).UTC(), m.Version, m}
}

// Emit appends an event to the feed.
func (tx *Tx[S, E]) Emit(event E) {
	tx.m.Feed.add(must(encoder.Marshal(event)))
	tx.m.emitted.Signal()
}

// Attach has the Definition's onExpire called for a key of your choice when a lease ends. That replaces the key's
// earlier lease. It returns ErrNoLease, and changes nothing, unless the lease is alive and the caller's.
func (tx *Tx[S, E]) Attach(key string, lease ID) error { return tx.m.attach(key, lease) }

// Detach takes a key off its lease, if it has one.
func (tx *Tx[S, E]) Detach(key string) { tx.m.detach(key) }
