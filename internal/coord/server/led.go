package server

import (
	"cmp"
	"errors"
	"net"
	"time"

	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/coord/migration/standby"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// errNoRequest is for what a ZooKeeper would not pass on, or is not to be done from there.
var errNoRequest = errors.New("not a request that a ZooKeeper standby can forward")

// longPoll is how often a long request of a client that is with a ZooKeeper looks whether it is its turn.
const longPoll = 10 * time.Millisecond

var _ standby.Ensemble = (*led)(nil)

// Config implements standby.Ensemble.
func (h *led) Config() string {
	if config := h.migration.standby.members.Load(); config != nil {
		return *config
	}
	return ""
}

// Lines implements standby.Ensemble.
func (h *led) Lines() string {
	var source, handed string
	h.Read(func(t *tree.Tree, _ *standby.History) {
		source, _ = t.Standby()
		handed = t.Members()
	})
	ours, _ := member.ParseConfig((*Server)(h).Listed())
	return cmp.Or(h.Config(), handed, LinesAfter(source, ours).String())
}

// Fences implements standby.Ensemble. A server that is out of touch may have missed a rollback.
func (h *led) Fences() bool {
	s := (*Server)(h)
	_, state, on := s.migration.Following()
	return (!on || state.Elected) && s.IsServing() && s.contact.silence(time.Duration(s.now()), 0) < fenceSilence
}

// fenceSilence is how long ago a server that fences may have been in touch with the ensemble.
const fenceSilence = 2 * time.Second

// led is the server as package standby sees it.
type led Server

// Read implements standby.Ensemble.
func (h *led) Read(do func(*tree.Tree, *standby.History)) {
	h.treeMu.RLock()
	defer h.treeMu.RUnlock()
	do(h.tree, &h.migration.standby.history)
}

// View implements standby.Ensemble.
func (h *led) View() (*tree.View, func()) {
	h.treeMu.Lock()
	defer h.treeMu.Unlock()
	v := h.tree.View()
	return v, func() {
		h.treeMu.Lock()
		defer h.treeMu.Unlock()
		v.Close()
	}
}

// Submit implements standby.Ensemble.
func (h *led) Submit(r *standby.Request, done func(zk.Code, int64, error)) error {
	s := (*Server)(h)
	e := s.encoders.Get().(*encoder)
	defer s.encoders.Put(e)
	data, err := h.command(e, r)
	if err != nil { // it has to be answered, and this is refused
		refused := tree.Command{Kind: tree.KindWrite, Session: r.Session, Ops: []tree.Op{{Code: zk.OpCheck}}}
		data = refused.Append(nil)
	}
	w := passed{s, done}
	if len(data) > s.cfg.MaxEntry {
		return h.passLong(r, data, w)
	}
	c := tree.Command{Kind: tree.KindThrough, Via: r.Via, Cxid: r.Cxid, Data: data}
	return s.rep.Propose(c.Append(nil), w)
}

// command is what a request comes to.
func (h *led) command(e *encoder, r *standby.Request) ([]byte, error) {
	c := tree.Command{Session: r.Session, Passwd: tree.ForeignPassword(r.Session)}
	switch {
	case r.Op == 0:
		c.Kind, c.Timeout = tree.KindAttachSession, r.Timeout
	case r.Op == zk.OpCreateSession:
		d := wire.NewDecoder(r.Body)
		c.Kind, c.Timeout = tree.KindCreateSession, d.Int32()
		if d.Err() != nil {
			return nil, d.Err()
		}
	case classOf(r.Op) == classWrite:
		data, err := e.command((*Server)(h), asker{session: r.Session, auth: r.Auth}, r.Op, r.Body, holdsNoLock)
		if err == nil && h.quotas.refuseForwarded(&e.cmd) {
			data = e.cmd.Append(nil)
		}
		return data, err
	default:
		return nil, errNoRequest
	}
	return c.Append(nil), nil
}

// passLong passes a request on in pieces, when it is its turn.
func (h *led) passLong(r *standby.Request, data []byte, w passed) error {
	s := (*Server)(h)
	for !s.long.tryEnter() {
		if !s.pause(longPoll) {
			return net.ErrClosed
		}
	}
	defer s.long.leave(1)
	for at := 0; at < len(data); {
		piece := data[at:min(at+s.cfg.PieceBytes, len(data))]
		inner := tree.Command{Kind: tree.KindPiece, Session: r.Session, Size: uint64(len(data)), Offset: uint64(at), Data: piece}
		c := tree.Command{Kind: tree.KindThrough, Via: r.Via, Cxid: r.Cxid, Data: inner.Append(nil)}
		at += len(piece)
		var last replica.Waiter
		if at == len(data) {
			last = w
		}
		if err := s.rep.Propose(c.Append(nil), last); err != nil {
			return err
		}
	}
	return nil
}

// passed is the waiter of a request.
type passed struct {
	s    *Server
	done func(zk.Code, int64, error)
}

// Done implements replica.Waiter: on the loop goroutine, or with an error.
func (p passed) Done(result any, err error) {
	if err != nil {
		p.done(0, 0, err)
		return
	}
	if p.s.migration.hold(p, result) {
		return
	}
	r, _ := result.(*tree.Result)
	p.done(r.Code, p.s.tree.LastZxid(), nil)
}

// Barrier implements standby.Ensemble.
func (h *led) Barrier(done func(int64, error)) error {
	c := tree.Command{Kind: tree.KindSync} // in the log, as the requests before it
	return h.rep.Propose(c.Append(nil), passed{(*Server)(h), func(_ zk.Code, zxid int64, err error) { done(zxid, err) }})
}

// Begin implements standby.Ensemble.
func (h *led) Begin(epoch int64) error {
	return (*Server)(h).migration.decide(&tree.Command{Kind: tree.KindStandby, Epoch: epoch + tree.EpochGap})
}

// Joins implements standby.Ensemble.
func (h *led) Joins() bool { return h.migration.standby.joins.Load() }

// Members implements standby.Ensemble.
func (h *led) Members(config string) error {
	if f := h.migration.following.follower.Load(); f != nil {
		return f.Committed(config)
	}
	return nil
}

// Promised implements standby.Ensemble.
func (h *led) Promised(number uint8) error {
	elected := false
	h.Read(func(t *tree.Tree, _ *standby.History) {
		f, _ := t.Following()
		elected = f.Elected
	})
	if !elected {
		return nil // it has been in the log for long
	}
	return h.rep.Propose((&tree.Command{Kind: tree.KindPromise, Via: number}).Append(nil), nil)
}

// Heard implements standby.Ensemble.
func (h *led) Heard(session int64) {
	b := &h.migration.standby
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.heard == nil {
		b.heard = make(map[int64]bool)
	}
	b.heard[session] = true
}

// Number implements standby.Ensemble.
func (h *led) Number() int64 { return h.numberOf(h.cfg.ID) }

// numberOf is the number under which one of our servers goes at ZooKeeper.
func (h *led) numberOf(server uint64) int64 {
	lines := h.migration.standby.theirs.Load()
	if lines == nil {
		return 0
	}
	return int64(follow.Number(server, *lines))
}

// Leader implements standby.Ensemble.
func (h *led) Leader() (int64, bool) {
	s := (*Server)(h)
	leader := member.ID(s.leader.Load())
	if leader == 0 || !s.IsServing() && !s.migration.following.silent.Load() || s.contact.silence(time.Duration(s.now()), 0) > s.patience(s.cfg.MinSessionTimeoutMs) {
		return 0, false
	}
	return h.numberOf(leader.Number()), true
}

// Go implements standby.Ensemble.
func (h *led) Go(f func()) { h.spawn(f) }

// Wait implements standby.Ensemble.
func (h *led) Wait(bell chan struct{}, d time.Duration) bool {
	receive(&h.runner, bell, d)
	return !h.isClosed()
}

// Notify implements standby.Ensemble.
func (h *led) Notify(bell chan struct{}) {
	select {
	case bell <- struct{}{}:
		if h.rt != nil {
			h.rt.Wake(bell)
		}
	default:
	}
}

// Now implements standby.Ensemble.
func (h *led) Now() time.Time { return h.clock() }
