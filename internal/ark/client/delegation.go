package client

import (
	"context"
	"slices"
	"time"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// delegation is a directory that only this client uses; see namespace.Delegation. It is guarded by Dirs.mu.
type delegation struct {
	session *session
	holder  namespace.Holder
	attr    namespace.Attr // with the deferred changes

	until    time.Time // by clock
	clock    func() time.Time
	used     time.Time
	released bool // it may not be used, and its release is queued

	names    map[string]knownName
	complete bool // there are no other names
	changes  int  // counts the starts and ends of changes, so that a lookup can tell whether one was concurrent
	changing int  // commands in flight

	ahead lookAhead

	path       map[namespace.Entry]bool // entries above the directory that were seen since the grant
	generation uint64                   // see wire.QueryResult
}

// knownName is what a name refers to. The zero value is a name that does not exist.
type knownName struct {
	id    namespace.Inode
	isDir bool
}

func (d *delegation) valid() bool {
	return d != nil && !d.released && !d.session.ended.Load() && d.clock().Before(d.until)
}

// find returns what a name refers to, if that is known.
func (d *delegation) find(name string) (n knownName, known bool) {
	n, known = d.names[name]
	return n, (known || d.complete) && d.changing == 0
}

// logTime gives deferred changes the time of the metadata servers, not that of this host. It lags by the latency of a commit.
type logTime struct {
	ms    int64
	heard time.Time
}

func (t logTime) now() int64 { return t.ms + time.Since(t.heard).Milliseconds() }

// noteTime records the log's time at a recent command, so that this host's drift does not add up.
func (ds *Dirs) noteTime(ms int64) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	ds.logTime = logTime{ms, time.Now()}
}

// touch records a deferred change of the directory, and returns its time.
func (d *delegation) touch(clock logTime) int64 {
	at := max(d.attr.Changed, clock.now())
	d.attr.Modified, d.attr.ModifiedNs, d.attr.Changed, d.used = at, 0, at, time.Now()
	d.changes++
	return at
}

// learnLocked records what a name refers to. If it knows too many names, it forgets the others.
func (ds *Dirs) learnLocked(d *delegation, name string, n knownName) {
	if len(d.names) >= maxKnownNames || ds.knownNames >= maxAllNames {
		ds.knownNames -= len(d.names)
		d.names, d.complete = make(map[string]knownName), false
	}
	ds.knownNames -= len(d.names)
	if n.id == 0 && d.complete {
		delete(d.names, name)
	} else {
		d.names[name] = n
	}
	ds.knownNames += len(d.names)
}

// grantLocked records a new delegation, for which the command was sent at the given time.
func (ds *Dirs) grantLocked(s *session, cmd *wire.Command, r *wire.Result, sent time.Time) {
	i := slices.IndexFunc(r.Files, func(a namespace.Attr) bool { return a.ID == cmd.Dir })
	g, now := r.Grant, time.Now()
	if i < 0 || len(g.Inodes) != len(g.Names) || len(g.Kinds) != len(g.Names) {
		return
	}
	d := &delegation{
		session: s, holder: cmd.Holder, attr: r.Files[i], until: sent.Add(wire.DelegationLease), clock: ds.c.cfg.LeaseClock, used: now,
		names: make(map[string]knownName), complete: g.Complete, path: make(map[namespace.Entry]bool),
	}
	ds.logTime = logTime{d.attr.Changed, now}
	for i, name := range g.Names {
		ds.learnLocked(d, name, knownName{g.Inodes[i], g.Kinds[i] == namespace.Dir})
	}
	if ds.held[cmd.Dir] = d; cmd.Holder != ds.currentHolder() {
		ds.releaseLocked(d)
	}
	if !ds.renewing {
		ds.renewing = ds.c.background(ds.renew)
	}
}

// releaseLocked stops using a delegation, and returns it after the changes that were deferred under it.
func (ds *Dirs) releaseLocked(d *delegation) {
	if d.released {
		return
	}
	ds.knownNames -= len(d.names)
	d.released, d.names, d.ahead.files = true, nil, nil
	dir := d.attr.ID
	cmd := &wire.Command{Op: wire.OpRelease, Holder: d.holder, Inodes: []namespace.Inode{dir}}
	ds.c.deferred.add(d.session, cmd, func(*wire.Result, error) { // if it has failed, the delegation is revoked when it is in the way
		ds.mu.Lock()
		defer ds.mu.Unlock()
		if ds.held[dir] == d {
			delete(ds.held, dir)
		}
	})
}

// renew keeps the delegations for as long as they are used, and answers recalls. It ends when there are none.
func (ds *Dirs) renew() {
	c := ds.c
	for c.ctx.Err() == nil {
		sent, asked := c.cfg.LeaseClock(), ds.toRenew()
		if len(asked) == 0 {
			c.releaseTemps()
			return
		}
		var r wire.RenewResponse
		ctx, cancel := context.WithTimeout(c.ctx, wire.DelegationLease)
		err := c.router.Call(ctx, wire.KindRenew, &wire.RenewRequest{FileSystem: c.fileSystem(), Holder: asked[0].holder}, &r)
		cancel()
		if ds.renewed(asked, sent, &r, err) {
			_ = c.deferred.flush(c.ctx) // the next request waits for the releases, or they are repeated
		} else if err != nil || r.Recalled { // its grant has yet to arrive
			c.sleep(firstWait)
		}
	}
}

// toRenew returns the delegations that are in use. If there are none, renew has to end.
func (ds *Dirs) toRenew() (all []*delegation) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	for _, d := range ds.held {
		if !d.released {
			all = append(all, d)
		}
	}
	ds.renewing = len(all) > 0
	return all
}

// renewed processes the answer to a request that was sent at the given time, and reports whether it has released a delegation.
func (ds *Dirs) renewed(asked []*delegation, sent time.Time, r *wire.RenewResponse, err error) (released bool) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	for _, d := range asked {
		_, held := slices.BinarySearch(r.Held, d.attr.ID)
		if err == nil && held && !r.Recalled {
			d.until = sent.Add(wire.DelegationLease)
		}
		if err == nil && !held || !d.valid() || time.Since(d.used) > idleRelease {
			ds.releaseLocked(d)
			released = true
		}
	}
	return released
}

// identify adds the holder to a command that changes no name, so that it recalls none of this client's delegations. Other commands
// have one only if Dirs has sent them.
func (ds *Dirs) identify(cmd *wire.Command) {
	if cmd.Inode != 0 && cmd.Dir == 0 && cmd.Path == "" && cmd.To == "" {
		cmd.Holder = ds.currentHolder()
	}
	if cmd.Holder != 0 {
		cmd.Level = max(cmd.Level, topology.LevelSmallFiles)
	}
}

// observe updates the delegations after a command that was sent at the given time. err is set if it has no reply.
func (ds *Dirs) observe(s *session, cmd *wire.Command, r *wire.Result, sent time.Time, err error) {
	if cmd.Holder == 0 {
		return
	}
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if err != nil && cmd.Holder == ds.currentHolder() { // it may still be applied, and has to recall later delegations then
		ds.holder.Store(newHolder())
		for _, d := range ds.held {
			ds.releaseLocked(d)
		}
	}
	for _, a := range r.Files {
		if d := ds.held[a.ID]; d != nil {
			d.attr = a
		}
	}
	if err == nil && r.Grant != nil {
		ds.grantLocked(s, cmd, r, sent)
	}
}
