package chunkstore

import (
	"bytes"
	"fmt"
	"testing"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/vfs/vfstest"
)

func TestFormat3(t *testing.T) {
	m, restored := machineOf(t), machineOf(t)
	id := sampleChanges()[1].Target
	last := &change{Kind: retire, Target: id, Version: chain.Version{Chain: 9}}
	for _, c := range append(sampleChanges(), &change{Kind: upgrade}, &change{Kind: serve, Target: id, Version: chain.Version{Chain: 3}}, last) {
		m.Apply(replica.Command{Data: codec.Append(nil, c)})
	}
	snapshot := snapshotOf(t, m)
	codectest.Lines(t, "testdata/table-3", fmt.Sprintf("%x\n%x\n", codec.Append(nil, last), snapshot))
	if err := restored.Restore(bytes.NewReader(snapshot)); err != nil {
		t.Fatal(err)
	}
	if h := restored.durable.History[id]; h.Deleted != 9 || h.Served != 0 || h.Rows != 2 {
		t.Errorf("%+v", h)
	}
}

// TestDelete: a deleted target leaves only its tombstone.
func TestDelete(t *testing.T) {
	mem := vfstest.NewMem(1)
	d := mustOpen(t, mem)
	commitIt(t, d, "a", 1, chain.Change{Data: testData(1, 100_000)})
	id := d.Targets()[0]
	d.Serve(id, 4)
	mustClose(t, d)
	d = mustOpen(t, mem)
	if d.SummaryOf(id).Space != 102_400+rowBytes {
		t.Fatal(d.SummaryOf(id))
	}
	d.Delete(id, 9)
	mustClose(t, d)
	d = mustOpen(t, mem)
	defer mustClose(t, d)
	if got := d.SummaryOf(id); got != (TargetSummary{Deleted: 9}) || len(d.Targets()) > 0 || d.Summary().Stored.Chunks > 0 {
		t.Errorf("%+v, targets %v, %+v", got, d.Targets(), d.Identity())
	}
	if d.Serve(id, 12); d.SummaryOf(id).Deleted != 0 {
		t.Error("the tombstone outlasts a new replica")
	}
}
