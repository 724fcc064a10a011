package wire

import "gopherwood/internal/ark/metadata/namespace"

// Grant comes with a new delegation. Sessions keep it with their last results; see namespace.Delegation.
type Grant struct {
	Complete bool              `cbor:"1,keyasint,omitempty"` // Names has all names in the directory
	Names    []string          `cbor:"2,keyasint,omitempty"`
	Inodes   []namespace.Inode `cbor:"3,keyasint,omitempty"` // one for each of Names; likewise Kinds
	Kinds    []namespace.Kind  `cbor:"4,keyasint,omitempty"`
}
