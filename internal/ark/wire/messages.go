package wire

import (
	"encoding/binary"

	"gopherwood/internal/ark/chain"
	"gopherwood/internal/ark/fleet"
	"gopherwood/internal/ark/names"
)

// ChunkIDBytes is how long the name of a chunk is.
const ChunkIDBytes = 12

// ChunkID names a chunk of a file.
func ChunkID(id names.Inode, index uint32) chain.ChunkID {
	return chain.ChunkID(binary.BigEndian.AppendUint32([]byte(Chunks(id)), index))
}

// Chunks is what the names of a file's chunks begin with.
func Chunks(id names.Inode) chain.ChunkID {
	return chain.ChunkID(binary.BigEndian.AppendUint64(nil, uint64(id)))
}

// Requests to masters. The numbers are part of the protocol.
const (
	Ask    Kind = 16 // Query → Found: any master answers, with all that was acknowledged before
	Do     Kind = 17 // Command → Done
	Follow Kind = 18 // Since → fleet.Fleet: what has changed, when something has
	Beat   Kind = 19 // Pulse → Heard: by storage to the master that leads
	Look   Kind = 20 // nothing → Status: of the master that leads
)

// Requests to storage.
const (
	Write Kind = 32 // Writing → chain.Answer
	Read  Kind = 33 // Reading → Shown, with data
	Pass  Kind = 34 // Passed, without an answer: between the targets of a chain
	Purge Kind = 35 // Purging → nothing
)

// Writing is a client's write.
type Writing struct {
	Request chain.Request `cbor:"1,keyasint"`
	Chain   uint32        `cbor:"2,keyasint,omitempty"`
	Version uint64        `cbor:"3,keyasint"` // of the chain
	Chunk   chain.ChunkID `cbor:"4,keyasint"`
	Change  chain.Change  `cbor:"5,keyasint"`
	Sum     uint32        `cbor:"6,keyasint,omitempty"` // of the data
}

// Wrote answers it.
type Wrote struct {
	chain.Answer
	NoSpace bool `cbor:"9,keyasint,omitempty"`  // a disk of the chain is full
	Lost    bool `cbor:"10,keyasint,omitempty"` // the chunk's data are damaged, and the write needs them
}

// Reading is a client's read.
type Reading struct {
	Chain   uint32        `cbor:"1,keyasint,omitempty"`
	Version uint64        `cbor:"2,keyasint"`
	Chunk   chain.ChunkID `cbor:"3,keyasint"`
	Offset  int64         `cbor:"4,keyasint,omitempty"`
	Bytes   int           `cbor:"5,keyasint"`
}

// Shown answers it. There are fewer data than asked for where the chunk ends.
type Shown struct {
	chain.Answer
	Sum  uint32 `cbor:"8,keyasint,omitempty"` // of the data
	Lost bool   `cbor:"9,keyasint,omitempty"` // this disk has damaged them: another target of the chain may have them
}

// Passed is a message between the targets of a chain.
type Passed struct {
	Message chain.Message `cbor:"1,keyasint"`
	Sum     uint32        `cbor:"2,keyasint,omitempty"` // of the data
}

// Purging asks a chain's head to remove all chunks of some files.
type Purging struct {
	Chain  uint32        `cbor:"1,keyasint,omitempty"`
	Inodes []names.Inode `cbor:"2,keyasint"`
}

// Pulse is how a storage server is, several times in every lease.
type Pulse struct {
	Server  uint16         `cbor:"1,keyasint"`
	Disks   []Room         `cbor:"2,keyasint"`
	Reports []fleet.Report `cbor:"3,keyasint"`
}

// Room is a disk's space in bytes.
type Room struct {
	Free uint64 `cbor:"1,keyasint,omitempty"`
	Full bool   `cbor:"2,keyasint,omitempty"` // no more data are to be written
	Bad  string `cbor:"3,keyasint,omitempty"` // why the disk can't be used
}

// Heard answers it.
type Heard struct {
	Time   int64            `cbor:"1,keyasint"`           // the masters', in microseconds
	Same   []fleet.TargetID `cbor:"2,keyasint,omitempty"` // these may go on in the version of the chain that they know
	Chains []fleet.Chain    `cbor:"3,keyasint,omitempty"` // and these in another one: the report's target is a member
	Full   []uint32         `cbor:"4,keyasint,omitempty"` // chains with a full disk
}

// Since asks for what has changed in the fleet after a revision.
type Since struct {
	Rev    uint64 `cbor:"1,keyasint,omitempty"`
	WaitMs int64  `cbor:"2,keyasint,omitempty"` // for a change; 0: answer at once, with all that was agreed on before
}

// Status is how the file system is, as the master that leads sees it.
type Status struct {
	Leader   uint16      `cbor:"1,keyasint"`
	Fleet    fleet.Fleet `cbor:"2,keyasint"`
	Seen     []Seen      `cbor:"3,keyasint,omitempty"` // by server, as in Fleet
	Inodes   int         `cbor:"4,keyasint,omitempty"`
	Sessions int         `cbor:"5,keyasint,omitempty"`
	Removed  int         `cbor:"6,keyasint,omitempty"` // files and directories whose space is to be given back
	Waits    string      `cbor:"7,keyasint,omitempty"` // why there are no chains yet
}

// Seen is what a server has said of itself.
type Seen struct {
	AgoMs int64  `cbor:"1,keyasint"` // negative: never
	Disks []Room `cbor:"2,keyasint,omitempty"`
}
