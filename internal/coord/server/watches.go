package server

import (
	"cmp"
	"slices"

	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/watch"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// leave registers a watch, unless its quota has no room. The caller holds the tree's lock and the connection's mu.
func (c *conn) leave(k watch.Kind, path string) zk.Code {
	g, l := &c.srv.watches, c.srv.quotas.Limiter(path)
	g.mu.Lock()
	defer g.mu.Unlock()
	isFull := l != nil && l.Limits.Watches >= 0 && l.Watches.Load() >= l.Limits.Watches
	if isFull && !g.table.Has(c.handle, path, zk.WatcherAny) {
		return refuseAtLimit(c, path, "watches")
	}
	g.addLocked(c, k, path)
	return zk.OK
}

// addLocked registers watches regardless of quotas. The caller holds what leave needs, and g.mu.
func (g *watchGuard) addLocked(c *conn, k watch.Kind, paths ...string) {
	if err := cmp.Or(g.table.Add(c.handle, k, paths...), g.checkCapLocked(c)); err != nil {
		c.killLocked(err.Error())
	}
}

// forgetWatches takes out all watches of a connection that has ended.
func (s *Server) forgetWatches(c *conn) {
	for more := true; more; {
		s.watches.mu.Lock()
		if more = s.watches.table.Forget(c.handle, maxForget); more {
			s.watches.leavingNs = s.Nanos() + int64(watchSettling)
		}
		s.watches.mu.Unlock()
	}
}

// watches executes the operations on watches alone.
func (c *conn) watches(b []byte, op zk.OpCode, d *wire.Decoder) ([]byte, zk.Code) {
	path, n := d.String(), d.Int32()
	if d.Err() != nil {
		return b, c.malformedLocked(op, d.Err())
	}
	if op == zk.OpAddWatch {
		switch zk.AddWatchMode(n) {
		case zk.AddWatchPersistent:
			return wire.AppendInt32(b, int32(zk.OK)), c.leave(watch.Persistent, path)
		case zk.AddWatchPersistentRecursive:
			return wire.AppendInt32(b, int32(zk.OK)), c.leave(watch.Recursive, path)
		}
		return b, zk.ErrMarshalling // WatcherMode.fromZooDef throws
	}
	sel := zk.WatcherType(n)
	if sel < zk.WatcherChildren || sel > zk.WatcherPersistentRecursive {
		return b, zk.ErrMarshalling // WatcherType.fromInt throws
	}
	s := c.srv
	s.watches.mu.Lock()
	defer s.watches.mu.Unlock()
	found := false
	if op == zk.OpRemoveWatches {
		found = s.watches.table.Remove(c.handle, path, sel)
	} else {
		found = s.watches.table.Has(c.handle, path, sel)
	}
	if !found {
		return b, zk.ErrNoWatcher
	}
	return b, zk.OK
}

// setWatches arms the watches of a client that has come back, and appends the events that it missed
// (DataTree.setWatches).
func (c *conn) setWatches(b []byte, op zk.OpCode, body []byte) ([]byte, zk.Code) {
	d := wire.NewDecoder(body)
	var req wire.SetWatches2
	if op == zk.OpSetWatches2 {
		req.Decode(&d)
	} else {
		req.SetWatches.Decode(&d)
	}
	if d.Err() != nil {
		return b, c.malformedLocked(op, d.Err())
	}
	t, since := c.srv.Tree, req.RelativeZxid
	start := len(b)
	var frame []byte
	missed := func(ev zk.EventType, path string) bool {
		if ev == 0 {
			return false
		}
		frame = wire.AppendEventFrame(frame[:0], noZxid, &wire.WatcherEvent{Type: ev, State: zk.StateSyncConnected, Path: path})
		b = c.xids.appendEvent(b, frame)
		c.stats.sent++
		return true
	}
	// restore takes a function that returns the event that a watch has missed, or 0.
	restore := func(paths []string, k watch.Kind, event func(path string) zk.EventType) {
		for batch := range slices.Chunk(paths, watch.Batch) {
			tree.Prefetch(t, batch)
			batch = slices.DeleteFunc(batch, func(path string) bool { return missed(event(path), path) })
			c.srv.watches.mu.Lock()
			c.srv.watches.addLocked(c, k, batch...)
			c.srv.watches.mu.Unlock()
		}
	}
	restore(req.DataWatches, watch.Data, func(path string) zk.EventType {
		switch _, mzxid, _, exists := t.WatchState(path); {
		case !exists:
			return zk.EventNodeDeleted
		case mzxid > since, mzxid == since && path == leadership.ConfigPath: // whose changes take no zxid: better told twice than not
			return zk.EventNodeDataChanged
		}
		return 0
	})
	restore(req.ExistWatches, watch.Data, func(path string) zk.EventType {
		if _, _, _, exists := t.WatchState(path); exists {
			return zk.EventNodeCreated
		}
		return 0
	})
	restore(req.ChildWatches, watch.Child, func(path string) zk.EventType {
		switch _, _, pzxid, exists := t.WatchState(path); {
		case !exists:
			return zk.EventNodeDeleted
		case pzxid > since:
			return zk.EventNodeChildrenChanged
		}
		return 0
	})
	nothing := func(string) zk.EventType { return 0 }
	restore(req.PersistentWatches, watch.Persistent, nothing)
	restore(req.PersistentRecursiveWatches, watch.Recursive, nothing)
	c.newEventBytes += len(b) - start
	return b, zk.OK
}

// noZxid is the zxid of events that setWatches makes up (WatchedEvent.NO_ZXID).
const noZxid = -1

// fire queues a command's events to the local connections that watch. The loop calls it under the tree's write lock,
// before the command's own reply and before anyone can read what it changed.
func (s *Server) fire(events []tree.Event) {
	for i := range events {
		ev := &events[i]
		s.memory.Locks.Observe(ev)
		told := s.told(ev)
		if len(told) == 0 {
			continue
		}
		s.stats.Fired[ev.Type].Add(int64(len(told)))
		s.loop.event = wire.AppendEventFrame(s.loop.event[:0], ev.Zxid, &wire.WatcherEvent{Type: ev.Type, State: zk.StateSyncConnected, Path: ev.Path})
		for _, c := range told {
			c.event(ev, s.loop.event)
			s.replies.shedEvents(&s.loop)
		}
	}
}

// told is the connections that an event reaches; valid until the next call. As long as watchGuard.mu is held, no handle goes
// to another connection (removeConn).
func (s *Server) told(ev *tree.Event) []*conn {
	s.watches.mu.Lock()
	defer s.watches.mu.Unlock()
	s.loop.handles = s.watches.table.Trigger(s.loop.handles[:0], ev.Type, ev.Path)
	if len(s.loop.handles) == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.loop.told)
	s.loop.told = s.loop.told[:0]
	for _, h := range s.loop.handles {
		if c := s.slots[h]; c != nil {
			s.loop.told = append(s.loop.told, c)
		}
	}
	return s.loop.told
}

// event queues one event, unless the client may not read the node (NIOServerCnxn.process).
func (c *conn) event(ev *tree.Event, frame []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dead || c.closing || !c.srv.Tree.CanRead(ev.ACL, c.auth) {
		return
	}
	out := c.outLocked()
	out.b = c.xids.appendEvent(out.b, frame)
	c.newEventBytes += len(frame)
	c.stats.sent++
	c.srv.loop.touch(c)
	c.srv.loop.sent++
	c.srv.loop.eventBytes += int64(len(frame))
	if c.newEventBytes > outLow && c.srv.memory.Buffers() != 0 {
		c.burstBytes += len(frame)
		c.srv.loop.burstBytes += len(frame)
	}
	if c.newEventBytes > c.srv.cfg.MaxOutBytes {
		if c.writing {
			c.killLocked("it is not reading its watch events")
			return
		}
		c.settleLocked() // one batch has so much to tell, the end of a session with many nodes: it had no chance to read
	}
}
