package filecache

import (
	"bytes"
	"testing"
	"time"
)

// commits returns how many commands the metadata server applies during do, in which no time may pass.
func (c *cluster) commits(do func()) uint64 {
	before := c.Servers[0].Master().Replica().Status().Commands
	do()
	return c.Servers[0].Master().Replica().Status().Commands - before
}

func TestSmallSyncedAppendIsOneCommit(t *testing.T) {
	inMemory(t, chunk, func(c *cluster) {
		a, b := c.cache(roomy), c.cache(roomy)
		id := c.create(a, "log")
		time.Sleep(time.Second) // until its close has arrived: only a sole writer makes a file inline
		first := c.open(a, id, appends)
		var want []byte
		add := func(h *Handle, n int) uint64 {
			line := some(len(want), n)
			want = append(want, line...)
			return c.commits(func() {
				c.must(h.Append(c.ctx, line))
				c.must(h.Sync(c.ctx))
			})
		}
		for range 3 {
			if commits := add(first, 100); commits != 1 || first.Attr().Length != int64(len(want)) {
				c.Errorf("%d commits for an append, which ends at %d of %d", commits, first.Attr().Length, len(want))
			}
		}
		second := c.open(b, id, appends)
		for i := range 20 { // each finds that the other has moved the end, until the file outgrows its inline data
			add([]*Handle{first, second}[i%2], 1000)
		}
		c.has(c.cache(roomy), id, want)
		got := make([]byte, len(want))
		if _, err := second.Read(c.ctx, got, 0); err != nil || !bytes.Equal(got, want) {
			c.Errorf("the last appender reads other data: %v", err)
		}
	}, withRoomyMetadata)
}
