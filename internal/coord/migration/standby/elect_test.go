package standby

import (
	"errors"
	"io"
	"net"
	"os"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/coord/migration/zab"
)

// greet connects as a ZooKeeper that looks for its leader.
func (s *server) greet(sid int64, from string, addrs ...string) net.Conn {
	s.t.Helper()
	nc := s.connect(from)
	if _, err := nc.Write((&zab.Greeting{SID: sid, Addrs: addrs}).Append(nil)); err != nil {
		s.t.Fatal(err)
	}
	return nc
}

func wantClosed(t *testing.T, nc net.Conn) {
	t.Helper()
	_ = nc.SetReadDeadline(time.Now().Add(time.Second)) // it fails if the connection is closed
	if n, err := nc.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the connection is not closed: %d bytes, %v", n, err)
	}
}

// question is a vote of a ZooKeeper that looks for its leader.
var question = zab.Vote{Role: zab.RoleLooking, Leader: 9, Zxid: 5, Round: 3, Epoch: 1, Config: []byte(linesAfter)}

func say(t *testing.T, nc net.Conn, v zab.Vote) {
	t.Helper()
	if _, err := nc.Write(v.Append(nil)); err != nil {
		t.Fatal(err)
	}
}

// wantLeader checks that exactly one vote arrives at once, and names leader; 0: none arrives.
func wantLeader(t *testing.T, nc net.Conn, role zab.Role, leader int64) {
	t.Helper()
	synctest.Wait()
	if err := nc.SetReadDeadline(time.Now().Add(time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	if leader != 0 {
		v, err := zab.ReadVote(nc)
		if want := (zab.Vote{Role: role, Leader: leader, Round: 1, Epoch: 1, Config: question.Config}); err != nil || !reflect.DeepEqual(v, want) {
			t.Errorf("the answer is %+v, %v, want %+v", v, err, want)
		}
	}
	if v, err := zab.ReadVote(nc); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("an answer that nobody wants: %+v, %v", v, err)
	}
}

// TestElection: a LOOKING peer is told the leader, and again when that changes.
func TestElection(t *testing.T) {
	bubble(func(t *testing.T, s *server) {
		s.lead(0)
		nc := s.greet(101, "10.0.0.101:40000", "zk101:3888")
		say(t, nc, question)
		wantLeader(t, nc, 0, 0)
		s.lead(number)
		wantLeader(t, nc, zab.RoleLeading, number)
		s.lead(99)
		wantLeader(t, nc, zab.RoleFollowing, 99)
		s.lead(0)
		wantLeader(t, nc, 0, 0)
		s.lead(99)
		wantLeader(t, nc, 0, 0) // it knows
		say(t, nc, question)
		wantLeader(t, nc, zab.RoleFollowing, 99)
		found := question
		found.Role = zab.RoleObserving
		say(t, nc, found)
		wantLeader(t, nc, 0, 0)
		time.Sleep(time.Hour)
		s.lead(98)
		wantLeader(t, nc, zab.RoleFollowing, 98)
		nc.Close()
		synctest.Wait()
		if len(s.voters)+len(s.conns) != 0 {
			t.Errorf("%d who ask and %d connections are left", len(s.voters), len(s.conns))
		}
	})(t)
}

// TestNoVoteUnasked: a peer that has only connected gets no vote.
func TestNoVoteUnasked(t *testing.T) {
	bubble(func(t *testing.T, s *server) {
		nc := s.greet(101, "10.0.0.101:40000", "zk101:3888")
		s.lead(99)
		wantLeader(t, nc, 0, 0)
	})(t)
}

// TestCallBack: of two servers the one with the higher ID calls. The other one is called at its configured
// address, whichever it has come from or names.
func TestCallBack(t *testing.T) {
	for from, want := range map[string]string{"10.0.0.9:40000": "zk9:3888", "[fd00::9]:40000": "zk9:3888"} {
		t.Run(from, bubble(func(t *testing.T, s *server) {
			wantClosed(t, s.greet(9, from, "alias:3888", "other:3889"))
			synctest.Wait()
			if len(s.dialed) == 0 {
				t.Fatal("nobody calls back")
			}
			d := <-s.dialed
			if d.addr != want {
				t.Errorf("it is called at %s, want %s", d.addr, want)
			}
			g, err := zab.ReadGreeting(d.nc)
			if err != nil || g.SID != number || len(g.Addrs) != 1 || g.Addrs[0] != "10.0.0.100:2888" {
				t.Errorf("the greeting is %+v, %v", g, err)
			}
			say(t, d.nc, question)
			wantLeader(t, d.nc, zab.RoleLeading, number)
			s.lead(99)
			wantLeader(t, d.nc, zab.RoleFollowing, 99)
		}))
	}
	t.Run("unknown", bubble(func(t *testing.T, s *server) {
		wantClosed(t, s.greet(8, "10.0.0.8:40000", "zk8:3888"))
		s.wantLog(errUnknown.Error())
		if len(s.dialed) != 0 {
			t.Error("it is called back")
		}
	}))
}
