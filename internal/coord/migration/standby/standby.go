package standby

import (
	"bufio"
	"cmp"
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

	"gopherwood/internal/coord/migration/quorumauth"
	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// Ensemble is the server that a Standby is part of.
type Ensemble interface {
	// Read calls do with the state and the history, which don't change meanwhile. do must not block.
	Read(do func(*tree.Tree, *History))
	// View returns the current state, which is valid until done is called.
	View() (v *tree.View, done func())
	// Submit proposes a client's request, and blocks under back-pressure. done gets the last zxid once the request is
	// applied; it must not block. A sync is applied after every write that was acknowledged before, and after every
	// submitted request: a ZooKeeper that gets the response to a sync before that to an earlier request hangs.
	Submit(r *Request, done func(code zk.Code, zxid int64, err error)) error
	// Begin ensures that the next transaction has at least the given epoch.
	Begin(epoch int64) error
	// Joins reports whether the servers here are about to become ZooKeeper's voters. Members takes the configuration
	// that a ZooKeeper server reports.
	Joins() bool
	Members(config string) error
	// Config returns the member list for learners; "" if theirs is valid.
	Config() string
	// Lines returns the configuration in which the old servers observe this ensemble; "" if it has no port for them.
	Lines() string
	// Fences reports whether it is certain that this ensemble is the source of truth, or about to be.
	Fences() bool
	// Promised records that a ZooKeeper has accepted this ensemble's epoch, and will follow no older one.
	Promised(number uint8) error
	// Heard notes that a session's client is alive.
	Heard(session int64)
	// Number returns this server's ID in ZooKeeper's configuration, and Leader the leader's; known is false if there is
	// no leader, or this server has lost contact with it.
	Number() int64
	Leader() (number int64, known bool)
	// Go runs f on a goroutine of its own.
	Go(f func())
	// Wait blocks until Notify is called for signal, or d has passed. It returns false if the server is closed.
	Wait(signal chan struct{}, d time.Duration) bool
	// Notify ends the current or the next Wait for signal, which must have a capacity of one.
	Notify(signal chan struct{})
	// Now returns the current time.
	Now() time.Time
}

// Request is a client request that a learner has forwarded.
type Request struct {
	Via     uint8 // the learner's server ID
	Session int64
	Cxid    int32
	Op      zk.OpCode
	Body    []byte
	Auth    []zk.ID // identities that the learner has authenticated
	Timeout int32   // of an attach, which moves the session to that learner and has no Op
}

// Access configures how this server and ZooKeeper's connect to and authenticate each other.
type Access struct {
	// Dial connects to a ZooKeeper's election port.
	Dial func(addr string) (net.Conn, error)
	// Lookup resolves an old server's name; nil: old servers may come from any address.
	Lookup func(ctx context.Context, host string) ([]string, error)
	// Authenticates is set if old servers authenticate, so that their address does not matter.
	Authenticates bool
	// InitLimit and SyncLimit are ZooKeeper's settings, as durations.
	InitLimit, SyncLimit time.Duration
	// Login authenticates to an old server, after the greeting; nil: not required.
	Login func(net.Conn) error
	// Users authenticates a ZooKeeper that connects; nil: none can log in.
	Users sasl.Mechanism
	// RequireLogin is set if it must authenticate.
	RequireLogin bool
	// Closed, if not nil, is the reason for refusing all old servers.
	Closed error
}

// Options configures a Standby.
type Options struct {
	Access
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
	voters map[chan struct{}]bool // election connections, to notify when the leader changes
	closed bool
	votes  zab.VoteTracker // while this ensemble joins

	elections map[uint64]int        // connections with each old server's election port
	hungUp    map[uint64]time.Time  // when a connection to it last ended without a vote
	callbacks map[int64][]*callback // callbacks requested from old servers
	refused   map[uint8]refusal
	departed  map[uint8]Follower  // as they were when their last link ended
	returning map[uint8]time.Time // since when
}

// New returns the Standby of a server.
func New(o Options, e Ensemble) *Standby {
	o.Log = cmp.Or(o.Log, slog.Default())
	return &Standby{
		o: o, e: e, conns: map[net.Conn]bool{}, links: map[uint8]*link{}, voters: map[chan struct{}]bool{},
		elections: map[uint64]int{}, callbacks: map[int64][]*callback{}, refused: map[uint8]refusal{}, returning: map[uint8]time.Time{},
		departed: map[uint8]Follower{}, hungUp: map[uint64]time.Time{},
	}
}

// Follower is the status of one learner.
type Follower struct {
	Number  uint8
	Addr    string
	Since   time.Time
	HeardAt time.Time
	Zxid    int64 // the last zxid that it has confirmed
	Follows bool  // it is up to date, and serves clients
	Whole   bool  // it was synced by SNAP, not by DIFF
}

// Followers returns the learners that are connected to this server.
func (s *Standby) Followers() (all []Follower) {
	s.mu.Lock()
	links := slices.Collect(maps.Values(s.links))
	s.mu.Unlock()
	for _, l := range links {
		l.mu.Lock()
		all = append(all, l.status)
		l.mu.Unlock()
	}
	slices.SortFunc(all, func(a, b Follower) int { return int(a.Number) - int(b.Number) })
	return all
}

// Departed returns the learners that were connected to this server, as they were when their last link ended.
func (s *Standby) Departed() (all []Follower) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, number := range slices.Sorted(maps.Keys(s.departed)) {
		all = append(all, s.departed[number])
	}
	return all
}

// Rejoin disconnects all learners, so that they rejoin and get the new member list.
func (s *Standby) Rejoin() {
	s.mu.Lock()
	links := slices.Collect(maps.Values(s.links))
	s.mu.Unlock()
	for _, l := range links { // in any order
		l.fail(errMembers)
	}
}

// Committed signals that there are new transactions. It does not block.
func (s *Standby) Committed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.links { // in any order
		s.e.Notify(l.signal)
	}
}

// Close closes all connections, and refuses new ones.
func (s *Standby) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.End()
}

// End closes all connections, when the old servers may no longer follow.
func (s *Standby) End() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for nc := range s.conns { // in any order
		_ = nc.Close() // its goroutine logs why it ended
	}
}

// errUnknownProtocol refuses a peer that speaks another protocol.
var errUnknownProtocol = errors.New("it is not ZooKeeper 3.5 or later")

// Serve serves a connection until it ends.
func (s *Standby) Serve(nc net.Conn) {
	err := net.ErrClosed
	if s.track(nc) {
		err = s.serve(nc)
	}
	s.untrack(nc)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) {
		s.o.Log.Info("a ZooKeeper standby disconnected", "from", nc.RemoteAddr(), "error", err)
	}
}

// Is reports whether a connection whose first 4 bytes are first is an election or quorum connection of a ZooKeeper.
func Is(first []byte) bool {
	kind := zab.Kind(binary.BigEndian.Uint32(first))
	return quorumauth.Starts(first) || kind == greeting || kind == zab.KindObserverInfo || kind == zab.KindFollowerInfo
}

// greeting is what a connection to an election port begins with.
const greeting zab.Kind = -1

// track registers a connection. It returns false if there are too many, or the server is closed.
func (s *Standby) track(nc net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.conns) >= maxConns {
		return false
	}
	s.conns[nc] = true
	return true
}

// untrack unregisters and closes a connection.
func (s *Standby) untrack(nc net.Conn) {
	s.mu.Lock()
	delete(s.conns, nc)
	s.mu.Unlock()
	_ = nc.Close() // its goroutine reports the error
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
		return errNoStandby
	case !Is(first):
		return fmt.Errorf("%w: %x", errUnknownProtocol, first)
	case zab.Kind(binary.BigEndian.Uint32(first)) == greeting:
		return s.elect(nc, r.Reader)
	case !s.mayFollow():
		return errNoStandby
	}
	if err := s.authenticate(nc, r.Reader); err != nil {
		return err
	}
	return s.lead(nc, r)
}

// authenticate authenticates a connecting ZooKeeper, if it offers to or is required to.
func (s *Standby) authenticate(nc net.Conn, r *bufio.Reader) error {
	if s.o.Closed != nil {
		return s.o.Closed
	}
	first, err := r.Peek(4)
	switch begins := err == nil && quorumauth.Starts(first); {
	case begins && s.o.Users == nil:
		return errLogin
	case !begins && s.o.RequireLogin:
		return errNoLogin
	case !begins:
		return nil // the next read returns the error
	}
	if err := nc.SetWriteDeadline(s.e.Now().Add(s.o.InitTimeout())); err != nil {
		return err
	}
	return quorumauth.Check(nc, r, s.o.Users)
}

// errNoLogin refuses a ZooKeeper that must authenticate, and does not.
var errNoLogin = errors.New("it must authenticate, because this server's JAAS file has the section QuorumServer: set quorum.auth.enableSasl and quorum.auth.learnerRequireSasl there, or remove that section here")

// errLogin refuses a ZooKeeper that tries to authenticate when no users are configured.
var errLogin = errors.New("it attempts SASL authentication (quorum.auth.enableSasl), but this server has no quorum users: configure a JAAS file with the section QuorumServer")

// errNoStandby means that no ZooKeeper may follow.
var errNoStandby = errors.New("this ensemble accepts no ZooKeeper standby: it was not migrated from ZooKeeper, or migrate finish or a rollback has detached the standby")

func (s *Standby) mayFollow() (may bool) {
	s.e.Read(func(t *tree.Tree, _ *History) {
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
