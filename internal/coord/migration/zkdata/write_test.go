package zkdata_test

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/zk"
)

// rewritten is the state of a snapshot in testdata, for writing.
func rewritten(tb testing.TB, name string) *zkdata.Snapshot {
	tb.Helper()
	b := read(tb, name)
	s := &zkdata.Snapshot{Zxid: 0x100000004, State: func(s tree.ForeignSink) error {
		_, err := zkdata.ReadSnapshot(bytes.NewReader(b), name, s)
		return err
	}}
	end, err := zkdata.ReadSnapshot(bytes.NewReader(b), name, new(transcript))
	if err != nil {
		tb.Fatal(err)
	}
	s.HasDigest, s.Digest = end.HasDigest, end.Digest
	return s
}

func TestWriteSnapshot(t *testing.T) {
	for _, name := range []string{"snapshot.100000004", "snapshot.34"} {
		var b bytes.Buffer
		if err := zkdata.WriteSnapshot(&b, rewritten(t, name)); err != nil {
			t.Fatal(err)
		}
		want, _ := readSnapshot(read(t, name), name)
		want = strings.Replace(want, "LastZxid:4294967300", "LastZxid:0", 1) // we leave it out
		got, err := readSnapshot(b.Bytes(), name)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%s: %v\n%s", name, err, diff)
		}
	}
}

// sink is the functions of a Sink.
type sink struct {
	session func(int64, int32) error
	node    func(*tree.Foreign) error
}

func (s sink) Session(id int64, timeoutMs int32) error { return s.session(id, timeoutMs) }
func (s sink) Node(n *tree.Foreign) error              { return s.node(n) }

// What a caller may do to its slices between two nodes, and what it may not do between two rounds.
func TestWriteState(t *testing.T) {
	list := []zk.ACL{{Perms: zk.PermRead, ID: zk.ID{Scheme: "digest", ID: "ann:x"}}}
	var b bytes.Buffer
	err := zkdata.WriteState(&b, func(s tree.ForeignSink) error {
		n := tree.Foreign{Path: "/", ACL: zk.OpenACL()}
		err := s.Node(&n)
		for _, c := range "abacabad" {
			list[0].ID.ID = string(c)
			n.Path, n.ACL = "/"+string(c), list
			err = errors.Join(err, s.Node(&n))
		}
		n.ACL = []zk.ACL{}
		return errors.Join(err, s.Node(&n))
	})
	if err != nil {
		t.Fatal(err)
	}
	b.WriteString("rest")
	var got []string
	r := bufio.NewReader(&b)
	err = zkdata.ReadState(r, sink{node: func(n *tree.Foreign) error {
		got = append(got, strings.Clone(n.Path)+acl(n.ACL))
		return nil
	}})
	rest, _ := io.ReadAll(r)
	want := "[31:world:anyone] /a[1:digest:a] /b[1:digest:b] /a[1:digest:a] /c[1:digest:c] /a[1:digest:a] " +
		"/b[1:digest:b] /a[1:digest:a] /d[1:digest:d] /d[]"
	if s := strings.Join(got, " "); s != want || err != nil || string(rest) != "rest" {
		t.Errorf("%v, %q behind\n got %s\nwant %s", err, rest, s, want)
	}

	for name, round := range map[string]func(s tree.ForeignSink, round int) error{
		"no ACL":         func(s tree.ForeignSink, _ int) error { return s.Node(&tree.Foreign{Path: "/x"}) },
		"more sessions":  func(s tree.ForeignSink, n int) error { return sessions(s, n) },
		"fewer sessions": func(s tree.ForeignSink, n int) error { return sessions(s, 3-n) },
		"late session": func(s tree.ForeignSink, n int) error {
			return errors.Join(s.Node(&tree.Foreign{ACL: zk.OpenACL()}), sessions(s, 1))
		},
		"another ACL": func(s tree.ForeignSink, n int) error {
			list[0].Perms = zk.Perms(n)
			return s.Node(&tree.Foreign{ACL: list})
		},
	} {
		rounds := 0
		err := zkdata.WriteState(io.Discard, func(s tree.ForeignSink) error {
			rounds++
			return round(s, rounds)
		})
		if err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func sessions(s tree.ForeignSink, n int) error {
	var err error
	for range n {
		err = errors.Join(err, s.Session(1, 1))
	}
	return err
}

// An error of a Sink, or of what is written to, ends the work and comes back.
func TestStopped(t *testing.T) {
	full := errors.New("full")
	s := rewritten(t, "snapshot.34")
	session, node := func(int64, int32) error { return nil }, func(*tree.Foreign) error { return nil }
	if err := s.State(sink{func(int64, int32) error { return full }, node}); err != full {
		t.Errorf("session: %v", err)
	}
	if err := s.State(sink{session, func(*tree.Foreign) error { return full }}); err != full {
		t.Errorf("znode: %v", err)
	}
	r, w := io.Pipe()
	r.CloseWithError(full)
	if err := zkdata.WriteSnapshot(w, s); err != full {
		t.Errorf("writer: %v", err)
	}
	if err := zkdata.WriteState(io.Discard, func(tree.ForeignSink) error { return full }); err != full {
		t.Errorf("state: %v", err)
	}
}

func TestWriteDir(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "data")
	s := rewritten(t, "snapshot.100000004")
	if err := zkdata.WriteDir(vfs.OS(), dir, 3, s); err != nil {
		t.Fatal(err)
	}
	got, err := zkdata.Find(dir, "")
	want := &zkdata.Files{
		Snapshots: []zkdata.File{{Path: filepath.Join(dir, "version-2", "snapshot.100000004"), Zxid: 0x100000004}},
		MyID:      3,
	}
	for _, name := range []string{"currentEpoch", "acceptedEpoch"} {
		if text, err := os.ReadFile(filepath.Join(dir, "version-2", name)); string(text) != "1" {
			t.Errorf("%s has %q: %v", name, text, err)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("%v\n%s", err, diff)
	}
	if err := zkdata.WriteDir(vfs.OS(), dir, 3, s); err == nil || !strings.Contains(err.Error(), "is not empty") {
		t.Errorf("written twice: %v", err)
	}
}

// whole returns what a server would find: nothing, a complete state, or also myid. Anything else is an error.
func whole(t *testing.T, fsys vfs.FS, want string) string {
	t.Helper()
	read := func(name string) string {
		f, err := fsys.Open(name)
		if err != nil {
			return ""
		}
		defer f.Close()
		b, err := io.ReadAll(f)
		if err != nil {
			t.Error(err)
		}
		return string(b)
	}
	id := read("data/myid")
	if names, _ := fsys.List("data/version-2"); len(names) == 0 {
		if id != "" {
			t.Error("myid without a state")
		}
		return "nothing"
	}
	got := read("data/version-2/snapshot.100000004")
	if got != want || read("data/version-2/currentEpoch") != "1" || read("data/version-2/acceptedEpoch") != "1" {
		t.Errorf("half a state: %d of %d bytes", len(got), len(want))
	}
	if id == "" {
		return "state"
	}
	if id != "12" {
		t.Errorf("half a myid: %q", id)
	}
	return "all"
}

// No power loss or failed disk operation leaves a partial directory that looks complete.
func TestWriteDirInterrupted(t *testing.T) {
	s := rewritten(t, "snapshot.100000004")
	var b bytes.Buffer
	if err := zkdata.WriteSnapshot(&b, s); err != nil {
		t.Fatal(err)
	}
	want := b.String()
	seen := map[string]int{}
	for cut := int64(0); ; cut++ {
		m := vfstest.NewMem(uint64(cut))
		m.CutPower(cut)
		err := zkdata.WriteDir(m, "data", 12, s)
		for range 20 {
			seen[whole(t, m.Crash(nil), want)]++
		}
		if err == nil {
			if whole(t, m.Crash(nil), want) != "all" {
				t.Error("written, and not there")
			}
			break
		}
	}
	if len(seen) != 3 {
		t.Errorf("seen only: %v", seen)
	}
	for nth := 1; ; nth++ {
		m := vfstest.NewMem(1)
		full := errors.New("no space")
		err := zkdata.WriteDir(vfstest.WithErrors(m, &vfstest.Rule{Ops: vfstest.OpChange, Nth: nth, Err: full}), "data", 12, s)
		if err == nil {
			break
		}
		if whole(t, m, want); !errors.Is(err, full) {
			t.Errorf("change %d fails: %v", nth, err)
		}
		names, _ := m.List("data")
		if strings.Contains(strings.Join(names, " "), "unfinished") {
			t.Errorf("change %d fails: left behind: %q", nth, names)
		}
	}
}
