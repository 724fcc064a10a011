package ark_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/platform/test/poll"
)

func awaitStatus(t testing.TB, c *ark.Client, what string, ok func(*ark.Status) bool) (s *ark.Status) {
	t.Helper()
	poll.Options{Interval: 20 * time.Millisecond}.NoError(t, what, func() (err error) {
		s, err = c.Status(t.Context())
		return poll.Expect(err == nil && ok(s), "%+v, %v", s, err)
	})
	return s
}

func TestServerWithAnotherOnesAddressGetsNoData(t *testing.T) {
	t.Parallel()
	f := start(t, 1)
	c := f.dial()
	awaitStatus(t, c, "the cluster is bootstrapped", func(s *ark.Status) bool { return s.Chains.All > 0 })
	f.Add(func(o *server.Config) { o.Listen, o.Addr = o.Addr, o.Masters[1] })
	s := awaitStatus(t, c, "it is reported", func(s *ark.Status) bool { return len(s.Servers) == 2 && s.Servers[1].Disks[0].Unreachable })
	if d := s.Servers[1].Disks[0]; !strings.Contains(d.Bad, "address of server 1") || d.Incoming > 0 || s.Movement.Settled {
		t.Errorf("%+v", s)
	}
}

func TestRemovedMetadataServerStaysRemovedWithoutItsDisk(t *testing.T) {
	t.Parallel()
	f := start(t, 1)
	c := f.dial()
	f.Add(nil)
	restart := func(disks ...string) {
		f.Stop(0)
		f.Configs[0].Disks = disks
		f.Start(0)
	}
	awaitStatus(t, c, "the cluster is bootstrapped", func(s *ark.Status) bool { return s.Chains.All > 0 && s.Chains.Whole == s.Chains.All })
	if _, err := c.Admin().Drain(t.Context(), []ark.Target{{Server: 1, Disk: ark.AllDisks}}, ark.DrainOptions{Remove: true}); err != nil {
		t.Fatal(err)
	}
	awaitStatus(t, c, "it is removed", func(s *ark.Status) bool { return s.Servers[0].Disks[0].Mode == "removed" })
	f.Stop(0)
	if err := os.RemoveAll(filepath.Join(f.Configs[0].Dir, "disk")); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		disks []string
		want  string
	}{{nil, "removed"}, {[]string{t.TempDir()}, "active"}} {
		restart(step.disks...)
		if s := awaitStatus(t, c, "it responds", func(*ark.Status) bool { return true }); s.Servers[0].Disks[0].Mode != step.want {
			t.Errorf("with disks %q: %+v", step.disks, s.Servers[0])
		}
	}
}

func TestAddedDiskDoesNotReplaceTheDefaultOne(t *testing.T) {
	t.Parallel()
	f := start(t, 3)
	awaitStatus(t, f.dial(), "the cluster is bootstrapped", func(s *ark.Status) bool { return s.Chains.All > 0 })
	f.Stop(0)
	c := f.Configs[0]
	c.Disks = []string{t.TempDir()}
	s, err := arktest.StartServer(t.Context(), c)
	if err == nil {
		s.Close()
	}
	if err == nil || !strings.Contains(err.Error(), "give both with --disk") {
		t.Errorf("it says %v", err)
	}
	f.Start(0)
}
