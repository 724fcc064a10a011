package wire

import "gopherwood/internal/ark/namespace"

// The records in this file need topology.LevelSmallFiles.

// Grant comes with a new delegation.
type Grant struct {
	Complete bool              `cbor:"1,keyasint,omitempty"` // Names has all names in the directory
	Names    []string          `cbor:"2,keyasint,omitempty"`
	Inodes   []namespace.Inode `cbor:"3,keyasint,omitempty"` // one for each of Names; likewise Kinds
	Kinds    []namespace.Kind  `cbor:"4,keyasint,omitempty"`
}

// RenewRequest asks which of a holder's delegations are not recalled. The response is delayed for RenewWait unless one is.
type RenewRequest struct {
	FileSystem uint64           `cbor:"1,keyasint,omitempty"`
	Holder     namespace.Holder `cbor:"2,keyasint"`
}

// RenewResponse lists the directories that the holder need not release. Unless Recalled, it may use them for DelegationLease from
// the time at which it sent the request.
type RenewResponse struct {
	Held     []namespace.Inode `cbor:"1,keyasint,omitempty"` // in ascending order
	Recalled bool              `cbor:"2,keyasint,omitempty"` // another one is
}
