package server

import (
	"bytes"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/coord/server/audit"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/tree/treetest"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

const advertised = "\xf8\x00"

// withKeeper is an ensemble with the extensions.
func withKeeper(t *testing.T, n int, change func(*Config)) *ensemble {
	return newEnsemble(t, n, func(c *Config) {
		if c.KeeperExtensions = true; change != nil {
			change(c)
		}
	})
}

// greeted opens a session as ClickHouse does, and checks the flags that it finds: "" for none.
func (e *ensemble) greeted(i int, want string) *rawClient {
	e.t.Helper()
	c := newClient(e.t, e.pipe(i))
	c.handshake(&wire.ConnectRequest{TimeOut: 10_000, HasReadOnly: true, ReadOnly: true})
	c.must(zk.OpAuth, &wire.AuthPacket{Scheme: "digest", Auth: []byte("ch:secret")})
	if got, _, code := c.get(keeperFlagsPath, false); got != want || want == "" && code != zk.ErrNoNode {
		e.t.Fatalf("feature flags %q, %v; want %q", got, code, want)
	}
	return c
}

func ensureOp(path string) wire.Op {
	return wire.Op{Type: zk.OpCreateIfNotExists, Path: path, ACL: zk.OpenACL()}
}

func pruneOp(path string) wire.Op {
	return wire.Op{Type: zk.OpRemoveRecursive, Path: path, Version: 1000}
}
func multiOf(ops ...wire.Op) record { return &wire.MultiRequest{Ops: ops} }

// pathAndNumber is the request of checkNotExists and removeRecursive.
func pathAndNumber(path string, n int32) record {
	return &wire.Op{Type: zk.OpDelete, Path: path, Version: n}
}

func (c *rawClient) wantCode(want zk.Code, op zk.OpCode, r record) {
	c.t.Helper()
	if h, _ := c.call(op, r); h.Err != want {
		c.t.Errorf("%v: %v, want %v", op, h.Err, want)
	}
}

func (c *rawClient) wantList(want, path string, filter wire.ListFilter) {
	c.t.Helper()
	d := c.must(zk.OpFilteredList, &wire.Op{Type: zk.OpFilteredList, Path: path, Filter: filter})
	names := d.Strings(nil)
	var stat zk.Stat
	d.Stat(&stat)
	slices.Sort(names)
	if got := fmt.Sprintf("%v of %d", names, stat.NumChildren); got != want {
		c.t.Errorf("%s with filter %d: %s, want %s", path, filter, got, want)
	}
}

// failsAsKeeper reports in which form the connection gets a failed member of a multiRead.
func (c *rawClient) failsAsKeeper() bool {
	c.t.Helper()
	xid := c.send(zk.OpMultiRead, multiOf(wire.Op{Type: zk.OpGetData, Path: "/missing"}))
	switch got := fmt.Sprintf("%x", c.frame()[16:]); got {
	case "0000000400ffffff9b" + "ffffffff01ffffffff":
		return true
	case "ffffffff00ffffff9b" + "ffffff9b" + "ffffffff01ffffffff":
	default:
		c.t.Fatalf("reply to %d: %s", xid, got)
	}
	return false
}

func TestKeeperOperations(t *testing.T) {
	e := withKeeper(t, 2, nil)
	c := e.greeted(1, advertised)
	for range 2 {
		if path := c.must(zk.OpCreateIfNotExists, createReq("/a", "", zk.ModePersistent)).String(); path != "/a" {
			t.Errorf("created %q", path)
		}
	}
	c.create("/a/e", "", zk.ModeEphemeral)
	c.must(zk.OpCreateContainer, createReq("/a/c", "", zk.ModeContainer))
	c.wantList("[c e] of 2", "/a", wire.ListAll)
	c.wantList("[c] of 2", "/a", wire.ListPersistent)
	c.wantList("[e] of 2", "/a", wire.ListEphemeral)
	c.wantList("[] of 0", "/a/e", wire.ListEphemeral)
	c.wantCode(zk.ErrNoNode, zk.OpFilteredList, &wire.Op{Type: zk.OpFilteredList, Path: "/b", Filter: wire.ListEphemeral})
	c.wantCode(zk.ErrNodeExists, zk.OpCheckNotExists, pathAndNumber("/a", -1))
	c.wantCode(zk.OK, zk.OpCheckNotExists, pathAndNumber("/a", 7))
	c.wantCode(zk.ErrNotEmpty, zk.OpRemoveRecursive, pathAndNumber("/a", 2))

	var m wire.MultiResponse
	m.Decode(c.must(zk.OpMulti, multiOf(pruneOp("/a"), wire.Op{Type: zk.OpCheckNotExists, Path: "/a", Version: -1}, ensureOp("/a"), ensureOp("/a"))))
	var got []string
	for _, r := range m.Results {
		got = append(got, fmt.Sprintf("%d%s", r.Type, r.Path))
	}
	if want := []string{"503", "501", "502/a", "502/a"}; !slices.Equal(got, want) {
		t.Errorf("results %v, want %v", got, want)
	}
	c.wantList("[] of 0", "/a", wire.ListAll)
	c.wantCode(zk.OK, zk.OpRemoveRecursive, pathAndNumber("/a", 1))
	c.wantCode(zk.OK, zk.OpCheckNotExists, pathAndNumber("/a", -1))

	c.wantCode(zk.ErrMarshalling, zk.OpFilteredList, &wire.Op{Type: zk.OpFilteredList, Path: "/", Filter: 3})
	c.ended()
}

func TestKeeperMultiRead(t *testing.T) {
	c := withKeeper(t, 1, nil).greeted(0, advertised)
	c.must(zk.OpMulti, multiOf(ensureOp("/a"), ensureOp("/a/p")))
	c.create("/a/e", "", zk.ModeEphemeral)
	c.must(zk.OpCreate, &wire.Op{Type: zk.OpCreate, Path: "/closed", ACL: []zk.ACL{{Perms: zk.PermCreate, ID: zk.WorldAnyone}}})
	var ops []wire.Op
	for _, op := range []zk.OpCode{zk.OpGetData, zk.OpExists, zk.OpGetChildren, zk.OpGetChildren2, zk.OpFilteredList} {
		for _, path := range []string{"/missing", "/closed", "/a"} {
			ops = append(ops, wire.Op{Type: op, Path: path, Filter: wire.ListEphemeral})
		}
	}
	var want []byte // each member is its header, and what the request alone is answered with
	for _, o := range ops {
		var alone record = &wire.ReadRequest{Path: o.Path}
		if o.Type == zk.OpFilteredList {
			alone = &wire.Op{Type: zk.OpFilteredList, Path: o.Path, Filter: o.Filter}
		}
		c.send(o.Type, alone)
		frame := c.frame()
		h, _ := parseReply(t, frame)
		if code := map[string]zk.Code{"/missing": zk.ErrNoNode, "/closed": zk.ErrNoAuth}[o.Path]; h.Err != code {
			t.Errorf("%v %s: %v, want %v", o.Type, o.Path, h.Err, code)
		}
		want = append((&wire.MultiHeader{Type: o.Type, Err: h.Err}).Append(want), frame[16:]...)
	}
	c.send(zk.OpMultiRead, multiOf(ops...))
	if got, want := c.frame()[16:], wire.AppendMultiEnd(want); !bytes.Equal(got, want) {
		t.Errorf("got  %x\nwant %x", got, want)
	}
}

func TestKeeperMultiReadBoundsItsFilters(t *testing.T) {
	const children = 4096
	c := withKeeper(t, 1, nil).greeted(0, advertised)
	ops := []wire.Op{ensureOp("/a")}
	for i := range children {
		ops = append(ops, ensureOp(fmt.Sprintf("/a/%d", i)))
	}
	c.must(zk.OpMulti, multiOf(ops...))
	scan := []wire.Op{{Type: zk.OpFilteredList, Path: "/a", Filter: wire.ListEphemeral}}
	c.must(zk.OpMultiRead, multiOf(slices.Repeat(scan, maxMultiReadSteps/children)...))
	c.must(zk.OpMultiRead, multiOf(slices.Repeat(scan, 3)...)) // each request has its own budget
	c.send(zk.OpMultiRead, multiOf(slices.Repeat(scan, maxMultiReadSteps/children+2)...))
	c.ended()
}

func TestKeeperDialectIsChosenByTheFirstRequest(t *testing.T) {
	e := withKeeper(t, 1, nil)
	first := e.greeted(0, advertised)
	if !first.failsAsKeeper() {
		t.Error("ClickHouse gets ZooKeeper's form")
	}
	later, watching, resumed := e.client(0), e.client(0), e.back(0, first)
	later.get("/", false)
	for name, c := range map[string]*rawClient{"not as its first request": later, "with a watch": watching, "in a resumed session": resumed} {
		if got, _, _ := c.get(keeperFlagsPath, c == watching); got != advertised || c.failsAsKeeper() {
			t.Errorf("a client that reads the flags %s gets %q, or Keeper's form", name, got)
		}
	}
}

func TestKeeperWatches(t *testing.T) {
	e := withKeeper(t, 2, nil)
	c, lister, recursive := e.greeted(0, advertised), e.greeted(1, advertised), e.client(1)
	c.must(zk.OpMulti, multiOf(ensureOp("/a"), ensureOp("/a/b")))
	lister.must(zk.OpSync, &wire.PathRequest{Path: "/"})
	lister.create("/a/b/e", "", zk.ModeEphemeral)
	lister.get("/a/b/e", true)
	lister.must(zk.OpFilteredList, &wire.Op{Type: zk.OpFilteredList, Path: "/a", Watch: true, Filter: wire.ListEphemeral})
	recursive.must(zk.OpAddWatch, &wire.AddWatchRequest{Path: "/a", Mode: 1})
	c.must(zk.OpCreateIfNotExists, createReq("/a/b", "", zk.ModePersistent))
	c.must(zk.OpMulti, multiOf(pruneOp("/a"), ensureOp("/a/b"))) // fails
	h, _ := c.call(zk.OpRemoveRecursive, pathAndNumber("/a", 3))
	e.quiet()
	for c, want := range map[*rawClient]string{
		lister:    "NodeDeleted /a/b/e @Z, NodeChildrenChanged /a @Z",
		recursive: "NodeDeleted /a/b/e @Z, NodeDeleted /a/b @Z, NodeDeleted /a @Z",
	} {
		if got, want := c.seen(), strings.ReplaceAll(want, "Z", fmt.Sprint(h.Zxid)); got != want {
			t.Errorf("events %q, want %q", got, want)
		}
	}
}

func TestKeeperAudit(t *testing.T) {
	var file bytes.Buffer
	log := audit.New(&file, quietLog(t))
	e := withKeeper(t, 1, func(c *Config) { c.Audit = log })
	c := e.greeted(0, advertised)
	for _, path := range []string{"/a", "/a", "/missing/a"} {
		c.call(zk.OpCreateIfNotExists, createReq(path, "", zk.ModePersistent))
	}
	c.must(zk.OpMulti, multiOf(ensureOp("/a"), wire.Op{Type: zk.OpCheckNotExists, Path: "/a/b", Version: -1}, ensureOp("/a/b"), ensureOp("/c"), pruneOp("/c")))
	for _, limit := range []int32{1, 2, 2} {
		c.call(zk.OpRemoveRecursive, pathAndNumber("/a", limit))
	}
	e.quiet()
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, m := range regexp.MustCompile(`operation=(\w+)\tznode=(\S+).*result=(\w+)`).FindAllStringSubmatch(file.String(), -1) {
		got = append(got, strings.Join(m[1:], " "))
	}
	want := []string{
		"create /a success", "create /missing/a failure", "create /a/b success", "create /c success", "delete /c success",
		"delete /a failure", "delete /a/b success", "delete /a success",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestKeeperFlagsAreNotInTheTree(t *testing.T) {
	on, off := withKeeper(t, 1, nil), withKeeper(t, 1, func(c *Config) { c.KeeperExtensions = false })
	s := on.members[0].server
	if s.Digest() != off.members[0].server.Digest() {
		t.Error("the setting changes the digest")
	}
	c := on.greeted(0, advertised)
	c.wantList("[zookeeper] of 1", "/", wire.ListAll)
	if n := c.must(zk.OpGetAllChildrenNumber, &wire.PathRequest{Path: "/"}).Int32(); n != 3 {
		t.Errorf("%d nodes below the root", n)
	}
	for _, path := range []string{"/keeper", keeperFlagsPath, keeperVersionPath} {
		c.wantCode(zk.ErrNoNode, zk.OpExists, &wire.ReadRequest{Path: path})
	}
	view, err := s.View()
	if err != nil {
		t.Fatal(err)
	}
	defer view.Close()
	var snapshot bytes.Buffer // what backups and exports are made of
	if _, err := view.WriteTo(&snapshot); err != nil || !bytes.Contains(snapshot.Bytes(), []byte("quota")) || bytes.Contains(snapshot.Bytes(), []byte("feature_flags")) {
		t.Errorf("snapshot %q, %v", snapshot.Bytes(), err)
	}
}

func TestStoredKeeperNodes(t *testing.T) {
	var log logged
	e := withKeeper(t, 1, func(c *Config) { c.Log = slog.New(slog.NewTextHandler(&log, nil)) })
	user := e.client(0)
	user.create("/keeper", "mine", zk.ModePersistent)
	e.greeted(0, advertised).wantList("[] of 0", "/keeper", wire.ListAll)
	if strings.Contains(log.String(), "copied from Keeper") {
		t.Error("a warning about a user's own /keeper")
	}
	user.create(keeperFlagsPath, "\xff\xff", zk.ModePersistent)
	e.greeted(0, advertised)
	if got, _, _ := user.get(keeperFlagsPath, false); got != "\xff\xff" || !strings.Contains(log.String(), "copied from Keeper") {
		t.Errorf("its owner reads %q; log: %s", got, log.String())
	}
}

// wantNoKeeperWrites checks that each form of a write of Keeper's ends its connection before it reaches the log.
func (e *ensemble) wantNoKeeperWrites() {
	e.t.Helper()
	for op, r := range map[zk.OpCode]record{
		zk.OpCreateIfNotExists: createReq("/k", "", zk.ModePersistent), zk.OpRemoveRecursive: pathAndNumber("/k", 1), zk.OpMulti: multiOf(ensureOp("/k")),
	} {
		c := e.greeted(0, "")
		want := zk.ErrUnimplemented
		if op == zk.OpMulti {
			want = zk.ErrMarshalling
		}
		c.wantCode(want, op, r) // the tree's own refusal has no reply
		c.ended()
	}
}

func TestKeeperExtensionsAreOffByDefault(t *testing.T) {
	e := inPieces(t, 1)
	e.wantNoKeeperWrites()
	if e.greeted(0, "").failsAsKeeper() {
		t.Error("Keeper's form of a multiRead")
	}
	e.client(0).wantCode(zk.ErrUnimplemented, zk.OpFilteredList, &wire.Op{Type: zk.OpFilteredList, Path: "/"})
	e.client(0).wantCode(zk.ErrUnimplemented, zk.OpCheckNotExists, pathAndNumber("/", -1))
	e.client(0).wantCode(zk.ErrMarshalling, zk.OpMultiRead, multiOf(wire.Op{Type: zk.OpExists, Path: "/"}))
	c := e.client(0)
	c.create("/keeper", "", zk.ModePersistent)
	c.create(keeperFlagsPath, "stored", zk.ModePersistent)
	e.greeted(0, "stored")
}

func TestKeeperExtensionsAndMigration(t *testing.T) {
	takeOver, err := treetest.TakeOver(treetest.Source, testTerm)
	if err != nil {
		t.Fatal(err)
	}
	e := newEnsemble(t, 1, func(c *Config) { c.KeeperExtensions = true })
	s := e.members[0].server
	apply := func(commands ...tree.Command) {
		for i := range commands {
			e.propose(0, &commands[i])
		}
		e.quiet()
	}
	apply(takeOver[:len(takeOver)-1]...)
	s.Read(func(x *tree.Tree) {
		if _, _, virtual := s.keeper.virtualNode(s.Tree, nil, dialectZooKeeper, keeperFlagsPath); virtual || s.keeper.active.Load() {
			t.Error("the extensions are offered while ZooKeeper leads")
		}
	})
	apply(takeOver[len(takeOver)-1])
	e.wantNoKeeperWrites()
	before := e.greeted(0, "")
	before.create("/keeper", "", zk.ModePersistent)
	before.create(keeperFlagsPath, advertised, zk.ModePersistent)
	before.create(keeperVersionPath, "3", zk.ModePersistent)
	e.greeted(0, "").wantCode(zk.ErrNoNode, zk.OpGetData, &wire.ReadRequest{Path: keeperVersionPath})

	apply(tree.Command{Kind: tree.KindStandby, Term: testTerm}) // migrate finish
	if before.failsAsKeeper() {
		t.Error("an open connection changed its dialect")
	}
	c := e.greeted(0, advertised)
	c.must(zk.OpCreateIfNotExists, createReq("/a", "", zk.ModePersistent))

	e.hold() // migrate back --by-files overtakes a write
	e.propose(0, &tree.Command{Kind: tree.KindReturn, Term: testTerm})
	c.send(zk.OpRemoveRecursive, pathAndNumber("/a", 1))
	e.await(2)
	e.release()
	c.ended()
	s.Read(func(x *tree.Tree) {
		if _, code := x.Exists("/a", nil); code != zk.OK || s.keeper.active.Load() {
			t.Errorf("after the rollback: /a: %v; active: %v", code, s.keeper.active.Load())
		}
	})
}

func TestKeeperWithLocalSessions(t *testing.T) {
	for upgrade, want := range map[bool]zk.Code{false: zk.ErrEphemeralOnLocalSession, true: zk.OK} {
		e := withKeeper(t, 1, func(c *Config) { c.LocalSessions, c.LocalUpgrade = true, upgrade })
		c := e.greeted(0, advertised)
		c.must(zk.OpMulti, multiOf(ensureOp("/a"), pruneOp("/a")))
		if n := e.sessions(0); n != 0 {
			t.Errorf("%d global sessions", n)
		}
		c.wantCode(want, zk.OpCreateIfNotExists, createReq("/e", "", zk.ModeEphemeral))
	}
}

func TestKeeperWriteInPieces(t *testing.T) {
	c := withKeeper(t, 2, func(c *Config) { c.MaxEntry, c.PieceBytes = 1000, 100 }).greeted(1, advertised)
	long := ensureOp("/a")
	long.Data = bytes.Repeat([]byte("long"), 1000)
	c.must(zk.OpCreateIfNotExists, createReq("/a", "old"+string(long.Data), zk.ModePersistent))
	c.must(zk.OpMulti, multiOf(pruneOp("/a"), long))
	if got, _, _ := c.get("/a", false); got != string(long.Data) {
		t.Errorf("/a has %.20q", got)
	}
}

func TestKeeperReadsAreLinearizable(t *testing.T) {
	for op, r := range map[zk.OpCode]record{zk.OpFilteredList: &wire.Op{Type: zk.OpFilteredList, Path: "/"}, zk.OpCheckNotExists: pathAndNumber("/a", -1)} {
		e := withKeeper(t, 1, func(c *Config) { c.LinearizableReads = true })
		c := e.greeted(0, advertised)
		e.hold()
		c.send(op, r)
		poll.Until(t, "the barrier is proposed", func() bool { // its barrier
			e.mu.Lock()
			defer e.mu.Unlock()
			return len(e.log) == 1
		})
		e.release()
		if h, _ := c.reply(); h.Err != zk.OK {
			t.Errorf("%v: %v", op, h.Err)
		}
	}
}

func TestKeeperInReadOnlyMode(t *testing.T) {
	e := withKeeper(t, 3, func(c *Config) { c.ReadOnly = true })
	e.client(0).create("/a", "", zk.ModePersistent)
	e.cutOff()
	c := e.greeted(0, advertised)
	c.wantList("[a zookeeper] of 2", "/", wire.ListPersistent)
	c.wantCode(zk.ErrNodeExists, zk.OpCheckNotExists, pathAndNumber("/a", -1))
	c.wantCode(zk.ErrNotReadOnly, zk.OpRemoveRecursive, pathAndNumber("/a", 1))
	c.wantCode(zk.ErrNotReadOnly, zk.OpCreateIfNotExists, createReq("/b", "", zk.ModePersistent))
	c.wantCode(zk.ErrNotReadOnly, zk.OpMulti, multiOf(pruneOp("/a")))
}
