package chunkstore

import (
	"bytes"
	"testing"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/vfs/vfstest"
)

// awaitSmallFlushed waits until all small data are in their blocks.
func awaitSmallFlushed(t *testing.T, d *Disk) {
	t.Helper()
	poll.NoError(t, "small data are in their blocks", func() error {
		d.mu.Lock()
		n := len(d.images.small.data)
		d.mu.Unlock()
		return poll.Expect(n == 0, "%d are not", n)
	})
}

// TestSmallReplay: replaying small data from the log does not overwrite what has been appended since.
func TestSmallReplay(t *testing.T) {
	mem := vfstest.NewMem(1)
	d := mustOpen(t, mem)
	commitIt(t, d, "a", 1, chain.Change{Data: testData(1, 10)})
	awaitSmallFlushed(t, d)
	if !persistIt(d, "a", 2, chain.Change{Offset: 10, Data: testData(2, 10)}) { // durable, and still pending
		t.Fatal(d.Err())
	}
	mustClose(t, d)
	d = mustOpen(t, mem)
	defer mustClose(t, d)
	awaitSmallFlushed(t, d)
	if !bytes.Equal(content(t, d, "a"), testData(1, 10)) {
		t.Error("the version in effect has changed")
	}
	d.Commit(target, "a", chain.Version{Chain: 1, Seq: 2})
	if c := d.Committed(target, "a"); c.Length() != 20 {
		t.Errorf("%d bytes", c.Length())
	} else if got, err := c.Read(0, 100); err != nil || !bytes.Equal(got.Bytes, append(testData(1, 10), testData(2, 10)...)) {
		t.Errorf("%d bytes are there, %v", len(got.Bytes), err)
	}
}
