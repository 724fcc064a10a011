package journal

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"syscall"
	"testing"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/platform/vfs/vfstest"
)

// entry is a log entry of the model, which remembers everything.
type entry struct {
	after, zxid, timeMs int64
	txn                 *change.Transaction // nil: it changed no znode
}

// model drives a journal as a server does.
type model struct {
	*fixture
	rng      *rand.Rand
	faults   bool
	log      []entry // entry i has index i+1
	snapshot int     // entries that a restart does not replay
	complete int64   // without faults, the journal must have everything after this zxid
	purgedMs int64
	values   map[string][]byte // the last large one of each path
}

var modelSeeds = flag.Uint64("journal.seeds", 32, "how many seeds TestModel runs")

var modelPaths = []string{"/", "/a", "/a/b", "/a/b/c", "/a/c", "/ab", "/d", "/d/e"}

func (m *model) end() entry {
	if len(m.log) == 0 {
		return entry{}
	}
	return m.log[len(m.log)-1]
}

func (m *model) commit(n int) {
	for range n {
		m.nowMs += int64(m.rng.IntN(3))
		e := entry{after: m.end().zxid, zxid: m.end().zxid, timeMs: m.nowMs}
		if m.rng.IntN(10) > 0 {
			e.zxid += 1 + int64(m.rng.IntN(20)/19*1000)
		}
		switch roll := m.rng.IntN(100); {
		case e.zxid == e.after || roll < 15:
		case roll < 16:
			e.txn = &change.Transaction{Zxid: e.zxid, TimeMs: e.timeMs, Cause: change.CauseReset}
		default:
			e.txn = transaction(e.zxid, e.timeMs)
			for range 1 + m.rng.IntN(3) {
				op, path := change.Op(1+m.rng.IntN(3)), modelPaths[m.rng.IntN(len(modelPaths))]
				c := changeOf(op, path, fmt.Sprint("value ", e.zxid))
				if m.rng.IntN(3) == 0 {
					large := bytes.Repeat(fmt.Append(nil, m.rng.Int64()), 2+m.rng.IntN(10))
					c, m.values[path] = withData(c, m.values[path], large), large
				}
				e.txn.Changes = append(e.txn.Changes, c)
			}
		}
		m.log = append(m.log, e)
	}
}

// apply appends the entries after an index, in batches.
func (m *model) apply(index int) {
	for index < len(m.log) {
		entries := m.log[index:min(len(m.log), index+1+m.rng.IntN(4))]
		b := Batch{After: entries[0].after}
		if index > 0 {
			b.FromMs = m.log[index-1].timeMs
		}
		for _, e := range entries {
			if index++; e.txn != nil {
				addDetached(&b, e.txn)
			}
			b.Through, b.TimeMs, b.Index = e.zxid, e.timeMs, uint64(index)
		}
		m.Append(b)
		if m.rng.IntN(4) == 0 {
			m.Step()
		}
	}
}

func (m *model) install(index int) {
	e := m.log[index-1]
	m.Append(Batch{After: e.zxid, Through: e.zxid, Index: uint64(index), FromMs: e.timeMs, TimeMs: e.timeMs})
}

func (m *model) restart() {
	m.open()
	p := m.Position()
	if p.Index > 0 && (m.log[p.Index-1].zxid != p.Zxid || m.log[p.Index-1].timeMs != p.TimeMs) {
		m.t.Fatalf("position %+v, but that entry is %+v", p, m.log[p.Index-1])
	}
	if int(p.Index) < m.snapshot {
		m.install(m.snapshot)
	}
	m.apply(max(m.snapshot, int(p.Index)))
}

func (m *model) act() {
	switch roll, index := m.rng.IntN(100), len(m.log); {
	case roll < 55 || index == 0:
		m.commit(1 + m.rng.IntN(12))
		m.apply(index)
	case roll < 63:
		if err := m.Sync(); err != nil && !m.faults {
			m.t.Fatal(err)
		}
		m.snapshot = index
	case roll < 73: // the power fails in the middle of some work
		m.mem.CutPower(int64(m.rng.IntN(30)))
		m.commit(m.rng.IntN(30))
		m.apply(index)
		if m.rng.IntN(3) == 0 {
			m.purge()
		}
		m.mem = m.mem.Crash(nil)
		m.restart()
	case roll < 76: // the process is killed
		m.restart()
	case roll < 78:
		m.Close()
		m.restart()
	case roll < 80:
		m.commit(1 + m.rng.IntN(5))
		m.install(len(m.log))
		m.Sync()
		m.snapshot, m.complete = len(m.log), m.end().zxid
	case roll < 83:
		m.purge()
	case roll < 85 && m.snapshot < index: // the log loses its end
		m.Close()
		m.log = m.log[:m.snapshot+m.rng.IntN(index-m.snapshot)]
		m.open()
		m.Rewind(uint64(len(m.log) + 1))
		if m.Sync() != nil {
			m.t.Fatal("no sync after a rewind")
		}
		m.purgedMs = 0
		m.restart()
	case m.faults:
		m.fault()
	}
}

func (m *model) purge() {
	beforeMs := m.log[m.rng.IntN(len(m.log))].timeMs
	for _, e := range m.log {
		if e.timeMs < beforeMs {
			m.complete = max(m.complete, e.zxid)
		}
	}
	if m.PurgeAt(beforeMs, m.nowMs) == nil && !m.faults {
		m.purgedMs = max(m.purgedMs, beforeMs)
	}
}

func (m *model) fault() {
	files := m.segmentFiles()
	switch roll := m.rng.IntN(6); {
	case roll < 2:
		m.fs.Add(&vfstest.Rule{Ops: vfstest.OpAny, Nth: 1 + m.rng.IntN(20), Last: m.rng.IntN(40), Err: syscall.EIO, Written: m.rng.IntN(600)})
	case roll == 2:
		m.nowMs += 20_000
		m.Step()
	case len(files) == 0:
	case roll == 3:
		m.mem.Remove(files[m.rng.IntN(len(files))])
	default:
		file := files[m.rng.IntN(len(files))]
		if size, _ := m.mem.Stat(file); size > 0 {
			m.mem.FlipBit(file, m.rng.Int64N(size), uint(m.rng.IntN(8)))
		}
	}
}

// want returns what a page must have.
func (m *model) want(after, through int64, f change.Filter) (txns []change.Transaction) {
	for _, e := range m.log {
		if e.txn == nil || e.zxid <= after || e.zxid > through {
			continue
		}
		if e.txn.Cause == change.CauseReset {
			m.t.Fatalf("(%d, %d] crosses the reset at %d", after, through, e.zxid)
		}
		t := *e.txn
		t.Changes = slices.DeleteFunc(slices.Clone(t.Changes), func(c change.Change) bool { return !f.Matches(c.Op, c.Path) })
		if len(t.Changes) > 0 {
			txns = append(txns, t)
		}
	}
	return txns
}

// checkRead follows the journal from a cursor to its end.
func (m *model) checkRead(after int64, f change.Filter) {
	for after < m.end().zxid {
		p, err := m.Read(context.Background(), after, 0, f)
		var gap *change.GapError
		var reset *change.ResetError
		switch {
		case errors.As(err, &gap):
			i := slices.IndexFunc(gap.Intervals, func(i change.Interval) bool { return i.Through > after })
			if !m.faults && after >= m.complete || i < 0 || gap.Intervals[i].After <= after {
				m.t.Fatalf("a gap after %d, with %+v; everything after %d was recorded", after, gap.Intervals, m.complete)
			}
			after = gap.Intervals[i].After
		case errors.As(err, &reset):
			if missed := m.want(after, reset.Zxid-1, f); missed != nil {
				m.t.Fatalf("a reset at %d hides %+v", reset.Zxid, missed)
			}
			after = reset.Zxid
		case errors.Is(err, syscall.EIO):
			return
		case err != nil || p.Through <= after || p.Last != m.end().zxid:
			m.t.Fatalf("Read after %d: %+v, %v", after, p, err)
		default:
			if want := m.want(after, p.Through, f); !reflect.DeepEqual(p.Transactions, want) {
				m.t.Fatalf("%+v in (%d, %d]:\n got %+v\nwant %+v", f, after, p.Through, p.Transactions, want)
			}
			if len(p.Transactions) > 0 && p.Transactions[0].TimeMs < m.purgedMs {
				m.t.Fatalf("zxid %d is back after a purge", p.Transactions[0].Zxid)
			}
			after = p.Through
		}
	}
}

func (m *model) checkResolve(at entry) {
	zxid, err := m.ResolveAt(at.timeMs, m.nowMs)
	if err != nil {
		// The end of what was purged or skipped has the latest time that may be missing.
		i := slices.IndexFunc(m.log, func(e entry) bool { return e.zxid > m.complete })
		if !m.faults && i >= 0 && at.timeMs >= m.log[i].timeMs {
			m.t.Fatalf("Resolve(%d): %v with %+v", at.timeMs, err, m.Intervals(change.Everything))
		}
		return
	}
	for _, e := range m.log {
		if e.txn != nil && (e.timeMs <= at.timeMs) != (e.zxid <= zxid) {
			m.t.Fatalf("Resolve(%d) = %d, but zxid %d has the time %d", at.timeMs, zxid, e.zxid, e.timeMs)
		}
	}
}

// TestModel: whatever happens to the disk, a page is exactly the history. Power loss alone leaves no gap.
func TestModel(t *testing.T) {
	for seed := range *modelSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &model{rng: rand.New(rand.NewPCG(seed, 39)), faults: seed%2 == 1, values: map[string][]byte{}}
			opts := Options{BlockBytes: 1 << (7 + seed/2%4), SegmentBytes: 3000, PageBytes: 1500, ScanBytes: 4000}
			if m.faults {
				opts.QueueBytes, opts.MaxBytes, opts.MaxAge = 4000, 30_000, time.Minute
			}
			m.fixture = newFixture(t, seed, opts)
			for range 60 {
				if m.act(); len(m.log) == 0 {
					continue
				}
				f := change.Filter{Path: modelPaths[m.rng.IntN(len(modelPaths))], Scope: change.Scope(m.rng.IntN(3)), Op: change.Op(m.rng.IntN(3))}
				m.checkRead(m.rng.Int64N(m.end().zxid+1), f)
				m.checkResolve(m.log[m.rng.IntN(len(m.log))])
			}
			m.checkRead(0, everything)

			m.fs.Clear()
			m.Sync()
			if err := m.Sync(); err != nil || m.Stats().Problem != "" || m.Stats().Bytes != m.diskBytes() && !m.faults {
				t.Fatalf("at the end: %v, %+v, %d bytes on disk", err, m.Stats(), m.diskBytes())
			}
		})
	}
}
