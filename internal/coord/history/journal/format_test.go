package journal

import (
	"bytes"
	"context"
	"encoding/hex"
	"flag"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/platform/vfs"
	"gopherwood/zk"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the files in testdata; the format version must then change")

// goldenTransactions use every field of a record.
func goldenTransactions() []change.Transaction {
	acl := []zk.ACL{{Perms: zk.PermRead | zk.PermAdmin, ID: zk.ID{Scheme: "digest", ID: "ann:hash"}}}
	stat := zk.Stat{Czxid: 3, Mzxid: 5, Pzxid: 4, Ctime: startMs - 9, Mtime: startMs - 2, Version: 2, Aversion: 1, Cversion: 5, NumChildren: 1, DataLength: 3}
	before := change.Node{Data: []byte("old"), Stat: stat, ACL: acl, Kind: change.TTL, TTLMs: 500, Sequence: 3}
	after, excluded := before, before
	after.ACL, after.Stat.Aversion = zk.OpenACL(), 2
	excluded.Data, excluded.Excluded, excluded.Kind, excluded.TTLMs, excluded.Stat.EphemeralOwner = nil, true, change.Ephemeral, 0, 0x0102
	parent := &change.Parent{Before: change.Counters{Sequence: 1, NumChildren: 1, Pzxid: 3}, After: change.Counters{Sequence: 1, Pzxid: 7}, ACL: acl}
	return []change.Transaction{
		{Zxid: 7, TimeMs: startMs, Cause: change.CauseClient, Author: change.Author{Session: 0x0102, Address: "10.0.0.1", Users: []string{"digest:ann"}}, Changes: []change.Change{
			{Op: change.OpSetACL, Path: "/a", Before: &before, After: &after},
			{Op: change.OpDelete, Path: "/a/b", Before: &excluded, Parent: parent},
		}},
		*transaction(8, startMs, changeOf(change.OpCreate, "/c", strings.Repeat("new ", 40))),
	}
}

// TestGoldenSegment pins the format of docs/format/history.md. The compressor's output may change with its version and the
// CPU, so compressed blocks are only read.
func TestGoldenSegment(t *testing.T) {
	for name, fromMs := range map[string]int64{"plain": startMs, "compressed": startMs - 1000} {
		t.Run(name, func(t *testing.T) {
			txns, f := goldenTransactions(), newFixture(t, 1, Options{})
			f.Append(Batch{After: 6, Through: 8, Index: 11, FromMs: fromMs, TimeMs: startMs, Records: changelog.Append(changelog.Append(nil, &txns[0]), &txns[1])})
			f.must(f.Sync())
			reset := changelog.Append(nil, &change.Transaction{Zxid: 9, TimeMs: startMs, Cause: change.CauseReset})
			f.Append(Batch{After: 8, Through: 9, Index: 12, TimeMs: startMs, Records: reset})
			f.must(f.Close())
			const file = testDir + "/0000000000000000-0000.seg"
			written, err := vfs.ReadFile(f.mem, file, 1<<20)
			f.must(err)
			golden := goldenFile(t, "testdata/"+name+".hex", written)
			if name == "plain" && !bytes.Equal(written, golden) {
				t.Errorf("the segment has changed:\n%s", hex.Dump(written))
			}

			f.must(vfs.WriteFile(f.mem, file, golden))
			f.open()
			p, err := f.Read(context.Background(), 6, 0, change.Filter{Path: "/", Scope: change.ScopeSubtree})
			if err != nil || !reflect.DeepEqual(p.Transactions, txns) || f.Position() != (Position{Index: 12, TimeMs: startMs, StampMs: startMs, Zxid: 9}) {
				t.Errorf("read %+v, %v, at %+v", p, err, f.Position())
			}
			if b := f.held.agenda().stored[0]; b.payloadBytes < b.rawBytes != (name == "compressed") {
				t.Errorf("%d bytes of records take %d", b.rawBytes, b.payloadBytes)
			}
		})
	}
}

func goldenFile(t *testing.T, name string, current []byte) []byte {
	if *rewrite {
		var text strings.Builder
		for line := range slices.Chunk(current, 32) {
			text.WriteString(hex.EncodeToString(line) + "\n")
		}
		if err := os.WriteFile(name, []byte(text.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	golden, err := hex.DecodeString(strings.Join(strings.Fields(string(text)), ""))
	if err != nil {
		t.Fatal(err)
	}
	return golden
}
