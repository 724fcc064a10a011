package zkdata_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

var rewrite = flag.Bool("rewrite", false, "write what comes out into testdata")

// transcript is a Sink that writes down what it gets, line by line.
type transcript struct{ strings.Builder }

func (w *transcript) Session(id int64, timeoutMs int32) error {
	fmt.Fprintf(w, "session 0x%x, %d ms\n", id, timeoutMs)
	return nil
}

func (w *transcript) Node(n *tree.Foreign) error {
	s := &n.Stat
	fmt.Fprintf(w, "node %q %s %s\n  czxid 0x%x mzxid 0x%x pzxid 0x%x ctime %d mtime %d",
		n.Path, data(n.Data), acl(n.ACL), s.Czxid, s.Mzxid, s.Pzxid, s.Ctime, s.Mtime)
	fmt.Fprintf(w, " version %d cversion %d aversion %d owner 0x%x\n",
		s.Version, s.Cversion, s.Aversion, uint64(s.EphemeralOwner))
	return nil
}

func (w *transcript) txn(t *tree.Txn) error {
	fmt.Fprintf(w, "0x%x %v session 0x%x cxid %d time %d err %d timeout %d",
		t.Zxid, t.Type, t.Session, t.Cxid, t.TimeMs, t.Err, t.Timeout)
	if t.HasDigest {
		fmt.Fprintf(w, " digest %x", t.Digest)
	}
	if t.Closed != nil {
		fmt.Fprintf(w, " closed %q", t.Closed)
	}
	for _, o := range t.Ops {
		fmt.Fprintf(w, "\n  %v %q %s %s ephemeral %v ttl %d cversion %d version %d",
			o.Type, o.Path, data(o.Data), acl(o.ACL), o.Ephemeral, o.TTL, o.ParentCversion, o.Version)
	}
	w.WriteByte('\n')
	return nil
}

func data(b []byte) string {
	switch {
	case b == nil:
		return "null"
	case len(b) > 40:
		return fmt.Sprintf("%q… (%d bytes)", b[:20], len(b))
	}
	return fmt.Sprintf("%q", b)
}

func acl(list []zk.ACL) string {
	if list == nil {
		return "-"
	}
	var all []string
	for _, a := range list {
		all = append(all, fmt.Sprintf("%d:%s:%s", a.Perms, a.ID.Scheme, a.ID.ID))
	}
	return "[" + strings.Join(all, " ") + "]"
}

// compare compares got with a file in testdata.
func compare(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *rewrite {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s (- file, + now; -rewrite takes the latter):\n%s", name, diff)
	}
}

func readSnapshot(b []byte, name string) (string, error) {
	var w transcript
	end, err := zkdata.ReadSnapshot(bytes.NewReader(b), name, &w)
	fmt.Fprintf(&w, "end %+v\n", end)
	return w.String(), err
}

func readLogs(files []zkdata.File, after int64) (string, zkdata.LogEnd, error) {
	var w transcript
	end, err := zkdata.ReadLogs(files, after, w.txn)
	return w.String(), end, err
}

func TestSnapshot(t *testing.T) {
	names, _ := filepath.Glob("testdata/snapshot*[0-9a-f]")
	for _, name := range names {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		got, err := readSnapshot(b, name)
		if err != nil {
			t.Error(err)
		}
		compare(t, filepath.Base(name)+".txt", got)
	}
}

func TestLog(t *testing.T) {
	got, end, err := readLogs([]zkdata.File{{Path: "testdata/log.100000001", Zxid: 0x100000001}}, 0)
	if err != nil {
		t.Error(err)
	}
	compare(t, "log.100000001.txt", fmt.Sprintf("%send %+v\n", got, end))
}
