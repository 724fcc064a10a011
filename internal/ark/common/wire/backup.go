package wire

import "cmp"

// BackupPiece is the next part of a metadata backup. One without data ends it.
type BackupPiece struct {
	FileSystem uint64 `cbor:"1,keyasint"`
	Epoch      uint64 `cbor:"2,keyasint,omitempty"`
	Transfer   uint64 `cbor:"3,keyasint"` // a random number
	Offset     int64  `cbor:"4,keyasint,omitempty"`
}

// StoredBackup describes a backup on a storage server's disk. The zero value is none.
type StoredBackup struct {
	Epoch  uint64 `cbor:"1,keyasint,omitempty"`
	Index  uint64 `cbor:"2,keyasint,omitempty"` // of the metadata log
	TimeMs int64  `cbor:"3,keyasint,omitempty"`
	Bytes  int64  `cbor:"4,keyasint,omitempty"`
}

// Compare orders backups from the oldest to the newest, whatever the clocks have said.
func (b StoredBackup) Compare(o StoredBackup) int {
	return cmp.Or(cmp.Compare(b.Epoch, o.Epoch), cmp.Compare(b.Index, o.Index))
}

// BackupStatus is a part of the [Status].
type BackupStatus struct {
	Newest  StoredBackup `cbor:"1,keyasint,omitzero"`
	Servers []uint16     `cbor:"2,keyasint,omitempty"` // that are running and have it
	// AgeMs is for how long the metadata may have had changes that no backup has.
	AgeMs   int64  `cbor:"3,keyasint,omitempty"`
	Problem string `cbor:"4,keyasint,omitempty"` // why backups are overdue, or on too few servers

	// Unused has changes that restored metadata lacks. Only the leader that has begun the epoch knows of it.
	Unused   StoredBackup `cbor:"5,keyasint,omitzero"`
	UnusedOn uint16       `cbor:"6,keyasint,omitempty"`
}
