package journal

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/platform/vfs"
)

// addDetached adds a transaction to a batch as a server does, but with values from 32 bytes on.
func addDetached(b *Batch, t *change.Transaction) {
	e := changelog.Encoder{Records: b.Records, Values: b.Values, Detach: func(data []byte) bool { return len(data) >= 32 }}
	e.Begin(t)
	for _, c := range t.Changes {
		e.Before(c.Op, c.Path, c.Before)
		e.After(c.After, c.Parent)
	}
	e.Finish()
	b.Records, b.Values = e.Records, e.Values
}

// withData returns a change between two values.
func withData(c change.Change, before, after []byte) change.Change {
	set := func(n *change.Node, data []byte) *change.Node {
		if n == nil {
			return nil
		}
		changed := *n
		changed.Data, changed.Stat.DataLength = data, int32(len(data))
		return &changed
	}
	c.Before, c.After = set(c.Before, before), set(c.After, after)
	return c
}

const testValueBytes = 2000

// overwriter sets some znodes in turn, to incompressible values that name their zxid.
type overwriter struct {
	*fixture
	current [][]byte
	txns    []change.Transaction
}

func newOverwriter(t *testing.T, znodes int, opts Options) *overwriter {
	opts.SegmentBytes = 8 * testValueBytes
	return &overwriter{fixture: newFixture(t, 1, opts), current: make([][]byte, znodes)}
}

func markOf(zxid int64) string { return fmt.Sprintf("<value %d>", zxid) }

func (o *overwriter) set(n int) {
	for range n {
		o.zxid++
		o.nowMs++
		data, i := make([]byte, testValueBytes), int(o.zxid)%len(o.current)
		rand.NewChaCha8([32]byte{byte(o.zxid), byte(o.zxid >> 8)}).Read(data)
		copy(data, markOf(o.zxid))
		txn := transaction(o.zxid, o.nowMs, withData(changeOf(change.OpSetData, fmt.Sprint("/n", i), ""), o.current[i], data))
		b := Batch{After: o.zxid - 1, Through: o.zxid, Index: uint64(o.zxid), FromMs: o.nowMs - 1, TimeMs: o.nowMs}
		addDetached(&b, txn)
		o.current[i], o.txns = data, append(o.txns, *txn)
		o.Append(b)
		o.must(o.Sync())
	}
}

// wantAll checks that the journal has one interval, which ends with the last write, and returns where that begins.
func (o *overwriter) wantAll() (after int64) {
	o.t.Helper()
	after = o.Intervals(change.Everything)[0].After
	p, err := o.Read(context.Background(), after, 0, everything)
	if err != nil || !reflect.DeepEqual(p.Transactions, o.txns[after:]) || o.Stats().Errors != 0 {
		o.t.Fatalf("read %d of the %d transactions after %d: %v, %+v", len(p.Transactions), o.zxid-after, after, err, o.Stats())
	}
	return after
}

func TestValuesAreStoredOnce(t *testing.T) {
	o := newOverwriter(t, 30, Options{}) // each value is replaced several segments later
	o.set(300)
	if size := o.diskBytes(); size > 300*testValueBytes*5/4 {
		t.Errorf("300 values of %d bytes take %d bytes", testValueBytes, size)
	}
	o.wantAll()
	o.open()
	o.set(30)
	if after := o.wantAll(); after != 0 {
		t.Errorf("the history begins after %d", after)
	}
}

func TestValuesOutliveTheirSegment(t *testing.T) {
	const limit = 320 * testValueBytes
	o := newOverwriter(t, 20, Options{MaxBytes: limit})
	for round := range 100 {
		o.set(9)
		if round%30 == 29 {
			o.open()
			o.Step()
		}
		o.wantAll()
		held := int64(0)
		for i := range o.current { // they are evicted at different times
			f := change.Filter{Path: fmt.Sprint("/n", i)}
			p, err := o.Read(t.Context(), o.Intervals(f)[0].After, 0, f)
			o.must(err)
			held += int64(len(p.Transactions))
		}
		if size := o.diskBytes(); size > limit || size != o.Stats().Bytes || held < min(o.zxid, 180) {
			t.Fatalf("%d writes in %d bytes; %+v", held, size, o.Stats())
		}
	}
	if !slices.ContainsFunc(o.segmentFiles(), func(f string) bool { return strings.HasSuffix(f, valuesSuffix) }) {
		t.Errorf("no file is kept for its values: %v", o.segmentFiles())
	}
}

func TestValuesExpireOnTime(t *testing.T) {
	const age = 8 * time.Minute
	o := newOverwriter(t, 10, Options{MaxAge: age})
	for range 300 {
		o.nowMs += 4000
		o.set(1)
		o.wantAll()
		// A value is also the old one of a change ten writes later, and a segment spans an eighth of the age.
		if expired := o.zxid - (age+age/minSegments).Milliseconds()/4000 - 11; expired > 0 && o.onDisk(markOf(expired)) {
			t.Fatalf("after write %d, the value of write %d is on disk", o.zxid, expired)
		}
	}
}

func TestPurgeRemovesValues(t *testing.T) {
	for _, limit := range []int64{0, 160 * testValueBytes} { // with the limit, some are in files that are no segments
		for _, first := range []int64{20, 95, 150, 199} {
			o := newOverwriter(t, 10, Options{MaxBytes: limit})
			o.set(200)
			o.must(o.PurgeAt(o.txns[first-1].TimeMs, o.nowMs))
			after := o.wantAll()
			if after < first-1 || (limit == 0 && after != first-1) {
				t.Fatalf("purged before %d: the history begins after %d", first, after)
			}
			for zxid := int64(1); zxid < first-10; zxid++ {
				if o.onDisk(markOf(zxid)) {
					t.Fatalf("purged before %d: the value of write %d is on disk", first, zxid)
				}
			}
			o.set(20)
			o.open()
			o.wantAll()
		}
	}
}

// A server that knows only version 1 deletes the other segments. Without a position it would record the purged changes
// again from its log.
func TestPurgeLeavesItsPositionInVersion1(t *testing.T) {
	o := newOverwriter(t, 1, Options{})
	o.set(5)
	o.must(o.PurgeAt(o.txns[3].TimeMs, o.nowMs))
	o.set(1)
	for _, file := range o.segmentFiles() {
		stored, err := vfs.ReadFile(o.mem, file, 1<<20)
		o.must(err)
		if le.Uint32(stored[len(segmentMagic):]) != 1 {
			o.must(o.mem.Remove(file))
		}
	}
	o.open()
	if p := o.Position(); p.Index != 5 {
		t.Errorf("the position is %+v", p)
	}
}

func TestRewriteStoresEachValueOnce(t *testing.T) {
	o := newOverwriter(t, 1, Options{})
	o.set(7)
	o.must(o.PurgeAt(o.txns[1].TimeMs, o.nowMs))
	if after, size := o.wantAll(), o.diskBytes(); after != 1 || size > 7*testValueBytes*5/4 {
		t.Errorf("the seven values of the changes after %d take %d bytes", after, size)
	}
}

func TestDamagedValueIsAGapInBothItsChanges(t *testing.T) {
	o := newOverwriter(t, 10, Options{})
	o.set(40)
	for _, file := range o.segmentFiles() {
		stored, err := vfs.ReadFile(o.mem, file, 1<<20)
		o.must(err)
		if at := bytes.Index(stored, []byte(markOf(15))); at >= 0 {
			o.mem.FlipBit(file, int64(at), 1)
		}
	}
	o.wantHeld("0-14 15-24 25-40")
	o.Step()
	o.open()
	o.wantHeld("0-14 15-24 25-40")
}

func TestValuesCountTowardsAPage(t *testing.T) {
	o := newOverwriter(t, 1, Options{PageBytes: 7 * testValueBytes})
	o.set(10)
	p, err := o.Read(context.Background(), 1, 0, everything)
	if err != nil || len(p.Transactions) != 3 {
		t.Errorf("a page has %d transactions, %v", len(p.Transactions), err)
	}
}

// TestGoldenValues pins version 2 of the format: the second segment refers to a value in the first.
func TestGoldenValues(t *testing.T) {
	old, current := bytes.Repeat([]byte("old "), 8), bytes.Repeat([]byte("new "), 8)
	txns := []change.Transaction{
		*transaction(1, startMs, withData(changeOf(change.OpCreate, "/a", ""), nil, old)),
		*transaction(2, startMs, withData(changeOf(change.OpSetData, "/a", ""), old, current)),
	}
	f := newFixture(t, 1, Options{SegmentBytes: 100})
	for i := range txns {
		b := Batch{After: int64(i), Through: int64(i + 1), Index: uint64(i + 1), FromMs: startMs, TimeMs: startMs}
		addDetached(&b, &txns[i])
		f.Append(b)
		f.must(f.Sync())
	}
	f.must(f.Close())
	for i, file := range f.segmentFiles() {
		written, err := vfs.ReadFile(f.mem, file, 1<<20)
		f.must(err)
		if !bytes.Equal(written, goldenFile(t, fmt.Sprintf("testdata/values-%d.hex", i), written)) {
			t.Errorf("%s has changed", file)
		}
	}
	f.open()
	p, err := f.Read(context.Background(), 0, 0, everything)
	if err != nil || !reflect.DeepEqual(p.Transactions, txns) || len(f.segmentFiles()) != 2 {
		t.Errorf("read %+v from %v: %v", p, f.segmentFiles(), err)
	}
}
