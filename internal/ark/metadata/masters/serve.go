package masters

import (
	"cmp"
	"context"
	"errors"
	"time"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/concurrent"
)

// Serve handles a request to the metadata servers.
func (m *Master) Serve(r *wire.Request) {
	err := m.refuseWhileRestored(r)
	if err == nil {
		err = m.dispatch(r)
	}
	if err != nil {
		r.Refuse(err)
	}
}

// dispatch returns a refusal, or else sees to it that the request is answered.
func (m *Master) dispatch(r *wire.Request) error {
	switch r.Kind {
	case wire.KindQuery:
		return wire.Handle(r, m.serveQuery)
	case wire.KindLookups:
		return wire.Handle(r, m.serveLookups)
	case wire.KindRenew:
		r.Reply(struct{}{}, nil, nil)
		return nil
	case wire.KindLeases:
		return wire.Handle(r, m.serveLeases)
	case wire.KindTrash:
		return wire.Handle(r, m.serveTrash)
	case wire.KindQuotas:
		return wire.Handle(r, m.serveQuotas)
	case wire.KindClients:
		return wire.Handle(r, m.serveClients)
	case wire.KindObserve:
		return wire.Handle(r, m.serveObserve)
	case wire.KindCommand:
		return wire.HandleExact(r, m.serveCommand)
	case wire.KindWatch:
		return wire.Handle(r, m.serveWatch)
	case wire.KindHeartbeat:
		return wire.Handle(r, m.serveHeartbeat)
	case wire.KindStatus:
		return m.serveStatus(r)
	case wire.KindCheck:
		return serveOperator(m, r, (*leader.Leader).Check)
	case wire.KindManage:
		return serveOperator(m, r, (*leader.Leader).Manage)
	case wire.KindStatFS:
		return m.serveStatFS(r)
	}
	return wire.Refused(wire.Unknown,
		"the metadata servers do not support request %d; is the client a newer version?", r.Kind)
}

// serveQuery serves a linearizable read of the namespace.
func (m *Master) serveQuery(r *wire.Request, q *wire.Query) error {
	if !q.POSIX {
		return errOldClient
	}
	if q.Inode == 0 {
		if err := state.CheckPath(q.Path); err != nil {
			return err
		}
	}
	m.lookUp(r, q.FileSystem, func() (any, *state.Obstacle) { return m.state.Query(q) })
	return nil
}

// serveLookups serves many queries after one ReadIndex.
func (m *Master) serveLookups(r *wire.Request, batch *wire.LookupsRequest) error {
	if len(batch.Queries) > wire.MaxBatch {
		return wire.Refused(wire.Invalid, "a batch has up to %d lookups, not %d", wire.MaxBatch, len(batch.Queries))
	}
	m.lookUp(r, batch.FileSystem, func() (any, *state.Obstacle) {
		results, o := m.state.Lookups(batch.Queries)
		return &wire.LookupsResponse{Results: results}, o
	})
	return nil
}

// answerLookup replies with what find returns, once that meets no obstacle.
func (m *Master) answerLookup(r *wire.Request, find func() (any, *state.Obstacle)) {
	a, o := find()
	if o != nil {
		m.obstacles.retryAfter(o, r, func() { m.answerLookup(r, find) })
		return
	}
	respond(r, a, checkReads(m.state))
}

// respond replies with an answer, unless there is an error.
func respond(r *wire.Request, answer any, err error) {
	if err != nil {
		r.Refuse(err)
		return
	}
	r.Reply(answer, nil, nil)
}

func (m *Master) serveTrash(r *wire.Request, q *wire.TrashRequest) error {
	if r.Peer.Role >= wire.RoleAdmin {
		q.UID = 0
	}
	return m.serveRead(r, q.FileSystem, func(v *state.View) any { return v.TrashPage(q) })
}

func (m *Master) serveQuotas(r *wire.Request, q *wire.SpaceRequest) error {
	return m.serveRead(r, q.FileSystem, func(v *state.View) any { return v.Quotas(q.Dir) })
}

func (m *Master) serveClients(r *wire.Request, q *wire.ClientsRequest) error {
	return m.serveRead(r, q.FileSystem, func(v *state.View) any { return m.state.Clients(v, q.Session) })
}

// serveRead answers a request from a view that has all that was committed before it.
func (m *Master) serveRead(r *wire.Request, fileSystem uint64, answer func(*state.View) any) error {
	return m.replyAfterReadIndex(r, func() (any, error) {
		v := m.state.Read()
		defer v.Release()
		if err := m.requireOwn(fileSystem); err != nil {
			return nil, err
		}
		a := answer(v)
		return a, checkReads(m.state)
	})
}

// serveLeases tells a client which of its leases are not recalled, after wire.RenewWait or as soon as one is.
func (m *Master) serveLeases(r *wire.Request, q *wire.LeasesRequest) error {
	return m.replyAfterReadIndex(r, func() (any, error) {
		if err := m.requireOwn(q.FileSystem); err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(m.ctx, wire.RenewWait)
		defer cancel()
		for {
			answer, changed := m.state.LeasesOf(namespace.Session(q.Session))
			if answer.Recalled || ctx.Err() != nil {
				return answer, nil
			}
			_ = concurrent.Await(ctx, changed) // either way, it looks again
		}
	})
}

// checkReads refuses to answer from a database that has failed, in which files seem to be absent.
func checkReads(s *state.State) error {
	if err := s.Err(); err != nil {
		return wire.Refused(wire.NotReady, "this metadata server can't read its database: %v", err)
	}
	return nil
}

// lookUp is replyAfterReadIndex for a lookup in a file system. The leader answers under its lease, once all servers
// would wait for that to end.
func (m *Master) lookUp(r *wire.Request, fileSystem uint64, find func() (any, *state.Obstacle)) {
	var w replica.Waiter = m.reader(r, func() {
		if !m.readLeases.Load() && m.state.Cluster().Level >= topology.LevelLeases {
			m.readLeases.Store(true)
		}
		if err := m.requireOwn(fileSystem); err != nil {
			r.Refuse(err)
			return
		}
		m.answerLookup(r, find)
	})
	if m.readLeases.Load() {
		w = node.Leased{Waiter: w}
	}
	m.r.ReadIndex(w)
}

// reader returns the waiter of a linearizable read.
func (m *Master) reader(r *wire.Request, do func()) node.Reader {
	return func(err error) {
		if err = cmp.Or(err, m.state.Err()); err != nil {
			r.Refuse(wire.Refused(wire.NotReady, "the metadata servers have no quorum: %v", err))
			return
		}
		m.pool.Do(do) // the state may be locked here
	}
}

// replyAfterReadIndex replies with what answer returns, once this server has applied everything that was committed
// before the call. It never refuses at once.
func (m *Master) replyAfterReadIndex(r *wire.Request, answer func() (any, error)) error {
	m.r.ReadIndex(m.reader(r, func() {
		a, err := answer()
		respond(r, a, err)
	}))
	return nil
}

// serveCommand validates and proposes a command; on a follower, the replica forwards it to the leader. The reply is the
// result of this server's State.Apply, once the command is committed.
func (m *Master) serveCommand(r *wire.Request, c *wire.Command) error {
	if err := cmp.Or(r.Peer.Require(state.RoleFor(c)), state.Validate(c)); err != nil {
		return err
	}
	if err := cmp.Or(m.requireOwn(c.FileSystem), m.admit(c)); err != nil {
		return err
	}
	c.FileSystem = 0 // it is not logged
	stamp(c, r.Peer)
	m.audit(c, r.Peer)
	m.propose(r, codec.Append(nil, c))
	return nil
}

func (m *Master) propose(r *wire.Request, command []byte) {
	err := m.r.TryPropose(command, replica.WaiterFunc(func(result any, err error) {
		if err = cmp.Or(err, m.state.Err()); err != nil {
			r.Refuse(errUnavailable(err))
		} else if o, blocked := result.(*state.Obstacle); blocked {
			m.obstacles.retryAfter(o, r, func() { m.propose(r, command) })
		} else {
			r.Reply(result, nil, nil)
		}
	}))
	if errors.Is(err, replica.ErrTooLarge) {
		r.Refuse(err)
	} else if err != nil { // overloaded or stopping: the client may try another server
		r.Refuse(errUnavailable(err))
	}
}

// serveWatch is a long poll for topology changes.
func (m *Master) serveWatch(r *wire.Request, s *wire.WatchRequest) error {
	if err := rejectForeign(new(m.state.Cluster()), s.FileSystem); err != nil {
		return err
	}
	answer := func() (any, error) {
		f := m.state.Cluster()
		if err := cmp.Or(requireMinLevel(&f), m.relocation.check(&f)); err != nil {
			return nil, err
		}
		return m.updates.since(f, s.Rev, m.members.get()), nil
	}
	if s.WaitMs == 0 {
		return m.replyAfterReadIndex(r, answer)
	}
	go func() {
		ctx, cancel := context.WithTimeout(m.ctx, min(time.Duration(s.WaitMs)*time.Millisecond, maxWatchWait))
		defer cancel()
		for {
			f, changed := m.state.WatchCluster()
			if f.Rev > s.Rev || concurrent.Await(ctx, changed) != nil {
				break
			}
		}
		a, err := answer()
		respond(r, a, err)
	}()
	return nil
}

// leader returns this server's leader state, or a refusal that names the current leader.
func (m *Master) leader() (*leader.Leader, error) {
	if l := m.activeLeader.Load(); l != nil {
		return l, nil
	}
	refusal := wire.Refused(wire.NotLeader, "this metadata server is not the leader")
	refusal.Leader = m.state.LeaderID()
	return nil, refusal
}

// serveHeartbeat records a storage server's heartbeat, and replies with leases and instructions for its targets.
func (m *Master) serveHeartbeat(r *wire.Request, p *wire.Heartbeat) error {
	if p.FileSystem != 0 && p.FileSystem != m.state.Cluster().ID {
		m.history.NoteForeignServer(p.Server, p.FileSystem)
	}
	l, err := m.leader()
	if err == nil {
		err = m.requireOwn(p.FileSystem)
	}
	if err != nil {
		return err
	}
	heard, err := l.RecordHeartbeat(p, r.Peer)
	if err != nil {
		return err
	}
	return m.replyAfterReadIndex(r, func() (any, error) { return l.AnswerHeartbeat(p, heard) })
}

// serveStatus replies with the cluster's status.
func (m *Master) serveStatus(r *wire.Request) error {
	l, err := m.leader()
	if err != nil {
		return err
	}
	return m.replyAfterReadIndex(r, func() (any, error) { return l.ConfirmedStatus() })
}

// serveOperator passes an operator's request to a method of the leader. Unknown fields are an error.
func serveOperator[Q, A any](m *Master, r *wire.Request, do func(*leader.Leader, *Q, *wire.Peer) (A, error)) error {
	l, err := m.leader()
	if err != nil {
		return err
	}
	return wire.HandleExact(r, func(r *wire.Request, q *Q) error {
		return m.replyAfterReadIndex(r, func() (any, error) { return do(l, q, r.Peer) })
	})
}

// serveStatFS replies with the total and free space for files.
func (m *Master) serveStatFS(r *wire.Request) error {
	var q wire.SpaceRequest
	if r.Decode(&q) != nil {
		return errOldClient
	}
	if err := m.requireOwn(q.FileSystem); err != nil {
		return err
	}
	l, err := m.leader()
	if err != nil {
		return err
	}
	space, err := l.Space(q.Dir)
	if err == nil {
		r.Reply(&space, nil, nil)
	}
	return err
}

// serveObserve passes an observation on to the leader. It travels over the Raft connection, so it also reaches a leader
// whose main port is closed.
func (m *Master) serveObserve(r *wire.Request, o *wire.Observation) error {
	if len(o.Complaints) > detector.MaxComplaints || len(o.Certificate.Text) > wire.MaxPath {
		return wire.Refused(wire.Invalid, "an observation has up to %d complaints", detector.MaxComplaints)
	}
	if o.Observer.Host = r.Peer.Address; o.Observer.Server != 0 {
		if err := r.Peer.Require(wire.RoleServer); err != nil {
			return err
		}
		o.Observer = detector.Observer{Server: o.Observer.Server}
	}
	if err := m.requireOwn(o.FileSystem); err != nil {
		return err
	}
	return m.replyAfterReadIndex(r, func() (any, error) { // a server that is cut off from the leader must not swallow it
		m.r.ToLeader(codec.Append(nil, o))
		return nil, nil
	})
}
