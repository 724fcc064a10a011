package wire

import "gopherwood/internal/ark/metadata/namespace"

// ClientInfo is what a client says about itself.
type ClientInfo struct {
	Host    string            `cbor:"1,keyasint,omitempty"`
	Process namespace.Process `cbor:"2,keyasint"`
	Purpose string            `cbor:"3,keyasint,omitempty"` // such as "mount /mnt/ark"
	Read    int64             `cbor:"4,keyasint,omitempty"` // bytes of file data since it started; likewise Written
	Written int64             `cbor:"5,keyasint,omitempty"`
	Prompt  bool              `cbor:"6,keyasint,omitempty"` // it pins a file within 400 ms; needs topology.LevelLeases
}

// TrashRequest asks for the entries of the trash after an ID that are at or below Path, and for the directories above it.
type TrashRequest struct {
	FileSystem uint64            `cbor:"1,keyasint,omitempty"`
	Path       string            `cbor:"2,keyasint"`
	After      namespace.TrashID `cbor:"3,keyasint"`
	UID        uint32            `cbor:"4,keyasint,omitempty"` // of the caller, who sees only its own unless that is 0

	Records bool `cbor:"5,keyasint,omitempty"` // asks also for the entries that have left the trash
}

// TrashPage is the response to a [TrashRequest]. It may have no entries although there are more.
type TrashPage struct {
	Entries []namespace.TrashEntry `cbor:"1,keyasint,omitempty"`
	Hidden  int64                  `cbor:"2,keyasint,omitempty"` // entries of other users
	Next    *namespace.TrashID     `cbor:"3,keyasint,omitempty"` // After of the next page; nil: there is none

	Privileged bool `cbor:"4,keyasint,omitempty"` // the client is root or an administrator
}

// TrashStatus is a part of the [Status].
type TrashStatus struct {
	Early           namespace.Usage `cbor:"1,keyasint,omitzero"` // as in namespace.TrashTotals
	EarlyAtMs       int64           `cbor:"2,keyasint,omitempty"`
	QuarantineEndMs int64           `cbor:"3,keyasint,omitempty"` // of the entries from a restored backup; 0: none
}

// TrashItem names an entry of the trash in a command.
type TrashItem struct {
	_  struct{} `cbor:",toarray"`
	ID namespace.TrashID
	To string // where OpRestore puts it; empty: it only splits a tree
}

// QuotaChange has new limits: nil leaves one as it is, and 0 removes it.
type QuotaChange struct {
	Bytes *int64 `cbor:"1,keyasint,omitempty"`
	Files *int64 `cbor:"2,keyasint,omitempty"`
}

// QuotaInfo describes a quota, in the response to KindQuotas.
type QuotaInfo struct {
	Path string             `cbor:"1,keyasint"`
	Use  namespace.QuotaUse `cbor:"2,keyasint"`
}

// ClientsRequest asks for all sessions, or for one with its files.
type ClientsRequest struct {
	FileSystem uint64 `cbor:"1,keyasint,omitempty"`
	Session    uint64 `cbor:"2,keyasint,omitempty"`
}

// SessionInfo describes a session, in the response to a [ClientsRequest].
type SessionInfo struct {
	ID      uint64      `cbor:"1,keyasint"`
	Peer    Peer        `cbor:"2,keyasint"`
	Client  *ClientInfo `cbor:"3,keyasint,omitempty"` // nil for a session from before version 0.4.0
	IdleMs  int64       `cbor:"4,keyasint,omitempty"` // since its last command
	Evicted bool        `cbor:"5,keyasint,omitempty"`
	Reading int         `cbor:"6,keyasint,omitempty"` // files that it has pinned, and does not write
	Writing int         `cbor:"7,keyasint,omitempty"`
	Locks   int         `cbor:"8,keyasint,omitempty"`
	Files   []OpenFile  `cbor:"9,keyasint,omitempty"` // up to MaxListedFiles, the locked ones first

	ReadRate  int64 `cbor:"10,keyasint,omitempty"` // bytes per second, between its last two reports
	WriteRate int64 `cbor:"11,keyasint,omitempty"`
}

// OpenFile is a file that a session uses.
type OpenFile struct {
	Inode   namespace.Inode  `cbor:"1,keyasint"`
	Path    string           `cbor:"2,keyasint,omitempty"` // empty: it has none, or that is unknown
	Writing bool             `cbor:"3,keyasint,omitempty"`
	Locks   []namespace.Lock `cbor:"4,keyasint,omitempty"`
}

// SpaceRequest asks for the [Space]. Its first fields are those of a [WatchRequest].
type SpaceRequest struct {
	FileSystem uint64          `cbor:"3,keyasint,omitempty"`
	Dir        namespace.Inode `cbor:"4,keyasint,omitempty"` // whose quotas apply
}
