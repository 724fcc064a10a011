package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/sock"
)

// Handler is what a Transport delivers to. Its methods are called on the transport's goroutines, concurrently for
// different peers; for one peer, Deliver comes between PeerUp and PeerDown, from each of its two connections. They must not
// block for long: the connection waits meanwhile, and so does Close. They must not call Close.
type Handler interface {
	// Deliver takes a message, which is the handler's from then on. Whether it is for this raft id is the handler's to
	// decide.
	Deliver(m *Message)
	// PeerUp says that a connection from the peer is there: what it sends now arrives. raftID is 0 while the peer has
	// none.
	PeerUp(serverID uint16, raftID member.ID)
	// PeerDown says that the connection of the last PeerUp has ended, which for a process that died is at once. Every
	// PeerUp is followed by one, also when this transport closes, or by another PeerUp if the same process has replaced
	// its connection.
	PeerDown(serverID uint16, raftID member.ID)
	// Snapshot takes a whole snapshot file that arrives on its own connection; its bytes were checked, and r ends with
	// io.EOF only when all h.Size are there. It may take as long as it likes. nil says that the snapshot is stored
	// durably (or was not needed); an error's text goes to the sender.
	Snapshot(h SnapshotHeader, r io.Reader) error
}

// SnapshotHeader introduces a snapshot file.
type SnapshotHeader struct {
	From, To    member.ID
	Index, Term uint64      // of the last entry that the snapshot covers
	Size        int64       // bytes of the file
	Raft        *pb.Message // the MsgSnap to step when the file is stored, if the sender put it here; nil otherwise
}

// Caller is a server whose connection is refused.
type Caller struct {
	Server  uint16
	Cluster uint64
	// Member says that the caller's ensemble has a member with this server's id.
	Member bool
	// Lineage is the caller's Config.Lineage; "" if its hello is not extended.
	Lineage string
}

// Config is the settings of a Transport.
type Config struct {
	ServerID  uint16    // 1…65535
	RaftID    member.ID // 0 until SetIdentity
	ClusterID uint64    // 0, unknown, fits every cluster
	Service   Service
	Handler   Handler

	// Instance is this server's. Without an ID it gets a random one.
	Instance Instance
	// Listed are the addresses in this server's configuration, as opposed to those that its data remembers; nil: all
	// are.
	Listed map[uint16]string
	// IsObserver, if not nil, reports whether a server, which may be this one, is not meant to vote. It must not block.
	IsObserver func(server uint16) bool

	// Listen is the host:port to accept peers on; Listener, if not nil, is used in its place and is the Transport's to
	// close.
	Listen   string
	Listener net.Listener
	// Dial connects to a peer; nil means TCP, by name and by the IP address that is known of the peer (route.go).
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// LastIPs is what Transport.LastIPs returned before this start. It is only read.
	LastIPs map[uint16]netip.Addr
	// TLS protects all connections; nil: they are plain.
	TLS *TLS
	// Login authenticates all connections of this protocol; nil: none does.
	Login *Login
	// Strangers is offered each accepted connection that does not begin as a peer's, with the bytes that have come, which it reads
	// again. true: it has served the connection to its end. Nil: nobody wants them.
	Strangers func(conn net.Conn, first []byte) (taken bool)
	// StrangerTimeout, if not nil, says how long a connection may stay silent at first, where that exceeds HandshakeTimeout.
	StrangerTimeout func() time.Duration
	// Foreign, if not nil, is told of each connection from another cluster or service, and may make the refusal more specific.
	Foreign func(c Caller, refusal *RefusedError)
	// Lineage, if not nil, describes this server's data for each handshake, in a text without spaces. It must not block.
	Lineage func() string
	// Offered, if not nil, is told the Lineage in an answer, before Dialled is called. It must not block.
	Offered func(server uint16, lineage string)
	// Dialled, if not nil, is told how each attempt to connect to a peer has ended. It must not block.
	Dialled func(server uint16, err error)
	// Receiving, if not nil, is told now and then while a long message from a peer is arriving. It must not block.
	Receiving func(from member.ID)
	// Logger is told of connections, refusals and losses; nil means slog.Default().
	Logger *slog.Logger

	MaxPendingBytes  int           // waiting for one peer; 0 means 64 MiB
	MaxInbound       int           // accepted connections; 0 means 256
	MaxSnapshots     int           // snapshot streams arriving, to voters, and to observers; 0 means 2
	WriteTimeout     time.Duration // of a write of up to 1 MiB; 0 means 10 s
	HandshakeTimeout time.Duration // 0 means 5 s
	SnapshotIdle     time.Duration // of a snapshot stream without progress; 0 means 30 s
	SnapshotStore    time.Duration // for the receiver to make a snapshot durable; 0 means 5 min
}

func (c *Config) validate() error {
	switch {
	case c.ServerID == 0:
		return errors.New("peer: Config.ServerID is 0")
	case c.RaftID != 0 && c.RaftID.Server() != c.ServerID:
		return fmt.Errorf("peer: Config.RaftID %x does not belong to server %d", c.RaftID, c.ServerID)
	case c.Handler == nil:
		return errors.New("peer: Config.Handler is nil")
	}
	return nil
}

func (c *Config) setDefaults() {
	if c.Dial == nil {
		c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}
	}
	c.Instance.ID = cmp.Or(c.Instance.ID, rand.Uint64()|1)
	c.Logger = cmp.Or(c.Logger, slog.Default())
	c.MaxPendingBytes = cmp.Or(c.MaxPendingBytes, defaultMaxPendingBytes)
	c.MaxInbound = cmp.Or(c.MaxInbound, defaultMaxInbound)
	c.MaxSnapshots = cmp.Or(c.MaxSnapshots, defaultMaxSnapshots)
	c.WriteTimeout = cmp.Or(c.WriteTimeout, defaultWriteTimeout)
	c.HandshakeTimeout = cmp.Or(c.HandshakeTimeout, defaultHandshakeTimeout)
	c.SnapshotIdle = cmp.Or(c.SnapshotIdle, defaultSnapshotIdle)
	c.SnapshotStore = cmp.Or(c.SnapshotStore, defaultSnapshotStore)
}

// ErrClosed is returned by what a closed Transport cannot do any more.
var ErrClosed = errors.New("peer: transport is closed")

// Transport connects one server with its peers. All its methods may be called from any goroutine.
//
// Goroutines: one accepts; each accepted connection has one that reads, and one that writes receipts; each peer has one
// that dials and writes, while it is connected one that reads receipts and one that misses them, and all three again
// for its urgent connection; an observer has one per peer for reverse connections, and their other end one that keeps
// dialling; each SendSnapshot has one that waits for the verdict. Close waits for all of them.
type Transport struct {
	// Constant after New.
	cfg       Config
	log       *slog.Logger
	ctx       context.Context // ends with Close, under mu
	cancel    context.CancelFunc
	wg        sync.WaitGroup // every goroutine, and every SendSnapshot
	sending   chan struct{}  // a token for each snapshot being sent to a voter
	observing chan struct{}  // or to an observer, for which no voter must wait
	storing   chan struct{}  // or received
	created   time.Time
	resolves  bool // Config.Dial was nil

	// Atomic. Written under mu; the map is replaced, never changed.
	peers   atomic.Pointer[map[uint16]*outbound]
	own     atomic.Pointer[identity]
	reached atomic.Pointer[string] // the address at which a peer has connected last
	// members is the raft ids of the ensemble; nil before it is known.
	members atomic.Pointer[[]member.ID]

	instances instances

	mu       sync.Mutex
	listener net.Listener
	started  bool // acceptLoop runs
	accepted map[net.Conn]struct{}
	inbound  map[uint16]*inbound // the messages connection from each server
	refusals map[refusalKey]time.Time
}

// New makes a transport that listens. It accepts and dials from the first SetPeers on, so that no callback comes before
// the caller has put the Transport where its Handler finds it.
func New(cfg Config) (*Transport, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	resolves := cfg.Dial == nil
	cfg.setDefaults()
	listener := cfg.Listener
	if listener == nil {
		var err error
		if listener, err = net.Listen("tcp", cfg.Listen); err != nil {
			return nil, fmt.Errorf("peer: listen for peers: %w", err)
		}
	}
	t := &Transport{
		cfg:       cfg,
		log:       cfg.Logger,
		listener:  listener,
		created:   time.Now(),
		resolves:  resolves,
		sending:   make(chan struct{}, cfg.MaxSnapshots),
		observing: make(chan struct{}, cfg.MaxSnapshots),
		storing:   make(chan struct{}, cfg.MaxSnapshots),
		accepted:  map[net.Conn]struct{}{},
		inbound:   map[uint16]*inbound{},
		refusals:  map[refusalKey]time.Time{},
	}
	t.instances.byServer = map[uint16]*claimants{}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.peers.Store(&map[uint16]*outbound{})
	t.own.Store(&identity{raftID: cfg.RaftID, clusterID: cfg.ClusterID})
	return t, nil
}

// Relisten accepts peers on another address from now on, and no more on the one before. What is connected stays. On an
// error nothing has changed.
func (t *Transport) Relisten(addr string) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return fmt.Errorf("peer: listen for peers: %w", err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		l.Close()
		return ErrClosed
	}
	t.listener.Close()
	t.listener = l
	if t.started {
		t.wg.Go(func() { t.acceptLoop(l) })
	}
	return nil
}

// SetMembers says, by their raft ids, who belongs to the ensemble. While a member is connected, another server with the
// same server id is refused.
func (t *Transport) SetMembers(raftIDs []member.ID) { t.members.Store(&raftIDs) }

func (t *Transport) isMember(raftID member.ID) bool {
	members := t.members.Load()
	return members != nil && slices.Contains(*members, raftID)
}

func (t *Transport) isObserver(server uint16) bool {
	return t.cfg.IsObserver != nil && t.cfg.IsObserver(server)
}

// hasMemberOn reports whether some incarnation of a server is a member.
func (t *Transport) hasMemberOn(server uint16) bool {
	members := t.members.Load()
	return members != nil && slices.ContainsFunc(*members, func(id member.ID) bool { return id.Server() == server })
}

// SetPeers makes the peers, server id to host:port, the ones that are dialled: it adds, removes and re-addresses. The
// own server id is skipped. The first call starts the transport; its peers may be nil. It does not wait for
// connections, and what is queued for a peer that goes is dropped. A connection to one that moves stays while it lasts,
// for that may be how it hears of it; then both addresses are tried. Connections from servers that are not in the map
// are taken if they list this one: a server that wants to join is in nobody's.
func (t *Transport) SetPeers(peers map[uint16]string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		return
	}
	if !t.started {
		t.started = true
		l := t.listener
		t.wg.Go(func() { t.acceptLoop(l) })
	}
	old := *t.peers.Load()
	next := make(map[uint16]*outbound, len(peers))
	for server, addr := range peers {
		if server == t.cfg.ServerID || member.Nowhere(addr) {
			continue
		}
		if p := old[server]; p != nil {
			if p.address() != addr {
				p.move(addr)
			}
			next[server] = p
			continue
		}
		p := newOutbound(t, server, addr)
		next[server] = p
		t.wg.Go(p.run)
	}
	t.peers.Store(&next)
	if t.isObserver(t.cfg.ServerID) {
		for _, p := range next {
			p.reversing.Do(func() { t.wg.Go(p.keepReverse) })
		}
	}
	for server, p := range old {
		if next[server] != p {
			p.stop()
		}
	}
}

// SetIdentity changes what the transport says about itself, as after a join. If anything differs, its connections to
// the peers are made anew, so that they see PeerDown and PeerUp with the new raft id, and connections from another
// cluster end.
func (t *Transport) SetIdentity(raftID member.ID, clusterID uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	own := identity{raftID: raftID, clusterID: clusterID}
	if *t.own.Load() == own {
		return
	}
	t.own.Store(&own)
	for _, p := range *t.peers.Load() {
		p.renew()
	}
	for _, in := range t.inbound {
		if !own.fits(in.hello.identity) {
			in.conn.Close()
		}
	}
}

// Send queues a message for a peer, encoding it before it returns. false says that it was dropped: the server is no
// peer, is not connected, has MaxPendingBytes waiting already, or the message is longer than MaxMessageBytes. true is
// no promise that it arrives: what a connection holds when it breaks is lost.
func (t *Transport) Send(to uint16, m *Message) bool {
	p := (*t.peers.Load())[to]
	return p != nil && p.send(m)
}

// Knows says whether the peer is dialled at that address.
func (t *Transport) Knows(server uint16, addr string) bool {
	p := (*t.peers.Load())[server]
	return p != nil && p.address() == addr
}

// Reached is the address of this server at which a peer has connected last; "" if none has.
func (t *Transport) Reached() string {
	if addr := t.reached.Load(); addr != nil {
		return *addr
	}
	return ""
}

// Connected says whether messages for the peer can leave: the connection that this side dialled is there.
func (t *Transport) Connected(server uint16) bool {
	p := (*t.peers.Load())[server]
	return p != nil && p.connected()
}

// Close ends all connections and returns when no goroutine is left and no more callbacks come. It is idempotent.
func (t *Transport) Close() error {
	t.mu.Lock()
	t.cancel()
	t.listener.Close()
	for conn := range t.accepted {
		conn.Close()
	}
	for _, p := range *t.peers.Load() {
		p.stop()
	}
	t.mu.Unlock()
	t.wg.Wait()
	return nil
}

var keepAlive = net.KeepAliveConfig{Enable: true, Idle: keepAliveIdle, Interval: keepAliveInterval, Count: keepAliveCount}

// tune sets a new connection's options. It ends when the other side has taken nothing of what was sent for that long.
func tune(conn net.Conn, stalled time.Duration) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetNoDelay(true)              // is Go's default; said here because latency hangs on it
		_ = tcp.SetKeepAliveConfig(keepAlive) // a connection without these two works too, and only its end is found later
		_ = sock.GiveUpAfter(tcp, stalled)
	}
}
