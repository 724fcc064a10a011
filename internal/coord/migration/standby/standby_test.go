package standby

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// TestCatchUp: a learner gets a DIFF if the history covers what it lacks.
func TestCatchUp(t *testing.T) {
	for name, votes := range map[string]bool{"observer": false, "follower": true} {
		t.Run(name, bubble(func(t *testing.T, s *server) {
			s.write("a")
			z := newZooKeeper(s, 1)
			z.votes = votes
			z.join()
			z.want("snap", "follows")
			z.wantSame()
			s.write("b")
			z.want("3: setData of 1/0")
			z.wantSame()

			z.leave()
			s.write("c")
			s.write("d")
			z.join()
			z.want("diff", "4: setData of 1/0", "5: setData of 1/0", "follows")
			z.wantSame()

			z.leave()
			z.join()
			z.want("diff", "follows")
			s.write("e")
			z.want("6: setData of 1/0")
			z.wantSame()
		}))
	}
}

// TestTooFarBehind: a learner that lacks more than the history holds gets a SNAP.
func TestTooFarBehind(t *testing.T) {
	t.Run("away", bubble(func(t *testing.T, s *server) {
		z := newZooKeeper(s, 1)
		z.join()
		z.leave()
		s.write("a")
		s.write("b")
		s.history.bytes = historyBytes // as if they were large
		s.write("c")
		z.join()
		z.want("snap", "follows")
		z.wantSame()
	}))
	t.Run("slow", bubble(func(t *testing.T, s *server) {
		z := newZooKeeper(s, 1)
		z.join()
		z.pause()
		for range 4 {
			s.write("a")
		}
		s.history = History{}
		s.write("b")
		z.resume()
		synctest.Wait()
		if z.ended == nil {
			t.Fatal("it goes on without some transactions")
		}
		z.join()
		z.want("snap", "follows")
		z.wantSame()
	}))
}

// TestWritesDuringSnapshot: writes made while a snapshot is being sent follow it.
func TestWritesDuringSnapshot(t *testing.T) {
	bubble(func(t *testing.T, s *server) {
		s.write(strings.Repeat("x", 1<<20))
		z := newZooKeeper(s, 1)
		z.pause()
		z.join()
		s.write("a")
		s.write("b")
		z.want()
		z.resume()
		z.want("snap", "3: setData of 1/0", "4: setData of 1/0", "follows")
		z.wantSame()
	})(t)
}

// TestAnswersInOrder: each response comes after the earlier transactions and before the later ones, however they are
// committed and read. A ZooKeeper 3.5 that gets another order hangs.
func TestAnswersInOrder(t *testing.T) {
	requests := func(s *server, z *zookeeper) {
		z.ask(7, 1, "/", "a")
		z.sync()
		s.write("b")
		z.revalidate(7)
		z.ask(7, 2, "/none", "c")
		z.revalidate(8)
		z.sync()
		z.sync()
		s.write("d")
		s.write("e")
		z.sync()
		z.ask(7, 3, "/", "f")
	}
	want := []string{
		"3: setData of 7/1", "synced", "4: setData of 1/0", "session 7: true", "5: node does not exist of 7/2", "session 8: false",
		"synced", "synced", "6: setData of 1/0", "7: setData of 1/0", "synced", "8: setData of 7/3",
	}
	for name, run := range map[string]func(s *server, z *zookeeper){
		"one by one": requests,
		"together": func(s *server, z *zookeeper) {
			s.hold()
			requests(s, z)
			z.want()
			s.commit()
		},
		"read late": func(s *server, z *zookeeper) {
			z.pause()
			requests(s, z)
			z.want()
			z.resume()
		},
	} {
		t.Run(name, bubble(func(t *testing.T, s *server) {
			z := newZooKeeper(s, 1)
			z.join()
			z.open(7)
			z.want("snap", "follows", "2: createSession of 7/0")
			run(s, z)
			z.want(want...)
			z.wantSame()
		}))
	}
}

// TestWrites: what a client of a ZooKeeper writes comes back as a transaction with its session and number, also if it
// was refused.
func TestWrites(t *testing.T) {
	bubble(func(t *testing.T, s *server) {
		me := zk.ID{Scheme: "digest", ID: "me:secret"}
		mine := tree.Op{Code: zk.OpCreate, Path: "/mine", ACL: []zk.ACL{{Perms: zk.PermAll, ID: me}}}
		s.propose(tree.Command{Kind: tree.KindWrite, Session: own, Ops: []tree.Op{mine}}, nil)
		z, other := newZooKeeper(s, 1), newZooKeeper(s, 2)
		z.join()
		other.join()
		z.want("snap", "follows")
		other.want("snap", "follows")
		z.open(7)
		z.ask(7, 5, "/", "a")
		z.ask(7, 6, "/none", "b")
		z.ask(8, 7, "/", "no such session")
		other.ask(7, 8, "/", "its client is elsewhere")
		z.ask(7, 9, "/mine", "c")
		body := wire.AppendInt32(wire.AppendBuffer(wire.AppendString(nil, "/mine"), nil), -1)
		z.Forward(7, 10, zk.OpSetData, body, []zk.ID{me})
		want := []string{
			"3: createSession of 7/0", "4: setData of 7/5", "5: node does not exist of 7/6", "6: session expired of 8/7",
			"7: session moved to another server of 7/8", "8: not authorized of 7/9", "9: setData of 7/10",
		}
		z.want(want...)
		other.want(want...)
		z.wantSame()
		other.wantSame()
	})(t)
}

// TestHigherEpoch: a ZooKeeper follows no leader whose epoch is below its accepted epoch.
func TestHigherEpoch(t *testing.T) {
	bubble(func(t *testing.T, s *server) {
		z := newZooKeeper(s, 1)
		z.epoch = s.tree.LastZxid()>>32 + 5
		z.join()
		z.want()
		if z.ended == nil || !slices.Equal(s.begun, []int64{z.epoch}) {
			t.Errorf("it is at epoch %d, and the ensemble is asked to begin %v; the connection: %v", z.epoch, s.begun, z.ended)
		}
		s.wantLog("started a new epoch")
		z.join()
		z.want("snap", "follows")
		s.write("a")
		z.want("1: setData of 1/0")
		z.wantSame()
		if z.Epoch() <= z.epoch || len(s.begun) != 1 {
			t.Errorf("the epoch is %d, behind %d; begun %v", z.Epoch(), z.epoch, s.begun)
		}
	})(t)
}

// TestSecondConnection: the end of the first one may never arrive.
func TestSecondConnection(t *testing.T) {
	bubble(func(t *testing.T, s *server) {
		first, second, other := newZooKeeper(s, 1), newZooKeeper(s, 1), newZooKeeper(s, 2)
		first.join()
		other.join()
		second.join()
		if first.ended == nil || second.ended != nil || other.ended != nil {
			t.Errorf("ended: first %v, second %v, another server %v", first.ended, second.ended, other.ended)
		}
		if all := s.Followers(); len(all) != 2 || all[0].Number != 1 || all[1].Number != 2 {
			t.Errorf("%+v", all)
		}
		second.want("snap", "follows")
		s.write("a")
		second.want("2: setData of 1/0")
	})(t)
}

// TestRefused: a server that may not follow is disconnected, and the reason is logged.
func TestRefused(t *testing.T) {
	for name, sid := range map[string]int64{"-1": -1, "0": 0, "256": 256} {
		t.Run(name, bubble(func(t *testing.T, s *server) {
			z := newZooKeeper(s, sid)
			z.join()
			z.want()
			if z.ended == nil || len(s.Followers()) != 0 {
				t.Error("it is let in")
			}
			s.wantLog("a ZooKeeper server with myid " + name + " can't be a standby: the ID must be")
		}))
	}
	t.Run("255", bubble(func(t *testing.T, s *server) {
		z := newZooKeeper(s, 255)
		z.join()
		z.want("snap", "follows")
	}))
	t.Run("something else", bubble(func(t *testing.T, s *server) {
		nc := s.connect("10.0.0.1:40000")
		if _, err := nc.Write([]byte("ruok")); err != nil {
			t.Fatal(err)
		}
		wantClosed(t, nc)
		s.wantLog("it is not ZooKeeper 3.5 or later")
	}))
	t.Run("nothing", bubble(func(t *testing.T, s *server) {
		nc := s.connect("10.0.0.1:40000")
		time.Sleep(minInitTimeout)
		wantClosed(t, nc)
	}))
}

// TestNoStandby: no learner is accepted by an ensemble that was not migrated, or has detached its standby.
func TestNoStandby(t *testing.T) {
	bubble(func(t *testing.T, s *server) {
		z := newZooKeeper(s, 1)
		z.join()
		z.want("snap", "follows")
		s.propose(tree.Command{Kind: tree.KindStandby}, nil)
		s.End()
		synctest.Wait()
		if z.ended == nil {
			t.Error("it goes on")
		}
		z.join()
		z.want()
		s.wantLog("this ensemble accepts no ZooKeeper standby:")
		nc := s.greet(101, "10.0.0.101:40000", "zk:3888")
		wantClosed(t, nc)
	})(t)
}

// TestPings: a learner is pinged for its active sessions. It is disconnected if it is silent, or if its server has lost
// contact with the ensemble.
func TestPings(t *testing.T) {
	bubble(func(t *testing.T, s *server) {
		z := newZooKeeper(s, 3)
		z.join()
		joined := time.Now()
		time.Sleep(10 * minSyncTimeout)
		synctest.Wait()
		if z.ended != nil || !slices.Contains(s.heard, 3) {
			t.Errorf("it has answered each ping: %v; sessions heard from: %v", z.ended, s.heard)
		}
		f := s.Followers()[0]
		if f.Addr != "10.0.0.3:40000" || !f.Since.Equal(joined) || time.Since(f.HeardAt) > pingEvery || f.Zxid != s.tree.LastZxid() || !f.Follows || !f.Whole {
			t.Errorf("%+v", f)
		}
		z.pause()
		time.Sleep(minSyncTimeout + pingEvery)
		synctest.Wait()
		if len(s.Followers()) != 0 {
			t.Error("it has said nothing for long, and counts as a follower")
		}
		z.resume()
		synctest.Wait()
		z.join()
		s.lead(0)
		time.Sleep(pingEvery)
		synctest.Wait()
		if z.ended == nil {
			t.Error("it follows a server that is alone")
		}
	})(t)
}
