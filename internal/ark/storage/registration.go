package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/lists"
)

// registration registers a server and its disks with the metadata servers.
type registration struct {
	s     *Server
	epoch uint64 // of the last registration
}

// join checks that the disks belong to this server and are current, and registers them.
func (r *registration) join(ctx context.Context) error {
	s := r.s
	waits := time.AfterFunc(quorumLogDelay, func() { s.cfg.Logger.Info("waiting for a quorum of the metadata servers") })
	defer waits.Stop()
	f, err := r.cluster(ctx)
	if err != nil {
		return err
	}
	s.fileSystem = f.ID
	if err := r.checkOwner(&f); err != nil {
		r.announceStranger(ctx)
		return err
	}
	if err := r.arrange(&f); err != nil {
		return err
	}
	if err := s.twins.check(ctx, &f); err != nil {
		return err
	}
	if s.cfg.AwaitMember != nil && s.twins.hasMoved(&f) && len(s.twins.registeredDisks(&f)) > 0 {
		if err := s.cfg.AwaitMember(ctx); err != nil {
			return err
		}
	}
	first, heard := s.newHeartbeat(), &wire.HeartbeatResponse{}
	first.Access = s.cfg.Access.report()
	if err := s.cfg.Router.CallLeader(ctx, wire.KindHeartbeat, first, heard); err != nil {
		return err
	}
	if f, err = r.cluster(ctx); err != nil { // there may be a new epoch now
		return err
	}
	if err := s.twins.checkCurrent(&f, heard.Marks); err != nil {
		return err
	}
	for _, d := range s.disks {
		r.checkRollback(d, &f, heard.Marks[d.number])
	}
	numbers, err := r.register(ctx, &f)
	if err != nil {
		return err
	}
	for i, d := range s.disks {
		if d.number = numbers[i]; d.Err() != nil {
			continue
		}
		id := chunkstore.Identity{FileSystem: f.ID, Disk: d.number, Server: s.cfg.Server, Place: i}
		if err := d.guard(ctx, func() error { return d.SetIdentity(id) }, func() {}); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			d.fail(err)
		}
	}
	return nil
}

// cluster returns the current topology, once the file system has been created.
func (r *registration) cluster(ctx context.Context) (topology.Cluster, error) {
	for {
		err := r.s.cfg.Router.Refresh(ctx)
		if f, _ := r.s.cfg.Router.Cluster(); err != nil || f.ID != 0 {
			return f, err
		}
		if !concurrent.Sleep(ctx, 10*time.Millisecond) {
			return topology.Cluster{}, ctx.Err()
		}
	}
}

func (r *registration) checkOwner(f *topology.Cluster) error {
	server := r.s.cfg.Server
	_, known := f.Server(server)
	own := slices.ContainsFunc(r.s.disks, func(d *disk) bool { return d.number != 0 && d.checkOwner(f.ID, server) == nil })
	for _, d := range r.s.disks {
		if d.Err() != nil && !known {
			return d.Err() // a new server begins with disks that work
		}
		if d.Disk == nil {
			continue
		}
		if err := d.checkOwner(f.ID, server); err != nil && !own {
			return err
		} else if err != nil { // the other disks show that the server's settings are right
			err = fmt.Errorf("its disk.json names file system %d and server %d, not %d and %d: it is the wrong disk, or that file is corrupt", d.Identity().FileSystem, d.Identity().Server, f.ID, server)
			d.number = 0
			d.failed.Store(&err)
		}
	}
	return nil
}

// announceStranger tells the metadata servers that this server has the disks of another file system. They may be
// serving an empty one in its place.
func (r *registration) announceStranger(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	for _, d := range r.s.disks {
		if id := d.identity.Load(); id != nil && id.FileSystem != 0 && id.FileSystem != r.s.fileSystem {
			p := &wire.Heartbeat{Server: r.s.cfg.Server, FileSystem: id.FileSystem}
			_ = r.s.cfg.Router.CallLeader(ctx, wire.KindHeartbeat, p, nil) // it is refused
			return
		}
	}
}

func (d *disk) checkOwner(fileSystem uint64, server uint16) error {
	switch id := d.Identity(); {
	case id.FileSystem == 0:
	case id.FileSystem != fileSystem:
		return fmt.Errorf("the disk in %s belongs to another file system; start this server with that file system's "+
			"metadata servers (if they have lost their data, see gopherwood ark recover), or specify an empty "+
			"directory", d.dir)
	case id.Server != server:
		return fmt.Errorf("the disk in %s belongs to server %d, but this is server %d: start it with that ID, or specify an empty directory", d.dir, id.Server, server)
	}
	return nil
}

// checkRollback compares a disk with the metadata servers' record of it. A disk that has been rolled back gives up its
// number: the metadata servers then treat it as a replacement, which is refilled and never a source.
func (r *registration) checkRollback(d *disk, f *topology.Cluster, mark uint64) {
	var warning string
	known, _ := f.Server(d.slot.Server())
	removed := known.UsageOf(int(d.slot.Disk())).Mode == topology.Removed
	switch {
	case d.Err() != nil:
		if !removed {
			d.logFailure()
		}
		if int(d.slot.Disk()) < len(known.Disks) {
			d.number = known.Disks[d.slot.Disk()]
		}
		return
	case removed && d.number != 0:
		d.log.Warn("this disk was removed from the cluster, and is not used: omit it, or return it to service with gopherwood ark drain --cancel")
		return
	case !f.InUse(d.slot):
		if mark > d.Summary().Mark {
			d.number = 0
		}
		return
	case d.number == 0 && d.Identity().FileSystem != 0:
		warning = "its disk.json has no disk number"
	case d.number == 0:
		warning = "it is unexpectedly empty (replaced, or not mounted?)"
	case !d.isBehind(f, mark):
		return
	case d.generation == 1:
		warning = "its chunk table was lost"
	default:
		warning = "it is an old copy, and lacks acknowledged writes"
	}
	d.log.Warn("a disk will be refilled from the other replicas: " + warning)
	d.warning.Store(&warning)
	d.number = 0
}

// isBehind reports whether the metadata servers know a later state of the disk.
func (d *disk) isBehind(f *topology.Cluster, mark uint64) bool {
	return mark > d.Summary().Mark || d.generationSeen(f)
}

// generationSeen reports whether the metadata servers have already seen the disk's current generation, or a later one.
func (d *disk) generationSeen(f *topology.Cluster) bool {
	return slices.ContainsFunc(f.Chains, func(c topology.Chain) bool {
		m, _ := c.Member(topology.TargetOf(c.ID, d.slot))
		return m.Disk == d.number && m.Incarnation>>generationShift >= d.generation
	})
}

// register registers the server, and returns the numbers of its disks.
func (r *registration) register(ctx context.Context, f *topology.Cluster) ([]uint64, error) {
	cfg := &r.s.cfg
	me := topology.Server{ID: cfg.Server, Addr: cfg.Addr, Level: topology.MaxLevel}
	me.Disks = lists.Map(r.s.disks, func(d *disk) uint64 { return d.number })
	join, done := &wire.Command{Op: wire.OpRegisterServer, Server: &me}, &wire.Result{}
	if old, known := f.Server(cfg.Server); known && old.IsRemoved() && cfg.DefaultDir && cfg.MasterDir != "" { // it runs only as a metadata server
		me.Usage, join.Level = slices.Repeat([]topology.Usage{{Mode: topology.Removed}}, len(me.Disks)), topology.MinLevel
	}
	if err := cfg.Router.Call(ctx, wire.KindCommand, join, done); err != nil {
		return nil, err
	}
	if done.Text != "" {
		return nil, errors.New(done.Text)
	}
	r.epoch = f.Epoch
	return done.Disks, nil
}

// renew registers again after each restore, as the backup may have an old address or no entry at all. It also notices
// when another process has taken this server's place, while this one was paused or cut off.
func (r *registration) renew() {
	s := r.s
	for listed := false; ; { // the topology has shown this address since the last registration
		f, changed := s.cfg.Router.Cluster()
		switch me, known := f.Server(s.cfg.Server); {
		case f.Epoch != r.epoch:
			listed = false
			if _, err := r.register(s.ctx, &f); err != nil && s.ctx.Err() == nil {
				s.cfg.Logger.Error("the restored metadata servers refuse this server", "err", err)
			}
		case known && me.Addr == "": // the metadata servers have moved
			listed = false
			_, _ = r.register(s.ctx, &f) // the next change of the topology retries
		case me.Addr == s.cfg.Addr:
			// A duplicated request gives a new disk two numbers, and the response may have had the obsolete one.
			if listed = true; !slices.EqualFunc(me.Disks, s.disks, func(n uint64, d *disk) bool { return n == d.number }) {
				s.cfg.Logger.Info("registering again, as the metadata has other disk numbers", "numbers", me.Disks)
				_, _ = r.register(s.ctx, &f) // the next change of the topology retries
			}
		case known && listed:
			err := fmt.Errorf("another process has joined as server %d, at %s: stop that one before this one is started again", s.cfg.Server, me.Addr)
			s.replaced.Store(&err)
			return
		}
		select {
		case <-changed:
		case <-s.ctx.Done():
			return
		}
	}
}
