package replicatest

import (
	"bytes"
	"encoding/binary"
	"io"
	"math/rand/v2"

	"gopherwood/replica"
)

// This file gives a replica.Durable machine the calls that package replica would. Other machines need none of them.

// maxMarkBytes bounds the marks that the kit makes. Real ones grow with the ensemble.
const maxMarkBytes = 1024

// newMark returns opaque bytes of varying length, different for each number.
func newMark(number uint64) []byte {
	r := rand.New(rand.NewPCG(number, 2))
	mark := binary.LittleEndian.AppendUint64(nil, number)
	for range r.IntN(maxMarkBytes / 8) {
		mark = binary.LittleEndian.AppendUint64(mark, r.Uint64())
	}
	return mark
}

// fresh returns an empty instance that is ready for commands. The caller releases it.
func (k *Kit) fresh() (replica.StateMachine, error) {
	sm := k.New()
	mark, err := k.open(sm)
	if err == nil && len(mark) > 0 {
		err = k.failure("returns a mark from Open, but New has to make an instance with an empty database of its own")
	}
	if err != nil {
		release(sm)
		return nil, err
	}
	return sm, nil
}

// release closes the database of an instance from New.
func release(sm replica.StateMachine) {
	if c, ok := sm.(io.Closer); ok && isDurable(sm) {
		_ = c.Close() // its content is not needed any more
	}
}

func isDurable(sm replica.StateMachine) bool {
	_, ok := sm.(replica.Durable)
	return ok
}

// durably calls a method of a Durable machine, which must succeed.
func (k *Kit) durably(sm replica.StateMachine, method string, call func(replica.Durable) error) error {
	d, ok := sm.(replica.Durable)
	if !ok {
		return nil
	}
	return k.guard(method, func() error {
		if err := call(d); err != nil {
			return k.failure("fails in %s: %w", method, err)
		}
		return nil
	})
}

func (k *Kit) open(sm replica.StateMachine) (mark []byte, err error) {
	err = k.durably(sm, "Open", func(d replica.Durable) (err error) {
		mark, err = d.Open()
		return err
	})
	return mark, err
}

// commit is called inside a batch. The machine may keep the mark, but not modify it.
func (k *Kit) commit(sm replica.StateMachine, number uint64) error {
	if !isDurable(sm) {
		return nil
	}
	mark := newMark(number)
	err := k.durably(sm, "Commit", func(d replica.Durable) error { return d.Commit(mark) })
	if err == nil && !bytes.Equal(mark, newMark(number)) {
		err = k.failure("modifies the mark in Commit")
	}
	return err
}

func (k *Kit) flush(sm replica.StateMachine) error {
	return k.durably(sm, "Flush", replica.Durable.Flush)
}

// batch calls f between BeginBatch and EndBatch.
func (k *Kit) batch(sm replica.StateMachine, f func() error) error {
	return k.guard("BeginBatch or EndBatch", func() error {
		if b, ok := sm.(replica.Batcher); ok {
			b.BeginBatch()
			defer b.EndBatch()
		}
		return f()
	})
}

// install is Restore, followed by the Commit and the Flush that complete it.
func (k *Kit) install(sm replica.StateMachine, r io.Reader, number uint64) error {
	if err := k.restore(sm, r); err != nil || !isDurable(sm) {
		return err
	}
	if err := k.batch(sm, func() error { return k.commit(sm, number) }); err != nil {
		return err
	}
	return k.flush(sm)
}
