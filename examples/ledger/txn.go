package main

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble"
)

// txn reads and writes the state. It remembers its first error instead of returning it, because Apply has no way to
// report one: Commit returns it, and nothing of a failed transaction is stored. One goroutine uses a txn at a time.
type txn struct {
	reader pebble.Reader
	batch  *pebble.Batch // also the reader, so that a command sees earlier ones; nil if read-only
	digest uint64        // the sum of hash(key, value) over the state
	err    error
}

func (t *txn) fail(err error) {
	if t.err == nil {
		t.err = err
	}
}

// get returns a copy of a value, or nil if the key does not exist.
func (t *txn) get(key string) []byte {
	value, closer, err := t.reader.Get([]byte(key))
	if err != nil {
		if !errors.Is(err, pebble.ErrNotFound) {
			t.fail(fmt.Errorf("read %s: %w", key, err))
		}
		return nil
	}
	value = append([]byte{}, value...)
	t.fail(closer.Close())
	return value
}

func (t *txn) set(key string, value []byte) {
	t.subtract(key)
	t.digest += hash([]byte(key), value)
	t.fail(t.batch.Set([]byte(key), value, nil))
}

func (t *txn) delete(key string) {
	t.subtract(key)
	t.fail(t.batch.Delete([]byte(key), nil))
}

// number returns a counter or a balance; one that does not exist is 0.
func (t *txn) number(key string) uint64 {
	n, _ := binary.Uvarint(t.get(key))
	return n
}

func (t *txn) setNumber(key string, n uint64) { t.set(key, binary.AppendUvarint(nil, n)) }

// subtract takes a key's current value out of the digest.
func (t *txn) subtract(key string) {
	if old := t.get(key); old != nil {
		t.digest -= hash([]byte(key), old)
	}
}

func hash(key, value []byte) uint64 {
	var h xxhash.Digest
	h.ResetWithSeed(xxhash.Sum64(key))
	_, _ = h.Write(value) // never fails
	return h.Sum64()
}
