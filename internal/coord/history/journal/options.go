package journal

import (
	"cmp"
	"errors"
	"log/slog"
	"time"

	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/platform/vfs"
)

// Options configure a Journal. Only Dir is required.
type Options struct {
	FS       vfs.FS        // nil: the operating system's
	Dir      string        // DirName inside the data directory; the journal creates it, but not its parent
	MaxAge   time.Duration // older segments are deleted; 0: DefaultMaxAge
	MaxBytes int64         // the oldest segments are deleted beyond it; 0: DefaultMaxBytes
	MinFree  int64         // history is deleted while less is free; 0: min(DefaultMinFree, 10 %); negative: no bound
	Log      *slog.Logger  // nil: no log
	Now      func() time.Time
	Uptime   func() time.Duration // a monotonic clock; nil: what has passed by Now, whose times may have one
	Manual   bool                 // start no goroutine: the caller runs Step, and Sync, PurgeAt and Close do their own I/O

	// Smaller bounds, for tests and under a memory limit; 0: those of limits.go.
	BlockBytes, SegmentBytes, QueueBytes, PageBytes, ScanBytes int
}

// validate also puts defaults in place of zeros.
func (o *Options) validate() error {
	switch {
	case o.Dir == "":
		return errors.New("journal: no directory")
	case o.MaxAge < 0 || o.MaxBytes < 0 || min(o.BlockBytes, o.SegmentBytes, o.QueueBytes, o.PageBytes, o.ScanBytes) < 0:
		return errors.New("journal: a bound is negative")
	}
	o.FS = cmp.Or(o.FS, vfs.OS())
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Uptime == nil {
		now, opened := o.Now, o.Now()
		o.Uptime = func() time.Duration { return now().Sub(opened) }
	}
	o.MaxAge = cmp.Or(o.MaxAge, DefaultMaxAge)
	o.MaxBytes = cmp.Or(o.MaxBytes, DefaultMaxBytes)
	o.SegmentBytes = cmp.Or(o.SegmentBytes, int(min(segmentBytes, max(o.MaxBytes/minSegments, minSegmentBytes))))
	o.QueueBytes = min(cmp.Or(o.QueueBytes, DefaultQueueBytes), maxBlockBytes)
	o.BlockBytes = cmp.Or(o.BlockBytes, min(blockBytes, o.SegmentBytes/minBlocks, o.QueueBytes/minBlocks))
	o.PageBytes = cmp.Or(o.PageBytes, pageBytes)
	o.ScanBytes = cmp.Or(o.ScanBytes, scanBytes)
	return nil
}

// Batch is what a run of whole log entries changed.
type Batch struct {
	After, Through int64  // it covers the zxids (After, Through]
	Index          uint64 // of its last log entry
	FromMs         int64  // if it begins an interval, the first time that it covers; 0: since the ensemble began
	TimeMs         int64  // the log's time at its last entry
	StampMs        int64  // of that entry's changes, which is earlier while the log's time is ahead; 0: TimeMs
	Records        []byte // changelog records in zxid order; may be empty

	Values []changelog.Value // that the records refer to. Their data is not copied, and must never change
}

// Position identifies the last batch that a journal has taken. It outlives the deletion of that batch.
type Position struct {
	Index   uint64
	TimeMs  int64
	StampMs int64 // of the last zxid
	Zxid    int64
}

// Stats describe a journal, for metrics and status.
type Stats struct {
	Bytes       int64 // on disk
	QueuedBytes int64 // not yet written
	OldestMs    int64 // where the newest interval begins: from then on, history has no gap; 0 if nothing is held
	MaxBytes    int64
	MaxAge      time.Duration
	Dropped     uint64   // blocks discarded because the queue was full or the disk failed
	Gaps        uint64   // gaps that arose since Open, for any reason
	Errors      uint64   // failed file operations and damaged blocks
	Evicted     []string // the subtrees that last lost their oldest records to make room
	Problem     string   // why recording fails; "" while it works
}
