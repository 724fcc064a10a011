package transfer

import (
	"os"
	"testing"

	"gopherwood/ark"
)

func TestHolesAreNeitherReadNorStored(t *testing.T) {
	const size = 1 << 40
	f, ctx := newFixture(t, startServer(t)), t.Context()
	offsets := []int64{70_000, 1<<20 - 5, 1 << 39}
	in, err := os.Create("in")
	f.must(err, in.Truncate(size))
	for _, at := range offsets {
		_, err = in.WriteAt([]byte("across blocks"), at)
		f.must(err)
	}
	f.must(in.Close(), f.put("in", "/t/file", Options{}), CopyFile(ctx, f.client, "/t/file", "/t/copy", Options{}))
	f.must(f.get("/t/copy", "out", Options{}))
	out, err := os.Open("out")
	f.must(err)
	defer out.Close()
	for _, at := range offsets {
		got := make([]byte, 15)
		if _, err := out.ReadAt(got, at-1); err != nil || string(got) != "\x00across blocks\x00" {
			t.Errorf("at %d: %q, %v", at, got, err)
		}
	}
	if i, err := out.Stat(); err != nil || i.Size() != size {
		t.Errorf("the copy is %v, %v", i, err)
	}
	if r, err := f.client.Check(ctx, ark.CheckOptions{}); err != nil || r.AffectedFiles != 0 || r.CheckedBytes > 1<<20 {
		t.Errorf("fsck reports %+v, %v", r, err)
	}
}
