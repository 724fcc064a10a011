package leader

import (
	"bytes"
	"log/slog"
	"testing"
	"time"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/vfs/vfstest"
)

// The defaults of package masters.
const copies, chainsPerDisk, keepRemoved = 3, 24, 30 * time.Second

// levelSharing is the feature level of version 0.4.0.
const levelSharing uint16 = 8

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// history is a state, and the time of its commands.
type history struct {
	*state.State
	t   *testing.T
	now int64
}

// emptyHistory returns an empty state, which is closed when the test ends.
func emptyHistory(t *testing.T) *history {
	db := database.Config{FS: vfstest.NewMem(1), Dir: "/metadata", Logger: slog.New(slog.DiscardHandler)}
	h := &history{State: state.New(state.Config{Database: db}), t: t, now: 1_800_000_000_000}
	t.Cleanup(func() { must(t, h.Close()) })
	_, err := h.Open()
	must(t, err)
	return h
}

// newHistory returns a state with one server and two chains.
func newHistory(t *testing.T) *history {
	h := emptyHistory(t)
	h.do(&wire.Command{Op: wire.OpBootstrap, ID: 5})
	h.do(&wire.Command{Op: wire.OpRegisterServer, Server: &topology.Server{ID: 1, Addr: "a:1", Disks: []uint64{0}}})
	h.do(&wire.Command{Op: wire.OpCreateTables, Chains: [][]topology.Slot{{topology.SlotOf(1, 0)}, {topology.SlotOf(1, 0)}}})
	return h
}

// do applies a command in term 2.
func (h *history) do(c *wire.Command) *wire.Result {
	h.now++
	h.BeginBatch()
	defer h.EndBatch()
	return h.Apply(replica.Command{Term: 2, TimeMs: h.now, Data: codec.Append(nil, c)}).(*wire.Result)
}

// setCluster replaces the topology, by way of a snapshot.
func (h *history) setCluster(f topology.Cluster) {
	const clusterKey = 1
	snapshot := codectest.Snapshot(h.t, h.State)
	var header map[int]codec.Raw
	must(h.t, codec.NewReader(bytes.NewReader(snapshot)).Read(&header))
	var raw codec.Raw
	must(h.t, codec.NewReader(bytes.NewReader(snapshot)).Read(&raw))
	header[clusterKey] = codec.Append(nil, f)
	must(h.t, h.Restore(bytes.NewReader(append(codec.Append(nil, header), snapshot[len(raw):]...))))
}

// leader returns a leader of the state, which has no replica.
func (h *history) leader() *Leader {
	return New(h.t.Context(), Config{
		State: h.State, Logger: slog.New(slog.DiscardHandler),
		Copies: copies, ChainsPerDisk: chainsPerDisk, KeepRemoved: keepRemoved,
	})
}

func TestLeaderWaitsForTheLevelOfAnOperation(t *testing.T) {
	h := emptyHistory(t)
	h.do(&wire.Command{Op: wire.OpUpgrade, Level: topology.MinLevel})
	l := h.leader()
	for _, c := range []wire.Command{{Op: wire.OpRevokeLeases}, {Op: wire.OpRename}} {
		if _, err := l.encode(&c); err == nil {
			t.Errorf("command %d is logged below its level", c.Op)
		}
	}
}
