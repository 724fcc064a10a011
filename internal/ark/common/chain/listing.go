package chain

// Listed describes a chunk in a target's inventory.
type Listed struct {
	Chunk   ChunkID `cbor:"1,keyasint"`
	Version Version `cbor:"2,keyasint"`           // committed; zero if there is only a pending one
	Length  int64   `cbor:"3,keyasint,omitempty"` // of that version
	Pending int64   `cbor:"4,keyasint,omitempty"` // length of the pending version
	At      int64   `cbor:"5,keyasint,omitempty"` // when it was written last, in microseconds
	Corrupt bool    `cbor:"6,keyasint,omitempty"`
	// Quarantined is when a resync displaced this version, in microseconds; 0 for a chunk of the chain.
	Quarantined int64 `cbor:"7,keyasint,omitempty"`
}
