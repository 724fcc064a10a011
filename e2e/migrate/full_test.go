package migrate

import (
	"bytes"
	"fmt"
	"os/exec"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/testenv"
)

// TestFollowFullDisk fills the disks here: ZooKeeper goes on as if nothing had been, and is followed again when there is room.
func TestFollowFullDisk(t *testing.T) {
	need(t)
	theirs := ensemble.Start(t, options("3.9.5", 3))
	o := ourOptions(3)
	o.Config = append(o.Config, "follow="+theirs.Connect())
	o.Furnish = func(s *ensemble.Server) error {
		if out, err := exec.Command("mount", "-t", "tmpfs", "-o", "size=40m", "tmpfs", s.DataDir()).CombinedOutput(); err != nil {
			testenv.Missing(t, fmt.Sprintf("cannot mount a file system: %v: %s", err, out))
		}
		t.Cleanup(func() { _ = exec.Command("umount", "-l", s.DataDir()).Run() }) // the directory can't be removed then
		return nil
	}
	ours := ensemble.Start(t, o)
	followed(t, ours)
	c, err := client.Connect(t.Context(), theirs.Connect(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	data, longest := bytes.Repeat([]byte("x"), 500<<10), time.Duration(0)
	if _, err := c.Create(t.Context(), "/much", data, client.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	for range 200 {
		began := time.Now()
		if _, err := c.Set(t.Context(), "/much", data, client.AnyVersion); err != nil {
			t.Fatal(err)
		}
		longest = max(longest, time.Since(began))
	}
	s := moveStatus(t, ours)
	t.Logf("with full disks: %+v; the longest write at ZooKeeper took %v", s, longest)
	if s.Follows && s.Behind == 0 {
		t.Error("it has followed all of it, so the disks were not full")
	}
	for _, s := range ours.Servers {
		if out, err := exec.Command("mount", "-o", "remount,size=2g", s.DataDir()).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	alike(t, theirs, ours)
}
