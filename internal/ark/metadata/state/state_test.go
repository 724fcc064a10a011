package state

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs/vfstest"
	public "gopherwood/replica"
	"gopherwood/replica/replicatest"
)

// random returns a command from a client, a server or the leader. It uses few names, sessions and files, so that
// commands collide.
func random(r *rand.Rand) *wire.Command {
	path := func() string {
		p := ""
		for range 1 + r.IntN(2) {
			p += "/" + [...]string{"a", "b", "c", "d", "e", "…", "\xff", "long"}[r.IntN(8)]
		}
		return p
	}
	file, session := namespace.Inode(2+r.IntN(200)), 1+r.Uint64N(30)
	c := &wire.Command{Session: session, Channel: r.Uint32N(1000), Seq: 1 + r.Uint64N(3), Path: path(), All: r.IntN(3) == 0, Inode: file, Mode: r.Uint32N(0o777)}
	switch r.IntN(41) {
	case 0, 40:
		return &wire.Command{Op: wire.OpOpenSession}
	case 1:
		if c.Op, c.ID = wire.OpCloseSession, session; r.IntN(3) > 0 {
			c.Op = wire.OpKeepAlive
		}
	case 2:
		return &wire.Command{Op: wire.OpRegisterServer, Server: &topology.Server{ID: 1 + uint16(r.IntN(4)), Addr: "s:" + path(), Disks: make([]uint64, 1+r.IntN(2))}}
	case 3:
		return &wire.Command{Op: wire.OpBootstrap, ID: 1 + r.Uint64N(9)}
	case 4:
		return &wire.Command{Op: wire.OpCreateTables, Chains: [][]topology.Slot{{topology.SlotOf(1, 0), topology.SlotOf(2, 0)}, {topology.SlotOf(3, 0)}}}
	case 5, 6, 7:
		return randomLeaderCommand(r, file)
	case 8, 9, 10, 11, 12, 13:
		c.Op = wire.OpMkdir
	case 14, 15, 16, 17:
		c.Op = wire.OpCreate
	case 18, 19, 20:
		c.Op, c.Count = wire.OpCreateTemp, r.IntN(5)
	case 21, 22, 23, 24, 25:
		c.Op, c.Length = wire.OpLinkTemp, r.Int64N(1<<40)
	case 26, 27, 28:
		c.Op = wire.OpOpen
	case 29, 30:
		c.Op, c.Length = wire.OpExtend, r.Int64N(1<<40)
	case 31, 32, 33:
		c.Op, c.Length = wire.OpClose, r.Int64N(1<<40)
	case 34, 35, 36:
		c.Op = wire.OpRemove
	default:
		c.Op, c.To = wire.OpRename, path()
	}
	return c
}

// randomLeaderCommand returns a command from the leader, sometimes with a stale term.
func randomLeaderCommand(r *rand.Rand, file namespace.Inode) *wire.Command {
	c := &wire.Command{Term: r.Uint64N(2) * 2}
	switch r.IntN(4) {
	case 0:
		c.Op, c.Chain = wire.OpUpdateChain, &topology.Chain{ID: r.Uint32N(4), Version: 1 + r.Uint64N(5), Members: []topology.Member{{Target: 1, Disk: 1}}}
	case 1:
		c.Op, c.Until = wire.OpReserveTime, r.Int64N(1<<50)
	case 2:
		c.Op, c.Inode = wire.OpPurgeDir, file
	case 3:
		c.Op, c.Inodes = wire.OpDeleteInodes, []namespace.Inode{file, file + 1}
	}
	return c
}

// publicState is a State with the public contract, which replicatest checks.
type publicState struct{ *State }

func (s publicState) View() (public.View, error) { return s.State.View() }

func (s publicState) Apply(c public.Command) any {
	return s.State.Apply(replica.Command{
		Index: c.Index, Term: c.Term, TimeMs: c.TimeMs, ClockMs: c.ClockMs, Origin: member.ID(c.Origin), Data: c.Data,
	})
}

func TestConforms(t *testing.T) {
	replicatest.Test(t, replicatest.Kit{
		New:      func() public.StateMachine { return publicState{New(Config{Database: inMemory(vfstest.NewMem(1))})} },
		Command:  func(r *rand.Rand) []byte { return codec.Append(nil, random(r)) },
		NewDisk:  func() replicatest.Disk { return &memoryDisk{mem: vfstest.NewMem(1)} },
		Commands: commands, Seed: firstSeed, Seeds: seeds,
	})
}

// history is a state, and the time of its commands.
type history struct {
	*State
	now int64
}

func newHistory(t *testing.T) *history {
	h := &history{State: newState(t)}
	h.do(&wire.Command{Op: wire.OpBootstrap, ID: 5})
	h.do(&wire.Command{Op: wire.OpRegisterServer, Server: &topology.Server{ID: 1, Addr: "a:1", Disks: []uint64{0}}})
	h.do(&wire.Command{Op: wire.OpCreateTables, Chains: [][]topology.Slot{{topology.SlotOf(1, 0)}, {topology.SlotOf(1, 0)}}})
	return h
}

// do applies a command in term 2.
func (h *history) do(c *wire.Command) *wire.Result {
	h.now++
	h.BeginBatch()
	defer h.EndBatch()
	return h.Apply(replica.Command{Term: 2, TimeMs: h.now, Data: codec.Append(nil, c)}).(*wire.Result)
}

// TestExactlyOnce: a retried command gets the same result, and has no further effect. After a later command on the same
// channel it is rejected.
func TestExactlyOnce(t *testing.T) {
	h := newHistory(t)
	s := h.do(&wire.Command{Op: wire.OpOpenSession}).Session
	create := &wire.Command{Op: wire.OpCreate, Session: s, Channel: 1, Seq: 7, Path: "/f"}
	first := h.do(create)
	if len(first.Files) != 1 || first.Error != 0 {
		t.Fatalf("%+v", first)
	}
	h.do(&wire.Command{Op: wire.OpRename, Session: s, Channel: 2, Seq: 1, Path: "/f", To: "/g"})
	if again := h.do(create); !reflect.DeepEqual(again, first) {
		t.Errorf("%+v, and then %+v", first, again)
	}
	if a := h.runQuery(&wire.Query{Path: "/f"}); a.Error != namespace.NotFound {
		t.Errorf("the file has been made twice: %+v", a)
	}
	if d := h.do(&wire.Command{Op: wire.OpRemove, Session: s, Channel: 1, Seq: 8, Path: "/g"}); d.Error != 0 {
		t.Errorf("%+v", d)
	}
	if d := h.do(create); d.Text == "" || h.names.Len() != 2 { // the root, and what is open
		t.Errorf("a late copy: %+v; there are %d", d, h.names.Len())
	}
}

// TestSessionEnds: closing a session removes its unnamed files and closes its other files, in batches.
func TestSessionEnds(t *testing.T) {
	h := newHistory(t)
	s := h.do(&wire.Command{Op: wire.OpOpenSession}).Session
	other := h.do(&wire.Command{Op: wire.OpOpenSession}).Session
	temps := h.do(&wire.Command{Op: wire.OpCreateTemp, Session: s, Seq: 1, Count: MaxTempFiles}).Files
	if len(temps) != MaxTempFiles {
		t.Fatalf("%d drafts", len(temps))
	}
	if d := h.do(&wire.Command{Op: wire.OpLinkTemp, Session: s, Seq: 2, Inode: temps[0].ID, Path: "/placed", Length: 9}); d.Error != 0 || d.Files[0].Length != 9 {
		t.Errorf("%+v", d)
	}
	h.do(&wire.Command{Op: wire.OpOpen, Session: s, Seq: 3, Path: "/placed"})
	if n := len(namespace.GarbageOf(h.names).All(0, 10)); n != 0 {
		t.Errorf("%d files are given up while somebody has them open", n)
	}
	rounds := 1
	for ; h.do(&wire.Command{Op: wire.OpCloseSession, ID: s}).More; rounds++ {
	}
	if want := MaxTempFiles/closeBatch + 1; rounds != want {
		t.Errorf("it ended in %d steps, want %d", rounds, want)
	}
	if n := len(namespace.GarbageOf(h.names).All(0, 2*MaxTempFiles)); n != MaxTempFiles-1 {
		t.Errorf("%d files go, want %d", n, MaxTempFiles-1)
	}
	if a := h.runQuery(&wire.Query{Path: "/placed"}); a.Error != 0 || a.Attr.Open != 0 {
		t.Errorf("%+v", a)
	}
	for i, want := range []error{nil, namespace.NotFound} {
		if _, err := h.statWithoutPins(temps[i].ID); err != want {
			t.Errorf("file %d: %v", i, err)
		}
	}
	if d := h.do(&wire.Command{Op: wire.OpLinkTemp, Session: other, Seq: 1, Inode: temps[1].ID, Path: "/late"}); d.Error != namespace.NotFound {
		t.Errorf("a file that goes gets a name: %+v", d)
	}
	if d := h.do(&wire.Command{Op: wire.OpKeepAlive, Session: s, Seq: 4}); !d.NoSession {
		t.Errorf("%+v", d)
	}
	if d := h.do(&wire.Command{Op: wire.OpKeepAlive, Session: other, Seq: 4}); d.NoSession || d.Time != 1000*h.now {
		t.Errorf("%+v", d) // the client's next write is not taken for an old one
	}
}

// TestDeposed: the commands of a deposed leader change nothing.
func TestDeposed(t *testing.T) {
	h := newHistory(t)
	update := &wire.Command{Op: wire.OpUpdateChain, Chain: &topology.Chain{Version: 2}}
	for _, tt := range []struct{ term, version uint64 }{{1, 1}, {3, 1}, {2, 2}} {
		update.Term = tt.term
		h.do(update)
		if f := h.State.Cluster(); f.Chains[0].Version != tt.version {
			t.Errorf("after a command of term %d the chain has version %d", tt.term, f.Chains[0].Version)
		}
	}
}

// TestPaths checks the results of commands that take paths.
func TestPaths(t *testing.T) {
	h := newHistory(t)
	s, seq := h.do(&wire.Command{Op: wire.OpOpenSession}).Session, uint64(0)
	for _, tt := range []struct {
		do       wire.Op
		path, to string
		all      bool
		want     namespace.Error
	}{
		{wire.OpMkdir, "/a/b", "", false, namespace.NotFound},
		{wire.OpMkdir, "/a/b", "", true, 0},
		{wire.OpMkdir, "/a/b", "", true, 0},
		{wire.OpMkdir, "/a/b", "", false, namespace.Exists},
		{wire.OpMkdir, "/", "", true, 0},
		{wire.OpMkdir, "/", "", false, namespace.Exists},
		{wire.OpCreate, "/a/b/f", "", false, 0},
		{wire.OpCreate, "/a/b/f", "", false, 0},
		{wire.OpCreate, "/a/b", "", false, namespace.IsDir},
		{wire.OpCreate, "/none/f", "", false, namespace.NotFound},
		{wire.OpMkdir, "/a/b/f/g", "", true, namespace.NotDir},
		{wire.OpMkdir, "/a/b/f", "", true, namespace.NotDir},
		{wire.OpOpen, "/a/b", "", false, namespace.IsDir},
		{wire.OpRename, "/a", "/a/b/c", false, namespace.Invalid},
		{wire.OpRename, "/a/b/f", "/g", false, 0},
		{wire.OpRename, "/a/b/f", "/g", false, namespace.NotFound},
		{wire.OpRename, "/", "/r", false, namespace.Invalid},
		{wire.OpRemove, "/a", "", false, namespace.NotEmpty},
		{wire.OpRemove, "/a", "", true, 0},
		{wire.OpRemove, "/a", "", true, namespace.NotFound},
		{wire.OpRemove, "/", "", true, namespace.Invalid},
	} {
		seq++
		if d := h.do(&wire.Command{Op: tt.do, Session: s, Seq: seq, Path: tt.path, To: tt.to, All: tt.all}); d.Error != tt.want || d.Text != "" {
			t.Errorf("%+v: %v %s", tt, d.Error, d.Text)
		}
	}
	if a := h.runQuery(&wire.Query{Path: "/", List: true, Count: 10}); !slices.Equal(a.Names, []string{"g"}) {
		t.Errorf("%q are left", a.Names)
	}
}
