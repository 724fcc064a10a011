package client

import (
	"context"
	"sync/atomic"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// A deferred creation opens one of the session's unnamed files, and links it later. So the file has its inode and its layout from
// the start, and is used like any other.

// creation is the state of a file that was created in a delegated directory.
type creation struct {
	dir      *delegation
	removals uint64                       // Dirs.removals; after another, the file's link count may be out of date
	synced   atomic.Bool                  // no further changes of attributes are deferred
	last     atomic.Pointer[commandBatch] // with a deferred change of the file
	failure  atomic.Pointer[error]        // of the first that was lost
}

// Create is [Client.Writer] for a wire.OpCreateAt with wire.Buffered. Unless exclusive is set, it may defer the command.
func (ds *Dirs) Create(ctx context.Context, cmd *wire.Command, exclusive bool) (*File, []namespace.Attr, error) {
	if !exclusive && ds.mayDefer(cmd) {
		if f, dir, err := ds.createDeferred(ctx, cmd); f != nil || err != nil {
			return f, []namespace.Attr{dir}, err
		}
	}
	if err := ds.checkChange(ctx, cmd); err != nil {
		return nil, nil, err
	}
	end := ds.begin(cmd)
	f, changed, err := ds.c.Writer(ctx, cmd)
	if err != nil {
		end(nil, err)
		return nil, nil, err
	}
	end([]namespace.Attr{f.Reported()}, nil)
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if d := ds.held[cmd.Dir]; d != nil && cmd.Name != "" {
		f.created = &creation{dir: d, removals: ds.removals}
	}
	return f, changed, nil
}

func (ds *Dirs) mayDefer(cmd *wire.Command) bool {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	return ds.freeLocked(cmd) != nil
}

// freeLocked returns the delegation under which the name of a command is known to be free, or nil.
func (ds *Dirs) freeLocked(cmd *wire.Command) *delegation {
	d := ds.held[cmd.Dir]
	if !d.valid() || namespace.CheckName(cmd.Name) != nil || ds.c.Cluster().MetadataFull {
		return nil
	}
	if n, known := d.find(cmd.Name); !known || n.id != 0 {
		return nil
	}
	return d
}

// createDeferred returns the file and the attributes of its directory. It returns no file if the delegation has ended.
func (ds *Dirs) createDeferred(ctx context.Context, cmd *wire.Command) (*File, namespace.Attr, error) {
	c := ds.c
	if err := c.deferred.admit(ctx); err != nil {
		return nil, namespace.Attr{}, err
	}
	temp, err := c.CreateTemp(ctx, TempMode)
	if err != nil {
		return nil, namespace.Attr{}, err
	}
	ds.mu.Lock()
	defer ds.mu.Unlock()
	d := ds.freeLocked(cmd)
	if d == nil || d.session != temp.writer.Load() {
		temp.Release()
		return nil, namespace.Attr{}, nil
	}
	a, set, at := temp.Reported(), *cmd.Set, d.touch(ds.logTime)
	set.Modified, set.Accessed = &at, &at
	if d.attr.Mode&namespace.Setgid != 0 {
		set.GID = new(d.attr.GID)
	}
	set.Apply(&a)
	a.Nlink, a.Changed = 1, at
	f := c.file(a, d.session, false)
	f.created = &creation{dir: d, removals: ds.removals}
	f.buffered.Store(true)
	if c.Level() >= topology.LevelSharing { // a delegation has that much room
		f.allowed.Store(wire.QuotaStep)
	}
	ds.learnLocked(d, cmd.Name, knownName{id: a.ID})
	ds.queueLocked(d, &wire.Command{Op: wire.OpDeferredCreate, Flags: wire.Buffered, Inode: a.ID, Dir: cmd.Dir, Name: cmd.Name, Set: &set, At: at}, f.created)
	return f, d.attr, nil
}

// DeferSet applies set to a file that is still being created, and reports whether it has. No other client can have looked it up.
func (f *File) DeferSet(ctx context.Context, set *namespace.Update) bool {
	ds, created := &f.c.dirs, f.created
	if created == nil || created.synced.Load() || f.c.deferred.admit(ctx) != nil || !f.gate.TryAcquire(exclusiveWeight) { // a reply would undo it
		return false
	}
	defer f.gate.Release(exclusiveWeight)
	ds.mu.Lock()
	defer ds.mu.Unlock()
	d := created.dir
	if !d.valid() || f.writer.Load() != d.session || created.removals != ds.removals {
		return false
	}
	f.mu.Lock()
	at := max(ds.logTime.now(), f.attr.Changed)
	set.Apply(&f.attr)
	f.attr.Changed = at
	f.mu.Unlock()
	ds.queueLocked(d, &wire.Command{Op: wire.OpSync, Inode: f.id, Set: set, At: at}, created)
	return true
}

// AwaitDeferred waits until the file's name and attributes are durable, and returns the error if they are lost.
func (f *File) AwaitDeferred(ctx context.Context) error {
	if f.created == nil {
		return nil
	}
	f.created.synced.Store(true)
	if err := f.c.deferred.await(ctx, f.created.last.Load()); err != nil {
		return err
	}
	return f.DeferredErr()
}

// DeferredErr returns the error of a deferred change of the file; nil if none has failed so far.
func (f *File) DeferredErr() error {
	if f.created != nil && f.created.failure.Load() != nil {
		return *f.created.failure.Load()
	}
	return nil
}
