package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"gopherwood/internal/platform/test/poll"
)

// newcomer starts one more server, which knows the others and itself; they do not know it.
func newcomer(t *testing.T, servers []*server, id uint16) *server {
	t.Helper()
	peers := maps.Clone(servers[0].peers)
	peers[id] = freeAddr(t)
	return &server{t: t, id: id, dir: filepath.Join(t.TempDir(), fmt.Sprint(id)), peers: peers}
}

// reconfigure asks all until the leader has done it.
func reconfigure(t *testing.T, servers []*server, target []Member) {
	t.Helper()
	ctx := within(t)
	poll.NoError(t, "the leader makes the change", func() error {
		var refusals error
		for _, s := range servers {
			err := s.r.Reconfigure(ctx, target)
			var absent *NotSyncedError
			switch {
			case err == nil:
				return nil
			case errors.Is(err, ErrNotLeader), errors.Is(err, ErrReconfigInProgress), errors.As(err, &absent):
				refusals = errors.Join(refusals, err)
			default:
				t.Fatal(err)
			}
		}
		return refusals
	})
}

func voting(ids ...uint16) []Member {
	var members []Member
	for _, id := range ids {
		members = append(members, Member{ServerID: id})
	}
	return members
}

// waitRole waits until a server has a role.
func (s *server) waitRole(role string) {
	s.t.Helper()
	poll.NoError(s.t, fmt.Sprintf("server %d is a %s", s.id, role), func() error {
		got := s.r.Status().Role
		return poll.Expect(got == role, "it is a %s", got)
	})
}

func TestEnsembleGrowsAndShrinks(t *testing.T) {
	t.Parallel()
	servers := ensemble(t, 3)
	servers[0].add(1)
	for id := uint16(4); id <= 5; id++ { // the fifth knows the fourth only if it is told by the others
		s := newcomer(t, servers[:3], id)
		s.start()
		servers = append(servers, s)
		s.add(10) // as a guest
	}
	reconfigure(t, servers, voting(1, 2, 3, 4, 5))
	for _, s := range servers {
		s.add(100)
		if r := s.r.Status().Role; r == "learner" {
			t.Errorf("server %d is a %s", s.id, r)
		}
	}
	for _, s := range servers {
		s.wantSum(521, 8)
	}
	first := servers[0] // whose own list has three servers
	first.r.Close()
	first.start()
	first.wantSum(521, 8)

	leaving := leaderOf(t, servers...)
	stay := slices.DeleteFunc(slices.Clone(servers), func(s *server) bool { return s == leaving })
	var ids []uint16
	for _, s := range stay {
		ids = append(ids, s.id)
	}
	reconfigure(t, servers, voting(ids...))
	for _, s := range stay {
		s.add(1000)
	}
	leaving.waitRole("learner") // it has found out, and follows as a guest
	leaving.wantSum(4521, 12)
}

// One server is the first of an ensemble that grows: whether its own list names the others later or not.
func TestGrowsFromOne(t *testing.T) {
	first := ensemble(t, 1)[0]
	first.add(1)
	first.r.Close() // it was started alone, and now others may join
	first.peers, first.joinable = map[uint16]string{1: freeAddr(t)}, true
	first.start()
	first.add(10)

	second := newcomer(t, []*server{first}, 2)
	first.r.Close()
	alone := first.peers
	first.peers = second.peers // it expects the second, which has not started
	first.start()
	first.add(100)
	second.start()
	second.add(1000)
	reconfigure(t, []*server{first}, voting(1, 2))
	first.wantSum(1111, 4)

	first.peers = alone
	for _, s := range []*server{first, second} {
		s.r.Close()
	}
	first.start()
	second.start()
	first.add(10000)
	second.wantSum(11111, 5)
}

func TestObserverFollows(t *testing.T) {
	servers := ensemble(t, 3)
	o := newcomer(t, servers, 4)
	o.observers = []uint16{4}
	o.start()
	o.add(7)
	servers[0].wantSum(7, 1)
	o.wantSum(7, 1)
	if s := o.r.Status(); s.Role != "learner" || !slices.ContainsFunc(s.Members, func(m MemberStatus) bool { return m.ServerID == 4 && m.Observer }) {
		t.Errorf("role %s, members %+v", s.Role, s.Members)
	}
}

func TestObserverBehindAFirewallVotesOnlyOnceItIsReachable(t *testing.T) {
	var open atomic.Bool
	peers := map[uint16]string{1: freeAddr(t), 2: freeAddr(t)}
	voter := &server{t: t, id: 1, dir: t.TempDir(), peers: peers, observers: []uint16{2}}
	observer := &server{t: t, id: 2, dir: t.TempDir(), peers: peers, observers: []uint16{2}}
	voter.dial = func(ctx context.Context, addr string) (net.Conn, error) {
		if !open.Load() {
			return nil, syscall.ECONNREFUSED
		}
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	voter.start()
	observer.start()
	observer.add(7)
	refusal := make(chan error, 1)
	voter.r.BeginReconfigure(voting(1, 2), func(err error) { refusal <- err })
	err := <-refusal
	absent, ok := errors.AsType[*NotSyncedError](err)
	if !ok || !slices.Equal(absent.Servers, []uint16{2}) || !strings.Contains(err.Error(), "server 2 cannot vote") {
		t.Fatalf("the promotion ends with %v", err)
	}
	open.Store(true)
	poll.NoError(t, "it is promoted", func() error { return voter.r.Reconfigure(within(t), voting(1, 2)) })
	observer.waitRole("follower")
}

// An observer that is removed goes on as a guest, whatever its own configuration says.
func TestRemovedObserverIsAGuest(t *testing.T) {
	servers := ensemble(t, 3)
	o := newcomer(t, servers, 4)
	o.observers = []uint16{4}
	o.start()
	waitFollows := func(observer bool) {
		t.Helper()
		wanted := func(m MemberStatus) bool { return m.ServerID == 4 && m.Observer == observer }
		poll.NoError(t, fmt.Sprint("server 4 is listed with observer=", observer), func() error {
			members := servers[0].r.Status().Members
			return poll.Expect(slices.ContainsFunc(members, wanted), "%+v", members)
		})
	}
	waitFollows(true)
	o.add(7)
	reconfigure(t, servers, voting(1, 2, 3))
	waitFollows(false)
	o.add(10)
	o.wantSum(17, 2)
	waitFollows(false)
}

// Observers that are configured from the start are not waited for, and form nothing by themselves.
func TestEnsembleFormsWithoutItsObservers(t *testing.T) {
	proto := ensemble(t, 3)
	for _, s := range proto {
		s.r.Close()
	}
	fresh := func(id uint16) *server {
		return &server{t: t, id: id, dir: filepath.Join(t.TempDir(), fmt.Sprint("again", id)), peers: proto[0].peers, observers: []uint16{3}}
	}
	three := fresh(3)
	three.start()
	one, two := fresh(1), fresh(2)
	one.start()
	two.start()
	one.add(5)
	three.wantSum(5, 1)
	three.waitRole("learner")
}

// Servers whose lists differ form nothing together: one with a longer list waits until the others have formed theirs, and joins.
func TestListsThatDifferFormNoEnsemble(t *testing.T) {
	proto := ensemble(t, 3)
	for _, s := range proto {
		s.r.Close()
	}
	var servers []*server
	for _, s := range proto {
		servers = append(servers, &server{t: t, id: s.id, dir: filepath.Join(t.TempDir(), fmt.Sprint("again", s.id)), peers: s.peers})
	}
	four := newcomer(t, servers, 4)
	four.start()
	servers[0].start()
	servers[1].start()
	servers[2].start()
	four.add(3)
	for _, s := range append(servers, four) {
		s.wantSum(3, 1)
	}
	four.waitRole("learner")
}

// TestPortChange: a member that gets another port for the others listens there and no more on the old one, as soon as the port can be had, and also after a restart
// with a configuration that says the old one.
func TestPortChange(t *testing.T) {
	servers := ensemble(t, 3)
	servers[0].add(1)
	s := servers[2]
	old := s.peers[s.id]
	blocker, err := net.Listen("tcp", freeAddr(t))
	if err != nil {
		t.Fatal(err)
	}
	target := voting(1, 2, 3)
	target[2].PeerAddr = blocker.Addr().String()
	reconfigure(t, servers, target)
	servers[0].add(10)
	if err := blocker.Close(); err != nil {
		t.Fatal(err)
	}
	waitMoved(t, old, target[2].PeerAddr)
	s.add(100)
	if err := s.r.Close(); err != nil {
		t.Fatal(err)
	}
	s.start()
	s.add(1000)
	s.wantSum(1111, 4)
	waitMoved(t, old, target[2].PeerAddr)
}

// waitMoved waits until a port is closed and another one open.
func waitMoved(t *testing.T, from, to string) {
	t.Helper()
	accepts := func(addr string) bool {
		c, err := net.Dial("tcp", addr)
		if err == nil {
			c.Close()
		}
		return err == nil
	}
	poll.NoError(t, "the port has moved", func() error {
		old, moved := accepts(from), accepts(to)
		return poll.Expect(!old && moved, "%s accepts: %v, %s: %v", from, old, to, moved)
	})
}
