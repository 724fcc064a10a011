package client

import (
	"context"
	"slices"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// Event is what a watch reports.
type Event struct {
	Type zk.EventType
	Path string
	Zxid int64 // of the change; 0 from servers before 3.9, and for zk.EventNone
}

// Watch is a stream of events on one path. Those of GetW, ExistsW and ChildrenW end after one event; those of AddWatch
// go on.
type Watch struct {
	// constant
	c        *Client
	path     string // as the caller gave it
	fullPath string
	events   chan Event

	// guarded by Client.mu
	kind watchKind // kindExist becomes kindData if the node exists
	over bool      // events is closed
	err  error
}

func (c *Client) newWatch(path string, kind watchKind) *Watch {
	size := 1
	if kind == kindPersistent || kind == kindRecursive {
		size = c.opts.WatchBuffer
	}
	return &Watch{c: c, path: path, fullPath: c.full(path), kind: kind, events: make(chan Event, size)}
}

// Path is the path that is watched.
func (w *Watch) Path() string { return w.path }

// Events is closed when the watch has ended: a one-shot watch has fired, Stop, RemoveWatches, or the end of the session
// (Err says which). Events that had arrived before can still be received.
func (w *Watch) Events() <-chan Event { return w.events }

// Err is why the watch ended: nil if it fired or was stopped, or is still alive.
func (w *Watch) Err() error {
	w.c.mu.Lock()
	defer w.c.mu.Unlock()
	return w.err
}

// Do calls f for every event, in order, on a goroutine of the watch's own that lasts until the watch has ended. f must
// not call Client.Close or Client.Detach, which wait for it. Use either Do or Events.
func (w *Watch) Do(f func(Event)) {
	c := w.c
	loop := func() {
		for e := range w.events {
			f(e)
		}
	}
	c.mu.Lock()
	alive := c.endErr == nil
	if alive {
		c.wg.Go(loop) // under the lock: Close cannot be past its wait
	}
	c.mu.Unlock()
	if !alive {
		loop() // the channel is closed: what it holds is all
	}
}

// Stop ends the watch at once. The server is told if it was the last on its path; Stop does not wait for that. It may
// be called more than once.
func (w *Watch) Stop() {
	w.c.mu.Lock()
	defer w.c.mu.Unlock()
	if !w.over {
		w.dropLocked(nil)
	}
}

// dropLocked ends a watch that the server still has.
func (w *Watch) dropLocked(err error) {
	w.c.watches.remove(w)
	w.endLocked(err)
	w.c.forgetRemoteLocked(w.fullPath)
}

// endLocked closes the channel of a watch that has just been taken out of the set.
func (w *Watch) endLocked(err error) {
	w.over, w.err = true, err
	close(w.events)
}

// forgetRemoteLocked asks the server to drop its watches on a path that no local watch is on any more. It leaves them
// if a request is on its way that registers another one there: that one would be dropped too. An event that comes in
// spite of all is ignored. All kinds are dropped together, since servers before 3.9 know no finer selection for
// persistent watches.
func (c *Client) forgetRemoteLocked(fullPath string) {
	if c.endErr != nil || c.closing || c.watches.has(fullPath) {
		return
	}
	watches := func(k *call) bool { return k.watch != nil && k.fullPath == fullPath }
	if slices.ContainsFunc(c.sent.all(), watches) || slices.ContainsFunc(c.queue.all(), watches) {
		return
	}
	k := newCall(zk.OpRemoveWatches, "", &wire.WatchesRequest{Path: fullPath, Type: zk.WatcherAny}, len(fullPath))
	k.internal = true
	k.abandoned = true
	c.enqueueLocked(k)
	c.kick()
}

// AddWatch watches a node that may or may not exist until the watch is stopped: zk.AddWatchPersistent reports the
// node's creation, data, deletion and list of children; zk.AddWatchPersistentRecursive creation, data and deletion of
// the node and of all nodes below it. Needs a server of 3.6 or later. There is a Watch only without an error.
func (c *Client) AddWatch(ctx context.Context, path string, mode zk.AddWatchMode) (*Watch, error) {
	kind := kindPersistent
	if mode == zk.AddWatchPersistentRecursive {
		kind = kindRecursive
	}
	w := c.newWatch(path, kind)
	k := c.request(zk.OpAddWatch, path, &wire.AddWatchRequest{Path: c.full(path), Mode: mode}, len(c.chroot))
	k.again, k.watch = true, w
	if _, err := run(ctx, c, op[struct{}]{k, nothing}); err != nil {
		return nil, err
	}
	return w, nil
}

// RemoveWatches removes this session's watches of one type from a path, at the server and here: their channels are
// closed and Watch.Err is ErrWatchRemoved. It fails with zk.ErrNoWatcher if there is none. Not every server before 3.9
// knows zk.WatcherPersistent and zk.WatcherPersistentRecursive.
func (c *Client) RemoveWatches(ctx context.Context, path string, t zk.WatcherType) error {
	k := c.request(zk.OpRemoveWatches, path, &wire.WatchesRequest{Path: c.full(path), Type: t}, len(c.chroot))
	k.remove = t
	_, err := run(ctx, c, op[struct{}]{k, nothing})
	return err
}

// CheckWatches asks the server whether this session has a watch of one type on a path; if not it fails with
// zk.ErrNoWatcher.
func (c *Client) CheckWatches(ctx context.Context, path string, t zk.WatcherType) error {
	k := c.request(zk.OpCheckWatches, path, &wire.WatchesRequest{Path: c.full(path), Type: t}, len(c.chroot))
	k.again = true
	_, err := run(ctx, c, op[struct{}]{k, nothing})
	return err
}
