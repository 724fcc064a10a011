package chunkstore

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/vfs/vfstest"
)

func TestFormat2(t *testing.T) {
	m, first := machineOf(t), sampleChanges()
	for _, c := range first {
		m.Apply(replica.Command{Data: codec.Append(nil, c)})
	}
	var b strings.Builder
	id := first[1].Target
	for _, c := range []*change{{Kind: upgrade}, {Kind: witness, Version: chain.Version{Seq: 8}}, {Kind: serve, Target: id, Version: chain.Version{Chain: 3}}, {Kind: damage, Target: id, Chunk: first[1].Chunk, Version: first[2].Version}} {
		m.Apply(replica.Command{Data: codec.Append(nil, c)})
		fmt.Fprintf(&b, "%x\n", codec.Append(nil, c))
	}
	snapshot, restored := snapshotOf(t, m), machineOf(t)
	codectest.Lines(t, "testdata/table-2", fmt.Sprintf("%s%x\n", &b, snapshot))
	if err := restored.Restore(bytes.NewReader(snapshot)); err != nil {
		t.Fatal(err)
	}
	if got := restored.durable; got.Mark != 1 || got.Witnessed != 8 || !maps.Equal(got.History, m.durable.History) || got.History[id].Corrupt != 1 {
		t.Errorf("mark %d, %+v; want %+v", got.Mark, got.History, m.durable.History)
	}
	m.Apply(replica.Command{Data: codec.Append(nil, &change{Kind: keepPatched + 1})})
	if m.Commit(nil) == nil {
		t.Error("an unknown change is skipped")
	}
}

// TestMark: an old image does not catch up by being opened.
func TestMark(t *testing.T) {
	mem := vfstest.NewMem(1)
	d := mustOpen(t, mem)
	commitIt(t, d, "a", 1, chain.Change{Data: testData(1, 10)})
	image := mem.Crash(nil)
	commitIt(t, d, "a", 2, chain.Change{Data: testData(2, 10)})
	mark := d.Summary().Mark
	crashed := mem.Crash(nil)
	mustClose(t, d)
	for i, fs := range []*vfstest.Mem{crashed, image, image, image} {
		d := mustOpen(t, fs)
		if got := d.Summary().Mark; (got < mark) != (fs == image) {
			t.Errorf("start %d: mark %d, and %d was reported", i, got, mark)
		}
		mustClose(t, d)
	}
}

func TestRepair(t *testing.T) {
	mem, want := vfstest.NewMem(1), testData(1, 100_000)
	d := mustOpen(t, mem)
	commitIt(t, d, "a", 1, chain.Change{Data: want})
	if err := mem.FlipBit("/d/blocks/128k.0", 70_000, 1); err != nil {
		t.Fatal(err)
	}
	c := d.Committed(target, "a")
	if c.Verify() || d.SummaryOf(target).Corrupt != 1 {
		t.Error("the flipped bit is not found and counted")
	}
	c.Release()
	c = d.Committed(target, "a")
	if got, err := c.Read(0, 1000); err != nil || !bytes.Equal(got.Bytes, want[:1000]) {
		t.Errorf("the intact part is lost: %v", err)
	}
	if c.Repair(testData(2, len(want))) == nil {
		t.Error("other data are accepted")
	}
	if err := c.Repair(want); err != nil || d.Summary().Corrupt != 0 || !bytes.Equal(content(t, d, "a"), want) {
		t.Errorf("%v, %+v", err, d.Summary())
	}
	commitIt(t, d, "a", 2, chain.Change{Data: testData(3, 10)})
	if err := c.Repair(want); !errors.Is(err, ErrChanged) {
		t.Errorf("a repair of an older version: %v", err)
	}
	c.Release()
	mustClose(t, d)
}

// TestQuarantine: the data outlast their chunk, new writes and a restart.
func TestQuarantine(t *testing.T) {
	for _, size := range []int{100, 100_000} {
		mem := vfstest.NewMem(1)
		d := mustOpen(t, mem)
		commitIt(t, d, "a", 1, chain.Change{Data: testData(1, size)})
		d.Quarantine(target).Add("a", time.UnixMicro(5))
		d.Remove(target, "a")
		for seq := range uint64(3) {
			commitIt(t, d, "b", seq+2, chain.Change{Data: testData(2, size)})
		}
		mustClose(t, d)
		d = mustOpen(t, mem)
		q := d.Quarantine(target)
		all := q.List("", "", 9)
		if len(all) != 1 || all[0].Chunk != "a" || all[0].Quarantined != 5 || d.Summary().Quarantined.Bytes != int64(size) {
			t.Fatalf("%+v", all)
		}
		c := q.Versions("a", all[0].Version)[0]
		if got, err := c.Read(0, size); err != nil || !bytes.Equal(got.Bytes, testData(1, size)) {
			t.Errorf("%d bytes differ: %v", size, err)
		}
		c.Release()
		if q.Delete(all[0]); d.Summary().Quarantined != (Usage{}) {
			t.Errorf("%+v", d.Summary())
		}
		mustClose(t, d)
	}
}

// TestBlockOfDroppedVersion: a block is not reused while the durable table has yet to see it come and go, which would
// free it a second time.
func TestBlockOfDroppedVersion(t *testing.T) {
	d := mustOpen(t, vfstest.NewMem(1))
	defer mustClose(t, d)
	d.log.order.Lock() // nothing becomes durable
	defer d.log.order.Unlock()
	first, second := &write{d: d, item: &item{}}, &write{d: d, item: &item{}}
	first.useNewBlock(testData(1, 10), nil)
	e := d.table.hold(key{target, "a"})
	defer d.table.release(e)
	d.log.stage(d.table.keepChange(e, first.item))
	(&Chunk{d: d, item: first.item}).Release()
	d.log.stage(e.change(drop, chain.Version{}))
	if second.useNewBlock(testData(2, 10), nil); second.item.Place == first.item.Place {
		t.Error("the block is reused")
	}
}

func TestBlockFileLost(t *testing.T) {
	mem := vfstest.NewMem(1)
	d := mustOpen(t, mem)
	commitIt(t, d, "a", 1, chain.Change{Data: testData(1, 100_000)})
	commitIt(t, d, "b", 2, chain.Change{Data: testData(1, 50_000)})
	mustClose(t, d)
	if err := mem.Remove("/d/blocks/128k.0"); err != nil {
		t.Fatal(err)
	}
	d = mustOpen(t, mem)
	defer mustClose(t, d)
	if a, b := d.Describe(target, "a"), d.Describe(target, "b"); !a.Corrupt || b.Corrupt {
		t.Errorf("%+v, %+v", a, b)
	}
}
