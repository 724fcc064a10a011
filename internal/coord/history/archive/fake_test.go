package archive

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"math"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/tree/treetest"
	"gopherwood/internal/coord/treerecovery"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/zk"
)

const (
	archiveDir  = "/archive"
	coordinator = "*server.Server"
	startMs     = 1_700_000_000_000
	original    = 0xabcd_0000_0000_0001
	rebuilt     = 0xabcd_0000_1234_5000
	unrelated   = 0x1111_0000_0000_0001
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fake is an Ensemble: a tree, its history, and a clock that only the test moves.
type fake struct {
	mu       sync.Mutex
	id       uint64
	tree     *tree.Tree
	recorder *tree.Recorder
	history  []change.Transaction
	oldest   int64 // history has the changes after it
	nowMs    int64
	down     error // of all requests
	noQuorum bool
	backups  int

	ancestors   string                 // as in Point
	unreachable []*history.ServerError // named by a gap
}

func newFake() *fake {
	f := &fake{id: original, recorder: &tree.Recorder{Exclude: []string{"/secret"}}, nowMs: startMs}
	f.tree = tree.New(tree.Options{Recorder: f.recorder})
	f.apply(&tree.Command{Kind: tree.KindCreateSession, Session: 1, Timeout: 4000})
	f.write(tree.Op{Code: zk.OpCreate, Path: "/n", Data: []byte("first")})
	return f
}

func (f *fake) set(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

func (f *fake) apply(c *tree.Command) {
	f.tree.Apply(tree.Env{TimeMs: f.nowMs}, c, new(tree.Result))
	for records := f.recorder.Take().Records; len(records) > 0; {
		r, rest, _ := changelog.Next(records)
		tx, _ := r.Decode(nil)
		f.history, records = append(f.history, tx), rest
	}
}

// written is a write, and what /n holds afterwards.
type written struct {
	zxid, timeMs int64
	value        string
}

func (w written) byZxid() *change.Moment { return &change.Moment{Zxid: w.zxid} }
func (w written) byTime() *change.Moment { return atMs(w.timeMs) }

func atMs(ms int64) *change.Moment { return &change.Moment{Time: time.UnixMilli(ms), IsTime: true} }

// write takes ten seconds, and is stamped in their middle.
func (f *fake) write(op tree.Op) written {
	f.mu.Lock()
	defer f.mu.Unlock()
	op.ACL, op.Version = zk.OpenACL(), -1
	f.nowMs += 5000
	f.apply(&tree.Command{Kind: tree.KindWrite, Session: 1, Ops: []tree.Op{op}})
	value, _, _ := f.tree.Get("/n", nil)
	w := written{f.tree.LastZxid(), f.nowMs, string(value)}
	f.nowMs += 5000
	return w
}

// change gives /n a new value.
func (f *fake) change() written {
	return f.write(tree.Op{Code: zk.OpSetData, Path: "/n", Data: fmt.Appendf(nil, "value after %d", f.tree.LastZxid())})
}

func (f *fake) Check(context.Context) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.down
}

func (f *fake) Barrier(context.Context) (Point, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.noQuorum {
		return Point{}, errors.New("no quorum")
	}
	return Point{Ensemble: ensembleName(f.id), Ancestors: f.ancestors, Zxid: f.tree.LastZxid(), TimeMs: f.nowMs}, f.down
}

func (f *fake) Salvage(ctx context.Context, from history.Cursor) (change.Page, bool) {
	if f.Check(ctx) == nil {
		for page, err := range f.Changes(ctx, from.Zxid, f.tree.LastZxid()) {
			return page, err == nil
		}
	}
	return change.Page{}, false
}

// Changes yields a page for every two zxids.
func (f *fake) Changes(_ context.Context, after, until int64) iter.Seq2[change.Page, error] {
	f.mu.Lock()
	defer f.mu.Unlock()
	recorded, oldest, id, unreachable := f.history, f.oldest, f.id, f.unreachable
	return func(yield func(change.Page, error) bool) {
		if after < oldest {
			yield(change.Page{}, &history.GapError{GapError: change.GapError{After: after}, Unreachable: unreachable})
			return
		}
		for ; after < until; after += 2 {
			p := change.Page{Ensemble: ensembleName(id), After: after, Through: min(after+2, until)}
			p.Transactions = slices.DeleteFunc(slices.Clone(recorded), func(tx change.Transaction) bool { return tx.Zxid <= p.After || tx.Zxid > p.Through })
			if !yield(p, nil) {
				return
			}
		}
	}
}

// Backup wraps the snapshot file of a seeded data directory.
func (f *fake) Backup(_ context.Context, w io.Writer) (info offline.BackupInfo, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.down != nil {
		return info, f.down
	}
	disk, v := vfstest.NewMem(1), f.tree.View()
	defer v.Close()
	c := offline.RestoreConfig{Dir: "/d", ServerID: 1, Logger: slog.New(slog.DiscardHandler)}
	c.FS = disk
	if err := offline.Seed(c, func(w io.Writer) error { _, err := v.WriteTo(w); return err }); err != nil {
		return info, err
	}
	f.backups++
	info, err = wrapSnapshot(w, disk, "/d", f.id, f.nowMs)
	info.Ancestors = f.ancestors
	return info, err
}

// wrapSnapshot writes the snapshot of a data directory as a backup.
func wrapSnapshot(w io.Writer, disk vfs.FS, dir string, ensemble uint64, nowMs int64) (info offline.BackupInfo, err error) {
	names, err := disk.List(dir + "/log")
	if err != nil {
		return info, err
	}
	file, err := vfs.ReadFile(disk, path.Join(dir, "log", names[slices.IndexFunc(names, func(n string) bool { return strings.HasSuffix(n, ".snap") })]), math.MaxInt64)
	if err != nil {
		return info, err
	}
	if info, err = offline.VerifyBackup(bytes.NewReader(file)); err != nil {
		return info, err
	}
	info.Ensemble, info.Machine, info.Time = ensembleName(ensemble), coordinator, time.UnixMilli(nowMs)
	head, _ := json.Marshal(info)
	_, err = fmt.Fprintf(w, "gopherwood backup 1\n%s\n%s", head, file)
	return info, err
}

// rig steps an archiver of a fake.
type rig struct {
	sources []string
	*fake
	t    *testing.T
	disk *vfstest.Mem
	a    *Archiver
}

func newRig(t *testing.T) *rig {
	r := &rig{fake: newFake(), t: t, disk: vfstest.NewMem(1)}
	r.open(r.disk)
	return r
}

func (r *rig) options(fsys vfs.FS) Options {
	return Options{Dir: archiveDir, Ensemble: r.fake, FS: fsys, Every: time.Hour, Log: slog.New(slog.DiscardHandler)}
}

func (r *rig) open(fsys vfs.FS) {
	r.t.Helper()
	var err error
	o := r.options(fsys)
	if o.Sources = r.sources; o.Sources == nil {
		o.Sources = []string{"production:8080"}
	}
	r.a, err = Open(o)
	must(r.t, err)
}

func (r *rig) poll() {
	r.t.Helper()
	must(r.t, r.a.poll(r.t.Context()))
}

func (r *rig) backup() backupID {
	r.t.Helper()
	id, err := r.a.backup(r.t.Context())
	must(r.t, err)
	r.poll()
	return id
}

// archive makes and archives n changes.
func (r *rig) archive(n int) (all []written) {
	r.t.Helper()
	for range n {
		all = append(all, r.change())
	}
	r.poll()
	return all
}

// rollOver makes the next change go to a new file.
func (r *rig) rollOver() { r.a.store.opened = r.a.store.opened.Add(-segmentAge) }

// restore returns the tree in a data directory that is restored from a copy of the disk.
func (r *rig) restore(at *change.Moment) (*Restored, *tree.Tree, error) {
	r.t.Helper()
	disk := r.disk.Crash(nil)
	result, err := Restore(r.t.Context(), Target{Options: recovery.Options{FS: disk, Dir: "/new", ServerID: 1}}, archiveDir, at)
	if err != nil {
		if names, _ := disk.List("/new"); len(names) > 0 {
			r.t.Errorf("a failed restore has left %v", names)
		}
		return nil, nil, err
	}
	var b bytes.Buffer
	_, err = wrapSnapshot(&b, disk, "/new", original, 0)
	must(r.t, err)
	restored, _, err := treerecovery.LoadTree(tree.Options{}, &b)
	must(r.t, err)
	must(r.t, treetest.Check(restored))
	return result, restored, nil
}

// restores checks the value of /n at a point.
func (r *rig) restores(at *change.Moment, want written) *Restored {
	r.t.Helper()
	result, restored, err := r.restore(at)
	must(r.t, err)
	if value, _, _ := restored.Get("/n", nil); string(value) != want.value {
		r.t.Fatalf("at %v: %q, want %q", at, value, want.value)
	}
	return result
}

// refuses checks that a point is not restored, and what the error says.
func (r *rig) refuses(at *change.Moment, words ...string) {
	r.t.Helper()
	result, _, err := r.restore(at)
	if _, ok := errors.AsType[*UncoveredError](err); !ok {
		r.t.Fatalf("at %v: %+v, %v; want an UncoveredError", at, result, err)
	}
	for _, w := range words {
		if !strings.Contains(err.Error(), w) {
			r.t.Errorf("%q lacks %q", err, w)
		}
	}
}

func (r *rig) verify() *Report {
	r.t.Helper()
	report, err := Verify(r.t.Context(), r.disk, archiveDir, tree.Options{})
	must(r.t, err)
	return report
}

func (r *rig) isIntact(ranges int) {
	r.t.Helper()
	if report := r.verify(); len(report.Damage) > 0 || len(report.Ranges) != ranges {
		r.t.Fatalf("want %d intact ranges:\n%v", ranges, report)
	}
}

// files returns the paths in the archive that have a suffix.
func (r *rig) files(suffix string) (paths []string) {
	names, err := r.disk.List(archiveDir)
	must(r.t, err)
	for _, name := range names {
		if strings.HasSuffix(name, suffix) {
			paths = append(paths, path.Join(archiveDir, name))
		}
	}
	return paths
}

func (r *rig) remove(name string) {
	must(r.t, errors.Join(r.disk.Remove(name), r.disk.SyncDir(archiveDir)))
}
