package migrate

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/adler32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/errclass"
	"gopherwood/internal/platform/vfs"
	"gopherwood/zk"
)

// zkLog is a log of ZooKeeper's in which transaction 1 opens session 7, and every later one creates a node "/ZXID" with data.
func zkLog(from, to int64, data string) []byte { return zkLogAt(from, to, data, 1000) }

// zkLogAt is zkLog that begins at a time.
func zkLogAt(from, to int64, data string, ms int64) []byte {
	b := []byte("ZKLG\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x00")
	for zxid := from; zxid <= to; zxid++ {
		op := zk.OpCreate
		if zxid == 1 {
			op = zk.OpCreateSession
		}
		r := wire.AppendInt64(nil, 7)
		r = wire.AppendInt32(r, int32(zxid))
		r = wire.AppendInt64(r, zxid)
		r = wire.AppendInt64(r, ms+zxid)
		r = wire.AppendInt32(r, int32(op))
		if zxid == 1 {
			r = wire.AppendInt32(r, 5000)
		} else {
			r = wire.AppendString(r, fmt.Sprintf("/%x", zxid))
			r = wire.AppendBuffer(r, []byte(data))
			r = wire.AppendACLs(r, zk.OpenACL())
			r = append(r, 0) // not ephemeral
			r = wire.AppendInt32(r, int32(zxid-1))
		}
		b = binary.BigEndian.AppendUint64(b, uint64(adler32.Checksum(r)))
		b = binary.BigEndian.AppendUint32(b, uint32(len(r)))
		b = append(append(b, r...), 'B')
	}
	return append(b, make([]byte, 1<<16)...)
}

// memberWith writes one member's data and returns its Source.
func memberWith(t *testing.T, log []byte) *Source {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "version-2")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "log.1"), log, 0o644); err != nil {
		t.Fatal(err)
	}
	s, err := Open(filepath.Dir(dir))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestMembersAgree(t *testing.T) {
	whole := func(n int64) []byte { return zkLog(1, n, "x") }
	damaged := bytes.Clone(whole(12))
	damaged[300] ^= 1
	for _, tc := range []struct {
		name  string
		logs  [][]byte
		zxid  int64
		notes []string // how those on each member begin
	}{
		{"equal", [][]byte{whole(9), whole(9), whole(9)}, 9, nil},
		{"one is behind, one is ahead", [][]byte{whole(10), whole(12), whole(11)}, 11, []string{"0 was behind", "1 has transactions up to 0xc"}},
		{"the third is missing", [][]byte{whole(10), whole(12)}, 12, []string{"0 was behind"}},
		{"one is damaged", [][]byte{whole(10), damaged, whole(9)}, 10, []string{"2 was behind"}},
		{"one has other data", [][]byte{zkLog(1, 9, "y"), whole(9), whole(9)}, 9, []string{`0 has different data from`}},
		{"alone", [][]byte{whole(12)}, 12, nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var sources []*Source
			for _, log := range tc.logs {
				sources = append(sources, memberWith(t, log))
			}
			got, sum, err := Read(sources, Config{})
			if err != nil {
				t.Fatal(err)
			}
			if sum.Zxid != tc.zxid || sum.Nodes != int(tc.zxid)-1+4 {
				t.Errorf("%d znodes up to 0x%x, want 0x%x", sum.Nodes, sum.Zxid, tc.zxid)
			}
			if data, _, _ := got.Get("/3", superuser); string(data) != "x" {
				t.Errorf("/3 has %q", data)
			}
			notes := strings.Join(sum.Notes, "\n")
			for i, s := range sources {
				notes = strings.ReplaceAll(notes, s.Name+" ", fmt.Sprint(i, " "))
			}
			for _, want := range tc.notes {
				if !strings.Contains(notes, want) {
					t.Errorf("no note %q in\n%s", want, notes)
				}
			}
			if strings.Contains(tc.name, "other") && !strings.Contains(notes, `"/3"`) {
				t.Errorf("no path is named in\n%s", notes)
			}
		})
	}
}

// TestDifferentEnsembles: directories of two different ensembles are refused.
func TestDifferentEnsembles(t *testing.T) {
	other := zkLogAt(1, 30, "x", 77_000)
	for _, logs := range [][][]byte{{zkLog(1, 9, "x"), other}, {zkLog(1, 30, "x"), other}} {
		_, _, err := Read([]*Source{memberWith(t, logs[0]), memberWith(t, logs[1])}, Config{})
		if err == nil || !strings.Contains(err.Error(), "belong to different ensembles:") {
			t.Error(err)
		}
	}
}

// TestCorruption: a single corrupt directory is refused, and the error says where.
func TestCorruption(t *testing.T) {
	log := zkLog(1, 9, "x")
	log[300] ^= 1
	_, _, err := Read([]*Source{memberWith(t, log)}, Config{})
	if err == nil || !strings.Contains(err.Error(), "log.1 is corrupt at byte ") {
		t.Error(err)
	}
	_, _, err = Read([]*Source{memberWith(t, zkLog(5, 9, "x"))}, Config{})
	if err == nil {
		t.Error("a log without its beginning was taken")
	}
}

// TestExportAndImport writes directories for ZooKeepers of several versions, and reads them again.
func TestExportAndImport(t *testing.T) {
	const session = 0x1000abcd12340001
	first := tree.New(tree.Options{})
	var res tree.Result
	apply := func(c tree.Command) {
		t.Helper()
		c.Session = session
		if first.Apply(tree.Env{Index: 1, Term: 1, TimeMs: 5000, Origin: 1}, &c, &res); res.Code != zk.OK {
			t.Fatal(c, res.Code)
		}
	}
	create := func(op tree.Op) {
		op.ACL = zk.OpenACL()
		apply(tree.Command{Kind: tree.KindWrite, Ops: []tree.Op{op}})
	}
	apply(tree.Command{Kind: tree.KindCreateSession, Timeout: 6000, Passwd: tree.ForeignPassword(session)})
	create(tree.Op{Code: zk.OpCreate, Path: "/lock", Mode: zk.ModeEphemeral})
	create(tree.Op{Code: zk.OpCreateContainer, Path: "/box", Mode: zk.ModeContainer})
	create(tree.Op{Code: zk.OpCreateTTL, Path: "/soon", TTL: 60_000, Mode: zk.ModeTTL, Data: []byte("x")})
	apply(tree.Command{Kind: tree.KindConfig, Ops: []tree.Op{{Data: []byte("server.1=a:1:2;3\nserver.300=b:1:2;3\nversion=0")}}})

	for _, tc := range []struct {
		version          string
		containers, ttls int
		notes            string
	}{
		{"3.4.14", 0, 0, "2 container and TTL znodes become persistent znodes: this ZooKeeper version does not support them, so they are never deleted automatically"},
		{"3.5.3", 1, 0, "1 container and TTL znodes become persistent znodes: this ZooKeeper version does not support them, so they are never deleted automatically"},
		{"3.6.4", 1, 1, "1 znodes have a TTL: start each server with"},
		{"3.9", 1, 1, "server 300: ZooKeeper's server IDs end at 254"},
	} {
		t.Run(tc.version, func(t *testing.T) {
			v, err := ParseVersion(tc.version)
			if err != nil {
				t.Fatal(err)
			}
			out := filepath.Join(t.TempDir(), "out")
			done, err := Write(vfs.OS(), first, v, out, false)
			if err != nil {
				t.Fatal(err)
			}
			if want := []string{filepath.Join(out, "server.1"), filepath.Join(out, "server.300")}; !slices.Equal(done.Dirs, want) {
				t.Errorf("directories %v", done.Dirs)
			}
			if notes := strings.Join(done.Notes, "\n"); !strings.Contains(notes, tc.notes) {
				t.Errorf("notes:\n%s", notes)
			}
			src, err := Open(done.Dirs[1])
			if err != nil {
				t.Fatal(err)
			}
			if _, _, err := Read([]*Source{src}, Config{}); err == nil || !strings.Contains(err.Error(), "--no-log") {
				t.Errorf("a snapshot without a log: %v", err)
			}
			again, sum, err := Read([]*Source{src}, Config{NoLog: true})
			if err != nil {
				t.Fatal(err)
			}
			if sum.Containers != tc.containers || sum.TTLs != tc.ttls || sum.Ephemerals != 1 || sum.Sessions != 1 || src.Files.MyID != 300 {
				t.Errorf("%+v of server %d", sum, src.Files.MyID)
			}
			want, _, _ := first.Get("/soon", superuser)
			got, stat, _ := again.Get("/soon", superuser)
			if _, was, _ := first.Get("/soon", superuser); !bytes.Equal(got, want) || stat != was {
				t.Errorf("/soon has %q %+v, want %q %+v", got, stat, want, was)
			}
			if !again.HasForeignPassword(session) {
				t.Error("the session's client can't come back")
			}
		})
	}
}

// TestLogElsewhere: the directory alone would be an old state, and zoo.cfg says where the rest is.
func TestLogElsewhere(t *testing.T) {
	dir := t.TempDir()
	v, _ := ParseVersion("3.9")
	if _, err := Write(vfs.OS(), tree.New(tree.Options{}), v, filepath.Join(dir, "data"), true); err != nil {
		t.Fatal(err)
	}
	cfg := fmt.Sprintf("dataDir=%s/data\ndataLogDir=%s/log\nserver.1=a:1:2\nserver.2=b:1:2:observer\n", dir, dir)
	for name, text := range map[string]string{"zoo.cfg": cfg, "log/version-2/log.1": string(zkLog(1, 5, "x"))} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	src, err := Open(filepath.Join(dir, "zoo.cfg"))
	if err != nil {
		t.Fatal(err)
	}
	if _, sum, err := Read([]*Source{src}, Config{}); err != nil || sum.Zxid != 5 || src.Voters != 1 {
		t.Errorf("%+v, %v", sum, err)
	}
}

func TestParseVersion(t *testing.T) {
	for _, bad := range []string{"", "3", "4.0", "3.3.6", "3.x", "3.9.x", "3.9.5.1", "3.-1", "v3.9"} {
		if v, err := ParseVersion(bad); err == nil {
			t.Errorf("%q is %v", bad, v)
		}
	}
}

func TestMinorityIsRefused(t *testing.T) {
	for _, c := range []struct {
		given, voters int
		refused       bool
	}{{1, 1, false}, {1, 2, false}, {1, 3, true}, {2, 3, false}, {2, 4, false}, {2, 5, true}, {3, 5, false}} {
		var sources []*Source
		for range c.given {
			s := memberWith(t, zkLog(1, 9, "x"))
			s.Voters = c.voters
			sources = append(sources, s)
		}
		if _, _, err := Read(sources, Config{}); errors.Is(err, errclass.Refused) != c.refused {
			t.Errorf("%+v: %v", c, err)
		}
		if _, sum, err := Read(sources, Config{AllowMinority: true}); err != nil || (len(sum.Notes) > 0) != c.refused {
			t.Errorf("%+v with consent: %+v, %v", c, sum, err)
		}
	}
}
