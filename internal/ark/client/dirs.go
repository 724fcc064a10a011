package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// Dirs looks up and changes names by directory, for a mount. In a directory that is delegated to this client, it knows which
// names are missing, and defers creations and removals (delegation.go, queue.go).
//
// The caller changes one directory one command at a time, as the kernel does. The client's other commands recall a delegation like
// those of any other client.
type Dirs struct {
	c      *Client
	lost   func(*wire.Command, error) // nil: nothing is deferred
	holder atomic.Uint64              // 0 until a delegation is first asked for

	mu         sync.Mutex // guards the fields below
	held       map[namespace.Inode]*delegation
	knownNames int
	renewing   bool
	lastChange time.Time
	logTime    logTime
	losses     losses // until Sync reports them
	removals   uint64 // that were deferred
}

// Dirs returns the client's directories.
func (c *Client) Dirs() *Dirs { return &c.dirs }

func (ds *Dirs) init(c *Client) {
	ds.c, ds.held, ds.losses = c, make(map[namespace.Inode]*delegation), make(losses)
}

// Defer allows changes to be deferred. It precedes all other calls. lost learns of each that fails, and must not block.
func (ds *Dirs) Defer(lost func(*wire.Command, error)) { ds.lost = lost }

func newHolder() uint64 { return rand.Uint64() | 1 }

func (ds *Dirs) currentHolder() namespace.Holder { return namespace.Holder(ds.holder.Load()) }

// Lookup is [Client.Ask] for a query by inode.
func (ds *Dirs) Lookup(ctx context.Context, q *wire.Query) (*wire.QueryResult, error) {
	r, err := ds.lookup(ctx, q)
	if lost := ds.checkName(q.Inode, q.Name); lost != nil {
		return nil, lost
	}
	return r, err
}

func (ds *Dirs) lookup(ctx context.Context, q *wire.Query) (*wire.QueryResult, error) {
	ds.mu.Lock()
	d := ds.held[q.Inode]
	if !d.valid() || q.Name == "" || len(q.Name) > namespace.MaxName {
		ds.mu.Unlock()
		return ds.c.Ask(ctx, q)
	}
	n, known := d.find(q.Name)
	missing := known && n.id == 0 && len(d.path) > 0 && !slices.ContainsFunc(q.Via, func(e namespace.Entry) bool { return !d.path[e] })
	changes, quiet, generation := d.changes, d.changing == 0, d.generation
	ds.mu.Unlock()
	if missing {
		return &wire.QueryResult{Error: namespace.NotFound, Generation: generation}, fs.ErrNotExist
	}
	r, err := ds.c.Ask(ctx, q)
	if err != nil && (r == nil || r.Error != namespace.NotFound) {
		return r, err
	}
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if !d.released && quiet && d.changes == changes {
		ds.learnLocked(d, q.Name, knownName{r.Attr.ID, r.Attr.Kind == namespace.Dir})
	}
	if d.generation = r.Generation; len(r.Moved) == 0 {
		d.path[namespace.Entry{}] = true // the root has no path
		for _, e := range q.Via {
			d.path[e] = true
		}
	}
	return r, err
}

// Change is [Client.Change] for a command that may add or remove names. It is never deferred.
func (ds *Dirs) Change(ctx context.Context, cmd *wire.Command) ([]namespace.Attr, error) {
	if err := ds.checkChange(ctx, cmd); err != nil {
		return nil, err
	}
	end := ds.begin(cmd)
	changed, err := ds.c.Change(ctx, cmd)
	end(changed, err)
	return changed, err
}

// begin prepares a command that is not deferred. The caller calls end with the inodes that it has changed.
func (ds *Dirs) begin(cmd *wire.Command) (end func([]namespace.Attr, error)) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if ds.wantsDelegationLocked(cmd) {
		ds.holder.CompareAndSwap(0, newHolder())
		if cmd.Flags |= wire.Delegate; ds.c.Level() >= topology.LevelRecovery {
			cmd.Level = topology.LevelRecovery
		}
	}
	cmd.Holder = ds.currentHolder()
	from, to := ds.held[cmd.Dir], ds.held[cmd.ToDir]
	count := func(by int) {
		for _, d := range []*delegation{from, to} {
			if d != nil {
				d.changing, d.changes, d.used = d.changing+by, d.changes+1, time.Now()
			}
		}
	}
	count(1)
	return func(changed []namespace.Attr, err error) {
		ds.mu.Lock()
		defer ds.mu.Unlock()
		if count(-1); err == nil && len(changed) > 0 {
			ds.recordLocked(cmd, changed, from, to)
		}
	}
}

// wantsDelegationLocked is true for a command of a client that is busy creating or removing files. A single change gains nothing, and
// would only cost others a recall.
func (ds *Dirs) wantsDelegationLocked(cmd *wire.Command) bool {
	if ds.lost == nil || cmd.Name == "" || cmd.Op != wire.OpCreateAt && cmd.Op != wire.OpUnlinkAt {
		return false
	}
	busy := time.Since(ds.lastChange) < busyWindow
	ds.lastChange = time.Now()
	plain := cmd.Op == wire.OpUnlinkAt && cmd.Flags&wire.IsDir == 0 || cmd.MakesFile()
	return busy && plain && ds.held[cmd.Dir] == nil && len(ds.held) < maxDelegated && ds.c.Level() >= topology.LevelSmallFiles
}

// recordLocked updates the known names after a successful command. from and to may be nil.
func (ds *Dirs) recordLocked(cmd *wire.Command, changed []namespace.Attr, from, to *delegation) {
	learn := func(d *delegation, name string, a *namespace.Attr) {
		if d != nil && !d.released && name != "" {
			ds.learnLocked(d, name, knownName{a.ID, a.Kind == namespace.Dir})
		}
	}
	switch gone := (&namespace.Attr{}); {
	case cmd.Op == wire.OpUnlinkAt:
		learn(from, cmd.Name, gone)
		if d := ds.held[changed[0].ID]; d != nil {
			ds.releaseLocked(d)
		}
	case cmd.Op != wire.OpRenameAt:
		learn(from, cmd.Name, &changed[0])
	case len(changed) < 4: // it has replaced nothing: the others are the two directories
		learn(from, cmd.Name, gone)
		learn(to, cmd.ToName, &changed[0])
	case changed[0].ID == changed[1].ID: // links to the same file both stay
	case cmd.Flags&wire.Exchange != 0:
		learn(from, cmd.Name, &changed[1])
		learn(to, cmd.ToName, &changed[0])
	default:
		learn(from, cmd.Name, gone)
		learn(to, cmd.ToName, &changed[0])
		if d := ds.held[changed[1].ID]; d != nil {
			ds.releaseLocked(d)
		}
	}
}

// Unlink removes a name that is not a directory's. It does nothing unless it can defer that: the caller then gets nil, and
// uses Change.
func (ds *Dirs) Unlink(ctx context.Context, dir namespace.Inode, name string, by *namespace.Process) (deferred *Deferred, err error) {
	if ds.isDelegated(dir) {
		err = ds.c.deferred.admit(ctx)
	}
	for looked := false; err == nil; looked = true {
		var known bool
		if deferred, known = ds.deferUnlink(dir, name, by); known || looked {
			return deferred, nil
		}
		if _, err = ds.Lookup(ctx, &wire.Query{Inode: dir, Name: name}); errors.Is(err, ErrStale) {
			return nil, nil
		}
	}
	return nil, err
}

// Deferred describes a deferred removal.
type Deferred struct {
	Inode namespace.Inode
	Dir   namespace.Attr // afterward
}

func (ds *Dirs) isDelegated(dir namespace.Inode) bool {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	return ds.held[dir].valid()
}

// deferUnlink returns false if it could defer the removal after a lookup.
func (ds *Dirs) deferUnlink(dir namespace.Inode, name string, by *namespace.Process) (deferred *Deferred, decided bool) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	d := ds.held[dir]
	if !d.valid() {
		return nil, true
	}
	n, known := d.find(name)
	if !known || n.id == 0 || n.isDir {
		return nil, known
	}
	ds.removals++
	ds.learnLocked(d, name, knownName{})
	ds.queueLocked(d, &wire.Command{Op: wire.OpDeferredUnlink, Inode: n.id, Dir: dir, Name: name, At: d.touch(ds.logTime), By: by}, nil)
	return &Deferred{n.id, d.attr}, true
}

// queueLocked defers a command. If that fails, the directory keeps the error, and so does the file unless it is nil.
func (ds *Dirs) queueLocked(d *delegation, cmd *wire.Command, file *creation) {
	cmd.Holder, ds.lastChange, d.ahead.removing = d.holder, time.Now(), cmd.Op == wire.OpDeferredUnlink
	b := ds.c.deferred.add(d.session, cmd, func(_ *wire.Result, err error) {
		if err == nil {
			return
		}
		err = fmt.Errorf("%w: %v", ErrDeferredLost, err) // it is EIO, whatever the cause
		if file != nil {
			file.failure.CompareAndSwap(nil, &err)
		}
		ds.lost(cmd, err)
		ds.noteLoss(d, cmd.Name, err)
	})
	if file != nil {
		file.last.Store(b)
	}
}

func (ds *Dirs) noteLoss(d *delegation, name string, err error) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	ds.releaseLocked(d)
	ds.losses.add(d.attr.ID, name, err)
}

// Sync waits until all deferred changes are durable. It fails if one in a directory was lost since the last call for that.
func (ds *Dirs) Sync(ctx context.Context, dir namespace.Inode) error {
	if err := ds.c.deferred.flush(ctx); err != nil {
		return err
	}
	ds.mu.Lock()
	defer ds.mu.Unlock()
	return ds.losses.take(dir)
}

// Close releases all delegations, and waits until the deferred changes are durable. It fails if one was lost, and Sync has not
// reported that.
func (ds *Dirs) Close(ctx context.Context) error {
	ds.mu.Lock()
	for _, d := range ds.held {
		ds.releaseLocked(d)
	}
	ds.mu.Unlock()
	err := ds.c.deferred.flush(ctx)
	ds.mu.Lock()
	defer ds.mu.Unlock()
	for _, lost := range ds.losses {
		err = cmp.Or(err, lost.err)
	}
	return err
}
