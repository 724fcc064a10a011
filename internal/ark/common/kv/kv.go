// Package kv is an ordered key-value database as its users see it, and a write-back buffer for one. Package database
// implements it, so that programs which need only the types of the namespace do not link the engine.
//
// Reads return no errors. The first error fails the database for good: reads then find nothing, and nothing more
// reaches its files. So whoever has read from a database must check [DB.Err] before acting on the result.
package kv

import "iter"

// Reader reads records.
type Reader interface {
	// Get returns a key's value, which must not be modified, and whether there is one.
	Get(key []byte) (value []byte, found bool)
	// Scan yields the records of sorted, disjoint ranges, in order and as of one moment. They are valid until the next one.
	Scan(ranges ...Range) iter.Seq2[[]byte, []byte]
}

// DB is a database. It is safe for concurrent use.
type DB interface {
	Reader
	// Snapshot returns the database as it is now. The caller closes it.
	Snapshot() Snapshot
	// NewBatch returns an empty batch.
	NewBatch() Batch
	// Err returns why the database has failed, or nil.
	Err() error
	// Fail fails the database, as for a record that can't be decoded. A nil error is ignored.
	Fail(error)
}

// Snapshot is a database at one moment.
type Snapshot interface {
	Reader
	Close()
}

// Batch is changes that are committed atomically. It copies its arguments.
type Batch interface {
	// Set adds or replaces a record.
	Set(key, value []byte)
	// Delete deletes a record, if there is one.
	Delete(key []byte)
	// Clear deletes the records in a range, at a cost that does not depend on their number.
	Clear(Range)
	// Commit makes the changes visible, but not durable, and empties the batch. It waits if the disk lags.
	Commit() error
	// CommitIfFull bounds the memory of a bulk load, which is not atomic.
	CommitIfFull() error
}

// Range is the keys from From up to, but not including, To.
type Range struct{ From, To []byte }

// Prefix returns the keys that begin with a prefix, one of whose bytes must be below 0xff.
func Prefix(prefix []byte) Range {
	n := len(prefix) - 1
	for prefix[n] == 0xff {
		n--
	}
	return Range{prefix, append(prefix[:n:n], prefix[n]+1)}
}
