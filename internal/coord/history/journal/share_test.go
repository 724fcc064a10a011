package journal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"syscall"
	"testing"

	"gopherwood/history/change"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

const sharedBytes = 256 << 10

// teams writes to a journal from several subtrees, and remembers everything.
type teams struct {
	*fixture
	rng    *rand.Rand
	txns   []*change.Transaction // that at index i has the zxid i+1
	values map[string][]byte
}

func newTeams(t *testing.T, seed uint64, opts Options) *teams {
	return &teams{fixture: newFixture(t, seed, opts), rng: rand.New(rand.NewPCG(seed, 7)), values: map[string][]byte{}}
}

func subtree(path string) change.Filter { return change.Filter{Path: path, Scope: change.ScopeSubtree} }

// change returns one that leaves a value which cannot be compressed.
func (m *teams) change(op change.Op, path string, size int) change.Change {
	before, after := m.values[path], make([]byte, size)
	for i := range after {
		after[i] = byte(m.rng.Uint32())
	}
	if op == change.OpSetData {
		m.values[path] = after
	}
	return withData(changeOf(op, path, ""), before, after)
}

func (m *teams) set(path string, size int) { m.commit(m.change(change.OpSetData, path, size)) }

func (m *teams) commit(changes ...change.Change) {
	m.zxid++
	m.nowMs++
	m.txns = append(m.txns, transaction(m.zxid, m.nowMs, changes...))
	m.record(m.txns[m.zxid-1])
}

func (m *teams) record(t *change.Transaction) {
	b := Batch{After: t.Zxid - 1, Through: t.Zxid, Index: uint64(t.Zxid), FromMs: t.TimeMs - 1, TimeMs: t.TimeMs}
	addDetached(&b, t)
	m.Append(b)
	m.Step()
}

// restart opens the journal again, and replays what it lacks, as the Raft log does.
func (m *teams) restart() {
	m.open()
	for _, t := range m.txns[m.Position().Zxid:] {
		m.record(t)
	}
}

// follow reads from a cursor to the end, and fails unless each page is exactly what was recorded. It returns the zxid
// after which it met no gap.
func (m *teams) follow(after int64, f change.Filter) (complete int64) {
	m.t.Helper()
	for complete = after; after < m.zxid; {
		p, err := m.Read(m.t.Context(), after, 0, f)
		if gap, ok := errors.AsType[*change.GapError](err); ok {
			i := slices.IndexFunc(gap.Intervals, func(i change.Interval) bool { return i.Through > after })
			if i < 0 {
				return m.zxid
			}
			if gap.Intervals[i].After <= after {
				m.t.Fatalf("%+v has a gap after %d, and is said to have %+v", f, after, gap.Intervals)
			}
			after, complete = gap.Intervals[i].After, gap.Intervals[i].After
			continue
		}
		if errors.Is(err, syscall.EIO) {
			return m.zxid
		}
		if err != nil || p.Through <= after {
			m.t.Fatalf("%+v after %d of %d: the page ends at %d, %v", f, after, m.zxid, p.Through, err)
		}
		var want []change.Transaction
		for _, t := range m.txns[after:p.Through] {
			selected := *t
			selected.Changes = slices.DeleteFunc(slices.Clone(t.Changes), func(c change.Change) bool {
				return !f.Matches(c.Op, c.Path)
			})
			if len(selected.Changes) > 0 {
				want = append(want, selected)
			}
		}
		if !reflect.DeepEqual(p.Transactions, want) {
			m.t.Fatalf("%+v in (%d, %d] differs: %d transactions, want %d",
				f, after, p.Through, len(p.Transactions), len(want))
		}
		after = p.Through
	}
	return complete
}

// wantShared checks that the quiet subtree has all of its past, and the loud one only its latest.
func (m *teams) wantShared(quiet, loud string) {
	m.t.Helper()
	if from := m.follow(0, subtree(quiet)); from != 0 {
		m.t.Fatalf("%s has lost its past up to %d of %d; %+v", quiet, from, m.zxid, m.Stats())
	}
	for _, top := range []string{loud, "/"} {
		if from := m.follow(0, subtree(top)); from == 0 || from == m.zxid {
			m.t.Fatalf("%s is complete after %d of %d, want a gap and then some history", top, from, m.zxid)
		}
	}
}

func TestQuietSubtreeKeepsItsPast(t *testing.T) {
	for name, c := range map[string]struct {
		quiet, loud string
		rounds      int // each has one write of the quiet subtree
		flood       func(m *teams)
	}{
		"by bytes": {"/quiet", "/loud", 100, func(m *teams) {
			for range 8 {
				m.set("/loud/blob", 2000)
			}
		}},
		"by number": {"/quiet", "/loud", 100, func(m *teams) {
			for range 100 {
				m.commit(m.change(change.OpCreate, fmt.Sprint("/loud/queue/item-", m.zxid), 20))
			}
		}},
		"over many znodes": {"/quiet", "/loud", 100, func(m *teams) {
			for range 20 {
				m.set(fmt.Sprint("/loud/", m.rng.IntN(500), "/state"), 500)
			}
		}},
		"under a common parent": {"/teams/prod/quiet", "/teams/prod/loud", 100, func(m *teams) {
			for range 8 {
				m.set("/teams/prod/loud/blob", 2000)
			}
		}},
		"with a similar name": {"/app-2", "/app", 100, func(m *teams) {
			for range 8 {
				m.set("/app", 2000)
			}
		}},
		"in multis": {"/teams/quiet", "/teams/loud", 100, func(m *teams) {
			for range 8 {
				m.commit(m.change(change.OpSetData, "/teams/loud/a/x", 1000),
					m.change(change.OpCreate, "/teams/loud/b/y", 1000))
			}
		}},
		"in siblings": {"/teams/quiet", "/teams/job7", 100, func(m *teams) {
			for i := range 4 {
				m.commit(m.change(change.OpCreate, fmt.Sprint("/teams/job", m.zxid), 2000))
				m.commit(m.change(change.OpDelete, fmt.Sprint("/teams/job", i), 0))
				m.set(fmt.Sprint("/teams/job", m.zxid), 1000)
			}
		}},
		"over many top-level znodes": {"/quiet", "/t7", 100, func(m *teams) {
			for range 20 {
				m.set(fmt.Sprint("/t", m.rng.IntN(500), "/state"), 500)
			}
		}},
		"two floods": {"/quiet", "/loud", 100, func(m *teams) {
			for range 4 {
				m.set("/loud/blob", 2000)
				m.set("/noisy/blob", 1500)
			}
		}},
		"a long flood": {"/quiet", "/loud", 20, func(m *teams) {
			for range 250 {
				m.set("/loud/blob", 2000)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			m := newTeams(t, 1, Options{MaxBytes: sharedBytes})
			for round := range c.rounds {
				m.commit(m.change(change.OpCreate, fmt.Sprint(c.quiet, "/n", round), 10),
					m.change(change.OpSetData, c.quiet, 40))
				c.flood(m)
				if bytes, files := m.diskBytes(), len(m.segmentFiles()); bytes > sharedBytes || files > 3*minSegments {
					t.Fatalf("in round %d, %d files have %d bytes", round, files, bytes)
				}
			}
			m.wantShared(c.quiet, c.loud)
			if s := m.Stats(); s.Errors > 0 || len(s.Evicted) == 0 || s.Bytes < sharedBytes/2 {
				t.Errorf("%+v", s)
			}
			m.must(m.Close())
			m.open()
			m.wantShared(c.quiet, c.loud)
		})
	}
}

var teamPaths = []string{
	"/", "/a", "/a/b", "/a/b/c", "/a/b/d", "/a/c", "/ab", "/d", "/d/e", "/d/e/f", "/a1", "/a/b2", "/a/b2/c", "/7", "/d/8",
}

func (m *teams) anyPath() string { return teamPaths[m.rng.IntN(len(teamPaths))] }

// mingle commits transactions of which most are large, and on one path.
func (m *teams) mingle(n int, loud string) {
	for range n {
		changes := []change.Change{m.change(change.OpSetData, loud, 10+m.rng.IntN(600))}
		switch roll := m.rng.IntN(10); {
		case roll < 2:
			changes[0] = m.change(change.Op(1+m.rng.IntN(4)), m.anyPath(), 1+m.rng.IntN(50))
		case roll < 3:
			changes = append(changes, m.change(change.Op(1+m.rng.IntN(4)), m.anyPath(), 1+m.rng.IntN(50)))
		case roll < 4:
			changes[0] = m.change(change.OpCreate, fmt.Sprint(loud, "/", m.zxid), 100)
		}
		m.commit(changes...)
	}
}

// TestEvictionModel checks that a reader gets exactly the recorded changes or a gap, whatever is evicted and whatever
// happens to the disk meanwhile.
func TestEvictionModel(t *testing.T) {
	const maxBytes = 64 << 10
	spared := 0 // reads that reach further back than those of the whole tree
	for seed := range *modelSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := newTeams(t, seed, Options{MaxBytes: maxBytes, BlockBytes: 256 << (seed / 2 % 4), PageBytes: 8000})
			loud := "/a/b"
			for range 20 {
				switch roll := m.rng.IntN(10); {
				case roll < 1:
					loud = teamPaths[1+m.rng.IntN(len(teamPaths)-1)]
				case roll < 3:
					m.mem.CutPower(m.rng.Int64N(100))
					m.mingle(30, loud)
					m.mem = m.mem.Crash(nil)
					m.restart()
				case roll < 4:
					m.restart()
				case roll < 5 && m.zxid > 0:
					m.checkPurge(m.txns[m.rng.Int64N(m.zxid)])
				case roll < 7 && seed%2 == 1:
					m.fs.Add(&vfstest.Rule{
						Ops: vfstest.OpAny, Nth: 1 + m.rng.IntN(60), Err: syscall.EIO, Written: m.rng.IntN(600),
					})
				}
				m.mingle(1+m.rng.IntN(80), loud)
				whole := m.follow(0, everything)
				for range 4 {
					f := change.Filter{
						Path: m.anyPath(), Scope: change.Scope(m.rng.IntN(3)), Op: change.Op(m.rng.IntN(5)),
					}
					if m.follow(m.rng.Int64N(whole+1), f) < whole {
						spared++
					}
				}
			}
			m.fs.Clear()
			_ = m.Sync() // it reports the earlier errors
			m.must(m.Sync())
			if m.diskBytes() > maxBytes || m.Stats().Bytes != m.diskBytes() {
				t.Errorf("%d bytes are on the disk; %+v", m.diskBytes(), m.Stats())
			}
		})
	}
	if spared < int(*modelSeeds) {
		t.Errorf("only %d reads met an eviction that had spared them", spared)
	}
}

// checkPurge purges what is older than a transaction, and checks that no subtree has kept any of that.
func (m *teams) checkPurge(first *change.Transaction) {
	if m.PurgeAt(first.TimeMs, m.nowMs) != nil {
		return
	}
	for _, path := range teamPaths {
		f := subtree(path)
		for _, held := range m.Intervals(f) {
			p, _ := m.Read(m.t.Context(), held.After, 0, f)
			if len(p.Transactions) > 0 && p.Transactions[0].Zxid < first.Zxid {
				m.t.Fatalf("%s has zxid %d after a purge up to %d", path, p.Transactions[0].Zxid, first.Zxid)
			}
		}
	}
}

// TestInterruptedEviction cuts the power, or fails one operation, at each step of some evictions.
func TestInterruptedEviction(t *testing.T) {
	const maxBytes = 32 << 10
	flood := func(m *teams, rounds int) {
		for range rounds {
			m.set("/quiet", 8)
			for range 6 {
				m.set("/loud", 700)
			}
		}
	}
	full := newTeams(t, 1, Options{MaxBytes: maxBytes})
	flood(full, 12)
	full.must(full.Close())
	fork := func(t *testing.T) *teams {
		m := newTeams(t, 2, full.opts)
		m.mem, m.zxid, m.nowMs, m.txns = full.mem.Crash(nil), full.zxid, full.nowMs, slices.Clone(full.txns)
		m.open()
		return m
	}
	undisturbed := fork(t)
	before := undisturbed.mem.Steps()
	flood(undisturbed, 3)
	if undisturbed.Stats().Evicted == nil {
		t.Fatal("nothing is evicted")
	}
	for step := range undisturbed.mem.Steps() - before {
		t.Run(fmt.Sprint("power ", step), func(t *testing.T) {
			m := fork(t)
			m.mem.CutPower(step)
			flood(m, 3)
			m.mem = m.mem.Crash(nil)
			m.restart()
			m.wantShared("/quiet", "/loud")
		})
	}
	for nth, failed := 1, true; failed; nth++ {
		t.Run(fmt.Sprint("error ", nth), func(t *testing.T) {
			m := fork(t)
			m.fs.Add(&vfstest.Rule{Ops: vfstest.OpAny, Nth: nth, Err: syscall.EIO, Written: 100})
			flood(m, 3)
			failed = m.fs.Count(vfstest.OpAny) >= nth
			m.fs.Clear()
			for range 2 {
				for _, top := range []string{"/", "/quiet", "/loud"} {
					m.follow(0, subtree(top))
				}
				m.restart()
			}
			if err := m.Sync(); err != nil || m.diskBytes() > maxBytes {
				t.Errorf("%v; %d bytes are on the disk, in %v", err, m.diskBytes(), m.segmentFiles())
			}
		})
	}
}

// TestEvictionFromFormat1 fills a journal with segments that have no detached values, as earlier releases wrote them.
// Those releases must not take a segment with evictions for a complete one.
func TestEvictionFromFormat1(t *testing.T) {
	m := newTeams(t, 1, Options{MaxBytes: 1 << 30, SegmentBytes: sharedBytes / minSegments})
	for m.diskBytes() < 2*sharedBytes {
		m.set("/quiet", 8)
		for range 100 {
			m.set("/loud", 30)
		}
	}
	m.must(m.Close())
	versions := func() map[uint32]int {
		count := map[uint32]int{}
		for _, file := range m.segmentFiles() {
			b, err := vfs.ReadFile(m.mem, file, 1<<20)
			m.must(err)
			count[le.Uint32(b[len(segmentMagic):])]++
		}
		return count
	}
	if got := versions(); got[formatVersion] > 0 {
		t.Fatalf("the segments have the versions %v", got)
	}
	m.opts.MaxBytes = sharedBytes
	m.open()
	m.must(m.Sync())
	m.open()
	m.wantShared("/quiet", "/loud")
	if got := versions(); got[1] == 0 || got[formatVersion] == 0 || m.diskBytes() > sharedBytes {
		t.Errorf("the segments have the versions %v, and %d bytes", got, m.diskBytes())
	}
}

func TestEvictionDoesNotSpreadToMergedBlocks(t *testing.T) {
	evicted := &block{through: 1, evicted: []string{"/a"}}
	for path, merges := range map[string]bool{"/a/x": false, "/b/x": true} {
		var b Batch
		addDetached(&b, transaction(2, 2, changeOf(change.OpSetData, path, "")))
		first, next := *evicted, &block{after: 1, through: 2, records: b.Records}
		if first.absorb(next, 1<<20) != merges {
			t.Errorf("a block without /a takes in a change of %s: %v", path, !merges)
		}
	}
}
