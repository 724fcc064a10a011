package replica

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"gopherwood/internal/platform/test/poll"
)

// roll restarts servers one at a time with a list.
func roll(peers map[uint16]string, servers ...*server) {
	for _, s := range servers {
		s.r.Close()
		s.peers = peers
		s.start()
		if err := s.r.Sync(within(s.t)); err != nil {
			s.t.Fatalf("server %d: %v", s.id, err)
		}
	}
}

func TestMembersFollowEditedLists(t *testing.T) {
	t.Parallel()
	servers := ensemble(t, 3)
	servers[0].add(1)
	three, five := servers[0].peers, maps.Clone(servers[0].peers)
	five[4], five[5] = freeAddr(t), freeAddr(t)
	for id := uint16(4); id <= 5; id++ {
		servers = append(servers, &server{t: t, id: id, dir: t.TempDir(), peers: five})
		servers[id-1].start()
	}
	for _, s := range servers {
		s.wantSum(1, 1)
	}
	roll(five, servers[:3]...)
	for _, s := range servers {
		s.waitVoters(1, 2, 3, 4, 5)
	}
	roll(three, servers[:3]...)
	for _, s := range servers[:3] {
		s.waitVoters(1, 2, 3)
	}
	for _, s := range servers[2:] {
		s.r.Close()
	}
	servers[0].wantSum(1, 1)
}

func TestUneditedListsUndoNothing(t *testing.T) {
	t.Parallel()
	servers := ensemble(t, 3)
	servers[0].add(1)
	fourth := newcomer(t, servers, 4)
	fourth.start()
	reconfigure(t, servers, voting(1, 2, 3, 4))
	servers[1].r.Close()
	if err := os.Remove(filepath.Join(servers[1].dir, "local")); err != nil { // as before an upgrade
		t.Fatal(err)
	}
	roll(servers[0].peers, servers[1], servers[0], servers[2])
	var status Status
	poll.Until(t, "all lists are known", func() bool {
		status = fourth.r.Status()
		return len(status.Lists) == 4
	})
	for _, l := range status.Lists[:3] {
		if l.State != "applied" || len(l.Differences) != 1 || l.Differences[0].Server != 4 {
			t.Errorf("%+v", l)
		}
	}
	poll.Until(t, "the updated list is taken", func() bool {
		servers[0].r.NotePeers(fourth.peers, nil)
		status = servers[0].r.Status()
		return len(status.Lists) > 0 && len(status.OwnList().Differences) == 0
	})
	fourth.waitVoters(1, 2, 3, 4)
}

func TestEveryAddressCanBeEdited(t *testing.T) {
	t.Parallel()
	servers := ensemble(t, 3)
	servers[0].add(1)
	for _, how := range []string{"rolling", "after a disk replacement", "together"} {
		for _, s := range servers {
			s.wantSum(1, 1)
		}
		moved := map[uint16]string{1: freeAddr(t), 2: freeAddr(t), 3: freeAddr(t)}
		switch how {
		case "after a disk replacement":
			servers[1].dir = t.TempDir()
			roll(servers[1].peers, servers[1])
			for _, s := range servers {
				s.waitVoters(1, 2, 3)
			}
			fallthrough
		case "rolling":
			roll(moved, servers...)
		default:
			for _, s := range servers {
				s.r.Close()
			}
			for _, s := range servers {
				s.peers = moved
				s.start()
			}
		}
		for _, s := range servers {
			poll.Until(t, how+": the addresses are recorded", func() bool {
				status := s.r.Status()
				own := status.OwnList()
				return own.ServerID != 0 && !own.Moving && len(own.Differences) == 0
			})
			s.waitVoters(1, 2, 3)
		}
	}
}
