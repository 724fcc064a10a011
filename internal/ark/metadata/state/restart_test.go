//go:build !race

package state

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// TestRestartsChangeNothing: all that a command changes reaches the database, and all of it is in a snapshot.
func TestRestartsChangeNothing(t *testing.T) {
	running, restarted, r := newPOSIX(t), newPOSIX(t), rand.New(rand.NewPCG(1, 2))
	inodes := []namespace.Inode{1, 1, 1, 1}
	var sessions [2]uint64
	for step := range 2000 {
		who := r.IntN(len(sessions))
		c := anyCommand(r, running, inodes)
		c.Session, c.Seq = sessions[who], uint64(step+1)
		switch one := running.sessions[c.Session]; {
		case step == 500:
			c = &wire.Command{Op: wire.OpUpgrade, Level: topology.MaxLevel, ID: 77}
		case step == 1500:
			c = &wire.Command{Op: wire.OpNewEpoch, Level: topology.MaxLevel, ID: 78, Epoch: uint64(running.ms/1000 + 1)}
		case one == nil:
			c = &wire.Command{Op: wire.OpOpenSession}
		case r.IntN(100) == 0:
			c = &wire.Command{Op: wire.OpCloseSession, ID: one.ID, Until: one.Lease}
		case Validate(c) != nil:
			continue
		}
		running.ms, restarted.ms = running.ms+1, restarted.ms+1
		d := running.apply(c)
		if got := restarted.apply(c); !bytes.Equal(codec.Append(nil, got), codec.Append(nil, d)) {
			t.Fatalf("step %d, %+v: %+v, want %+v", step, c, got, d)
		}
		if sessions[who] = max(sessions[who], d.Session); len(d.Files) > 0 {
			inodes[r.IntN(len(inodes))] = d.Files[0].ID
		}
		if r.IntN(25) > 0 {
			continue
		}
		if r.IntN(4) == 0 {
			must(t, restarted.Restore(bytes.NewReader(codectest.Snapshot(t, running))))
		}
		if restarted.restart(); !bytes.Equal(codectest.Snapshot(t, restarted), codectest.Snapshot(t, running)) {
			t.Fatalf("step %d: the state differs after a restart", step)
		}
	}
}

// restart flushes the state, and opens its database again.
func (h *timeline) restart() {
	h.BeginBatch()
	err := h.Commit([]byte("mark"))
	h.EndBatch()
	must(h.T, errors.Join(err, h.Flush(), h.Close()))
	h.State = openState(h.T, h.storage.cfg)
}
