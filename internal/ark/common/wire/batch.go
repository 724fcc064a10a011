package wire

import "gopherwood/internal/ark/metadata/namespace"

// IsLookup reports whether a query asks for attributes only, so that its result is small.
func (q *Query) IsLookup() bool { return !q.List && !q.Xattrs && q.Xattr == "" && q.Range == nil }

// LookupsRequest has up to MaxBatch queries with POSIX, for which IsLookup is true.
type LookupsRequest struct {
	Queries    []*Query `cbor:"1,keyasint"`
	FileSystem uint64   `cbor:"2,keyasint,omitempty"` // expected ID; 0: any
}

// LookupsResponse has a result for each query, in order.
type LookupsResponse struct {
	Results []QueryResult `cbor:"1,keyasint"`
}

// ReadsRequest reads up to MaxBatch pieces, with up to MaxBatchBytes in total, from one server.
type ReadsRequest struct {
	Pieces     []Piece `cbor:"1,keyasint"`
	FileSystem uint64  `cbor:"2,keyasint,omitempty"` // expected ID; 0: any
	Unverified bool    `cbor:"3,keyasint,omitempty"` // see ReadRequest
}

// Piece is a range of a chunk. It is not empty.
type Piece struct {
	_       struct{} `cbor:",toarray"`
	Chain   uint32
	Version uint64 // of the chain
	Inode   namespace.Inode
	Index   uint32 // of the chunk
	Offset  int64
	Bytes   int
}

// ReadsResponse has a result for each piece, in any order. The data of those that are PieceRead follow in that order.
type ReadsResponse struct {
	Results []PieceResult `cbor:"1,keyasint"`
	Time    int64         `cbor:"2,keyasint,omitempty"` // see chain.Answer
}

// PieceResult is the outcome of reading a piece.
type PieceResult struct {
	_      struct{} `cbor:",toarray"`
	Piece  int      // its index in the request
	Status PieceStatus
	Sum    uint32 // of the data
}

// PieceStatus says whether a piece was read. A piece is read completely or not at all; a [ReadRequest] handles the rest.
type PieceStatus uint8

// The statuses.
const (
	PieceRead      PieceStatus = iota
	PieceMoved                 // this server can't serve the chain
	PieceBusy                  // the chunk is being written
	PieceShort                 // the chunk is absent, or ends before the piece does
	PieceLost                  // this replica is corrupt, or the chunk is overwritten
	PiecePostponed             // the disk has not read it in time for the response
)
