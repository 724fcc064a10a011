package replica

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/test/poll"
)

// unstarted returns n servers of one list, with empty directories.
func unstarted(t *testing.T, n int) (servers []*server) {
	peers := make(map[uint16]string)
	for i := range n {
		id := uint16(i + 1)
		peers[id] = freeAddr(t)
		servers = append(servers, &server{t: t, id: id, dir: t.TempDir(), peers: peers})
	}
	return servers
}

// seed gives the server a state with that sum, of one command.
func (s *server) seed(total uint64) {
	s.t.Helper()
	err := offline.Seed(offline.RestoreConfig{Dir: s.dir, ServerID: s.id}, func(w io.Writer) error {
		_, err := (&sumView{total, 1}).WriteTo(w)
		return err
	})
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *server) restartEmpty() {
	s.r.Close()
	s.dir = s.t.TempDir()
	s.start()
}

func (s *server) waitForming(text string) {
	s.t.Helper()
	poll.Until(s.t, "the status says "+text, func() bool { return strings.Contains(s.r.Status().Forming, text) })
}

// wantNoService proposes the number 0, and wants neither that nor a barrier to be answered.
func (s *server) wantNoService() {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 400*time.Millisecond)
	defer cancel()
	synced := make(chan error, 1)
	s.r.ReadIndex(WaiterFunc(func(_ any, err error) { synced <- err }))
	applied := make(chan error, 1)
	if err := s.r.Propose(number(0), WaiterFunc(func(_ any, err error) { applied <- err })); err != nil {
		s.t.Fatal(err)
	}
	if <-ctx.Done(); len(applied) > 0 {
		s.t.Errorf("server %d has acknowledged a command", s.id)
	}
	if len(synced) > 0 {
		s.t.Errorf("server %d has answered a barrier: %v", s.id, <-synced)
	}
}

func TestSeedsOnEveryServerWaitForTheOperator(t *testing.T) {
	t.Parallel()
	servers := unstarted(t, 3)
	for _, s := range servers {
		s.seed(uint64(s.id))
		s.start()
	}
	for i, rivals := range []string{"[2 3]", "[1 3]", "[1 2]"} {
		s := servers[i]
		s.waitForming("servers " + rivals + " hold a different import")
		s.wantNoService()
		if l := s.r.Status().Leadership; l.Leader != 0 || len(s.r.Terms()) > 0 {
			t.Errorf("server %d claims to lead: %+v", s.id, l)
		}
	}
	servers[2].r.Close()
	servers[0].restartEmpty()
	servers[1].wantSum(2, 2) // with the command that has waited
	servers[0].wantSum(2, 2)
	servers[2].start()
	servers[2].wantNoService()
	servers[2].restartEmpty()
	servers[1].waitVoters(1, 2, 3)
	servers[2].wantSum(2, 2)
}

func TestSeedNeedsAMajorityOfTheConfiguredVoters(t *testing.T) {
	t.Parallel()
	servers := unstarted(t, 6)
	for _, s := range servers {
		s.observers = []uint16{6}
	}
	seeded, second, third, observer := servers[0], servers[1], servers[2], servers[5]
	seeded.seed(7)
	for _, s := range []*server{seeded, second, observer} {
		s.start()
	}
	poll.Until(t, "both have joined", func() bool { return len(observer.r.Status().Members) == 3 })
	seeded.r.Close() // the hold outlasts a restart
	seeded.start()
	seeded.waitForming("servers [3 4 5] have not joined")
	poll.Until(t, "it follows", func() bool {
		return second.r.Status().Leadership.Term == seeded.r.Status().Leadership.Term
	})
	second.wantNoService()
	if err := seeded.r.Reconfigure(within(t), voting(1, 2)); err == nil {
		t.Error("two of five servers were made the ensemble")
	}

	third.start()
	second.wantSum(7, 2)
	poll.Until(t, "the change is complete", func() bool { return !seeded.r.Status().Joint })
	third.r.Close()
	seeded.wantNoService() // two of the three that have joined are no majority of five
	for _, s := range servers[2:5] {
		s.start()
	}
	seeded.waitVoters(1, 2, 3, 4, 5)
	observer.wantSum(7, 3)
}

func TestSeededOnlyVoterServesWithoutItsObserver(t *testing.T) {
	t.Parallel()
	s := unstarted(t, 2)[0]
	s.observers = []uint16{2}
	s.seed(7)
	s.start()
	s.add(1)
	s.wantSum(8, 2)
}

func TestSeededObserverHandsOverToTheVoters(t *testing.T) {
	t.Parallel()
	servers := unstarted(t, 4)
	servers[0].seed(7)
	for _, s := range servers {
		s.observers = []uint16{1}
		s.start()
	}
	servers[3].waitVoters(2, 3, 4)
	servers[3].wantSum(7, 1)
}

// Restored servers are not held. Of two that served while they could not reach each other, one stops when they meet.
func TestOneOfTwoRestoredServersIsFenced(t *testing.T) {
	t.Parallel()
	var backup bytes.Buffer
	source := ensemble(t, 1)[0]
	source.add(1)
	if _, err := source.r.Backup(within(t), &backup); err != nil {
		t.Fatal(err)
	}
	servers := unstarted(t, 3)[:2]
	for _, s := range servers {
		if _, err := offline.Restore(offline.RestoreConfig{Dir: s.dir, ServerID: s.id}, bytes.NewReader(backup.Bytes())); err != nil {
			t.Fatal(err)
		}
	}
	var ids []uint64
	for _, s := range servers {
		s.start()
		s.add(1)
		ids = append(ids, s.r.Status().Ensemble)
		s.r.Close()
	}
	if ids[0] == ids[1] {
		t.Skip("both have drawn the same ID")
	}
	if ids[0] > ids[1] {
		servers[0], servers[1] = servers[1], servers[0]
	}
	servers[0].start()
	servers[1].start()
	servers[0].waitStopped(datadir.ErrFenced)
	servers[1].wantSum(2, 2)
}
