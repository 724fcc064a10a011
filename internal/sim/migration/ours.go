package migration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"maps"
	"net"
	"slices"
	"syscall"
	"time"

	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// ours is the ensemble that follows. Its log never forgets.
type ours struct {
	w       *world
	z       *zooKeeper
	log     []entry
	servers []*server
	leader  *server // nil: none
	term    uint64
	waiting []func() // proposals that wait for a leader

	asked   map[string]bool // what its clients wanted to write
	acked   map[string]bool // of which they were told that it is done
	refused map[string]bool // and that it is not
	leadAt  int             // index of the KindLead; 0: none
}

type entry struct {
	data []byte
	from *server
	life int
	term uint64
	done func(*tree.Result, error)
}

// server is one of ours. What it has applied survives it, as it could be read from the log again.
type server struct {
	o       *ours
	id      uint64
	up      bool
	life    int
	lost    int // what it proposed in this life is lost from some point on
	tree    *tree.Tree
	applied int
	sentAt  int64
	busy    bool
	closed  bool
	f       *follow.Follower

	blindUntil int64  // it hears nothing of the others until then, and believes that it leads as it did before
	believes   uint64 // the term of that
	asks       map[uint64]func(*tree.Result, error)
	res        tree.Result
	cmd        tree.Command
}

func newOurs(w *world, z *zooKeeper) *ours {
	o := &ours{w: w, z: z, acked: map[string]bool{}, asked: map[string]bool{}, refused: map[string]bool{}}
	for i := range 3 {
		s := &server{o: o, id: uint64(i + 1), tree: tree.New(tree.Options{})}
		o.servers = append(o.servers, s)
		s.start()
	}
	return o
}

func (s *server) start() {
	s.up, s.closed = true, false
	s.life++
	s.asks = map[uint64]func(*tree.Result, error){}
	life := s.life
	s.f = follow.New(follow.Options{Number: s.id, Log: slog.New(listener{slog.DiscardHandler, s.o.w}),
		Servers: func() (member.Lines, error) { return s.o.z.lines(), nil },
		Dial:    func(addr string) (net.Conn, error) { return s.dial(addr) },
	}, &host{s, life})
	s.o.w.spawn(s.f.Run)
	s.o.w.spawn(s.f.Vote)
	s.catchUp()
	s.o.w.after(s.o.w.soon(100_000), s.o.elect)
}

// listener reads the log: no fault makes a state inexact.
type listener struct {
	slog.Handler
	w *world
}

// Enabled implements slog.Handler.
func (listener) Enabled(context.Context, slog.Level) bool { return true }

// Handle implements slog.Handler.
func (l listener) Handle(_ context.Context, r slog.Record) error {
	r.Attrs(func(a slog.Attr) bool {
		if err, ok := a.Value.Any().(error); ok && errors.Is(err, follow.ErrInexact) {
			l.w.fail("%v", err)
		}
		return true
	})
	return nil
}

func (s *server) isBlind() bool { return s.o.w.nowUs < s.blindUntil }

// depose cuts the leader off from the others. It does not know yet that it leads nobody.
func (o *ours) depose() {
	s := o.leader
	if s == nil {
		return
	}
	s.believes, s.blindUntil = o.term, o.w.nowUs+o.w.soon(50_000)
	o.w.say("our server %d is deposed, and believes that it leads for %d µs more", s.id, s.blindUntil-o.w.nowUs)
	o.leader = nil
	o.w.after(o.w.soon(50_000), o.elect)
}

// kill ends a server; what it had proposed may be lost from some point on.
func (s *server) kill() {
	if !s.up {
		return
	}
	s.o.w.say("our server %d is killed", s.id)
	s.up, s.blindUntil = false, 0
	if s.o.leader == s {
		s.o.leader = nil
		s.o.w.after(s.o.w.soon(50_000), s.o.elect)
	}
}

// elect finds a leader; it leads once it has applied what there is.
func (o *ours) elect() {
	if o.leader != nil {
		return
	}
	var alive []*server
	for _, s := range o.servers {
		if s.up && !s.isBlind() {
			alive = append(alive, s)
		}
	}
	if len(alive) < 2 {
		o.w.after(o.w.soon(50_000), o.elect)
		return
	}
	s := alive[o.w.IntN(len(alive))]
	o.term++
	term := o.term
	o.w.after(o.w.soon(10_000), func() {
		if o.leader != nil || !s.up || o.term != term {
			o.elect()
			return
		}
		s.applyAll(len(o.log))
		o.leader = s
		o.w.say("our server %d leads term %d", s.id, o.term)
		waiting := o.waiting
		o.waiting = nil
		for _, p := range waiting {
			p()
		}
		s.f.Wake()
	})
}

// propose puts a command on its way into the log, behind those that the server has sent before.
func (s *server) propose(data []byte, done func(*tree.Result, error)) {
	o, life := s.o, s.life
	data = append([]byte(nil), data...)
	s.sentAt = max(s.sentAt, o.w.nowUs+o.w.soon(500))
	var arrive func()
	arrive = func() {
		switch {
		case s.life != life || !s.up && (s.lost == life || o.w.IntN(2) == 0): // it died with it, and so does all behind it
			s.sentAt, s.lost = 0, life
		case s.isBlind():
			o.w.after(s.blindUntil-o.w.nowUs, arrive)
		case o.leader == nil:
			o.waiting = append(o.waiting, arrive)
		default:
			o.log = append(o.log, entry{data, s, life, o.term, done})
			for _, t := range o.servers {
				t.catchUp()
			}
		}
	}
	o.w.after(s.sentAt-o.w.nowUs, arrive)
}

// catchUp applies what is in the log, a little later.
func (s *server) catchUp() {
	if !s.up || s.busy {
		return
	}
	s.busy = true
	s.o.w.after(max(0, s.blindUntil-s.o.w.nowUs)+s.o.w.soon(800), func() {
		s.busy = false
		if s.up {
			s.applyAll(len(s.o.log))
		}
	})
}

func (s *server) applyAll(n int) {
	for ; s.applied < n && s.o.w.failed == ""; s.applied++ {
		e := &s.o.log[s.applied]
		if err := s.cmd.Decode(e.data); err != nil {
			s.o.w.fail("server %d can't read entry %d: %v", s.id, s.applied, err)
			return
		}
		env := tree.Env{Index: uint64(s.applied + 1), Term: e.term, TimeMs: int64(s.applied), Origin: e.from.id<<48 | uint64(e.life)}
		s.tree.Apply(env, &s.cmd, &s.res)
		leads, elects := s.res.Leads, s.res.Elects
		mine := e.from == s && e.life == s.life && e.done != nil
		switch {
		case s.res.Asked != 0 && mine:
			s.asks[s.res.Asked] = e.done
			if s.o.leader == s {
				s.f.Wake()
			}
		case mine:
			e.done(&s.res, nil)
		case s.res.Asked != 0 && s.o.leader == s:
			s.f.Wake()
		}
		s.answered()
		if f, ok := s.tree.Following(); ok && f.Wrong != 0 {
			s.o.w.fail("since transaction 0x%x server %d does not have ZooKeeper's tree", f.Wrong, s.id)
		}
		if s.cmd.Kind == tree.KindFollow && s.cmd.Stage != 0 && s.res.Code == zk.OK {
			s.o.compare(s)
			s.forget()
		}
		if elects {
			for s.tree.NextProposed(env, &s.cmd, &s.res) {
				s.answered()
			}
		}
		if leads {
			s.lead(env)
		}
	}
}

// forget tells clients that nobody knows whether what they have asked for was done.
func (s *server) forget() {
	for _, n := range slices.Sorted(maps.Keys(s.asks)) {
		s.asks[n](nil, replica.ErrOutcomeUnknown)
	}
	clear(s.asks)
}

// answered tells the client whose ask ZooKeeper has answered.
func (s *server) answered() {
	if done := s.asks[s.res.Answers]; s.res.Answers != 0 && done != nil {
		delete(s.asks, s.res.Answers)
		done(&s.res, nil)
	}
}

// lead carries out what ZooKeeper never got to.
func (s *server) lead(env tree.Env) {
	if s.o.leadAt == 0 {
		s.o.leadAt = s.applied
		s.o.w.say("our ensemble has the say")
	}
	for env.Origin = 0; s.tree.NextAsk(&env, &s.cmd, &s.res); env.Origin = 0 {
		s.answered()
	}
}

func (s *server) dial(addr string) (net.Conn, error) {
	for _, line := range s.o.z.lines() {
		if line.PeerAddr() == addr {
			return s.connect(line.ID)
		}
	}
	return nil, errors.New("nobody is there")
}

func (s *server) connect(id uint64) (net.Conn, error) {
	w := s.o.w
	bell := new(byte)
	w.park(bell, time.Duration(w.soon(300))*time.Microsecond)
	l := &line{w: w, delay: 100 + w.Int64N(1000)}
	if !s.o.z.accept(l, id) {
		return nil, syscall.ECONNREFUSED
	}
	return l, nil
}

// host is a server as package follow sees it, in one of its lives.
type host struct {
	s    *server
	life int
}

func (h *host) isOver() bool { return h.s.life != h.life || !h.s.up }

// Leads implements follow.Ensemble.
func (h *host) Leads() (uint64, bool) {
	if h.s.isBlind() {
		return h.s.believes, !h.isOver()
	}
	return h.s.o.term, !h.isOver() && h.s.o.leader == h.s
}

// Read implements follow.Ensemble.
func (h *host) Read(do func(*tree.Tree)) { do(h.s.tree) }

// Propose implements follow.Ensemble.
func (h *host) Propose(command []byte, done func(zk.Code, error)) error {
	if h.isOver() {
		return io.ErrClosedPipe
	}
	if done == nil {
		h.s.propose(command, nil)
		return nil
	}
	h.s.propose(command, func(r *tree.Result, err error) { done(r.Code, err) })
	return nil
}

// Heard implements follow.Ensemble.
func (h *host) Heard() iter.Seq2[int64, int32] { return func(func(int64, int32) bool) {} }

// Go implements follow.Ensemble.
func (h *host) Go(f func()) { h.s.o.w.spawn(f) }

// Wait implements follow.Ensemble.
func (h *host) Wait(b follow.Signal, d time.Duration) bool {
	if len(b) == 0 {
		h.s.o.w.park(b, d)
	}
	select {
	case <-b:
	default:
	}
	return !h.isOver()
}

// Notify implements follow.Ensemble.
func (h *host) Notify(b follow.Signal) {
	select {
	case b <- struct{}{}:
		h.s.o.w.wake(b)
	default:
	}
}

// Now implements follow.Ensemble.
func (h *host) Now() time.Time { return h.s.o.w.clock() }

var _ follow.Ensemble = (*host)(nil)

// client is one of our ensemble's, which has one request under way at a time.
type client struct {
	o      *ours
	id     int64
	at     *server
	life   int
	writes int
	pause  int64 // between them, µs; 0: short
}

// step goes on if nothing is under way.
func (c *client) step() {
	w := c.o.w
	defer w.after(w.soon(20_000), c.step)
	if c.at != nil && (!c.at.up || c.at.life != c.life) { // its server has died: it finds another one
		c.at = nil
	}
	if c.at != nil {
		return
	}
	s := c.o.servers[w.IntN(len(c.o.servers))]
	if !s.up || s.tree.LastZxid() == 0 && !s.tree.Follows() {
		return
	}
	c.at, c.life = s, s.life
	kind := tree.KindAttachSession
	if _, ok := s.tree.Session(c.id); !ok {
		kind = tree.KindCreateSession
	}
	cmd := tree.Command{Kind: kind, Session: c.id, Timeout: 10_000, Passwd: tree.ForeignPassword(c.id)}
	s.propose(cmd.Append(nil), c.mine(func(r *tree.Result) {
		if r.Code == zk.ErrRuntimeInconsistency || r.Code == zk.ErrSessionExpired {
			c.at = nil // it was made already, or is not there yet
			return
		}
		if r.Code != zk.OK {
			w.fail("client 0x%x gets its session refused: %v", c.id, r.Code)
			return
		}
		c.write()
	}))
}

// mine leaves out the answers that come when the client is elsewhere already.
func (c *client) mine(do func(*tree.Result)) func(*tree.Result, error) {
	at, life := c.at, c.life
	return func(r *tree.Result, err error) {
		switch {
		case c.at != at || c.life != life:
		case err != nil:
			c.at = nil
		default:
			do(r)
		}
	}
}

func (c *client) write() {
	c.writes++
	name := fmt.Sprintf("ours %x/%d", c.id, c.writes)
	c.o.asked[name] = true
	op := tree.Op{Code: zk.OpCreate, Path: "/n", Data: []byte(name), ACL: zk.OpenACL(), Mode: zk.ModePersistentSequential}
	cmd := tree.Command{Kind: tree.KindWrite, Session: c.id, Ops: []tree.Op{op}}
	c.at.propose(cmd.Append(nil), c.mine(func(r *tree.Result) {
		switch r.Code {
		case zk.OK:
			c.o.acked[name] = true
		case zk.ErrSessionMoved, zk.ErrSessionExpired:
			c.o.refused[name] = true
			c.at = nil
			return
		default:
			c.o.w.fail("client 0x%x gets %v for a write", c.id, r.Code)
		}
		c.o.w.after(c.o.w.soon(max(20_000, c.pause)), func() {
			if c.at != nil && c.at.up && c.at.life == c.life {
				c.write()
			}
		})
	}))
}
