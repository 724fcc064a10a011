//go:build !race

package server

import (
	"runtime"
	"testing"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

func TestOversizedEphemeralsReplyIsNotBuilt(t *testing.T) {
	const limit = 8 << 20
	e := newEnsemble(t, 1, func(c *Config) { c.MaxReplyBytes = limit })
	c := e.client(0)
	c.createLongEphemerals("/few", 10)
	c.createLongEphemerals("/many", limit/longPathBytes)
	c.send(zk.OpGetEphemerals, &wire.PathRequest{Path: "/few"})
	c.expectChildren(10)

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	c.send(zk.OpGetEphemerals, &wire.PathRequest{Path: "/"})
	c.ended()
	runtime.ReadMemStats(&after)
	// Measuring makes a short-lived copy of each path.
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > limit*3/2 {
		t.Errorf("%d bytes were allocated for a reply that was refused", allocated)
	}
}
