package chain

import (
	"cmp"
	"slices"
)

// ChunkID names a chunk within a chain.
type ChunkID string

// Version identifies a write to a chunk: the chain version in which the head accepted it, and the head's sequence
// number. No two writes of a chain have the same version.
type Version struct {
	Chain uint64 `cbor:"1,keyasint,omitempty"`
	Seq   uint64 `cbor:"2,keyasint,omitempty"`
}

// Compare orders versions by time.
func (v Version) Compare(o Version) int {
	return cmp.Or(cmp.Compare(v.Chain, o.Chain), cmp.Compare(v.Seq, o.Seq))
}

// Request identifies a client's write, and stays the same across retries. A client numbers its requests and has one in
// flight at a time; a program that needs concurrency acts as several clients.
type Request struct {
	Client   uint64 `cbor:"1,keyasint"`
	Seq      uint64 `cbor:"2,keyasint"`
	IssuedAt int64  `cbor:"3,keyasint"` // cluster time in microseconds, as the client knew it at the first attempt
}

// Record is the metadata of a version of a chunk.
type Record struct {
	Version Version `cbor:"1,keyasint"`           // zero: there is no chunk
	Removed bool    `cbor:"2,keyasint,omitempty"` // a tombstone: there is no chunk either, but the record is kept for a while
	At      int64   `cbor:"3,keyasint,omitempty"` // cluster time of the write
	// Applied has the last request of each recent writer: a duplicate is answered, but not applied again. Any other
	// request that was issued before Since is refused, as its entry may have been dropped.
	Applied []AppliedRequest `cbor:"4,keyasint,omitempty"`
	Since   int64            `cbor:"5,keyasint,omitempty"`
	// Truncations is the highest truncation count of the file that a writer of the chunk has known; see Write.Trim.
	Truncations uint64 `cbor:"6,keyasint,omitempty"`
}

// AppliedRequest is a request that has been applied to a chunk.
type AppliedRequest struct {
	Client uint64 `cbor:"1,keyasint"`
	Seq    uint64 `cbor:"2,keyasint"`
	At     int64  `cbor:"3,keyasint"`
}

// gone reports whether there is no chunk.
func (r *Record) gone() bool { return r.Removed || r.Version == Version{} }

// base returns the version that the next write builds on: zero if there is no chunk, with or without a tombstone.
func (r *Record) base() Version {
	if r.gone() {
		return Version{}
	}
	return r.Version
}

// has reports whether q, or a later request of its client, has been applied.
func (r *Record) has(q Request) bool {
	return slices.ContainsFunc(r.Applied, func(d AppliedRequest) bool { return d.Client == q.Client && d.Seq >= q.Seq })
}

// next returns the record after applying q at cluster time now. It drops requests that were applied before the time
// forget, and the oldest of more than maxWriters.
func (r *Record) next(v Version, q Request, removed bool, now, forget int64) Record {
	n := Record{Version: v, Removed: removed, At: max(now, q.IssuedAt, r.At), Since: r.Since, Truncations: r.Truncations}
	if r.Removed {
		n.Since = max(n.Since, r.At+1) // a late write must not recreate the removed chunk
	}
	for _, d := range r.Applied {
		switch {
		case d.Client == q.Client:
		case d.At < forget:
			n.Since = max(n.Since, d.At+1)
		default:
			n.Applied = append(n.Applied, d)
		}
	}
	if len(n.Applied) == maxWriters { // the oldest is first
		n.Since = max(n.Since, n.Applied[0].At+1)
		n.Applied = n.Applied[1:]
	}
	n.Applied = append(n.Applied, AppliedRequest{q.Client, q.Seq, n.At})
	return n
}
