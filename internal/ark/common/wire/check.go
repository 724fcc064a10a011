package wire

import (
	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/metadata/namespace"
)

// MaxRanges is how many written ranges a command carries.
const MaxRanges = 16384

// ListRequest asks a target for its chunks whose names are at least From and less than To.
type ListRequest struct {
	Target topology.TargetID `cbor:"1,keyasint"`
	From   chain.ChunkID     `cbor:"2,keyasint,omitempty"`
	To     chain.ChunkID     `cbor:"3,keyasint,omitempty"`
	Verify bool              `cbor:"4,keyasint,omitempty"` // read each from the disk, and repair it if it is corrupt
}

// Inventory is the response to a [ListRequest].
type Inventory struct {
	Chunks   []chain.Listed `cbor:"1,keyasint,omitempty"` // with quarantined ones
	Next     chain.ChunkID  `cbor:"2,keyasint,omitempty"` // From of the next page; empty: there is none
	Current  bool           `cbor:"3,keyasint,omitempty"` // the target had every acknowledged write
	ServedAt int64          `cbor:"4,keyasint,omitempty"` // it has all writes before this time, in microseconds
	Repaired int            `cbor:"5,keyasint,omitempty"`
}

// FetchRequest asks a target, in any state, for data of one version of a chunk.
type FetchRequest struct {
	Target  topology.TargetID `cbor:"1,keyasint"`
	Chunk   chain.ChunkID     `cbor:"2,keyasint"`
	Version chain.Version     `cbor:"3,keyasint"`
	Offset  int64             `cbor:"4,keyasint,omitempty"`
	Bytes   int               `cbor:"5,keyasint,omitempty"`
	// Pause makes the head briefly refuse writes to the chunk, so that a repair can catch up with them.
	Pause bool `cbor:"6,keyasint,omitempty"`
}

// FetchResponse is the response to a [FetchRequest].
type FetchResponse struct {
	OK     bool   `cbor:"1,keyasint,omitempty"` // the data are there and intact
	Length int64  `cbor:"2,keyasint,omitempty"` // of the whole chunk
	Sum    uint32 `cbor:"3,keyasint,omitempty"` // of the data
}

// ReleaseRequest asks a target to delete quarantined chunks.
type ReleaseRequest struct {
	Target topology.TargetID `cbor:"1,keyasint"`
	Chunks []chain.Listed    `cbor:"2,keyasint"`
}

// CheckRequest starts a check, or polls its progress. A check that is no longer polled is cancelled.
type CheckRequest struct {
	ID            uint64 `cbor:"1,keyasint"` // chosen by the client
	Verify        bool   `cbor:"2,keyasint,omitempty"`
	DeleteOrphans bool   `cbor:"3,keyasint,omitempty"`
	Salvage       bool   `cbor:"4,keyasint,omitempty"`
	Promote       bool   `cbor:"5,keyasint,omitempty"` // check what promoting older replicas would lose
	Apply         bool   `cbor:"6,keyasint,omitempty"` // and promote them
	Accept        bool   `cbor:"7,keyasint,omitempty"` // the overwritten files
}

// Problem is what is wrong with a file. See Rank.
type Problem uint8

// The problems.
const (
	Degraded    Problem = iota + 1 // readable, but a serving replica is corrupt
	Outdated                       // may lack writes that were made in place
	Unavailable                    // on a chain without a serving replica
	Corrupt                        // on every serving replica
	Missing                        // no serving replica has a written range

	// Overwritten means that the file has changed since the backup that was restored. It ranks as Outdated.
	Overwritten
)

// Rank orders problems by severity.
func (p Problem) Rank() Problem {
	if p == Overwritten {
		return Outdated
	}
	return p
}

// String names the problem.
func (p Problem) String() string {
	if p < Degraded || p > Overwritten {
		return "unknown"
	}
	return [...]string{"degraded", "outdated", "unavailable", "corrupt", "missing", "overwritten"}[p-Degraded]
}

// CheckSummary is the totals of a check.
type CheckSummary struct {
	AtMs           int64 `cbor:"1,keyasint,omitempty"` // when it ended; 0: it has not
	Files          int64 `cbor:"2,keyasint,omitempty"`
	Chunks         int64 `cbor:"3,keyasint,omitempty"` // each replica counts
	Bytes          int64 `cbor:"4,keyasint,omitempty"` // of those
	Affected       int64 `cbor:"5,keyasint,omitempty"` // files with any problem
	Damaged        int64 `cbor:"6,keyasint,omitempty"` // those that are Corrupt or Missing
	Repaired       int64 `cbor:"7,keyasint,omitempty"` // replicas of chunks
	Salvaged       int64 `cbor:"8,keyasint,omitempty"` // chunks
	Deleted        int64 `cbor:"9,keyasint,omitempty"` // orphaned chunks, and displaced ones on request
	OrphanChunks   int64 `cbor:"10,keyasint,omitempty"`
	OrphanBytes    int64 `cbor:"11,keyasint,omitempty"`
	OrphansUntilMs int64 `cbor:"12,keyasint,omitempty"` // end of their quarantine
	Quarantined    int64 `cbor:"13,keyasint,omitempty"` // chunks that resyncs have displaced
	Unchecked      int64 `cbor:"14,keyasint,omitempty"` // replicas of chains that are not serving, or did not answer

	// These need topology.LevelLeases, and are 0 unless the topology has Restores.

	Overwritten int64  `cbor:"15,keyasint,omitempty"` // files whose worst problem that is
	Epoch       uint64 `cbor:"16,keyasint,omitempty"` // in which the check ran, if it has reached every chain
}

// AwaitsCheck reports whether the metadata was restored, and it is not known yet which files have changed since.
func (s *Status) AwaitsCheck() bool {
	return len(s.Cluster.Restores) > 0 && s.Checked.Epoch != s.Cluster.Epoch
}

// CheckReport is the result of a check, or its progress.
type CheckReport struct {
	Summary    CheckSummary  `cbor:"1,keyasint"`
	Files      []FileProblem `cbor:"2,keyasint,omitempty"`
	Orphans    []Orphan      `cbor:"3,keyasint,omitempty"`
	Promotions []Promotion   `cbor:"4,keyasint,omitempty"`
}

// FileProblem is a file's worst problem.
type FileProblem struct {
	Path    string  `cbor:"1,keyasint"`
	Problem Problem `cbor:"2,keyasint"`
	Offset  int64   `cbor:"3,keyasint,omitempty"` // of the first chunk that has it
	Chunks  int64   `cbor:"4,keyasint,omitempty"` // that have it
}

// Orphan is the chunks of an inode that the namespace does not have.
type Orphan struct {
	Inode  namespace.Inode `cbor:"1,keyasint"`
	Chunks int64           `cbor:"2,keyasint"`
	Bytes  int64           `cbor:"3,keyasint"`
	At     int64           `cbor:"4,keyasint"` // of the last write, in microseconds
}

// Promotion describes how an unavailable chain can resume.
type Promotion struct {
	Chain   uint32              `cbor:"1,keyasint,omitempty"`
	Source  topology.TargetID   `cbor:"2,keyasint,omitempty"` // 0: none of its disks is running
	Awaited []topology.TargetID `cbor:"3,keyasint,omitempty"` // whose original disks may have newer data
	Applied bool                `cbor:"4,keyasint,omitempty"`
}
