package client

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// File is an open file. It stays readable until it is released, whatever happens to its names.
type File struct {
	c      *Client
	id     namespace.Inode
	layout namespace.Layout
	epoch  uint64
	temp   bool // written completely before it is visible, so it needs no pin or fence
	locks  Locks
	number uint64 // within the client

	firstRoom *int64 // in its quotas when Client.Writer opened it; nil is unlimited

	unpinned  atomic.Bool
	buffered  atomic.Bool             // the metadata servers know that writes are buffered; see Buffered
	appends   atomic.Bool             // it may have reserved a range
	abandoned atomic.Bool             // it has stopped writing without a full report
	writer    atomic.Pointer[session] // the session that has it open for writing, or nil
	allowed   atomic.Int64            // the length up to which quotas are known to allow writes
	credit    atomic.Int64            // the same, counting the file that it will replace
	data      atomic.Uint64           // attr.DataID()
	inline    atomic.Pointer[inlineData]
	gate      *semaphore.Weighted // held shared by writes and reports, exclusively to change truncations

	mu              sync.Mutex     // guards the fields below
	attr            namespace.Attr // the latest from the metadata servers
	since           uint64         // the value of Edits since which only this File has changed the data
	truncations     uint64         // the truncation stamp that its writes carry: a value of Attr.Truncations
	truncateUnknown bool           // the outcome of its own truncation is unknown
	uncertain       bool           // a write has failed, and may have been applied
	uncertainUntil  time.Time      // when such writes can no longer be applied
	unreported      map[uint32]extent
	end             int64  // file offset at which the unreported writes end
	completeEnd     int64  // the next report may extend the length up to here
	attemptedEnd    int64  // end of all writes attempted since the last truncation
	writes          uint64 // the number of acknowledged writes
}

func (c *Client) file(a namespace.Attr, writer *session, temp bool) *File {
	f := &File{c: c, id: a.ID, layout: a.Layout, epoch: c.Cluster().Epoch, temp: temp, number: c.files.Add(1), gate: semaphore.NewWeighted(exclusiveWeight), attr: a, since: a.Edits}
	if a.TrimTo == 0 {
		f.truncations = a.Truncations
	}
	f.locks.f = f
	f.data.Store(uint64(a.DataID()))
	f.allow(0, nil)
	f.writer.Store(writer)
	if !temp {
		c.holds.addReaders(a.ID, 1, a.Cached && writer == nil)
	}
	return f
}

// ReaderOf is Reader for the result of a query with Data.
func (c *Client) ReaderOf(r *wire.QueryResult) *File {
	f := c.Reader(r.Attr)
	f.Preload(r)
	return f
}

// Reader opens a regular file for reading, given freshly fetched attributes.
func (c *Client) Reader(a namespace.Attr) *File { return c.file(a, nil, false) }

// Writer executes a command that opens or creates a file for writing. It also returns the other inodes that the
// command has changed.
func (c *Client) Writer(ctx context.Context, cmd *wire.Command) (*File, []namespace.Attr, error) {
	buffered := cmd.Flags&wire.Buffered != 0
	d, s, err := c.doInAnySession(ctx, cmd)
	if err != nil {
		return nil, nil, err
	}
	f := c.file(d.Files[0], s, false)
	f.buffered.Store(buffered)
	f.firstRoom = d.Room
	f.allow(d.Files[0].Length, d.Room)
	if err := f.CatchUp(ctx); err != nil {
		f.Release()
		return nil, nil, err
	}
	return f, d.Files[1:], nil
}

// StartWriting also opens the file for buffered writing. It must not be open for writing already.
func (f *File) StartWriting(ctx context.Context) error {
	cmd := &wire.Command{Op: wire.OpOpen, Inode: f.id, Flags: wire.Buffered}
	f.buffered.Store(true)
	d, s, err := f.c.doInAnySession(ctx, cmd)
	if err != nil {
		return err
	}
	f.writer.Store(s)
	f.allow(d.Files[0].Length, d.Room)
	f.Observe(d.Files[0])
	if err = f.CatchUp(ctx); err != nil {
		f.StopWriting()
	}
	return err
}

// StopWriting closes the file for writing, in the background. The metadata servers measure or trim what was not
// reported.
func (f *File) StopWriting() {
	s := f.writer.Swap(nil)
	f.mu.Lock()
	defer f.mu.Unlock()
	if s != nil {
		f.abandoned.Store(len(f.unreported) > 0 || f.uncertain)
		f.c.holds.close(s, f.id, f.abandoned.Load())
	}
	f.unreported, f.end, f.completeEnd, f.uncertain = nil, 0, 0, false
}

// Release ends the use of the file. Its locks are released in the background.
func (f *File) Release() {
	f.StopWriting()
	f.locks.releaseAll()
	f.Unpin()
	f.c.holds.unpinSoon(f.id)
}

// Unpin is the part of Release that allows a removed file to be collected. It neither blocks nor starts any work.
func (f *File) Unpin() {
	if !f.temp && !f.unpinned.Swap(true) {
		f.c.holds.addReaders(f.id, -1, false)
	}
}

// Locks returns the locks that are taken through this file.
func (f *File) Locks() *Locks { return &f.locks }

// ChunkBytes returns the file's chunk size.
func (f *File) ChunkBytes() int64 { return int64(f.layout.ChunkBytes) }

// Attr returns the latest attributes, with the length that this file's writes have given it.
func (f *File) Attr() namespace.Attr {
	f.mu.Lock()
	defer f.mu.Unlock()
	a := f.attr
	if a.Length = max(a.Length, f.end); len(f.unreported) > 0 {
		a.Holes = 0
	}
	return a
}

// Reported returns the latest attributes as the metadata servers have sent them.
func (f *File) Reported() namespace.Attr {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.attr
}

// Observe records attributes from the metadata servers, unless newer ones are known.
func (f *File) Observe(a namespace.Attr) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.observeLocked(a)
}

func (f *File) observeLocked(a namespace.Attr) {
	switch old := &f.attr; {
	case a.Edits < old.Edits, a.Edits == old.Edits && a.Changed < old.Changed:
		return
	case a.Edits > old.Edits:
		f.since = a.Edits
	case old.TrimTo == 0:
		a.TrimTo = 0 // the reply arrived out of order
	}
	a.Shared = a.Shared || f.attr.Shared && a.Edits == f.attr.Edits // the reply may be from before the snapshot
	f.attr = a
	f.data.Store(uint64(a.DataID()))
}

// observeOwnLocked records the reply to a command by which this File changed the data.
func (f *File) observeOwnLocked(d *wire.Result) {
	f.allow(d.Files[0].Length, d.Room)
	since, alone := f.since, d.Edits == f.attr.Edits
	if f.observeLocked(d.Files[0]); alone {
		f.since = since
	}
}

// Unchanged reports whether no other writer is known to have changed the data since Attr.Edits was edits.
func (f *File) Unchanged(edits uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.since <= edits && edits <= f.attr.Edits
}

// Refresh fetches the attributes, and any inline data that are not in memory yet.
func (f *File) Refresh(ctx context.Context) error {
	r, err := f.c.Ask(ctx, &wire.Query{Inode: f.id, Data: f.inline.Load() == nil})
	if err == nil && r.Attr.Inline && r.Data == nil && f.loaded(r.Attr.Edits) == nil {
		r, err = f.c.Ask(ctx, &wire.Query{Inode: f.id, Data: true})
	}
	if err == nil {
		f.Observe(r.Attr)
		f.Preload(r)
	}
	return err
}

// Lost reports whether a session has ended in which the file was being written or was locked.
func (f *File) Lost() bool {
	s := f.writer.Load()
	return s != nil && s.ended.Load() || f.locks.Lost()
}

// Obsolete reports whether new opens of the inode need another File: this one is lost, or the metadata was restored.
func (f *File) Obsolete() bool { return f.Lost() || f.epoch != f.c.Cluster().Epoch }
