package journal

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/zk"
)

const (
	testDir = "/history"
	startMs = 1_800_000_000_000
)

var everything = change.Filter{Path: "/", Scope: change.ScopeSubtree}

// fixture is a manual journal on a disk in memory, with a clock that the test sets.
type fixture struct {
	*Journal
	t     testing.TB
	opts  Options
	mem   *vfstest.Mem
	fs    *vfstest.Errors
	nowMs int64
	zxid  int64 // of the last write, and also its index
}

func newFixture(t testing.TB, seed uint64, opts Options) *fixture {
	f := &fixture{t: t, opts: opts, mem: vfstest.NewMem(seed), nowMs: startMs}
	f.open()
	return f
}

// open abandons the journal, as a killed process does, and opens it again.
func (f *fixture) open() {
	f.fs = vfstest.WithErrors(f.mem)
	opts := f.opts
	opts.FS, opts.Dir, opts.Manual, opts.Now = f.fs, testDir, true, func() time.Time { return time.UnixMilli(f.nowMs) }
	var err error
	if f.Journal, err = Open(opts); err != nil {
		f.t.Fatal(err)
	}
}

func transaction(zxid, timeMs int64, changes ...change.Change) *change.Transaction {
	return &change.Transaction{Zxid: zxid, TimeMs: timeMs, Cause: change.CauseClient, Changes: changes}
}

func changeOf(op change.Op, path, data string) change.Change {
	c := change.Change{Op: op, Path: path}
	node := &change.Node{Data: []byte(data), Stat: zk.Stat{DataLength: int32(len(data))}, ACL: zk.OpenACL(), Kind: change.Persistent}
	if op != change.OpCreate {
		c.Before = node
	}
	if op != change.OpDelete {
		c.After = node
	}
	if op == change.OpCreate || op == change.OpDelete {
		c.Parent = &change.Parent{ACL: zk.OpenACL()}
	}
	return c
}

func batchOf(zxid, timeMs int64, path, data string) Batch {
	records := changelog.Append(nil, transaction(zxid, timeMs, changeOf(change.OpSetData, path, data)))
	return Batch{After: zxid - 1, Through: zxid, Index: uint64(zxid), FromMs: timeMs - 1, TimeMs: timeMs, Records: records}
}

// write appends n transactions, a millisecond apart, and lets the writer work.
func (f *fixture) write(n int) {
	for range n {
		f.zxid++
		f.nowMs++
		f.Append(batchOf(f.zxid, f.nowMs, fmt.Sprint("/n/", f.zxid), fmt.Sprintf("value-%d.", f.zxid)))
		f.Step()
	}
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// stretches reads all that the journal has, and describes it as "after-through" for each stretch without a gap.
func (f *fixture) stretches() string {
	f.t.Helper()
	var stretches []string
	for from, after := int64(0), int64(0); ; {
		p, err := f.Read(context.Background(), after, 0, everything)
		var gap *change.GapError
		if !errors.As(err, &gap) {
			f.must(err)
		}
		if int64(len(p.Transactions)) != p.Through-p.After {
			f.t.Fatalf("(%d, %d] has %d transactions", p.After, p.Through, len(p.Transactions))
		}
		if p.Through > after {
			after = p.Through
			continue
		}
		if after > from {
			stretches = append(stretches, fmt.Sprintf("%d-%d", from, after))
		}
		for from = after; gap != nil && len(gap.Intervals) > 0 && from <= after; gap.Intervals = gap.Intervals[1:] {
			from = gap.Intervals[0].After
		}
		if from <= after {
			return strings.Join(stretches, " ")
		}
		after = from
	}
}

func (f *fixture) wantHeld(want string) {
	f.t.Helper()
	if got := f.stretches(); got != want {
		f.t.Fatalf("the journal has %q, want %q", got, want)
	}
}

func (f *fixture) segmentFiles() (files []string) {
	names, _ := f.mem.List(testDir)
	for _, name := range names {
		if strings.HasSuffix(name, ".seg") {
			files = append(files, testDir+"/"+name)
		}
	}
	return files
}

func (f *fixture) diskBytes() (sum int64) {
	for _, file := range f.segmentFiles() {
		size, _ := f.mem.Stat(file)
		sum += size
	}
	return sum
}

// onDisk reports whether any file contains the text.
func (f *fixture) onDisk(text string) bool {
	names, _ := f.mem.List(testDir)
	for _, name := range names {
		if b, _ := vfs.ReadFile(f.mem, testDir+"/"+name, 1<<30); bytes.Contains(b, []byte(text)) {
			return true
		}
	}
	return false
}
