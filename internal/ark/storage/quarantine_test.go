package storage

import (
	"testing"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/state"
)

func TestWrongClockEndsNoQuarantine(t *testing.T) {
	a := startTestServer(t)
	d, chunk := a.disks[0], wire.ChunkID(7, 0)
	if err := a.write(chunk, chain.Change{}, []byte("the only copy")); err != nil {
		t.Fatal(err)
	}
	q, now := d.Quarantine(id), time.Now().Round(0)
	stamp := now.AddDate(-1, 0, 0)
	q.Add(chunk, stamp)
	var jumped, wrongAtStart state.Clock
	jumped.Set(stamp)
	for _, clock := range []*state.Clock{&jumped, &wrongAtStart} {
		clock.Set(now)
		if d.expireBy(clock); len(q.List("", "", 1)) != 1 {
			t.Fatal("the chunk was deleted")
		}
	}
	a.cfg.Quarantine = time.Nanosecond
	promptly.Until(a, "the quarantine ends", func() bool {
		d.expireBy(&jumped)
		return len(q.List("", "", 1)) == 0
	})
}
