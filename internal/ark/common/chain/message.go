package chain

import "gopherwood/internal/ark/common/topology"

// Change is what a write does to a chunk.
type Change struct {
	Remove bool     `cbor:"1,keyasint,omitempty"`
	Whole  bool     `cbor:"2,keyasint,omitempty"` // Data replaces the whole chunk; otherwise it overwrites or extends the chunk at Offset
	Offset int64    `cbor:"3,keyasint,omitempty"`
	Lost   bool     `cbor:"4,keyasint,omitempty"` // with Whole, in a resync: the sender's replica is corrupt, so there is no Data
	Data   []byte   `cbor:"-"`
	Sums   []uint32 `cbor:"-"` // checksums of Data's pages; used only by the host
	Upload any      `cbor:"-"` // how Data arrived; likewise

	// Truncate shortens the chunk to Offset bytes, if it is longer. Data is empty. A chunk of length 0 still exists.
	Truncate bool `cbor:"5,keyasint,omitempty"`
	// Pieces, if any, are the ranges that consecutive parts of Data go to. They are sorted, not empty, and do not
	// overlap. Offset is 0.
	Pieces []Piece `cbor:"6,keyasint,omitempty"`
}

// Piece is a range of a chunk.
type Piece struct {
	_      struct{} `cbor:",toarray"`
	Offset int64
	Length int
}

// Valid reports whether Pieces and Truncate are consistent with the rest of the change, for a chunk of up to
// chunkBytes.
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

// Last returns the last range that the change writes.
func (c *Change) Last() Piece {
	if n := len(c.Pieces); n > 0 {
		return c.Pieces[n-1]
	}
	return Piece{Offset: c.Offset, Length: len(c.Data)}
}

// Kind is the type of a message.
type Kind uint8

// Messages to the successor, and its responses.
const (
	Update        Kind = iota // a pending version: Record, made from Base by Change
	Safe                      // the version is durable on all the receiver's predecessors
	Ack                       // acknowledges both: the version is committed from the sender to the tail; but see Target.hold
	Compare                   // to a syncing successor: does it have the version in Record?
	Copy                      // to a syncing successor: the whole committed version
	Same                      // response to both: it has that version
	Differs                   // the other response to Compare
	ResyncDone                // to a syncing successor: all chunks have been compared or copied
	ResyncDoneAck             // acknowledges that
	Slow                      // to the predecessor: the version has arrived, and is still in transit toward the tail

	CompareRange // to a syncing successor: do its chunks from Chunk up to Until have this Digest?
	SameRange    // they do
	RangeDiffers // they do not
)

// Message goes from a target to its predecessor or successor. Messages may be lost, delayed and duplicated; one that
// gets no response is resent.
type Message struct {
	Kind   Kind              `cbor:"1,keyasint"`
	Chain  uint64            `cbor:"2,keyasint"` // the sender's chain version
	From   topology.TargetID `cbor:"3,keyasint"`
	To     topology.TargetID `cbor:"4,keyasint"`
	Seq    uint64            `cbor:"5,keyasint"` // increases with each message of a sender
	Chunk  ChunkID           `cbor:"6,keyasint,omitempty"`
	Record Record            `cbor:"7,keyasint"`
	Base   Version           `cbor:"8,keyasint"`
	Change Change            `cbor:"9,keyasint"`            // if it is Whole and has no data, the host fills in the chunk
	Safe   bool              `cbor:"10,keyasint,omitempty"` // with Update: implies a Safe message
	Since  int64             `cbor:"11,keyasint,omitempty"` // with ResyncDone: see Target.since
	Until  ChunkID           `cbor:"12,keyasint,omitempty"` // with CompareRange; "" is no bound
	Digest uint64            `cbor:"13,keyasint,omitempty"` // likewise
}

// NamesChunk reports whether Chunk is the name of a chunk, as opposed to a bound or nothing.
func (m *Message) NamesChunk() bool {
	return m.Kind != ResyncDone && m.Kind != ResyncDoneAck && m.Kind < CompareRange
}

// NeedsChunk reports whether the receiver may call Host.Lookup for the message.
func (m *Message) NeedsChunk() bool {
	return m.Kind == Update || m.Kind == Safe || m.Kind == Compare || m.Kind == Copy
}

// Outcome is how a client's request ended.
type Outcome uint8

// The outcomes. After Moved and Busy the client retries with the same Request, which may have been applied or may still
// be.
const (
	OK      Outcome = iota
	Moved           // this target can't serve the request: get the current chain from the metadata servers
	Busy            // too many requests wait for this chunk: retry
	Late            // the request is older than the chunk's record of requests: whether it was applied is unknown
	Expired         // the writer's lease has expired: it was not applied, and no earlier attempt will be
	NoSpace         // for Write.Full: it was not applied. The host translates this; it is not sent
)

// Answer is the response to a client.
type Answer struct {
	Outcome Outcome `cbor:"1,keyasint,omitempty"`
	Version Version `cbor:"2,keyasint"`           // of the chunk; zero if there is none
	Time    int64   `cbor:"3,keyasint,omitempty"` // cluster time in microseconds: a lower bound for IssuedAt of the client's next requests
}

// Write is a client's request for a change.
type Write struct {
	Request
	Chain     uint64 // the version of the chain that the client knows
	Chunk     ChunkID
	Change    Change
	IfVersion *Version // if not nil, the write is Late unless the chunk has this version
	From      any      // identifies the client to the host

	Truncations uint64 // the file's truncation count, as the writer knows it
	Expires     int64  // cluster time after which the writer's session may be over; 0: never
	// Trim marks the change as part of that truncation. It is skipped if there is no chunk, or if a writer that knew of
	// the truncation has written the chunk. So it is idempotent, however late it arrives, and needs no Request.
	Trim bool
	Full bool // a disk of the chain is full, so only an earlier attempt can succeed
}

// Read is a client's request for a chunk's committed version.
type Read struct {
	Chain uint64
	Chunk ChunkID
	From  any
}
