package daemon

import (
	"cmp"
	"context"
	"errors"
	"net"
	"syscall"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/memlimit"
)

// startReplica starts the replica. A container may start before its own name resolves, or before its predecessor has
// released the port or the address. Those errors are retried, as often as PeerConfig.BindRetries says.
func (d *Daemon) startReplica(ctx context.Context) (*replica.Replica, error) {
	c := &d.cfg
	var machine replica.StateMachine = d.server
	if c.Env.Machine != nil {
		machine = c.Env.Machine(d.server)
	}
	for try := 1; ; try++ {
		rep, err := c.tryReplica(c.replicaConfig(d.server), machine)
		switch retries := c.Peers.BindRetries; {
		case err == nil:
			return rep, nil
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case !isTransient(err) || retries > 0 && try > retries:
			return nil, &SetupError{Part: PartReplica, Err: err}
		case try == 1:
			d.log.Warn("cannot bind the peer port; retrying (electionPortBindRetry)", "address", c.PeerAddr(), "error", err)
		}
		if !concurrent.Sleep(ctx, bindPause) {
			return nil, ctx.Err()
		}
	}
}

// tryReplica makes one attempt. On the real network the replica binds the peer port itself, so that it can move it.
func (c *Config) tryReplica(config replica.Config, machine replica.StateMachine) (_ *replica.Replica, err error) {
	if c.Env.Listen != nil && c.IsEnsemble() {
		if config.Listener, err = c.Env.Listen(c.PeerAddr()); err != nil {
			return nil, err
		}
	}
	return replica.Start(config, machine)
}

// isTransient reports whether binding a port may succeed a moment later.
func isTransient(err error) bool {
	_, unknown := errors.AsType[*net.DNSError](err)
	return unknown || errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EADDRINUSE)
}

func (c *Config) replicaConfig(srv *server.Server) replica.Config {
	r := replica.Config{
		Dir: c.DataDir, LogDir: c.LogDir, ServerID: member.Inside(c.Server.ID), Logger: c.Log,
		BufferedLog: c.BufferedLog, SnapshotBytes: c.SnapshotBytes, RetainSnapshots: c.RetainSnapshots,
		ElectionTimeout: c.ElectionTimeout, SyncLimit: max(c.ticks(cmp.Or(c.SyncLimit, defaultSyncLimit)), minSyncLimit),
		Priority: c.LeaderPriority, Listen: c.Peers.Listen, Dial: c.Env.Dial, TLS: c.Peers.TLS,
		Strangers: srv.Migration().TakeZooKeeper, StrangerTimeout: srv.Migration().ZooKeeperTimeout,
	}
	r.FS, r.MayIdle = c.Env.FS, server.MayIdle(srv)
	r.Memory = c.memoryPlan()
	r.Login = c.Peers.Login
	r.Certificates = c.Certificates()
	r.Version = tree.MaxLevel
	r.Program, r.Name = "gopherwood", c.EnsembleName
	if !c.Server.Unobserved {
		r.Observer = srv
	}
	if c.IsEnsemble() {
		r.Peers, r.Observers = peersOf(c.Server.Members)
		r.Joinable, r.ManualMembership = c.Server.StandaloneOff, c.Server.Reconfig
	}
	return r
}

// memoryPlan is that of the present memory limit.
func (c *Config) memoryPlan() memlimit.Plan {
	if c.Server.Memory == nil {
		return memlimit.Plan{}
	}
	return c.Server.Memory.Plan()
}

// PeerAddr is the configured address of the peer port; "" if there is none.
func (c *Config) PeerAddr() string {
	if self := c.Server.Self(); self != nil && c.Peers.Listen == "" {
		return self.PeerAddr()
	}
	return c.Peers.Listen
}
