package ark_test

import (
	"bytes"
	"errors"
	"testing"

	"gopherwood/ark"
)

// TestMissingData: lost ranges are an error, also after a later write into their chunk; holes stay zeros.
func TestMissingData(t *testing.T) {
	servers := start(t, 1)
	c, ctx := servers.dial(), t.Context()
	w, err := c.Create(ctx, "/sparse", 0o644)
	if err != nil {
		t.Fatal(err)
	}
	const synced, hole, unsynced = 100, 5 << 20, 9 << 20
	write := func(off int64) error {
		_, err := w.WriteAt([]byte("data"), off)
		return err
	}
	if err := errors.Join(c.WriteFile(ctx, "/whole", some(1, 1000)), write(synced), w.Sync(), write(unsynced)); err != nil {
		t.Fatal(err)
	}
	servers.purge(servers.attr("/whole").ID, servers.attr("/sparse").ID)
	if err := write(synced + 1000); !errors.Is(err, ark.ErrMissing) {
		t.Errorf("a write that would pad lost data with zeros: %v", err)
	}
	if err := write(0); err != nil {
		t.Errorf("a write at the start of the lost chunk: %v", err)
	}
	for _, name := range []string{"/whole", "/sparse"} {
		if _, err := c.ReadFile(ctx, name); !errors.Is(err, ark.ErrMissing) || !errors.Is(err, ark.ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
	p := []byte("junk")
	if _, err := w.ReadAt(p, unsynced); !errors.Is(err, ark.ErrMissing) {
		t.Errorf("the writer's own data: %q, %v", p, err)
	}
	p = []byte("junk")
	if _, err := w.ReadAt(p, hole); err != nil || !bytes.Equal(p, make([]byte, 4)) {
		t.Errorf("a hole: %q, %v", p, err)
	}
	if r, err := c.Check(ctx, ark.CheckOptions{}); err != nil || r.DamagedFiles != 2 || r.Files[1] != (ark.FileProblem{Path: "/whole", Problem: "missing", Chunks: 1}) {
		t.Errorf("%+v, %v", r, err)
	}
}
