package adminserver

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/tree/treetest"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// outcome hands on what has come of a command.
type outcome chan error

// Done implements replica.Waiter.
func (o outcome) Done(result any, err error) {
	if r, _ := result.(*tree.Result); err == nil && r.Code != zk.OK {
		err = r.Code
	}
	o <- err
}

// takeOver has the ensemble, which is new, take over from a ZooKeeper with these servers.
func (r *rig) takeOver(source string) *rigMember {
	r.t.Helper()
	leader := r.leader()
	commands, err := treetest.TakeOver(source, leader.rep.Status().Leadership.Term)
	if err != nil {
		r.t.Fatal(err)
	}
	states := map[tree.Kind]string{tree.KindLevel: "none", tree.KindStage: "none", tree.KindFollow: "following", tree.KindLead: "leading"}
	for _, c := range commands {
		done := make(outcome, 1)
		err := leader.rep.Propose(c.Append(nil), done)
		if err == nil {
			err = <-done
		}
		if err != nil {
			r.t.Fatalf("command %d: %v", c.Kind, err)
		}
		if got := leader.get("/migration"); !strings.Contains(got, `"state":"`+states[c.Kind]+`"`) {
			r.t.Errorf("after command %d /migration has %s, want the state %s", c.Kind, got, states[c.Kind])
		}
	}
	poll.Until(r.t, "all know it", func() bool {
		for _, m := range r.members {
			if _, _, may := m.srv.Migration().Standby(); !may {
				return false
			}
		}
		return true
	})
	return leader
}

// zookeeper is one that follows a server, and keeps nothing.
type zookeeper struct{ nc net.Conn }

// follow has a ZooKeeper follow a server until the test ends.
func (r *rig) follow(m *rigMember, sid int64) {
	theirs, ours := net.Pipe()
	r.t.Cleanup(func() { theirs.Close() })
	go m.srv.Migration().ServeZooKeeper(ours)
	go func() {
		l := zab.Join(zab.Options{SID: sid}, &zookeeper{theirs})
		for in := zab.NewReader(theirs); ; {
			var p zab.Packet
			if in.Read(&p) != nil || l.Receive(&p) != nil {
				return
			}
			if l.Loads() {
				if zkdata.ReadState(in.Reader, tree.New(tree.Options{}).Import(p.Zxid)) != nil || zab.EndOfState(in.Reader) != nil {
					return
				}
				l.Loaded()
			}
		}
	}()
}

func (z *zookeeper) Send(p *zab.Packet)              { _, _ = z.nc.Write(p.Append(nil)) } // the reader sees that it has ended
func (z *zookeeper) Txn(int64, []byte) error         { return nil }
func (z *zookeeper) Exact(string) error              { return nil }
func (z *zookeeper) Follows()                        {}
func (z *zookeeper) Heard(int64, func(int64, int32)) {}
func (z *zookeeper) Revalidated(int64, bool)         {}
func (z *zookeeper) Synced()                         {}

const oldServers = "server.1=127.0.0.1:1:2:participant;127.0.0.1:%s\nserver.2=127.0.0.1:3:4:participant\nserver.3=127.0.0.1:5:6:observer\n"

// TestStandbyMetrics: whoever adds up all servers knows how many of ZooKeeper's old voters are missing.
func TestStandbyMetrics(t *testing.T) {
	t.Parallel()
	r := newRig(t, 3, nil)
	if text := r.members[0].get("/metrics"); strings.Contains(text, "standby") || strings.Contains(text, "migration") {
		t.Error("an ensemble without a move has figures of one")
	}
	leader := r.takeOver(fmt.Sprintf(oldServers, "1"))
	r.follow(leader, 1)
	r.follow(r.follower(), 3)
	for m, key := range map[*rigMember]string{leader: "1", r.follower(): "3"} {
		poll.Until(r.t, "it follows", func() bool {
			return strings.Contains(m.get("/metrics"), `standby_follows{key="`+key+`"} 1`)
		})
		r.create(r.client(m), "/"+key, "", zk.ModePersistent)
		poll.Until(r.t, "it has everything", func() bool { return r.metric(m, `standby_behind{key="`+key+`"}`) == 0 })
		if s := r.metric(m, `standby_silence_seconds{key="`+key+`"}`); s < 0 || s > 10 {
			t.Errorf("heard %v s ago", s)
		}
	}
	for _, m := range r.members {
		var synced float64
		if m == leader {
			synced = 1 // the other one that follows had no vote
		}
		for name, want := range map[string]float64{"standby_allowed": 1, "standby_voters": 2, "standby_synced_voters": synced, `migration_state{key="leading"}`: 1} {
			if got := r.metric(m, name); got != want {
				t.Errorf("%s is %v, not %v", name, got, want)
			}
		}
	}
	if got := r.word(leader, "mntr"); !strings.Contains(got, "\nzk_1_standby_follows\t1\n") {
		t.Errorf("mntr lacks who follows:\n%s", got)
	}
	if err := leader.srv.Migration().EndStandby(); err != nil {
		t.Fatal(err)
	}
	if got := r.metric(leader, "standby_allowed"); got != 0 || strings.Contains(leader.get("/metrics"), "standby_voters") {
		t.Errorf("after the end of the standby it is allowed: %v", got)
	}
}

func TestBetween(t *testing.T) {
	for _, c := range []struct{ from, to, want int64 }{
		{0x1_00000005, 0x1_00000007, 2},
		{0x1_00000005, 0x1_00000005, 0},
		{0x1_00000007, 0x1_00000005, 0},
		{0x1_00000005, 0x2_00000000, 0}, // a new epoch has begun, and nothing was written
		{0x1_00000005, 0x3e9_00000003, 3},
	} {
		if got := between(c.from, c.to); got != c.want {
			t.Errorf("from 0x%x to 0x%x: %d, want %d", c.from, c.to, got, c.want)
		}
	}
}
