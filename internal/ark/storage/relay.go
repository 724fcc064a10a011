package storage

import (
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/platform/buffer"
)

var errNoPrefix = wire.Refused(wire.NotReady, "the server does not have the beginning of these data")

// upload is the data of a large write while they arrive. It relays them to the successor in pieces, so that the write
// does not cross one link after the other. The chain knows nothing of that: its message follows with the rest, and the
// successor verifies all data then.
type upload struct {
	s    *Server
	data []byte
	room []byte // the part of data for the current request
	next topology.TargetID
	link *wire.Link // to next; nil at the tail

	sending sync.WaitGroup // a piece

	mu      sync.Mutex
	arrived int
	relayed wire.Prefix       // what next has
	ctx     *wire.IdleContext // of the pieces; nil before the first
	busy    bool              // a piece is in flight
	stopped bool
}

// uploads has the prefixes that predecessors have relayed. A request takes one out while it extends it.
type uploads struct {
	active atomic.Int32 // requests with bulk data that are not answered yet

	mu       sync.Mutex
	prefixes map[wire.Prefix]keptPrefix
}

type keptPrefix struct {
	*upload
	at time.Time
}

func (us *uploads) keep(p wire.Prefix, u *upload) bool {
	us.mu.Lock()
	defer us.mu.Unlock()
	maps.DeleteFunc(us.prefixes, func(_ wire.Prefix, k keptPrefix) bool { return time.Since(k.at) > prefixLifetime })
	if len(us.prefixes) == maxPrefixes {
		return false
	}
	us.prefixes[p] = keptPrefix{u, time.Now()}
	return true
}

func (us *uploads) take(p wire.Prefix) *upload {
	us.mu.Lock()
	defer us.mu.Unlock()
	u := us.prefixes[p].upload
	delete(us.prefixes, p)
	return u
}

// Stream gives a request an upload, if it continues one or if its data are worth relaying; see wire.Server.
func (s *Server) Stream(r *wire.Request, n int) {
	var (
		write   wire.WriteRequest
		forward wire.ForwardRequest
		relay   wire.RelayRequest
		u       *upload
	)
	worthwhile := n >= relayBytes+restBytes && s.uploads.active.Load() <= 1
	switch {
	case r.Kind == wire.KindWrite && worthwhile && r.Decode(&write) == nil:
		u = s.newUpload(s.targets.forClients(write.Chain), n)
	case r.Kind == wire.KindForward && r.Decode(&forward) == nil && forward.Message.Kind == chain.Update:
		if u = s.uploads.take(forward.Relayed); forward.Relayed.Bytes == 0 && worthwhile {
			u = s.newUpload(s.targets.usable(forward.Message.To), n)
		}
	case r.Kind == wire.KindRelay && r.Decode(&relay) == nil:
		if u = s.uploads.take(relay.After); relay.After.Bytes == 0 {
			u = s.newUpload(s.targets.usable(relay.To), relay.Total)
		}
	}
	if at := forward.Relayed.Bytes + relay.After.Bytes; u != nil && at+n <= len(u.data) {
		u.room, r.Sink = u.data[at:at+n], u
	}
}

// newUpload returns nil if there is no such target, or the size is invalid.
func (s *Server) newUpload(t *target, n int) *upload {
	if t == nil || n <= 0 || n > chunkstore.MaxChunkBytes {
		return nil
	}
	u := &upload{s: s, data: buffer.Get(n), relayed: wire.Prefix{ID: rand.Uint64()}}
	f, _ := s.cfg.Router.Cluster()
	known := t.knownChain()
	if next := known.Successor(t.id); next.Target != 0 && next.State == topology.Serving && f.Level >= topology.LevelLeases {
		u.next, u.link = next.Target, s.cfg.Router.Server(next.Target.Slot().Server())
	}
	return u
}

func (s *Server) serveRelay(r *wire.Request, q *wire.RelayRequest) error {
	u, _ := r.Sink.(*upload)
	if u == nil || !s.uploads.keep(wire.Prefix{ID: q.After.ID, Bytes: q.After.Bytes + len(u.room)}, u) {
		return errNoPrefix
	}
	r.Reply(nil, nil, nil)
	return nil
}

// Room implements wire.Sink.
func (u *upload) Room() []byte { return u.room }

// Arrived implements wire.Sink.
func (u *upload) Arrived(n int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.arrived += n
	u.relayLocked()
}

// relayLocked sends what has arrived since the last piece. Beside other writes it does not: they keep the links busy
// anyway, so pieces would only cost time.
func (u *upload) relayLocked() {
	from, to := u.relayed.Bytes, min(u.arrived, len(u.data)-restBytes)
	ready := u.link != nil && !u.busy && !u.stopped && u.arrived < len(u.data) && to-from >= relayBytes
	if !ready || u.s.uploads.active.Load() > 1 {
		return
	}
	if u.ctx == nil {
		u.ctx = wire.WithIdleTimeout(u.s.ctx, callTimeout)
	}
	u.busy = true
	q := &wire.RelayRequest{To: u.next, After: u.relayed, Total: len(u.data)}
	u.sending.Go(func() {
		_, err := u.link.Call(u.ctx, wire.KindRelay, q, u.data[from:to], nil, nil)
		u.mu.Lock()
		defer u.mu.Unlock()
		u.busy, u.relayed.Bytes = false, to
		if err != nil {
			u.stopped, u.relayed = true, wire.Prefix{}
		}
		u.relayLocked()
	})
}

// stop ends the relaying, and reports whether a piece is still in flight. u may be nil. If there were pieces for a
// target, it returns their context, once, which the caller must cancel.
func (u *upload) stop(to topology.TargetID) (ctx *wire.IdleContext, busy bool) {
	if u == nil {
		return nil, false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.stopped && to == u.next {
		ctx = u.ctx
	}
	u.stopped = true
	return ctx, u.busy
}
