package chain

import "gopherwood/internal/ark/topology"

// Change is what a write does to a chunk.
type Change struct {
	Remove bool     `cbor:"1,keyasint,omitempty"`
	Whole  bool     `cbor:"2,keyasint,omitempty"` // Data is all that the chunk has; otherwise it replaces what is at Offset, or goes on behind the end
	Offset int64    `cbor:"3,keyasint,omitempty"`
	Lost   bool     `cbor:"4,keyasint,omitempty"` // with Whole, for a copy: the sender's disk has lost the data, and nobody else has it
	Data   []byte   `cbor:"-"`
	Sums   []uint32 `cbor:"-"` // of Data's parts; the host's

	// These need topology.LevelPOSIX.

	// Truncate cuts the chunk to Offset bytes, if it has more. There are no data. A chunk of no bytes still exists.
	Truncate bool `cbor:"5,keyasint,omitempty"`
	// Pieces, if there are any, say where Data go, one after the other. They are in order, not empty, and do not overlap.
	// Offset is 0.
	Pieces []Piece `cbor:"6,keyasint,omitempty"`
}

// Piece is a range of a chunk.
type Piece struct {
	_      struct{} `cbor:",toarray"`
	Offset int64
	Length int
}

// Valid reports whether Pieces and Truncate fit the rest of the change, for a chunk of up to so many bytes.
func (c *Change) Valid(chunkBytes int64) bool {
	if c.Truncate {
		return len(c.Data) == 0 && len(c.Pieces) == 0 && !c.Whole && !c.Remove
	}
	end, bytes := int64(0), 0
	for _, p := range c.Pieces {
		if p.Offset < end || p.Length <= 0 || p.Offset > chunkBytes-int64(p.Length) {
			return false
		}
		end, bytes = p.Offset+int64(p.Length), bytes+p.Length
	}
	return len(c.Pieces) == 0 || len(c.Pieces) <= MaxPieces && bytes == len(c.Data) && c.Offset == 0 && !c.Whole && !c.Remove
}

// Last is the last range that a change writes.
func (c *Change) Last() Piece {
	if n := len(c.Pieces); n > 0 {
		return c.Pieces[n-1]
	}
	return Piece{Offset: c.Offset, Length: len(c.Data)}
}

// Kind says what a message is.
type Kind uint8

// Messages to the next target of the chain, and what it answers.
const (
	Update    Kind = iota // a new version: Record, made from Base by Change
	Safe                  // all before the receiver have that version on their disks
	Written               // the answer to both, when it is in effect at the receiver and behind
	Compare               // to a syncing target: is the chunk as in Record?
	Copy                  // to a syncing target: the chunk as it is
	Same                  // the answer to both when it is
	Differs               // the other answer to Compare
	Complete              // to a syncing target: it has been sent all chunks
	Completed             // the answer to that
	Slow                  // to the target before: the version has arrived, and is still in transit further down the chain
)

// Message goes from one target of a chain to its neighbour. Messages may be lost, late and repeated; what has no answer
// is sent again.
type Message struct {
	Kind   Kind              `cbor:"1,keyasint"`
	Chain  uint64            `cbor:"2,keyasint"` // version
	From   topology.TargetID `cbor:"3,keyasint"`
	To     topology.TargetID `cbor:"4,keyasint"`
	No     uint64            `cbor:"5,keyasint"` // grows with each message of a sender
	Chunk  ChunkID           `cbor:"6,keyasint,omitempty"`
	Record Record            `cbor:"7,keyasint"`
	Base   Version           `cbor:"8,keyasint"`
	Change Change            `cbor:"9,keyasint"`            // of Copy, and of an Update to a syncing target, the host fills in the whole data
	Safe   bool              `cbor:"10,keyasint,omitempty"` // with Update: as the message Safe
	Since  int64             `cbor:"11,keyasint,omitempty"` // with Complete: see Target.since
}

// Outcome is how a client's request ended.
type Outcome uint8

// The outcomes. After Moved and Busy the client asks again, with the same Request: it may have been done, or be done
// yet.
const (
	OK      Outcome = iota
	Moved           // this target does not answer now: ask the metadata servers who does
	Busy            // too many wait for this chunk: try again
	Late            // the request is older than what the chunk remembers: nobody can say whether it was done
	Expired         // the writer's lease is over: it has not been done, and no earlier attempt will be
)

// Answer is for a client.
type Answer struct {
	Outcome Outcome `cbor:"1,keyasint,omitempty"`
	Version Version `cbor:"2,keyasint"`           // of the chunk; zero if there is none
	Time    int64   `cbor:"3,keyasint,omitempty"` // the masters' time in microseconds: the client's next requests are born at it, or later
}

// Write is a client's request for a change.
type Write struct {
	Request
	Chain     uint64 // the version of the chain that the client knows
	Chunk     ChunkID
	Change    Change
	IfVersion *Version // if not nil, the write is Late unless the chunk has this version
	From      any      // whom to answer; the host knows

	Cuts    uint64 // the truncation of the file that the writer knows of
	Expires int64  // cluster time after which the writer's session may be over; 0: never
	// Trim says that the change belongs to that truncation. It is skipped if there is no chunk, or if somebody who knew of
	// the truncation has written the chunk. So it may come any number of times, however late, and needs no Request.
	Trim bool
}

// Read is a client's request for a chunk's present version.
type Read struct {
	Chain uint64
	Chunk ChunkID
	From  any
}
