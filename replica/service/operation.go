package service

import (
	"context"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/fxamacker/cbor/v2"
)

// Conn is a [*Client], or a [*Service] for calls within a member.
type Conn interface {
	call(ctx context.Context, r request) (reply, error)
}

// request is a call of an operation.
type request struct {
	op       *operation
	argument []byte
	isJSON   bool          // and otherwise CBOR
	own      bool          // a query has to see only the commands up to after
	timeout  time.Duration // of the first attempts, if it is to be shorter than the client's

	after    ID
	caller   string
	session  ID
	sequence uint64
}

// reply is what the state machine has answered. A session stores the exported fields.
type reply struct {
	_       struct{} `cbor:",toarray"`
	Result  []byte
	Failure *failure

	cursor Cursor // of the state that a query has read
}

func replyOf(result any, err error) (r reply) {
	if err == nil {
		r.Result, err = encoder.Marshal(result)
	}
	if err != nil {
		r.Failure = failureOf(err)
	}
	return r
}

// operation is a command or a query, without its types.
type operation struct {
	name       string
	since      uint64
	once       bool // a client needs a session for it
	private    bool // only members call it
	serve      serveFunc
	run        func(m *machine, caller string, argument []byte) reply
	canonical  func(body []byte, isJSON bool) ([]byte, error)
	resultJSON func(result []byte) ([]byte, error)
}

type serveFunc func(*Service, context.Context, request) (reply, error)

func newOperation[A, R any](name string, serve serveFunc) *operation {
	mustBeEncodable[A]()
	mustBeEncodable[R]()
	return &operation{name: name, serve: serve, canonical: canonical[A], resultJSON: toJSON[R]}
}

func toJSON[R any](encoded []byte) ([]byte, error) {
	var result R
	if err := lenient.Unmarshal(encoded, &result); err != nil {
		return nil, err
	}
	return json.Marshal(&result)
}

// canonical returns an argument as it is logged. Every member of this release can decode that.
func canonical[A any](body []byte, isJSON bool) (encoded []byte, err error) {
	var argument A
	switch {
	case len(body) == 0:
	case isJSON:
		err = jsonv2.Unmarshal(body, &argument, json.DefaultOptionsV1(), jsonv2.RejectUnknownMembers(true))
	default:
		err = strict.Unmarshal(body, &argument)
	}
	if errors.Is(err, ErrInvalid) {
		return nil, err
	}
	if err != nil {
		return nil, invalid("%v", err)
	}
	if encoded, err = encodeArgument(&argument); err != nil {
		return nil, err
	}
	if err = strict.Unmarshal(encoded, new(A)); err != nil {
		return nil, invalid("%v", err)
	}
	return encoded, nil
}

var errTooLarge = invalid("an argument has at most %d bytes", MaxArgumentBytes)

func encodeArgument(argument any) ([]byte, error) {
	encoded, err := encoder.Marshal(argument)
	if err != nil {
		return nil, invalid("%v", err)
	}
	if len(encoded) > MaxArgumentBytes {
		return nil, errTooLarge
	}
	return encoded, nil
}

// newHandled returns a command that calls a function with the machine's lock held.
func newHandled[A, R any](name string, f func(m *machine, caller string, argument A) (R, error)) *operation {
	op := newOperation[A, R](name, (*Service).serveCommand)
	op.run = func(m *machine, caller string, encoded []byte) reply {
		var argument A
		if err := strict.Unmarshal(encoded, &argument); err != nil {
			panic(fmt.Sprintf("the argument of %q is from another release; run that one here: %v", name, err))
		}
		result, err := f(m, caller, argument)
		return replyOf(&result, err)
	}
	return op
}

var validName = regexp.MustCompile(`^[\w-]{1,64}$`)

func (d *definition) add(op *operation) *operation {
	if !validName.MatchString(op.name) || d.operations[op.name] != nil {
		panic(fmt.Sprintf("service: the name %q must be unique, with 1 to 64 ASCII letters, digits, _ and -", op.name))
	}
	d.operations[op.name] = op
	return op
}

// invoke encodes an argument, makes a call, and decodes its result.
func invoke[R any](ctx context.Context, c Conn, r request, argument any) (result R, _ Cursor, err error) {
	if r.argument, err = encodeArgument(argument); err != nil {
		return result, "", err
	}
	answer, err := c.call(ctx, r)
	switch {
	case err != nil:
	case answer.Failure != nil:
		err = answer.Failure
	default:
		if err = lenient.Unmarshal(answer.Result, &result); err != nil {
			err = fmt.Errorf("%w: the result of %q can't be decoded: %w", ErrOutcomeUnknown, r.op.name, err)
		}
	}
	return result, answer.cursor, err
}

// Command changes the state. It has an argument of the type A and a result of the type R; struct{} stands for none.
type Command[A, R any] struct{ op *operation }

// NewCommand adds a command to a Definition. Its name is stored in the log.
//
// apply runs on every member, one command at a time, and must be deterministic: it may not depend on the clock, on
// random numbers or on the order of a map. An error undoes nothing, so check first and change then. A panic stops
// every member.
func NewCommand[S, E, A, R any](
	d *Definition[S, E], name string, apply func(tx *Tx[S, E], argument A) (R, error),
) Command[A, R] {
	op := newHandled(name, func(m *machine, _ string, argument A) (R, error) { return apply(newTx[S, E](m), argument) })
	op.once = true
	return Command[A, R]{d.add(op)}
}

// Since declares that a later release has added the command, and returns it. It fails with ErrNotEnabled until
// Service.Upgrade has enabled that version.
func (c Command[A, R]) Since(version uint64) Command[A, R] {
	c.op.since = version
	return c
}

// Do applies the command once, and returns its result or its error. A Client retries until ctx ends.
func (c Command[A, R]) Do(ctx context.Context, conn Conn, argument A) (R, error) {
	result, _, err := invoke[R](ctx, conn, request{op: c.op}, &argument)
	return result, err
}

// Encode returns a call as it is logged, for replicatest.Kit.
func (c Command[A, R]) Encode(argument A) []byte {
	return request{op: c.op, argument: must(encoder.Marshal(&argument))}.entry()
}

// Query reads the state. It has an argument of the type A and a result of the type R.
type Query[A, R any] struct{ op *operation }

// NewQuery adds a query to a Definition. read runs on one member, beside other queries. Commands wait for it. If it
// panics, the caller gets an error.
func NewQuery[S, E, A, R any](d *Definition[S, E], name string, read func(v View[S], argument A) (R, error)) Query[A, R] {
	op := newHandled(name, func(m *machine, caller string, argument A) (_ R, err error) {
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("the query %q has panicked: %v", name, p)
			}
		}()
		return read(View[S]{m.state.(*S), caller}, argument)
	})
	op.serve = (*Service).serveQuery
	return Query[A, R]{d.add(op)}
}

// Read is linearizable: it sees every command that has returned anywhere before the call. It needs a quorum.
func (q Query[A, R]) Read(ctx context.Context, conn Conn, argument A) (R, error) {
	result, _, err := q.ReadWithCursor(ctx, conn, argument)
	return result, err
}

// ReadWithCursor is Read that also returns the place from which Definition.Watch reports all later changes.
func (q Query[A, R]) ReadWithCursor(ctx context.Context, conn Conn, argument A) (R, Cursor, error) {
	return invoke[R](ctx, conn, request{op: q.op}, &argument)
}

// ReadOwn sees at least the commands and reads that have returned on conn, and needs no quorum for that. It may miss
// the commands of others, for as long as its member is cut off.
func (q Query[A, R]) ReadOwn(ctx context.Context, conn Conn, argument A) (R, error) {
	result, _, err := invoke[R](ctx, conn, request{op: q.op, own: true}, &argument)
	return result, err
}

// entry is a command in the log (docs/format/service.md).
type entry struct {
	Name     string          `cbor:"1,keyasint"`
	Argument cbor.RawMessage `cbor:"2,keyasint"`
	Version  uint64          `cbor:"3,keyasint,omitempty"` // that it needs
	Caller   string          `cbor:"4,keyasint,omitempty"`
	Session  ID              `cbor:"5,keyasint"`
	Sequence uint64          `cbor:"6,keyasint,omitempty"`
}

func (r request) entry() []byte {
	return must(encoder.Marshal(&entry{r.op.name, r.argument, r.op.since, r.caller, r.session, r.sequence}))
}
