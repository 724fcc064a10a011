package journal

import (
	"log/slog"
	"time"

	"gopherwood/internal/vfs"
)

// Options configure a Journal. Only Dir is required.
type Options struct {
	FS       vfs.FS        // nil: the operating system's
	Dir      string        // DirName inside the data directory; the journal creates it
	MaxAge   time.Duration // older segments are deleted; 0: DefaultMaxAge
	MaxBytes int64         // the oldest segments are deleted beyond it; 0: DefaultMaxBytes
	MinFree  int64         // history is deleted while less is free; 0: DefaultMinFree or a tenth of the volume, whichever is less; negative: never
	Log      *slog.Logger  // nil: no log
	Now      func() time.Time
	Manual   bool // start no goroutine: the caller runs Step, and Sync, Purge and Close do their own I/O

	// Smaller bounds for tests; 0: those of limits.go.
	BlockBytes, SegmentBytes, QueueBytes, PageBytes, ScanBytes int
}

// Batch is what a run of whole log entries changed.
type Batch struct {
	After, Through int64  // it covers the zxids (After, Through]
	Index          uint64 // of its last log entry
	FromMs         int64  // if it begins an interval, the first time that it covers; 0: since the ensemble began
	TimeMs         int64  // of its last log entry
	Records        []byte // changelog records in zxid order; may be empty
}

// Position identifies the last batch that a journal has taken. It outlives the deletion of that batch.
type Position struct {
	Index  uint64
	TimeMs int64
	Zxid   int64
}

// Stats describe a journal, for metrics and status.
type Stats struct {
	Bytes       int64 // on disk
	QueuedBytes int64 // not yet written
	Segments    int
	OldestMs    int64 // the earliest time that can be read without a gap up to now; 0 if nothing is held
	MaxBytes    int64
	MaxAge      time.Duration
	Dropped     uint64 // batches discarded because the queue was full or the disk failed
	Gaps        uint64 // gaps that arose since Open, for any reason
	Errors      uint64 // failed file operations and damaged blocks
	Problem     string // why recording fails; "" while it works
}
