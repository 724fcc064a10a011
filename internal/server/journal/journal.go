// Package journal stores one server's history: the changelog records of recent transactions, in segment files.
package journal

import (
	"context"

	"gopherwood/history/change"
	"gopherwood/internal/vfs"
)

// Journal is one server's history. Its methods are safe for concurrent use.
type Journal struct{ opts Options }

// Open loads the journal in opts.Dir. It fails only for invalid options: trouble with the disk is logged and leaves a gap.
func Open(opts Options) (*Journal, error) { return &Journal{opts: opts}, nil }

// Remove deletes the journal in dir, which must not be open. A missing directory is not an error. fsys may be nil.
func Remove(fsys vfs.FS, dir string) error { return nil }

// Position returns that of the last batch; zero if there is none.
func (j *Journal) Position() Position { return Position{} }

// Append copies a batch into the journal. It never waits for I/O.
func (j *Journal) Append(b Batch) {}

// Rewind drops everything at or after a log index. It must precede the first Append.
func (j *Journal) Rewind(index uint64) {}

// Identify names the ensemble. If the stored ID differs, everything from before Open is dropped.
func (j *Journal) Identify(ensemble string) {}

// Sync makes all batches durable. It returns within a bounded time; after an error they may become a gap.
func (j *Journal) Sync() error { return nil }

// Read returns the selected transactions after a zxid, up to until unless that is 0. The errors are *change.GapError,
// *change.ResetError and those of ctx.
func (j *Journal) Read(ctx context.Context, after, until int64, f change.Filter) (change.Page, error) {
	return change.Page{}, &change.GapError{After: after}
}

// Wait returns once the journal has passed a zxid, is closed, or ctx ends.
func (j *Journal) Wait(ctx context.Context, after int64) {}

// Resolve returns the last zxid stamped at or before a time, or a *change.GapError.
func (j *Journal) Resolve(timeMs int64) (zxid int64, err error) {
	return 0, &change.GapError{TimeMs: timeMs}
}

// Intervals returns what is held, oldest first.
func (j *Journal) Intervals() []change.Interval { return nil }

// Stats returns the current figures.
func (j *Journal) Stats() Stats { return Stats{} }

// Purge removes every record stamped before a time, from disk and from memory.
func (j *Journal) Purge(beforeMs int64) error { return nil }

// Step does one round of the writer's work, for Options.Manual.
func (j *Journal) Step() {}

// Close syncs and stops the journal.
func (j *Journal) Close() error { return nil }
