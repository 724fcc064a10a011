package tree_test

import (
	"bytes"
	"io"
	"slices"
	"testing"

	"gopherwood/internal/coord/state/tree"
)

// announcements is a Prefaulter that keeps what it is told.
type announcements struct {
	io.Reader
	t      *testing.T
	pieces [][]byte
}

func isWritten(b []byte) bool { return bytes.Count(b, []byte{0}) < len(b) }

func (a *announcements) Prefault(pieces [][]byte) {
	if slices.ContainsFunc(pieces, isWritten) {
		a.t.Error("memory was announced after it was written")
	}
	a.pieces = append(a.pieces, pieces...)
}

func TestRestoreWithPrefaulter(t *testing.T) {
	w := newWriter(t, tree.New(tree.Options{}))
	w.fill(70, 1000)
	v := w.View()
	defer v.Close()
	digest, r := w.Digest(), &announcements{Reader: bytes.NewReader(snapshot(t, v)), t: t}
	if err := w.Restore(r); err != nil {
		t.Fatal(err)
	}
	if len(r.pieces) == 0 || !isWritten(r.pieces[0]) || w.Digest() != digest {
		t.Errorf("%d pieces were announced; digest %x, want %x", len(r.pieces), w.Digest(), digest)
	}
	w.create("/after")
	if err := w.Check(); err != nil {
		t.Error(err)
	}
}
