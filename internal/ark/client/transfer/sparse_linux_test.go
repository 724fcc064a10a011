package transfer

import (
	"os"
	"reflect"
	"strings"
	"testing"

	"gopherwood/ark"
	"gopherwood/internal/ark/metadata/namespace"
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

func TestHolesOfManyExtentsAreFound(t *testing.T) {
	f, ctx := newFixture(t, startServer(t)), t.Context()
	want := &ark.Sparse{Size: 1 << 30}
	for i := range int64(namespace.MaxHoleRanges + 1) {
		want.Extents = append(want.Extents, ark.Extent{Start: i << 18, End: i<<18 + 1})
	}
	data := strings.NewReader(strings.Repeat("x", len(want.Extents)))
	_, err := f.client.PutSparse(ctx, "/t", data, want, ark.Attributes{})
	f.must(err)
	file, err := f.client.Open(ctx, "/t")
	f.must(err)
	defer file.Close()
	if got, err := file.Sparse(ctx); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got other extents, or %v", err)
	}
}
