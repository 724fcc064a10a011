package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"

	"github.com/cockroachdb/pebble"

	"gopherwood/replica"
)

// A snapshot is snapshotMagic, then each key and its value in key order, then an empty key. A key or value is its
// length (4 bytes, big-endian) and its bytes. Both directions stream, so memory does not depend on the state's size.
const snapshotMagic = "ledger1\n"

// View implements replica.StateMachine. A Pebble snapshot copies nothing and does not block writes.
func (s *store) View() (replica.View, error) { return view{s.db.NewSnapshot()}, nil }

type view struct{ snapshot *pebble.Snapshot }

// WriteTo implements replica.View.
func (v view) WriteTo(w io.Writer) (int64, error) {
	it, err := v.snapshot.NewIter(&pebble.IterOptions{UpperBound: []byte(endOfState)})
	if err != nil {
		return 0, err
	}
	out := &fieldWriter{w: w}
	out.write([]byte(snapshotMagic))
	for it.First(); it.Valid() && out.err == nil; it.Next() {
		out.field(it.Key())
		out.field(it.Value())
	}
	if err := it.Close(); err != nil { // a read error ends the iteration early
		return out.written, err
	}
	out.field(nil)
	return out.written, out.err
}

// Close implements replica.View.
func (v view) Close() {
	if err := v.snapshot.Close(); err != nil {
		slog.Error("cannot release a database snapshot", "error", err)
	}
}

// Restore implements replica.StateMachine. It is not atomic, and need not be: replica repeats it after a crash.
func (s *store) Restore(r io.Reader) error {
	in := bufio.NewReader(r)
	magic := make([]byte, len(snapshotMagic))
	if _, err := io.ReadFull(in, magic); err != nil {
		return fmt.Errorf("read snapshot: %w", err)
	}
	if string(magic) != snapshotMagic {
		return errors.New("not a snapshot of a ledger")
	}
	if err := s.clear(); err != nil {
		return err
	}
	for more := true; more; {
		var err error
		if more, err = s.restoreBatch(in); err != nil {
			return fmt.Errorf("restore snapshot: %w", err)
		}
	}
	t := &txn{reader: s.db}
	s.release.checkVersion(t)
	return t.err
}

// restoreBatch copies about restoreBatchBytes into the database.
func (s *store) restoreBatch(in io.Reader) (more bool, err error) {
	batch := s.db.NewBatch()
	defer batch.Close()
	var key, value []byte
	for batch.Len() < restoreBatchBytes {
		if key, err = readField(in, key); err != nil {
			return false, err
		}
		if len(key) == 0 {
			return false, batch.Commit(pebble.NoSync)
		}
		if value, err = readField(in, value); err != nil {
			return false, err
		}
		if err := batch.Set(key, value, nil); err != nil {
			return false, err
		}
		s.digest += hash(key, value)
	}
	return true, batch.Commit(pebble.NoSync)
}

// readField reads a key or a value, reusing buf.
func readField(r io.Reader, buf []byte) ([]byte, error) {
	var size uint32
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	if size > maxRecordBytes {
		return nil, fmt.Errorf("a record has %d bytes; the limit is %d", size, maxRecordBytes)
	}
	buf = slices.Grow(buf[:0], int(size))[:size]
	_, err := io.ReadFull(r, buf)
	return buf, err
}

// fieldWriter writes nothing after its first error.
type fieldWriter struct {
	w       io.Writer
	written int64
	err     error
}

func (f *fieldWriter) field(b []byte) {
	f.write(binary.BigEndian.AppendUint32(nil, uint32(len(b))))
	f.write(b)
}

func (f *fieldWriter) write(b []byte) {
	if f.err == nil {
		var n int
		n, f.err = f.w.Write(b)
		f.written += int64(n)
	}
}
