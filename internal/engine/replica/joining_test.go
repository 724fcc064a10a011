package replica

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/meter"
	"gopherwood/internal/platform/test/poll"
)

func startInMemory(servers []*storeServer) []*storeServer {
	for _, s := range servers {
		s.inMemory(false).start()
	}
	return servers
}

func (s *storeServer) wipe() *storeServer {
	s.r.Close()
	if err := os.RemoveAll(s.cfg.Dir); err != nil {
		s.t.Fatal(err)
	}
	return s.inMemory(false)
}

func TestNames(t *testing.T) {
	servers := storeEnsemble(t, 3)
	servers[0].cfg.Name, servers[1].cfg.Name = "orders", "orders" // the third has none
	startInMemory(servers)[2].add(1)
	s := servers[2].wipe()
	s.cfg.Name = "queue"
	s.start()
	poll.Until(t, "it names the other service", func() bool {
		return strings.Contains(s.r.Status().Forming, `service "orders"`)
	})
	poll.Until(t, "the others name it", func() bool {
		return strings.Contains(servers[0].r.Status().OtherServices[3], `"queue"`)
	})
	if s.db.get().count != 0 {
		t.Error("it has the other service's state")
	}
	s.r.Close()
	s.cfg.Name = "orders"
	s.start().want(1, 1)
	s.r.Close()
	for name, want := range map[string]string{"queue": `belongs to service "orders"`, "a\nb": "printable", strings.Repeat("x", 129): "128 bytes"} {
		s.cfg.Name = name
		if _, err := Start(s.cfg, &sum{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", name, err)
		}
	}
}

// grown is an ensemble that was made as docs/replica/members.md says.
func grown(t *testing.T, name string) []*storeServer {
	servers := storeEnsemble(t, 3)
	all := servers[0].cfg.Peers
	for _, s := range servers {
		id := s.cfg.ServerID
		s.cfg.Name, s.cfg.Joinable, s.cfg.ManualMembership, s.cfg.Peers = name, true, true, maps.Clone(all)
		maps.DeleteFunc(s.cfg.Peers, func(other uint16, _ string) bool { return other > id })
		s.inMemory(false).start()
		err := servers[0].r.ChangeMembers(within(t), func(present []Member) ([]Member, error) {
			return append(slices.DeleteFunc(present, func(m Member) bool { return m.ServerID == id }), Member{ServerID: id, PeerAddr: all[id]}), nil
		})
		if err != nil {
			t.Fatalf("server %d: %v", id, err)
		}
	}
	return servers
}

func TestWipedFounderIsFenced(t *testing.T) {
	servers := grown(t, "orders")
	servers[0].add(1)
	s := servers[0].wipe().start()
	receive(t, s.r.Done())
	if s.r.Close(); !errors.Is(s.r.Err(), datadir.ErrFenced) {
		t.Fatalf("it has stopped with %v", s.r.Err())
	}
	if _, err := Start(s.cfg, &sum{}); !errors.Is(err, datadir.ErrFenced) || strings.Contains(err.Error(), "cluster recover") {
		t.Fatalf("its next start: %v", err)
	}
	s.wipe().cfg.Peers = servers[2].cfg.Peers
	s.start().want(1, 1)
}

func TestJoinThroughAFollower(t *testing.T) {
	servers := grown(t, "")
	leaderFirst(t, servers)
	servers[0].add(1)
	follower, s := servers[1], storeEnsemble(t, 1)[0]
	s.cfg.ServerID, s.cfg.ManualMembership = 4, true
	s.cfg.Peers = map[uint16]string{4: freeAddr(t), follower.cfg.ServerID: follower.cfg.Peers[follower.cfg.ServerID]}
	s.inMemory(false).start().add(2)
	s.want(3, 2)
	for _, l := range servers[0].r.Status().Lists {
		if l.ServerID != 4 && len(l.Differences) > 0 {
			t.Errorf("a list that only lacks members is reported: %+v", l)
		}
	}
}

func TestAnotherServiceFencesNoFounder(t *testing.T) {
	s := grown(t, "orders")[0].wipe()
	s.cfg.Name = "queue"
	s.start()
	poll.Until(t, "both have reached it", func() bool { return len(s.r.Status().OtherServices) == 2 })
	s.add(1)
}

func TestChangeMembersNamesTheAbsentServer(t *testing.T) {
	s := storeEnsemble(t, 1)[0].start()
	s.add(1)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	attempts, returned := 0, make(chan struct{})
	err := s.r.ChangeMembers(ctx, func([]Member) ([]Member, error) {
		attempts++
		if attempts == 2 { // The context ends during an attempt, not in the pause between two.
			cancel()
			<-returned
		}
		return []Member{{ServerID: 1}, {ServerID: 2}}, nil
	})
	close(returned)
	_, absent := errors.AsType[*NotSyncedError](err)
	if !absent || !errors.Is(err, context.Canceled) {
		t.Errorf("the error must name both the absent server and the end of the context: %v", err)
	}
}

func TestProgressWithANewDisk(t *testing.T) {
	servers := startInMemory(storeEnsemble(t, 3))
	servers[0].add(1, 2)
	s := servers[2].wipe()
	s.db.restoring.shut(t)
	s.start()
	poll.Options{Interval: time.Millisecond}.Until(t, "Restore is called", func() bool {
		if p := s.r.Progress(); p.Phase > meter.Loading {
			t.Fatalf("without a state: %+v", p)
		}
		return s.db.restoring.waiting.Load() > 0
	})
	if p := s.r.Progress(); p.Phase != meter.Loading {
		t.Errorf("in Restore: %+v", p)
	}
	s.db.restoring.open()
	poll.Until(t, "it runs", func() bool { return s.r.Progress().Phase == meter.Running })
	if got := s.db.get(); got.count != 2 {
		t.Errorf("it runs with %d commands", got.count)
	}
}
