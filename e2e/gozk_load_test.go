package e2e

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"

	"github.com/go-zookeeper/zk"
)

const (
	// goLoadSessions is how many sessions write.
	goLoadSessions = 8
	// goLoadTimeout is their session timeout, and goLoadConfig the line of zoo.cfg that allows it.
	goLoadTimeout = 30 * time.Second
	goLoadConfig  = "maxSessionTimeout=30000"
	// goLoadPause between a session's writes keeps the list of all znodes small enough for one reply.
	goLoadPause = 5 * time.Millisecond
	// goLoadStep is how many writes of each session advance waits for.
	goLoadStep = 20
)

// goLoad is a set of go-zookeeper sessions. Each owns an ephemeral node in /owners, and creates znodes in /writes until
// it expires or is stopped.
type goLoad struct {
	t        *testing.T
	sessions []*goLoadSession
	stopping atomic.Bool
	wg       sync.WaitGroup

	mu    sync.Mutex
	names []string // of acknowledged creates
}

type goLoadSession struct {
	conn    *zk.Conn
	id      int64
	writes  atomic.Int64
	expired atomic.Bool
}

// goConnect returns a client with a session. It is closed with the test.
func goConnect(t *testing.T, connect string, events zk.EventCallback) *zk.Conn {
	t.Helper()
	conn, _, err := zk.Connect(strings.Split(connect, ","), goLoadTimeout, zk.WithLogger(quiet{}), zk.WithEventCallback(events))
	noError(t, err)
	t.Cleanup(conn.Close)
	poll.NoError(t, "connect to "+connect, func() error {
		_, err := conn.Sync("/")
		return err
	})
	return conn
}

// goCreate creates a znode whose data is its path, and returns the zxid.
func goCreate(t *testing.T, conn *zk.Conn, path string, flags int32) int64 {
	t.Helper()
	_, err := conn.Create(path, []byte(path), flags, zk.WorldACL(zk.PermAll))
	noError(t, err)
	_, stat, err := conn.Get(path)
	noError(t, err)
	return stat.Czxid
}

func startGoLoad(t *testing.T, e *ensemble.Ensemble) *goLoad {
	t.Helper()
	l := &goLoad{t: t}
	t.Cleanup(l.stop) // after the connections are closed, which ends calls in flight
	for i := range goLoadSessions {
		s := &goLoadSession{}
		s.conn = goConnect(t, e.Connect(), func(event zk.Event) {
			if event.State == zk.StateExpired {
				s.expired.Store(true)
			}
		})
		s.id = s.conn.SessionID()
		if i == 0 {
			goCreate(t, s.conn, "/owners", 0)
			goCreate(t, s.conn, "/writes", 0)
		}
		goCreate(t, s.conn, fmt.Sprint("/owners/", i), zk.FlagEphemeral)
		l.sessions = append(l.sessions, s)
		l.wg.Go(func() { l.write(i, s) })
	}
	l.advance()
	return l
}

// write never repeats a name, so that no retry can cover up a lost write.
func (l *goLoad) write(i int, s *goLoadSession) {
	for n := 0; !l.stopping.Load() && !s.expired.Load() && l.t.Context().Err() == nil; n++ {
		name := fmt.Sprintf("%d-%d", i, n)
		_, err := s.conn.Create("/writes/"+name, nil, 0, zk.WorldACL(zk.PermAll))
		_, network := errors.AsType[net.Error](err)
		switch {
		case err == nil:
			l.mu.Lock()
			l.names = append(l.names, name)
			l.mu.Unlock()
			s.writes.Add(1)
		case !network && !slices.Contains([]error{zk.ErrConnectionClosed, zk.ErrNoServer, zk.ErrSessionExpired, zk.ErrClosing}, err):
			l.t.Errorf("create %s: %v", name, err)
			return
		}
		time.Sleep(goLoadPause)
	}
}

// advance waits until every session has had writes acknowledged that it sent after the call.
func (l *goLoad) advance() {
	l.t.Helper()
	var goals []int64
	for _, s := range l.sessions {
		goals = append(goals, s.writes.Load()+goLoadStep)
	}
	poll.NoError(l.t, "writes", func() error {
		for i, s := range l.sessions {
			if s.expired.Load() {
				l.t.Fatalf("session %#x has expired", s.id)
			}
			if s.writes.Load() < goals[i] {
				return fmt.Errorf("session %#x makes no progress at %s", s.id, s.conn.Server())
			}
		}
		return nil
	})
}

func (l *goLoad) stop() {
	l.stopping.Store(true)
	l.wg.Wait()
}

// acknowledged returns the names created so far.
func (l *goLoad) acknowledged() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.names)
}

// verifyKept ends the load, and checks that the servers have all its writes and sessions.
func (l *goLoad) verifyKept(servers []*ensemble.Server) {
	l.t.Helper()
	l.advance()
	l.stop()
	l.verify(servers, l.acknowledged(), len(l.sessions))
}

// verifyExpired waits until every client is told that its session has expired, and checks that the servers have the
// given writes and no ephemeral node.
func (l *goLoad) verifyExpired(servers []*ensemble.Server, writes []string) {
	l.t.Helper()
	poll.NoError(l.t, "session expiry", func() error {
		for _, s := range l.sessions {
			if !s.expired.Load() {
				return fmt.Errorf("session %#x is in %v", s.id, s.conn.State())
			}
		}
		return nil
	})
	l.stop()
	l.verify(servers, writes, 0)
}

func (l *goLoad) verify(servers []*ensemble.Server, writes []string, sessions int) {
	t := l.t
	t.Helper()
	for _, s := range servers {
		conn := goConnect(t, s.Addr(), nil)
		present, _, err := conn.Children("/writes")
		noError(t, err)
		slices.Sort(present)
		lost := slices.DeleteFunc(slices.Clone(writes), func(name string) bool {
			_, found := slices.BinarySearch(present, name)
			return found
		})
		if len(lost) > 0 {
			t.Fatalf("server %d lacks %d of %d acknowledged writes, first %s", s.ID, len(lost), len(writes), lost[0])
		}
		if owners, _, err := conn.Children("/owners"); err != nil || len(owners) != sessions {
			t.Fatalf("server %d has ephemeral nodes %v, want %d: %v", s.ID, owners, sessions, err)
		}
		conn.Close()
	}
	t.Logf("FIGURE %s: all %d acknowledged writes are on %d servers; %d of %d sessions remain", t.Name(), len(writes), len(servers), sessions, len(l.sessions))
}
