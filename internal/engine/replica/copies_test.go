package replica

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/platform/test/poll"
)

// copyOf copies a stopped server's directory, for a server with another list.
func copyOf(t *testing.T, s *server, peers map[uint16]string) *server {
	c := &server{t: t, id: s.id, dir: t.TempDir(), peers: peers}
	if err := os.CopyFS(c.dir, os.DirFS(s.dir)); err != nil {
		t.Fatal(err)
	}
	return c
}

// Each side lacks a server that the other one runs, and the copies remember the originals' addresses.
func TestStagingCopyAndItsOriginalStayApart(t *testing.T) {
	t.Parallel()
	servers := ensemble(t, 3)
	servers[0].add(1)
	for _, s := range servers {
		s.wantSum(1, 1)
	}
	staging := map[uint16]string{1: freeAddr(t), 2: freeAddr(t), 3: freeAddr(t)}
	var copies []*server
	for _, s := range servers {
		s.r.Close()
		copies = append(copies, copyOf(t, s, staging))
	}
	for _, s := range []*server{servers[1], servers[2], copies[0], copies[1]} {
		s.start()
	}
	for range 50 {
		copies[0].add(1000)
		servers[2].add(1)
	}
	servers[0].start()
	copies[2].start()
	for i := range servers {
		servers[i].wantSum(51, 51)
		copies[i].wantSum(50001, 51)
	}
}

func TestCopiedDirectoryMovesOnceTheOthersListIt(t *testing.T) {
	t.Parallel()
	servers := ensemble(t, 3)
	servers[2].add(1)
	servers[2].r.Close()
	peers := maps.Clone(servers[2].peers)
	peers[3] = freeAddr(t)
	moved := copyOf(t, servers[2], peers)
	moved.start()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if moved.r.Sync(ctx) == nil {
		t.Fatal("it was admitted on its own word")
	}
	for _, s := range servers[:2] {
		s.r.NotePeers(peers, nil)
	}
	moved.add(2)
	servers[0].wantSum(3, 2)
	for _, s := range servers[:2] {
		poll.Until(t, "the old address is forgotten", func() bool {
			addrs, _ := ask(t.Context(), s.r, s.r.addresses)
			return slices.Equal(addrs[3], []string{peers[3]})
		})
	}
}

// A false finding, such as version 0.4.0 took from a copy, must not cost a majority its logs.
func TestStaleMajorityKeepsItsLogs(t *testing.T) {
	t.Parallel()
	servers := ensemble(t, 3)
	servers[0].add(1)
	servers[1].wantSum(1, 1)
	servers[2].wantSum(1, 1) // the other two may have committed before it has bootstrapped
	for _, s := range servers {
		s.r.Close()
	}
	servers[2].start()
	for _, s := range servers[:2] {
		if err := os.WriteFile(filepath.Join(s.dir, datadir.StaleFile), []byte("a copy said so\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		s.start()
		poll.Until(t, "it waits", func() bool { return strings.Contains(s.r.Status().Forming, "a copy said so") })
	}
	servers[0].r.Close()
	if err := os.Remove(filepath.Join(servers[0].dir, datadir.StaleFile)); err != nil {
		t.Fatal(err)
	}
	servers[0].start()
	for _, s := range servers {
		s.wantSum(1, 1)
	}
}
