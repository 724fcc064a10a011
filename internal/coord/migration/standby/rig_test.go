package standby

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/tree/treetest"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/zk"
)

const (
	number = 100 // this server's ID in ZooKeeper's configuration
	own    = 1   // session of a client of this server's; it was created by the first transaction

	oldLines   = "server.1=zk1:2888:3888\nserver.2=zk2:2888:3888\nserver.3=zk3:2888:3888\nserver.9=zk9:2888:3888\nserver.101=zk101:2888:3888\nserver.255=zk255:2888:3888\n"
	linesAfter = "server.1=zk1:2888:3888:observer\nserver.100=new1:2888:3888:participant\n"
)

// server is an Ensemble of one server: a tree, its history, and a log whose entries are carried out at once, or when
// the test says so. It runs in a synctest bubble, so that a test knows when all goroutines are idle.
type server struct {
	*Standby
	t      *testing.T
	log    bytes.Buffer // what the operator reads; slog guards it
	closed chan struct{}
	wg     sync.WaitGroup
	dialed chan dialed
	unsure atomic.Bool // that it is the source of truth

	mu sync.RWMutex
	// guarded by mu
	tree    *tree.Tree
	history History
	index   uint64
	held    bool
	entries []entry
	leader  int64 // 0: none
	begun   []int64
	heard   []int64

	promised []uint8
	joins    bool
	members  []string
}

type entry struct {
	c    tree.Command
	done func(zk.Code, int64, error)
}

// dialed is a connection that this server has made.
type dialed struct {
	addr string
	nc   net.Conn // the other end
}

// bubble runs a test whose time passes only while all goroutines are idle.
func bubble(test func(t *testing.T, s *server)) func(*testing.T) {
	return func(t *testing.T) { virtualtime.Test(t, func(t *testing.T) { test(t, start(t)) }) }
}

// start is a server that leads, and has taken over from a ZooKeeper. It has to be called in a bubble.
func start(t *testing.T) *server {
	t.Helper()
	commands, err := treetest.TakeOver(oldLines, 0)
	if err != nil {
		t.Fatal(err)
	}
	ours := tree.New(tree.Options{})
	for i := range commands {
		ours.Apply(tree.Env{}, &commands[i], new(tree.Result))
	}
	s := &server{t: t, closed: make(chan struct{}), dialed: make(chan dialed, 1), tree: ours, leader: number}
	dial := func(addr string) (net.Conn, error) {
		ours, theirs := pipe("10.0.0.100:50000", addr)
		s.dialed <- dialed{addr, theirs}
		return ours, nil
	}
	s.history.Begin(s.tree.LastZxid())
	s.Standby = New(Options{Access: Access{Dial: dial}, HandoverEpoch: func() int64 { return 3 }, Log: slog.New(slog.NewTextHandler(&s.log, nil))}, s)
	t.Cleanup(func() {
		close(s.closed)
		s.Close()
		s.wg.Wait()
	})
	s.propose(tree.Command{Kind: tree.KindCreateSession, Session: own, Timeout: 4000}, nil)
	return s
}

// connect is a ZooKeeper's end of a new connection to the server.
func (s *server) connect(from string) net.Conn {
	theirs, ours := pipe(from, "10.0.0.100:2888")
	s.Go(func() { s.Serve(ours) })
	return theirs
}

// propose adds an entry to the log.
func (s *server) propose(c tree.Command, done func(zk.Code, int64, error)) {
	s.mu.Lock()
	s.entries = append(s.entries, entry{c, done})
	held := s.held
	s.mu.Unlock()
	if !held {
		s.commit()
	}
}

// hold has the log wait for commit.
func (s *server) hold() {
	s.mu.Lock()
	s.held = true
	s.mu.Unlock()
}

// commit applies the log, as one batch.
func (s *server) commit() {
	s.mu.Lock()
	for _, e := range s.entries {
		s.index++
		env := tree.Env{Index: s.index, TimeMs: time.Now().UnixMilli(), Origin: 100 << 48}
		before := s.tree.LastZxid()
		var r tree.Result
		s.tree.Apply(env, &e.c, &r)
		s.tree.Txns(before, &env, &e.c, &r, func(x *tree.Txn) {
			s.history.Add(before, x)
			before = x.Zxid
		})
		s.history.Reach(s.tree.LastZxid())
		if e.done != nil {
			e.done(r.Code, s.tree.LastZxid(), nil)
		}
	}
	s.entries = nil
	s.mu.Unlock()
	s.Committed()
}

// write writes as a client of this ensemble, and waits until all learners have it.
func (s *server) write(data string) {
	s.t.Helper()
	s.propose(tree.Command{Kind: tree.KindWrite, Session: own, Ops: []tree.Op{{Code: zk.OpSetData, Path: "/", Data: []byte(data), Version: -1}}}, nil)
	synctest.Wait()
}

// lead makes another server lead, or none.
func (s *server) lead(number int64) {
	s.mu.Lock()
	s.leader = number
	s.mu.Unlock()
	s.LeaderChanged()
	synctest.Wait()
}

// wantLog checks that the log contains part.
func (s *server) wantLog(part string) {
	s.t.Helper()
	synctest.Wait()
	if !strings.Contains(s.log.String(), part) {
		s.t.Errorf("nobody is told %q:\n%s", part, s.log.String())
	}
}

func (s *server) Read(do func(*tree.Tree, *History)) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	do(s.tree, &s.history)
}

func (s *server) View() (*tree.View, func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.tree.View()
	return v, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		v.Close()
	}
}

func (s *server) Submit(r *Request, done func(zk.Code, int64, error)) error {
	c := tree.Command{Session: r.Session, Passwd: tree.ForeignPassword(r.Session)}
	switch d := wire.NewDecoder(r.Body); r.Op {
	case 0:
		c.Kind, c.Timeout = tree.KindAttachSession, r.Timeout
	case zk.OpSync:
		s.propose(tree.Command{Kind: tree.KindSync}, done)
		return nil
	case zk.OpCreateSession:
		c.Kind, c.Timeout = tree.KindCreateSession, d.Int32()
	case zk.OpSetData:
		c.Kind, c.Auth = tree.KindWrite, r.Auth
		c.Ops = []tree.Op{{Code: r.Op, Path: d.String(), Data: d.Buffer(), Version: d.Int32()}}
	default:
		return errors.New("the test knows no such request")
	}
	s.propose(tree.Command{Kind: tree.KindThrough, Via: r.Via, Cxid: r.Cxid, Data: c.Append(nil)}, done)
	return nil
}

func (s *server) Begin(epoch int64) error {
	s.mu.Lock()
	s.begun = append(s.begun, epoch)
	s.mu.Unlock()
	s.propose(tree.Command{Kind: tree.KindStandby, Epoch: epoch + tree.EpochGap}, nil)
	return nil
}

func (s *server) Joins() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.joins
}

func (s *server) Members(config string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.members = append(s.members, config)
	return nil
}

func (s *server) Lines() string { return linesAfter }

func (s *server) Fences() bool { return !s.unsure.Load() }

func (s *server) Config() string { return "" }

func (s *server) Promised(number uint8) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.promised = append(s.promised, number)
	return nil
}

func (s *server) Heard(session int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.heard = append(s.heard, session)
}

func (s *server) Number() int64 { return number }

func (s *server) Leader() (int64, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.leader, s.leader != 0
}

func (s *server) Go(f func()) { s.wg.Go(f) }

func (s *server) Wait(signal chan struct{}, d time.Duration) bool {
	select {
	case <-signal:
	case <-time.After(d):
	case <-s.closed:
		return false
	}
	return true
}

func (s *server) Notify(signal chan struct{}) {
	select {
	case signal <- struct{}{}:
	default:
	}
}

func (s *server) Now() time.Time { return time.Now() }

// pipe is a connection between two addresses. In all that is looked at here it is like one of TCP.
func pipe(from, to string) (a, b net.Conn) {
	x, y := net.Pipe()
	return &end{x, addr(from), addr(to)}, &end{y, addr(to), addr(from)}
}

type end struct {
	net.Conn
	local, remote addr
}

type addr string

func (a addr) Network() string { return "tcp" }
func (a addr) String() string  { return string(a) }

func (e *end) LocalAddr() net.Addr  { return e.local }
func (e *end) RemoteAddr() net.Addr { return e.remote }

// Read returns the same error as TCP after this side has closed the connection.
func (e *end) Read(b []byte) (int, error) {
	n, err := e.Conn.Read(b)
	if errors.Is(err, io.ErrClosedPipe) {
		err = &net.OpError{Op: "read", Net: "tcp", Err: net.ErrClosed}
	}
	return n, err
}
