package changelog_test

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
	"gopherwood/zk"
)

func node(kind change.Kind, data []byte, edit func(*change.Node)) *change.Node {
	n := &change.Node{Kind: kind, Data: data, ACL: zk.OpenACL(), Stat: zk.Stat{Czxid: 3, Mzxid: 1 << 40, Ctime: 5, Mtime: 2000, Version: -7, Aversion: 2, DataLength: int32(len(data))}}
	n.SetCounters(change.Counters{Sequence: -1 << 31, NumChildren: 4, Pzxid: 9})
	if edit != nil {
		edit(n)
	}
	return n
}

// sample has every field, flag and operation.
func sample() change.Transaction {
	private := []zk.ACL{{Perms: zk.PermRead, ID: zk.ID{Scheme: "digest", ID: "alice:x"}}}
	parent := change.Parent{Before: change.Counters{Sequence: 1, NumChildren: 1, Pzxid: 2}, After: change.Counters{Sequence: 2, NumChildren: 2, Pzxid: 77}, ACL: private}
	return change.Transaction{Zxid: 77, TimeMs: 1000, Cause: change.CauseUndo, Author: change.Author{Session: -5, Address: "::1", Users: []string{"digest:alice", "sasl:bob"}}, Changes: []change.Change{
		{Op: change.OpCreate, Path: "/e", Parent: &parent, After: node(change.Ephemeral, nil, func(n *change.Node) { n.Stat.EphemeralOwner = -5 })},
		{Op: change.OpSetData, Path: "/t", Before: node(change.TTL, []byte{}, func(n *change.Node) { n.TTLMs = 9 }), After: node(change.TTL, []byte("new"), nil)},
		{Op: change.OpSetACL, Path: "/c", Before: node(change.Container, []byte("same"), nil), After: node(change.Container, []byte("same"), func(n *change.Node) { n.ACL, n.ACLMasked = private, true })},
		{Op: change.OpSetSequence, Path: "/", Before: &change.Node{Withheld: true}, After: node(change.Persistent, []byte("x"), nil)},
		{Op: change.OpDelete, Path: "/x", Parent: &change.Parent{}, Before: node(change.Persistent, nil, func(n *change.Node) { n.Excluded, n.Stat.DataLength = true, 12 })},
	}}
}

func TestRoundTrip(t *testing.T) {
	want := []change.Transaction{sample(), {Zxid: 78, Cause: change.CauseReset, Author: change.Author{Withheld: true}}}
	rest := changelog.Append(changelog.Append(nil, &want[0]), &want[1])
	var got []change.Transaction
	for len(rest) > 0 {
		r, after, err := changelog.Next(rest)
		if err != nil {
			t.Fatal(err)
		}
		txn, err := r.Decode(nil)
		if err != nil {
			t.Fatal(err)
		}
		clear(r)
		got, rest = append(got, txn), after
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestSelection(t *testing.T) {
	txn := sample()
	r := changelog.Record(changelog.Append(nil, &txn))
	var paths []string
	err := r.Paths(func(op change.Op, path string) bool {
		paths = append(paths, op.String()+" "+path)
		return path != "/c"
	})
	if diff := cmp.Diff([]string{"create /e", "setData /t", "setACL /c"}, paths); err != nil || diff != "" {
		t.Error(err, diff)
	}
	got, err := r.Decode(change.Filter{Path: "/", Scope: change.ScopeChildren}.Matches)
	if diff := cmp.Diff([]change.Change{txn.Changes[0], txn.Changes[3], txn.Changes[4]}, got.Changes); err != nil || diff != "" {
		t.Error(err, diff)
	}
}

func TestDamagedRecords(t *testing.T) {
	txn := sample()
	whole := changelog.Append(nil, &txn)
	for n := range len(whole) {
		if _, _, err := changelog.Next(whole[:n]); !errors.Is(err, changelog.ErrMalformed) {
			t.Errorf("the first %d bytes: %v", n, err)
		}
		for _, flip := range []byte{1, 0x80, 0xff} {
			whole[n] ^= flip
			if r, _, err := changelog.Next(whole); err == nil {
				got, err := r.Decode(nil)
				if err != nil && (!errors.Is(err, changelog.ErrMalformed) || got.Changes != nil) {
					t.Errorf("byte %d changed: %v, with %d changes", n, err, len(got.Changes))
				}
			}
			whole[n] ^= flip
		}
	}
}
