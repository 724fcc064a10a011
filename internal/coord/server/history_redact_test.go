package server

import (
	"bytes"
	"testing"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/zk"
)

// A server that has missed a znode's end does not know its last ACL.
func TestRedactionAcrossAGap(t *testing.T) {
	closed := []zk.ACL{{Perms: zk.PermAll, ID: zk.ID{Scheme: "digest", ID: "bob:x"}}}
	for _, hasACLs := range []bool{false, true} {
		begin := time.Now().Add(-time.Minute)
		leader, lagging := startRecorded(t, t.TempDir(), begin), startRecorded(t, t.TempDir(), begin)
		remove := func(r *recorded, index uint64, path string) { r.write(index, tree.Op{Code: zk.OpDelete, Path: path}) }
		for _, r := range []*recorded{leader, lagging} {
			r.create(1, "kept", "before", "during", "after")
			remove(r, 5, "/before")
		}
		remove(leader, 6, "/during")
		if hasACLs {
			leader.write(7, tree.Op{Code: zk.OpCreate, Path: "/closed", ACL: closed})
		}
		view, err := leader.View()
		if err != nil {
			t.Fatal(err)
		}
		var snapshot bytes.Buffer
		if _, err := view.WriteTo(&snapshot); err != nil {
			t.Fatal(err)
		}
		view.Close()
		if err := lagging.Restore(&snapshot); err != nil {
			t.Fatal(err)
		}
		remove(lagging, 8, "/after")

		all := change.Filter{Path: "/", Scope: change.ScopeSubtree}
		page, err := lagging.journal.Read(t.Context(), 0, 4, all)
		if err == nil {
			err = lagging.history.Redact(t.Context(), []zk.ID{{Scheme: "ip", ID: "192.0.2.7"}}, all, &page)
		}
		got := ""
		for _, txn := range page.Transactions {
			got += txn.Changes[0].Path
		}
		want := map[bool]string{false: "/kept/before/during/after", true: "/kept/before/after"}[hasACLs]
		if got != want || err != nil {
			t.Errorf("with ACLs %v: %s, %v", hasACLs, got, err)
		}
	}
}

func (r *recorded) write(index uint64, op tree.Op) {
	op.Version = -1
	cmd := tree.Command{Kind: tree.KindWrite, Session: 1, Local: true, Ops: []tree.Op{op}}
	r.BeginBatch()
	r.Apply(replica.Command{Index: index, TimeMs: r.beginMs + int64(index), Data: cmd.Append(nil)})
	r.EndBatch()
	if err := r.journal.Sync(); err != nil {
		r.t.Fatal(err)
	}
}
