package standby

import (
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/coord/state/tree"
)

// TestNewEpoch: a learner that is up to date when an epoch begins keeps its state, even before the epoch's first write.
func TestNewEpoch(t *testing.T) {
	bubble(func(t *testing.T, s *server) {
		z := newZooKeeper(s, 1)
		z.join()
		s.write("a")
		z.want("snap", "follows", "2: setData of 1/0")
		s.propose(tree.Command{Kind: tree.KindStandby, Epoch: s.tree.LastZxid()>>32 + 5}, nil)
		time.Sleep(pingEvery)
		synctest.Wait()
		if z.ended == nil {
			t.Fatal("it goes on in the old epoch")
		}
		z.join()
		z.want("diff", "follows")
		z.sync()
		time.Sleep(time.Minute)
		z.want("synced")
		s.write("b")
		z.want("1: setData of 1/0")
		if z.ended != nil {
			t.Error("it has to join again")
		}
	})(t)
}

// TestFirstOfAnEpoch: a learner with the snapshot of an epoch without writes is up to date.
func TestFirstOfAnEpoch(t *testing.T) {
	bubble(func(t *testing.T, s *server) {
		s.propose(tree.Command{Kind: tree.KindStandby, Epoch: s.tree.LastZxid()>>32 + 5}, nil)
		z := newZooKeeper(s, 1)
		z.join()
		z.want("snap", "follows")
		z.leave()
		z.join()
		z.want("diff", "follows")
	})(t)
}

// TestLargeFirst: the first transaction of a history may be longer than all that is kept.
func TestLargeFirst(t *testing.T) {
	var h History
	h.add(10, historyBytes, 1)
	h.wantFrom(t, 10, 11)
}

// TestReasons: the operator can read why a ZooKeeper was cut off.
func TestReasons(t *testing.T) {
	for want, do := range map[error]func(s *server){
		errReconnected: func(s *server) { newZooKeeper(s, 1).join() },
		errNoLeader:    func(s *server) { s.lead(0) },
		errEpoch:       func(s *server) { s.propose(tree.Command{Kind: tree.KindStandby, Epoch: 1 << 20}, nil) },
		errTooFarBehind: func(s *server) {
			s.hold()
			s.write("a")
			s.write("b")
			s.history.bytes = historyBytes // as if there had been far more
			s.commit()
		},
	} {
		t.Run(want.Error(), bubble(func(t *testing.T, s *server) {
			newZooKeeper(s, 1).join()
			do(s)
			time.Sleep(pingEvery)
			s.wantLog("server 1: " + want.Error())
		}))
	}
	t.Run("its number", bubble(func(t *testing.T, s *server) {
		z := newZooKeeper(s, 1)
		z.epoch = 1 << 20
		z.join()
		s.wantLog("server 1: " + errEpoch.Error())
	}))
}
