package standby

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/migration/quorumauth"
	"gopherwood/internal/migration/zab"
	"gopherwood/internal/sasl"
	"gopherwood/internal/state/tree"
	"gopherwood/zk"
)

// Ensemble is the server that a Standby is part of.
type Ensemble interface {
	// Look calls do with the state and the last transactions, which don't change meanwhile. do may not wait for anything.
	Look(do func(*tree.Tree, *History))
	// View is the state at this moment, until done is called.
	View() (v *tree.View, done func())
	// Pass has a client's request carried out, and waits while there is no room for it. done gets the last transaction then; it
	// may not wait for anything.
	Pass(r *Request, done func(code zk.Code, zxid int64, err error)) error
	// Barrier calls done once everything is here that was acknowledged to anybody before, and behind all that was passed: a
	// ZooKeeper that gets the answer to a sync before that to an earlier request waits for ever.
	Barrier(done func(zxid int64, err error)) error
	// Begin sees to it that the next transaction has at least an epoch.
	Begin(epoch int64) error
	// Joins says whether the servers here are about to be ZooKeeper's voters. Members notes what somebody there says who they are.
	Joins() bool
	Members(config string) error
	// Config is the list of members for ZooKeepers that follow; "": they have a good one.
	Config() string
	// Lines is the configuration in which the old servers observe this ensemble; "": it has no port for them.
	Lines() string
	// Fences says whether it is certain that this ensemble is the source of truth, or about to be.
	Fences() bool
	// Promised notes that a ZooKeeper has accepted this ensemble's epoch, and follows no older one any more.
	Promised(number uint8) error
	// Heard notes that a session's client is alive.
	Heard(session int64)
	// Number is this server's among ZooKeeper's, and Leader that of the one that leads; false: none does, or this server is out
	// of touch with it.
	Number() int64
	Leader() (number int64, known bool)
	// Go runs f on a goroutine of its own.
	Go(f func())
	// Wait waits until Ring is called for the bell, or until d is over. false: the server is closed.
	Wait(bell chan struct{}, d time.Duration) bool
	// Ring ends a Wait for the bell, this one or the next. Bells have room for one.
	Ring(bell chan struct{})
	// Now is the time.
	Now() time.Time
}

// Request is what a client wants that is with a ZooKeeper.
type Request struct {
	Via     uint8 // that ZooKeeper's number
	Session int64
	Cxid    int32
	Op      zk.OpCode
	Body    []byte
	Auth    []zk.ID // that the ZooKeeper has checked
	Timeout int32   // of an attach: the session comes to that ZooKeeper, and there is no Op
}

// Door is how ZooKeeper's servers let each other in.
type Door struct {
	// Dial connects to a ZooKeeper's election port.
	Dial func(addr string) (net.Conn, error)
	// Lookup resolves an old server's name; nil: old servers may come from any address.
	Lookup func(ctx context.Context, host string) ([]string, error)
	// Authenticates says that old servers prove who they are, so that their address does not matter.
	Authenticates bool
	// InitLimit and SyncLimit are ZooKeeper's settings, as times.
	InitLimit, SyncLimit time.Duration
	// Prove logs in there, behind the greeting; nil: nobody asks for it.
	Prove func(net.Conn) error
	// Users is how a ZooKeeper that connects logs in here; nil: none can.
	Users sasl.Mechanism
	// Asks says that it has to.
	Asks bool
	// Closed is why none is let in; nil: they are.
	Closed error
}

// Options are a Standby's.
type Options struct {
	Door
	// HandoverEpoch is that of the ZooKeeper leader that this server has seen hand over; 0 if it has seen none. It may be nil.
	HandoverEpoch func() int64
	Log           *slog.Logger
}

// Standby is one server's part in leading ZooKeepers.
type Standby struct {
	o Options
	e Ensemble

	mu sync.Mutex
	// guarded by mu
	conns  map[net.Conn]bool
	links  map[uint8]*link
	voters map[chan struct{}]bool // who is told of another leader
	closed bool
	polls  zab.Polls // while this ensemble joins

	elections map[uint64]int       // connections with each old server's election port
	hungUp    map[uint64]time.Time // when a call to it last ended without a vote
	awaited   map[int64][]*awaited // calls that old servers were asked for
	refused   map[uint8]refusal
	departed  map[uint8]Follower  // as they were when their last link ended
	returning map[uint8]time.Time // since when
}

// New is the Standby of a server.
func New(o Options, e Ensemble) *Standby {
	if o.Log == nil {
		o.Log = slog.Default()
	}
	return &Standby{
		o: o, e: e, conns: map[net.Conn]bool{}, links: map[uint8]*link{}, voters: map[chan struct{}]bool{},
		elections: map[uint64]int{}, awaited: map[int64][]*awaited{}, refused: map[uint8]refusal{}, returning: map[uint8]time.Time{},
		departed: map[uint8]Follower{}, hungUp: map[uint64]time.Time{},
	}
}

// Follower is how it goes with a ZooKeeper that follows.
type Follower struct {
	Number  uint8
	Addr    string
	Since   time.Time
	HeardAt time.Time
	Zxid    int64 // of the last transaction that it has said that it has
	Follows bool  // it has everything, and serves clients
	Whole   bool  // it got the whole state when it came, and not only what it had lacked
}

// Followers are the ZooKeepers that are linked to this server.
func (s *Standby) Followers() (all []Follower) {
	s.mu.Lock()
	links := make([]*link, 0, len(s.links))
	for _, l := range s.links {
		links = append(links, l)
	}
	s.mu.Unlock()
	for _, l := range links {
		l.mu.Lock()
		all = append(all, l.account)
		l.mu.Unlock()
	}
	slices.SortFunc(all, func(a, b Follower) int { return int(a.Number) - int(b.Number) })
	return all
}

// Departed are the ZooKeepers that were linked to this server, as they were when their last link ended.
func (s *Standby) Departed() (all []Follower) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, number := range slices.Sorted(maps.Keys(s.departed)) {
		all = append(all, s.departed[number])
	}
	return all
}

// Rejoin has all that follow join again: their list of members has changed.
func (s *Standby) Rejoin() {
	s.mu.Lock()
	links := slices.Collect(maps.Values(s.links))
	s.mu.Unlock()
	for _, l := range links { // in any order
		l.fail(errMembers)
	}
}

// Committed says that there are new transactions. It does not wait.
func (s *Standby) Committed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.links { // in any order
		s.e.Ring(l.bell)
	}
}

// Close ends all connections, and takes no new ones.
func (s *Standby) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.End()
}

// End ends all connections: nobody may follow any more.
func (s *Standby) End() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for nc := range s.conns { // in any order
		_ = nc.Close() // whoever serves it says why it ended
	}
}

// errStranger is for whoever speaks something else.
var errStranger = errors.New("it is not ZooKeeper 3.5 or later")

// Serve serves a connection until it ends.
func (s *Standby) Serve(nc net.Conn) {
	err := net.ErrClosed
	if s.enter(nc) {
		err = s.serve(nc)
	}
	s.leave(nc)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) {
		s.o.Log.Info("a ZooKeeper standby disconnected", "from", nc.RemoteAddr(), "error", err)
	}
}

// Is says whether a connection that begins with first, of 4 bytes, is that of a ZooKeeper which looks for its leader, or has
// found it.
func Is(first []byte) bool {
	kind := zab.Kind(binary.BigEndian.Uint32(first))
	return quorumauth.Starts(first) || kind == greeting || kind == zab.KindObserverInfo || kind == zab.KindFollowerInfo
}

// greeting is what a connection to an election port begins with.
const greeting zab.Kind = -1

// enter notes a connection; false: there are too many, or the server is closed.
func (s *Standby) enter(nc net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.conns) >= maxConns {
		return false
	}
	s.conns[nc] = true
	return true
}

// leave closes a connection.
func (s *Standby) leave(nc net.Conn) {
	s.mu.Lock()
	delete(s.conns, nc)
	s.mu.Unlock()
	_ = nc.Close() // whoever served it has said what was wrong
}

func (s *Standby) serve(nc net.Conn) error {
	if err := nc.SetReadDeadline(s.e.Now().Add(s.o.InitTimeout())); err != nil {
		return err
	}
	r := zab.NewReader(nc)
	first, err := r.Peek(4)
	if err != nil {
		return err
	}
	switch {
	case !s.mayFollow() && !s.e.Joins():
		return errNone
	case !Is(first):
		return fmt.Errorf("%w: %x", errStranger, first)
	case zab.Kind(binary.BigEndian.Uint32(first)) == greeting:
		return s.elect(nc, r.Reader)
	case !s.mayFollow():
		return errNone
	}
	if err := s.check(nc, r.Reader); err != nil {
		return err
	}
	return s.lead(nc, r)
}

// check has a ZooKeeper that has connected log in, if it wants to or has to.
func (s *Standby) check(nc net.Conn, r *bufio.Reader) error {
	if s.o.Closed != nil {
		return s.o.Closed
	}
	first, err := r.Peek(4)
	switch begins := err == nil && quorumauth.Starts(first); {
	case begins && s.o.Users == nil:
		return errLogin
	case !begins && s.o.Asks:
		return errNoLogin
	case !begins:
		return nil // whoever reads on sees the error
	}
	if err := nc.SetWriteDeadline(s.e.Now().Add(s.o.InitTimeout())); err != nil {
		return err
	}
	return quorumauth.Check(nc, r, s.o.Users)
}

// errNoLogin is for a ZooKeeper that has to log in, and does not.
var errNoLogin = errors.New("it must authenticate, because this server's JAAS file has the section QuorumServer: set quorum.auth.enableSasl and quorum.auth.learnerRequireSasl there, or remove that section here")

// errLogin is for a ZooKeeper that logs in where nobody can.
var errLogin = errors.New("it attempts SASL authentication (quorum.auth.enableSasl), but this server has no quorum users: configure a JAAS file with the section QuorumServer")

// errNone is that nobody may follow.
var errNone = errors.New("this ensemble accepts no ZooKeeper standby: it was not migrated from ZooKeeper, or migrate finish or a rollback has detached the standby")

func (s *Standby) mayFollow() (may bool) {
	s.e.Look(func(t *tree.Tree, _ *History) {
		_, may = t.Standby()
		may = may && !isRolledBack(t)
	})
	return may
}

// isRolledBack reports whether the ensemble follows a ZooKeeper that was restarted to take over. An old server that is
// still configured as a standby would get none of that ZooKeeper's transactions here.
func isRolledBack(t *tree.Tree) bool {
	f, follows := t.Following()
	return follows && !f.Elected && f.Handed == 0
}
