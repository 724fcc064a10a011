package ark

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
)

// TestKilledClient: a client that is killed in the middle of `put` leaves no file, and after a while nothing on the
// disks.
func TestKilledClient(t *testing.T) {
	need(t)
	isLong := setting(t, "GOPHERWOOD_E2E_SECONDS", 25) >= longRun
	f, s := newFleet(t, 1), newShell(t)
	f.start()
	s.env = []string{"GOPHERWOOD_ARK=" + f.Connect()}
	c := f.dial()

	put := s.command(t.Context(), "put", "-", "/file")
	in, err := put.StdinPipe()
	if err == nil {
		err = put.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	many := int64(32 << 20)
	if isLong {
		many = 256 << 20
	}
	piece := make([]byte, chunkBytes)
	for off := int64(0); off < many; off += chunkBytes {
		fill(piece, 1, 1, off)
		if _, err := in.Write(piece); err != nil {
			t.Fatal(err)
		}
	}
	disk := f.Servers[0]
	f.until("most of it is on the disk", func() (bool, string) { return used(t, disk) > many/2, size(used(t, disk)) })
	if err := put.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = put.Wait() // it was killed
	if _, err := c.Stat(t.Context(), "/file"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("there is a file after its client was killed: %v", err)
	}
	if !isLong {
		return
	}
	killed := time.Now()
	f.until("the space is back", func() (bool, string) { n := used(t, disk); return n < chunkBytes, size(n) })
	t.Logf("FIGURE the space of a killed client was back after %.0f s", time.Since(killed).Seconds())
}

// used is the space that a server's data take.
func used(t *testing.T, s *ensemble.Server) (bytes int64) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dataDir(s), "disk", "blocks", "*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		var st syscall.Stat_t
		if err := syscall.Stat(name, &st); err != nil {
			t.Fatal(fmt.Errorf("%s: %w", name, err))
		}
		bytes += st.Blocks * 512
	}
	return bytes
}
