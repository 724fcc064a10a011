package wire

import "gopherwood/internal/ark/common/detector"

// Observation is all that a server or a client has to complain of.
type Observation struct {
	FileSystem  uint64               `cbor:"1,keyasint,omitempty"`
	Observer    detector.Observer    `cbor:"2,keyasint"` // the receiver sets its Host
	Complaints  []detector.Complaint `cbor:"3,keyasint,omitempty"`
	Certificate CertificateProblem   `cbor:"4,keyasint,omitzero"` // of a client
}

// MetadataServer is a voter of the Raft group, as the leader sees it.
type MetadataServer struct {
	ID     uint16 `cbor:"1,keyasint"`
	Silent bool   `cbor:"2,keyasint,omitempty"` // it does not respond on its Raft connection
	Behind bool   `cbor:"3,keyasint,omitempty"` // it has long lacked committed entries
	DiskMs int64  `cbor:"4,keyasint,omitempty"` // its slowest recent write to the log
}
