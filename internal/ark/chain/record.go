package chain

import (
	"cmp"
	"slices"

	"gopherwood/internal/planted"
)

// ChunkID names a chunk within a chain.
type ChunkID string

// Version says when a chunk was written: by the head of which version of the chain, and as which of its writes. No two
// writes of a chain have the same one.
type Version struct {
	Chain uint64 `cbor:"1,keyasint,omitempty"`
	Seq   uint64 `cbor:"2,keyasint,omitempty"`
}

// Compare orders versions by time.
func (v Version) Compare(o Version) int {
	return cmp.Or(cmp.Compare(v.Chain, o.Chain), cmp.Compare(v.Seq, o.Seq))
}

// Request names what a client asks for, the same when it tries again. Each client has one under way at a time, and
// counts them; a program that wants more at once is several clients.
type Request struct {
	Client uint64 `cbor:"1,keyasint"`
	Seq    uint64 `cbor:"2,keyasint"`
	Born   int64  `cbor:"3,keyasint"` // the masters' time in microseconds, as far as the client knew it when it first sent this
}

// Record is what a target keeps of a chunk beside its data.
type Record struct {
	Version Version `cbor:"1,keyasint"`           // zero: there is no chunk
	Removed bool    `cbor:"2,keyasint,omitempty"` // nor is there, but it is remembered for a while
	At      int64   `cbor:"3,keyasint,omitempty"` // the masters' time of the version
	// Past has the last request of each client that wrote the chunk lately: what comes again is answered and not
	// applied. A request that was born before Since is neither, as its answer may have been forgotten.
	Past  []Done `cbor:"4,keyasint,omitempty"`
	Since int64  `cbor:"5,keyasint,omitempty"`
	// Cuts is the most truncations of the file that a writer of the chunk has known of; see Write.Trim.
	Cuts uint64 `cbor:"6,keyasint,omitempty"`
}

// Done is a request that is in a chunk.
type Done struct {
	Client uint64 `cbor:"1,keyasint"`
	Seq    uint64 `cbor:"2,keyasint"`
	At     int64  `cbor:"3,keyasint"`
}

// gone says whether there is no chunk.
func (r *Record) gone() bool { return r.Removed || r.Version == Version{} }

// base is what the next version is made from: zero if there is no chunk, whoever remembers it.
func (r *Record) base() Version {
	if r.gone() {
		return Version{}
	}
	return r.Version
}

// has says whether a request, or a later one of its client, is in.
func (r *Record) has(q Request) bool {
	if planted.LastRequestOnly.On() && len(r.Past) > 0 {
		last := r.Past[len(r.Past)-1]
		return last.Client == q.Client && last.Seq >= q.Seq
	}
	return slices.ContainsFunc(r.Past, func(d Done) bool { return d.Client == q.Client && d.Seq >= q.Seq })
}

// next is the record after one more request at the masters' time now. What happened before the time forget is not
// remembered, nor are the oldest of more than maxWriters.
func (r *Record) next(v Version, q Request, removed bool, now, forget int64) Record {
	n := Record{Version: v, Removed: removed, At: max(now, q.Born, r.At), Since: r.Since, Cuts: r.Cuts}
	if r.Removed {
		n.Since = max(n.Since, r.At+1) // a late write of the removed chunk does not make it again
	}
	for _, d := range r.Past {
		switch {
		case d.Client == q.Client:
		case d.At < forget:
			n.Since = max(n.Since, d.At+1)
		default:
			n.Past = append(n.Past, d)
		}
	}
	if len(n.Past) == maxWriters { // they are in the order in which they came
		n.Since = max(n.Since, n.Past[0].At+1)
		n.Past = n.Past[1:]
	}
	n.Past = append(n.Past, Done{q.Client, q.Seq, n.At})
	return n
}
