package ark

import (
	"bytes"
	"io"
	"testing"
)

func TestReplay(t *testing.T) {
	want := bytes.Repeat([]byte("0123456"), replayBytes/2)
	for _, before := range []int64{0, 10, replayBytes, replayBytes + 1} {
		r := &replay{r: bytes.NewReader(want)}
		_, _ = io.CopyN(io.Discard, r, before)
		if ok := r.pin(); ok != (before <= replayBytes) {
			t.Fatalf("after %d bytes a restart is possible: %v", before, ok)
		} else if !ok {
			continue
		}
		_, _ = io.CopyN(io.Discard, r, 2*replayBytes) // until the writer notices
		r.rewind()
		if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, want) {
			t.Errorf("after %d bytes: %d of %d, %v", before, len(got), len(want), err)
		}
	}
}
