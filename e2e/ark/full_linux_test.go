package ark

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"gopherwood/ark"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/testenv"
)

const (
	smallDisk = 448 << 20 // of which a part is kept free for tables
	largeDisk = 576 << 20
	fullFile  = 16 << 20
)

// TestFullDisk: one of three disks is full. Writes are refused, and say why; reading and removing go on; and so do
// writes, for which the trash makes way.
func TestFullDisk(t *testing.T) {
	need(t)
	if noSandbox != nil {
		testenv.Missing(t, noSandbox)
	}
	f, s := newFleet(t, 3), newShell(t)
	f.limitDisk(f.Servers[0])
	f.start()
	c := f.dial()
	s.env = []string{"GOPHERWOOD_ARK=" + f.Connect()}

	files := f.fillUp(c, 0)
	if files < 6 {
		t.Errorf("the disk is full after %d files", files)
	}
	s.write("more", []byte("more"))
	s.refused(1, "the disks are full: remove files, or add disks", "put", "more", "/more")
	for i := range files {
		f.has(c, i)
	}
	if st, err := c.Status(t.Context()); err != nil || !st.Servers[0].Disks[0].Full || st.Servers[1].Disks[0].Full || st.Chains.Whole != st.Chains.All {
		t.Errorf("%+v, %v", st, err)
	}

	half := files / 2
	for i := range half {
		if err := c.Remove(t.Context(), fullName(i)); err != nil {
			t.Error(err)
		}
	}
	f.must(c.WriteFile(t.Context(), "/again", []byte("again")))
	if more := f.fillUp(c, files); more < half-1 {
		t.Errorf("%d files were removed, and there was room for %d", half, more)
	}
	if st, err := c.Status(t.Context()); err != nil || st.TrashBytes > fullFile {
		t.Errorf("the disk is full again, and the trash still has %d bytes: %v", st.TrashBytes, err)
	}
	for i := half; i < files; i++ {
		f.has(c, i)
	}
}

// limitDisk gives a server a disk of smallDisk bytes, and returns its directory.
func (f *fleet) limitDisk(s *ensemble.Server) string {
	f.Helper()
	dir := diskDir(s)
	f.must(os.MkdirAll(dir, 0o755), unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%d", smallDisk)))
	f.Cleanup(func() {
		f.KillAll()
		if err := unix.Unmount(dir, 0); err != nil {
			f.Error(err)
		}
	})
	return dir
}

func fullName(i int) string { return fmt.Sprintf("/full/%d", i) }

// fillUp writes files from a number on until there is no more room, and returns how many.
func (f *fleet) fillUp(c *ark.Client, from int) (n int) {
	f.Helper()
	if err := c.MkdirAll(f.Context(), "/full", 0o755); err != nil {
		f.Fatal(err)
	}
	p := make([]byte, fullFile)
	for ; ; n++ {
		fill(p, 1, uint64(from+n+1), 0)
		err := c.WriteFile(f.Context(), fullName(from+n), p)
		if errors.Is(err, ark.ErrNoSpace) {
			return n
		}
		if err != nil || n*fullFile > largeDisk {
			f.Fatalf("file %d: %v", from+n, err)
		}
	}
}

// has reads a file that was written by fillUp.
func (f *fleet) has(c *ark.Client, i int) {
	f.Helper()
	p, err := c.ReadFile(f.Context(), fullName(i))
	if err != nil || len(p) != fullFile || differs(p, 1, uint64(i+1), 0) >= 0 {
		f.Errorf("%s has %d bytes that are wrong or of another length: %v", fullName(i), len(p), err)
	}
}
