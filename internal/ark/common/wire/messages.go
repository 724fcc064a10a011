package wire

import (
	"encoding/binary"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/metadata/namespace"
)

// ChunkIDBytes is the length of a chunk ID.
const ChunkIDBytes = 12

// ChunkID returns the ID of a file's chunk.
func ChunkID(id namespace.Inode, index uint32) chain.ChunkID {
	return chain.ChunkID(binary.BigEndian.AppendUint32([]byte(ChunkPrefix(id)), index))
}

// ChunkPrefix returns the common prefix of a file's chunk IDs.
func ChunkPrefix(id namespace.Inode) chain.ChunkID {
	return chain.ChunkID(binary.BigEndian.AppendUint64(nil, uint64(id)))
}

// SplitChunkID is the inverse of [ChunkID]. id has ChunkIDBytes.
func SplitChunkID(id chain.ChunkID) (namespace.Inode, uint32) {
	return namespace.Inode(binary.BigEndian.Uint64([]byte(id))), binary.BigEndian.Uint32([]byte(id[8:]))
}

// Requests to metadata servers. The numbers are part of the protocol.
const (
	KindQuery     Kind = 16 // Query → QueryResult: a linearizable read, on any metadata server
	KindCommand   Kind = 17 // Command → Result
	KindWatch     Kind = 18 // WatchRequest → topology.Cluster: long poll for changes
	KindHeartbeat Kind = 19 // Heartbeat → HeartbeatResponse: from storage servers to the leader
	KindStatus    Kind = 20 // nothing → Status: leader only
	KindCheck     Kind = 21 // CheckRequest → CheckReport: leader only
	KindManage    Kind = 22 // ManageRequest → Estimate: leader only
	KindStatFS    Kind = 23 // SpaceRequest → Space: leader only
	KindLookups   Kind = 24 // LookupsRequest → LookupsResponse: like KindQuery
	KindRenew     Kind = 25 // from a mount of version 0.5.0 → an empty record: it has to release its delegations
	KindTrash     Kind = 26 // TrashRequest → TrashPage: like KindQuery, as are the next two
	KindQuotas    Kind = 27 // SpaceRequest → []QuotaInfo: those that apply to Dir, or all
	KindClients   Kind = 28 // ClientsRequest → []SessionInfo
	KindObserve   Kind = 29 // Observation → nothing: any metadata server passes it on to the leader
	KindLeases    Kind = 30 // LeasesRequest → LeasesResponse: long poll, on any metadata server
)

// Requests to storage servers.
const (
	KindWrite    Kind = 32 // WriteRequest → WriteResponse
	KindRead     Kind = 33 // ReadRequest → ReadResponse, with data
	KindForward  Kind = 34 // ForwardRequest, one-way: between the targets of a chain
	KindPurge    Kind = 35 // PurgeRequest → nothing
	KindList     Kind = 36 // ListRequest → Inventory
	KindFetch    Kind = 37 // FetchRequest → FetchResponse, with data
	KindRelease  Kind = 38 // ReleaseRequest → nothing
	KindIdentify Kind = 39 // nothing → Identity
	KindTrim     Kind = 40 // TrimRequest → TrimResponse
	KindReads    Kind = 41 // ReadsRequest → ReadsResponse, with data
	KindBackup   Kind = 42 // BackupPiece, with data → nothing
	KindCopy     Kind = 43 // CopyRequest → nothing
	KindRelay    Kind = 44 // RelayRequest, with data → nothing
)

// Identity identifies the server at an address.
type Identity struct {
	FileSystem uint64 `cbor:"1,keyasint"`
	Server     uint16 `cbor:"2,keyasint"`
}

// WriteRequest is a client's write.
type WriteRequest struct {
	Request chain.Request `cbor:"1,keyasint"`
	Chain   uint32        `cbor:"2,keyasint,omitempty"`
	Version uint64        `cbor:"3,keyasint"` // of the chain
	Chunk   chain.ChunkID `cbor:"4,keyasint"`
	Change  chain.Change  `cbor:"5,keyasint"`
	Sum     uint32        `cbor:"6,keyasint,omitempty"` // of the data

	FileSystem uint64 `cbor:"7,keyasint,omitempty"` // expected ID; 0: any
	// MinLength is how long the chunk must be already. A shorter one is not padded with zeros: it may have lost data.
	MinLength int64          `cbor:"8,keyasint,omitempty"`
	IfVersion *chain.Version `cbor:"9,keyasint,omitempty"` // see chain.Write

	// For these, see chain.Write.

	Truncations uint64 `cbor:"10,keyasint,omitempty"`
	Expires     int64  `cbor:"11,keyasint,omitempty"`
}

// TrimRequest asks a chain's head to trim a file's chunks after a truncation, or to measure them.
type TrimRequest struct {
	FileSystem  uint64          `cbor:"1,keyasint"`
	Chain       uint32          `cbor:"2,keyasint,omitempty"`
	Inode       namespace.Inode `cbor:"3,keyasint"`
	ChunkBytes  int64           `cbor:"4,keyasint"`
	Truncations uint64          `cbor:"5,keyasint,omitempty"` // of the file
	Length      int64           `cbor:"6,keyasint,omitempty"` // chunks that end before it are left alone
	// Measure trims nothing. It asks for the lengths, and protects the chunks from late trims up to Truncations.
	Measure bool `cbor:"7,keyasint,omitempty"`
}

// TrimResponse is the response to a [TrimRequest].
type TrimResponse struct {
	Written []namespace.Range `cbor:"1,keyasint,omitempty"` // with Measure: one for each chunk, in no order
	Time    int64             `cbor:"2,keyasint,omitempty"` // cluster time; no chunk has been trimmed later
}

// Space is the total and free capacity for file data, in bytes.
type Space struct {
	Total  uint64 `cbor:"1,keyasint,omitempty"`
	Free   uint64 `cbor:"2,keyasint,omitempty"`
	Inodes uint64 `cbor:"3,keyasint,omitempty"` // in use

	FreeInodes *uint64 `cbor:"4,keyasint,omitempty"` // nil: no quota limits them
}

// WriteResponse is the response to a [WriteRequest].
type WriteResponse struct {
	chain.Answer
	NoSpace bool `cbor:"9,keyasint,omitempty"`  // a disk of the chain is full
	Lost    bool `cbor:"10,keyasint,omitempty"` // the write needs chunk data that are corrupt
	Short   bool `cbor:"11,keyasint,omitempty"` // the chunk is shorter than WriteRequest.MinLength
}

// ReadRequest is a client's read.
type ReadRequest struct {
	Chain   uint32        `cbor:"1,keyasint,omitempty"`
	Version uint64        `cbor:"2,keyasint"`
	Chunk   chain.ChunkID `cbor:"3,keyasint"`
	Offset  int64         `cbor:"4,keyasint,omitempty"`
	Bytes   int           `cbor:"5,keyasint"`

	FileSystem uint64 `cbor:"6,keyasint,omitempty"` // expected ID; 0: any
	// Unverified lets the server send stored checksums without comparing them with the data. A client that finds a
	// mismatch repeats the request without it, so that the replica is repaired.
	Unverified bool `cbor:"7,keyasint,omitempty"`
}

// ReadResponse is the response to a [ReadRequest]. The read is short at the end of the chunk.
type ReadResponse struct {
	chain.Answer
	Sum  uint32 `cbor:"8,keyasint,omitempty"` // of the data
	Lost bool   `cbor:"9,keyasint,omitempty"` // this replica is corrupt; another one may be intact
	// Overwritten means that the chunk was written after a restored backup. Lost is set too, and there are no data.
	Overwritten bool `cbor:"10,keyasint,omitempty"`
}

// ForwardRequest is a message between the targets of a chain.
type ForwardRequest struct {
	Message chain.Message `cbor:"1,keyasint"`
	Sum     uint32        `cbor:"2,keyasint,omitempty"` // of the data
	Relayed Prefix        `cbor:"3,keyasint,omitzero"`  // the request has only the rest of the data
}

// Prefix is the beginning of a write's data, which a server has sent to its successor while the rest was arriving.
type Prefix struct {
	ID    uint64 `cbor:"1,keyasint"` // random
	Bytes int    `cbor:"2,keyasint"`
}

// RelayRequest extends a [Prefix], which may be empty. The data have no effect until a [ForwardRequest] names them.
type RelayRequest struct {
	To    topology.TargetID `cbor:"1,keyasint"`
	After Prefix            `cbor:"2,keyasint"`
	Total int               `cbor:"3,keyasint"` // bytes of the write
}

// CopyRequest asks a replica to send a chain.Copy on behalf of another, with the data of its own.
type CopyRequest struct {
	Source  topology.TargetID `cbor:"1,keyasint"`
	Message chain.Message     `cbor:"2,keyasint"`
	Healing bool              `cbor:"3,keyasint,omitempty"` // the copy restores redundancy
	WaitMs  int64             `cbor:"4,keyasint,omitempty"` // for its turn, at most
}

// PurgeRequest asks a chain's head to remove all chunks of some files.
type PurgeRequest struct {
	Chain  uint32            `cbor:"1,keyasint,omitempty"`
	Inodes []namespace.Inode `cbor:"2,keyasint"`

	FileSystem uint64 `cbor:"3,keyasint,omitempty"` // expected ID; 0: any
}

// Heartbeat is a storage server's state, sent several times per lease.
type Heartbeat struct {
	Server  uint16            `cbor:"1,keyasint"`
	Disks   []DiskState       `cbor:"2,keyasint"`
	Reports []topology.Report `cbor:"3,keyasint"`

	FileSystem uint64          `cbor:"4,keyasint,omitempty"`  // expected ID; 0: any
	Level      uint16          `cbor:"5,keyasint,omitempty"`  // highest feature level that the server supports
	Inode      namespace.Inode `cbor:"7,keyasint,omitempty"`  // highest inode that its disks have stored chunks of
	DelayMs    int64           `cbor:"8,keyasint,omitempty"`  // latency of its fastest recent heartbeats
	Changes    uint64          `cbor:"9,keyasint,omitempty"`  // the highest HeartbeatResponse.Changes that its disks have recorded
	Deleted    []string        `cbor:"10,keyasint,omitempty"` // files that it needs at its next start, and that have been deleted
	Rack       string          `cbor:"11,keyasint,omitempty"`
	// Copies and CopiesAtMs are the latest that its disks have recorded of topology.Policy.
	Copies     int   `cbor:"12,keyasint,omitempty"`
	CopiesAtMs int64 `cbor:"13,keyasint,omitempty"`

	MetadataLow bool `cbor:"14,keyasint,omitempty"` // its metadata disk is nearly full

	Certificates []CertificateProblem `cbor:"15,keyasint,omitempty"`

	MetadataTight bool `cbor:"16,keyasint,omitempty"` // its metadata disk has no room for inline data
	Starved       bool `cbor:"17,keyasint,omitempty"` // a write is waiting for the space of the trash

	MetadataMissing uint64          `cbor:"18,keyasint,omitempty"` // with MetadataLow: the bytes that it lacks
	Backup          StoredBackup    `cbor:"19,keyasint,omitzero"`  // the newest on its disks
	Vitals          detector.Vitals `cbor:"20,keyasint,omitzero"`

	PlainChains int `cbor:"21,keyasint,omitempty"` // as its disks have recorded; see topology.Cluster.PlainChains

	// Access is what its disks have recorded. It is sent after a loss of contact, and while the metadata lacks a part.
	Access *topology.Access `cbor:"22,keyasint,omitempty"`
}

// RefusedReload begins the text of a CertificateProblem about changed files that a server does not use.
const RefusedReload = "it keeps its previous certificates: "

// Unusable begins the text of a CertificateProblem about a certificate that is denied, or is for another host.
const Unusable = "others refuse it: "

// CertificateProblem is a certs.Problem.
type CertificateProblem struct {
	Text  string `cbor:"1,keyasint"`
	Fatal bool   `cbor:"2,keyasint,omitempty"`
}

// DiskState is a disk's state in a heartbeat. Sizes are in bytes.
type DiskState struct {
	Free uint64 `cbor:"1,keyasint,omitempty"`
	Full bool   `cbor:"2,keyasint,omitempty"` // no more data are to be written
	Bad  string `cbor:"3,keyasint,omitempty"` // why the disk can't be used

	Disk        uint64 `cbor:"4,keyasint,omitempty"` // its number
	Mark        uint64 `cbor:"5,keyasint,omitempty"` // its watermark: how many changes are durable
	Quarantined int64  `cbor:"6,keyasint,omitempty"` // space of chunks that a resync has displaced
	Warning     string `cbor:"7,keyasint,omitempty"` // why it is being refilled

	Capacity uint64 `cbor:"8,keyasint,omitempty"` // of its file system; 0: unknown
	Stored   int64  `cbor:"9,keyasint,omitempty"` // in chunks
	// ReportSet replaces the reports of all its targets, which are unchanged since HeartbeatResponse.ReportSets
	// assigned this number.
	ReportSet uint64 `cbor:"10,keyasint,omitempty"`
	Used      int64  `cbor:"11,keyasint,omitempty"` // by chunks, including rounding and the chunk table
	// Unreachable is set by the leader, with Bad: the fault is in the network or the server's address.
	Unreachable bool `cbor:"12,keyasint,omitempty"`
	// Releasing is the space of deleted chunks that Free will soon include.
	Releasing uint64 `cbor:"13,keyasint,omitempty"`
}

// HeartbeatResponse is the response to a [Heartbeat].
type HeartbeatResponse struct {
	Time         int64               `cbor:"1,keyasint"`           // cluster time, in microseconds
	Unchanged    []topology.TargetID `cbor:"2,keyasint,omitempty"` // targets that may continue in the chain version that they know
	Chains       []topology.Chain    `cbor:"3,keyasint,omitempty"` // new versions for the other targets, which are members
	Full         []uint32            `cbor:"4,keyasint,omitempty"` // chains with a full disk
	Marks        map[uint64]uint64   `cbor:"5,keyasint,omitempty"` // by disk: watermarks that are higher than the reported ones
	ExtraLeaseMs int64               `cbor:"6,keyasint,omitempty"` // by which the lease is longer than usual
	Changes      uint64              `cbor:"7,keyasint,omitempty"` // of the namespace

	For     []topology.TargetID `cbor:"8,keyasint,omitempty"` // the target that each of Chains is for; it may not be a member
	Discard []topology.TargetID `cbor:"9,keyasint,omitempty"` // those of Unchanged that are to be deleted
	// ReportSets has, by disk index, the number that a disk may send instead of its reports; 0: it must send them. All
	// targets of a disk that has sent this number count as Unchanged.
	ReportSets []uint64 `cbor:"10,keyasint,omitempty"`

	Reclaimable bool                `cbor:"11,keyasint,omitempty"` // space will be freed, so writes to a full chain are to wait
	Unready     string              `cbor:"12,keyasint,omitempty"` // why the server is not ready, although it runs
	SpeedTest   *detector.SpeedTest `cbor:"13,keyasint,omitempty"`
}

// WatchRequest asks for the topology changes after a revision.
type WatchRequest struct {
	Rev    uint64 `cbor:"1,keyasint,omitempty"`
	WaitMs int64  `cbor:"2,keyasint,omitempty"` // for a change; 0: respond at once, with all committed changes

	FileSystem uint64 `cbor:"3,keyasint,omitempty"` // expected ID; 0: any
}

// Status is the cluster's state, as the metadata leader sees it.
type Status struct {
	Leader   uint16           `cbor:"1,keyasint"`
	Cluster  topology.Cluster `cbor:"2,keyasint"`
	Seen     []ServerState    `cbor:"3,keyasint,omitempty"` // in the order of Cluster.Servers
	Inodes   int              `cbor:"4,keyasint,omitempty"`
	Sessions int              `cbor:"5,keyasint,omitempty"`
	Removed  int              `cbor:"6,keyasint,omitempty"` // files and directories that await garbage collection
	Waits    string           `cbor:"7,keyasint,omitempty"` // why there are no chains yet

	Unconfirmed  []topology.TargetID       `cbor:"8,keyasint,omitempty"`  // serving, but without a recent report
	Corrupt      map[topology.TargetID]int `cbor:"9,keyasint,omitempty"`  // chunks
	UpgradeWaits []uint16                  `cbor:"10,keyasint,omitempty"` // servers that keep the feature level from rising
	Deferred     int                       `cbor:"11,keyasint,omitempty"` // removed files whose space waits for an unavailable chain
	Checked      CheckSummary              `cbor:"12,keyasint,omitzero"`  // the last comparison of the namespace with the disks
	Movement     Movement                  `cbor:"13,keyasint,omitzero"`
	Trash        namespace.Usage           `cbor:"14,keyasint,omitzero"`
	TrashStatus  TrashStatus               `cbor:"15,keyasint,omitzero"`
	Backup       BackupStatus              `cbor:"16,keyasint,omitzero"`
	Strangers    []uint16                  `cbor:"17,keyasint,omitempty"` // servers of another file system

	Faults      []detector.Fault `cbor:"18,keyasint,omitempty"`
	Metadata    []MetadataServer `cbor:"19,keyasint,omitempty"` // the voters
	InlineBytes int64            `cbor:"20,keyasint,omitempty"`
	// ClientCertificates are the problems of clients' certificates, by host.
	ClientCertificates map[string]CertificateProblem `cbor:"21,keyasint,omitempty"`

	SharedBytes int64 `cbor:"22,keyasint,omitempty"` // see namespace.Shares.Bytes
}

// ServerState is what a server has last reported about itself.
type ServerState struct {
	AgoMs int64       `cbor:"1,keyasint"` // negative: never
	Disks []DiskState `cbor:"2,keyasint,omitempty"`

	Deleted      []string             `cbor:"3,keyasint,omitempty"` // as in Heartbeat
	Certificates []CertificateProblem `cbor:"4,keyasint,omitempty"` // likewise
	MetadataLow  bool                 `cbor:"5,keyasint,omitempty"` // likewise
	SyncMs       []int64              `cbor:"6,keyasint,omitempty"` // as in detector.Vitals
	Running      bool                 `cbor:"7,keyasint,omitempty"` // it responds, but no heartbeat arrives
}

// ErrForeign refuses a request with the ID of another file system.
var ErrForeign = Refused(NotReady, "this address belongs to another file system")

// ErrNoRoomToMove refuses a request that needs a file's inline data in a chunk.
var ErrNoRoomToMove = Refused(Invalid, "a small file has to move to the storage servers, whose disks are full: remove files, or add disks")
