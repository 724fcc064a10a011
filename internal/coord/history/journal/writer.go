package journal

import (
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"time"

	"gopherwood/internal/platform/vfs"
)

// writer owns the files. Only the journal's goroutine uses it, or with Options.Manual the caller; dropDamaged excepted.
type writer struct {
	opts *Options
	held *holdings

	segments   []*segment   // oldest first
	valueFiles []*segment   // former segments, to whose values others refer
	active     *segmentFile // the last segment, while it takes blocks
	nextNumber uint64
	ensemble   string // as stored
	packer     packer
	expiry     expiry
	shortage   shortage
	suspended  error     // see suspend
	unread     *block    // at which a rewrite last failed to read
	low        bool      // too little is free, and nothing is left to delete
	dirtySince time.Time // when the tail was first seen with something new
	unsynced   error     // why blocks that were written since the last sync may not be durable
	problem    string
}

var errLowDisk = errors.New("the disk has too little free space")

func (w *writer) path(name segmentName) string { return path.Join(w.opts.Dir, name.String()) }

// makeDir creates the directory, but never the data directory: one that was moved away could not be moved back.
func (w *writer) makeDir() error {
	if _, err := w.opts.FS.List(filepath.Dir(w.opts.Dir)); isAbsent(err) {
		return err
	}
	return w.opts.FS.MkdirAll(w.opts.Dir)
}

// step does what is due.
func (w *writer) step() {
	switch now, a := w.opts.Now(), w.held.agenda(); {
	case !a.dirty || a.queued > 0 && w.problem == "":
		w.dirtySince = time.Time{}
	case w.dirtySince.IsZero():
		w.dirtySince = now
	case now.Sub(w.dirtySince).Abs() >= min(blockAge, w.opts.MaxAge/minSegments):
		w.held.seal()
		w.dirtySince = time.Time{}
	}
	_ = w.conclude(w.flush()) // it logs the error
}

// sync makes everything durable that was appended before it.
func (w *writer) sync() error {
	w.held.seal()
	err := w.flush()
	if w.active != nil {
		w.syncActive()
	}
	err, w.unsynced = errors.Join(err, w.unsynced), nil
	return w.conclude(err)
}

// flush writes the blocks that are queued now, and keeps the bounds.
func (w *writer) flush() error {
	err := w.tidy()
	for n := w.held.agenda().queued; n > 0 && err == nil; n-- {
		if err = w.writeHead(); err == nil {
			err = w.tidy()
		}
	}
	if err == nil && w.low {
		return errLowDisk
	}
	return err
}

// tidy brings the files in line with the holdings and the bounds.
func (w *writer) tidy() error {
	err := w.sweep()
	w.retire() // also after an error, which a full disk may have caused
	if err != nil {
		return err
	}
	return w.sweep()
}

func (w *writer) writeHead() error {
	p, epoch := w.held.head()
	for p == nil && w.held.agenda().unswept {
		if err := w.sweep(); err != nil {
			return err
		}
		p, epoch = w.held.head()
	}
	if p == nil {
		return nil
	}
	b, err := p.block, errLowDisk
	if !w.low || b.rawBytes == 0 {
		err = w.write(&b)
	}
	p.users.Add(-1)
	if err == nil {
		w.held.store(&b, p, epoch)
	}
	return err
}

// write appends a block to the active segment, or to a new one.
func (w *writer) write(b *block) (err error) {
	if s := w.active; s != nil && (s.end >= int64(w.opts.SegmentBytes) || !w.spans(s.segment, b)) {
		w.finishActive()
	}
	if w.active == nil {
		err = w.startSegment()
	}
	if err == nil {
		err = w.active.write(b, w.packer.pack(b, b.records), w.sources(b))
	}
	if err != nil {
		w.finishActive()
		w.held.setUnswept(true)
		return err
	}
	if w.active.end-w.active.durable >= syncBytes {
		w.syncActive()
		if w.active != nil { // the next blocks then reuse these pages, which costs far less than fresh ones
			vfs.Evict(w.active.file)
		}
	}
	return nil
}

// spans reports whether a block is near enough in time to belong to a segment.
func (w *writer) spans(s *segment, b *block) bool {
	spanMs := min(segmentAge, w.opts.MaxAge/minSegments).Milliseconds()
	return b.untilMs-s.startMs <= spanMs && s.untilMs-b.untilMs <= spanMs
}

func (w *writer) startSegment() (err error) {
	if err := w.makeDir(); err != nil {
		return err
	}
	name := segmentName{number: w.nextNumber}
	w.nextNumber++
	if w.active, err = createSegment(w.opts.FS, w.path(name), name); err != nil {
		return err
	}
	w.segments = append(w.segments, w.active.segment)
	return w.opts.FS.SyncDir(w.opts.Dir)
}

// syncActive ends the segment if it fails. Its blocks stay: if the kernel has discarded them, their checksums will tell.
func (w *writer) syncActive() {
	if err := w.active.sync(); err != nil {
		w.syncFailed(err)
		w.finishActive()
	}
}

func (w *writer) finishActive() {
	if w.active == nil {
		return
	}
	if err := w.active.finish(); err != nil && w.active.blocks > 0 {
		w.syncFailed(err)
	}
	w.active = nil
}

func (w *writer) syncFailed(err error) {
	w.unsynced, w.active.written = err, nil
	w.held.countError()
	w.opts.Log.Warn("cannot sync the history; a crash may leave a gap", "error", err)
}

// conclude publishes the outcome of a round, and logs when recording stops or resumes.
func (w *writer) conclude(err error) error {
	problem := ""
	if err != nil {
		problem = err.Error()
		if !errors.Is(err, errLowDisk) {
			w.held.countError()
		}
		err = fmt.Errorf("journal: %w", err)
	}
	if problem != "" && w.problem == "" {
		w.opts.Log.Warn("cannot write the history; it will have a gap if this lasts", "dir", w.opts.Dir, "error", problem)
	} else if problem == "" && w.problem != "" {
		w.opts.Log.Info("writing the history again", "dir", w.opts.Dir)
	}
	w.problem = problem
	w.held.report(w.sizeBytes(), problem)
	return err
}

func (w *writer) sizeBytes() (sum int64) {
	for _, s := range slices.Concat(w.segments, w.valueFiles) {
		sum += s.sizeBytes
	}
	return sum
}

// dropDamaged may be called from any goroutine.
func (w *writer) dropDamaged(b *block, err error) {
	if w.held.dropDamaged(b) {
		w.opts.Log.Warn("a history block is damaged; the history has a gap", "file", w.path(b.segment.name),
			"after", fmt.Sprintf("%#x", b.after), "through", fmt.Sprintf("%#x", b.through), "error", err)
	}
}

func (w *writer) close() error {
	err := w.sync()
	w.finishActive()
	return errors.Join(err, w.unsynced)
}
