package adminserver

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

const anyBody = "digest any:body"

func often(_ *server.Config, c *Config) { c.Interval = time.Nanosecond }

// backup is what the admin port gives.
func (r *rig) backup(m *rigMember) []byte {
	r.t.Helper()
	w := m.ask("GET", "/commands/snapshot", anyBody, nil)
	if w.Code != 200 {
		r.t.Fatal(w.Code, w.Body)
	}
	return w.Body.Bytes()
}

// TestRestore: the state of all servers becomes that of the snapshot, whichever of them gets it.
func TestRestore(t *testing.T) {
	r := newRig(t, 3, often)
	leader := r.leader()
	c := r.client(leader)
	r.create(c, "/a", "then", zk.ModePersistent)
	for i := range 3 { // more than one command of the restore
		r.create(c, fmt.Sprintf("/big%d", i), strings.Repeat("x", stageBytes/2), zk.ModePersistent)
	}
	b := r.backup(leader)
	r.create(c, "/later", "", zk.ModePersistent)
	before := leader.srv.Account().Zxid
	w := r.follower().ask("POST", "/commands/restore", anyBody, bytes.NewReader(b))
	if want := fmt.Sprintf(`"last_zxid": "0x%x"`, before+1); w.Code != 200 || !strings.Contains(w.Body.String(), want) || !strings.Contains(w.Body.String(), `"command": "restore"`) {
		t.Fatalf("%d %s, want %s", w.Code, w.Body, want)
	}
	for _, m := range r.members {
		poll.Until(r.t, "all have the restored state", func() bool {
			there, later := false, false
			m.srv.Read(func(t *tree.Tree) {
				_, _, _, there = t.WatchState("/big2")
				_, _, _, later = t.WatchState("/later")
			})
			return there && !later && m.srv.Account().Zxid > before
		})
	}
}

// TestRestoreRefused: what is no snapshot of ours, or comes too often, changes nothing, and the answer says so with
// ZooKeeper's status.
func TestRestoreRefused(t *testing.T) {
	r := newRig(t, 1, often)
	m := r.members[0]
	r.create(r.client(m), "/a", "x", zk.ModePersistent)
	good := r.backup(m)
	restore := func(body io.Reader) *httptest.ResponseRecorder {
		return m.ask("POST", "/commands/restore", anyBody, body)
	}
	for _, tc := range []struct {
		name string
		body io.Reader
		code int
		want string
	}{
		{"no body", nil, 400, "the request contains no snapshot;"},
		{"an empty one", http.NoBody, 400, "the request contains no snapshot;"},
		{"nonsense", strings.NewReader("Invalid snapshot data"), 500, "not a complete Gopherwood snapshot: tree: corrupt snapshot"},
		{"ZooKeeper's", strings.NewReader("ZKSN\x00\x00\x00\x02" + strings.Repeat("\x00", 200)), 500, "a ZooKeeper snapshot,"},
		{"truncated", bytes.NewReader(good[:len(good)-3]), 500, "truncated"},
		{"a wrong byte", io.MultiReader(bytes.NewReader(good[:90]), strings.NewReader("\xee"), bytes.NewReader(good[91:])), 500, "nothing was changed"},
		{"a body that breaks off", io.MultiReader(bytes.NewReader(good[:90]), broken{}), 500, "upload is incomplete"},
	} {
		_, before := m.op.digest()
		w := restore(tc.body)
		if w.Code != tc.code || !strings.Contains(w.Body.String(), tc.want) {
			t.Errorf("%s: %d %s", tc.name, w.Code, w.Body)
		}
		if _, after := m.op.digest(); after != before {
			t.Errorf("%s: the state has changed", tc.name)
		}
	}
	if got := m.get("/metrics"); !strings.Contains(got, "\nrestore_error_count 5\n") {
		t.Error("the failed restores are not counted")
	}
	m.op.cfg.Interval = time.Hour
	if w := restore(bytes.NewReader(good)); w.Code != 429 || !strings.Contains(w.Body.String(), "admin.rateLimiterIntervalInMS") {
		t.Errorf("too soon: %d %s", w.Code, w.Body)
	}
	m.op.cfg.NoRestore = true
	if w := restore(bytes.NewReader(good)); w.Code != 503 {
		t.Errorf("switched off: %d %s", w.Code, w.Body)
	}
}

// broken is a connection that ends.
type broken struct{}

func (broken) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }

// TestTwoRestores: of two at a time the one that begins later succeeds, and the other says that it has not.
func TestTwoRestores(t *testing.T) {
	r := newRig(t, 1, often)
	m := r.members[0]
	for _, path := range []string{"/a", "/b"} {
		r.create(r.client(m), path, strings.Repeat("x", stageBytes/2), zk.ModePersistent)
	}
	good := r.backup(m)
	between := &interrupted{Replicator: m.rep, t: t}
	_, err := stageAndRestore(t.Context(), between, bytes.NewReader(good), int64(len(good)))
	if err == nil || !strings.Contains(err.Error(), "another restore has started in the meantime; nothing was changed") {
		t.Error(err)
	}
}

// interrupted is a replica through which another restore begins after the first command of one.
type interrupted struct {
	server.Replicator
	t    *testing.T
	seen int
}

func (i *interrupted) TryPropose(data []byte, w replica.Waiter) error {
	if i.seen++; i.seen == 2 {
		other := tree.Command{Kind: tree.KindStage, Stage: 99, Data: []byte("x")}
		if err := i.Propose(other.Append(nil), nil); err != nil {
			i.t.Error(err)
		}
	}
	return i.Replicator.TryPropose(data, w)
}
