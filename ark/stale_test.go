package ark_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gopherwood/ark"
	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/platform/test/poll"
)

// awaitStatus asks with a client of its own, as one that outlives a rollback of the servers would notice that.
func (f *cluster) awaitStatus(what string, holds func(*ark.Status) bool) {
	f.Helper()
	f.withClient(func(c *ark.Client) { awaitStatus(f, c, what, holds) })
}

func (f *cluster) withClient(do func(*ark.Client)) {
	f.Helper()
	c, err := dialAsRoot(f.Context(), ark.Config{Servers: f.Addrs()})
	f.must(err)
	do(c)
	f.must(c.Close())
}

func (f *cluster) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func isWhole(s *ark.Status) bool {
	return s.Chains.All > 0 && s.Chains.Whole == s.Chains.All && s.FeatureLevel > 0
}

// restartAll stops all servers, calls meanwhile, and waits until all data have all replicas again.
func (f *cluster) restartAll(meanwhile func()) {
	f.StopAll()
	meanwhile()
	f.StartAll()
	f.awaitStatus("all chains are whole", isWhole)
}

// image copies a directory, and returns what puts the copy back.
func (f *cluster) image(dir string) (restore func()) {
	saved := f.TempDir()
	f.must(os.CopyFS(saved, os.DirFS(dir)))
	return func() {
		f.must(os.RemoveAll(dir))
		f.must(os.Rename(saved, dir))
	}
}

// The whole cluster is rolled back and used. Then one disk returns from the abandoned history, whose chains had changed
// more often than the present ones.
func TestDiskOfAnAbandonedHistory(t *testing.T) {
	t.Parallel()
	servers := start(t, 3)
	servers.awaitStatus("all chains are whole", isWhole)
	var rollBack []func()
	servers.restartAll(func() {
		for _, cfg := range servers.Configs {
			rollBack = append(rollBack, servers.image(cfg.Dir))
		}
	})
	write := func(prefix string, n int) {
		servers.withClient(func(c *ark.Client) {
			for i := range n {
				servers.must(c.WriteFile(t.Context(), fmt.Sprint(prefix, i), some(i, 2000)))
			}
		})
	}
	servers.restartAll(func() {})
	servers.restartAll(func() {})
	write("/abandoned", 20)
	var abandonedDisk func()
	servers.restartAll(func() {
		abandonedDisk = servers.image(filepath.Join(servers.Configs[2].Dir, "disk"))
		for _, restore := range rollBack {
			restore()
		}
	})
	write("/present", 8)

	servers.Stop(2)
	abandonedDisk()
	servers.Start(2)
	servers.awaitStatus("the disk is in sync, with its own chunks in quarantine", func(s *ark.Status) bool {
		return isWhole(s) && slices.ContainsFunc(s.Servers, func(s ark.ServerStatus) bool { return s.Disks[0].QuarantinedBytes > 0 })
	})
	c := servers.dial()
	for i := range 8 {
		if got, err := c.ReadFile(t.Context(), fmt.Sprint("/present", i)); err != nil || !bytes.Equal(got, some(i, 2000)) {
			t.Errorf("file %d: %d bytes, %v", i, len(got), err)
		}
	}
	if r, err := c.Check(t.Context(), ark.CheckOptions{}); err != nil || r.AffectedFiles != 0 || len(r.Orphans) != 20 {
		t.Errorf("check: %+v, %v; want the abandoned files as orphans", r, err)
	}
	if r, err := c.Check(t.Context(), ark.CheckOptions{DeleteOrphans: true}); err != nil || r.DeletedChunks != 20 {
		t.Errorf("deleting them: %+v, %v", r, err)
	}
}

func TestDeletedFilesAreReported(t *testing.T) {
	t.Parallel()
	servers := start(t, 3)
	servers.awaitStatus("all chains are whole", isWhole)
	names := []string{"disk/disk.json", "disk/table/identity", "master/identity"}
	for i, name := range names {
		servers.must(os.Remove(filepath.Join(servers.Configs[i].Dir, name)))
	}
	servers.awaitStatus("each server reports its file", func(s *ark.Status) bool {
		return slices.EqualFunc(s.Servers, names, func(s ark.ServerStatus, name string) bool {
			return slices.Equal(s.DeletedFiles, []string{filepath.Join(servers.Configs[s.ID-1].Dir, name)})
		})
	})
}

func TestServerNoticesThatItWasReplaced(t *testing.T) {
	t.Parallel()
	servers := start(t, 1)
	cfg := servers.Configs[0]
	cfg.ID, cfg.Dir, cfg.Addr = 2, t.TempDir(), arktest.FreeAddr(t)
	link := &gate{}
	cfg.Env.Dial = link.dial
	first, err := arktest.StartServer(t.Context(), cfg)
	servers.must(err)
	defer first.Close()
	poll.Until(servers, "the server sees itself", func() bool {
		f := first.Cluster()
		_, ok := f.Server(2)
		return ok
	})

	link.set(closed)
	cfg.Dir, cfg.Addr, cfg.Env.Dial = t.TempDir(), arktest.FreeAddr(t), nil
	second, err := arktest.StartServer(t.Context(), cfg)
	servers.must(err)
	defer second.Close()
	link.set(open)
	poll.Until(servers, "the first process fails", func() bool { return first.Err() != nil })
	if !strings.Contains(first.Err().Error(), cfg.Addr) || second.Err() != nil {
		t.Errorf("the first: %v; the second: %v", first.Err(), second.Err())
	}
}
