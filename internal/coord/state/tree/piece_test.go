package tree_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// piecesOf cuts a write as a server does.
func piecesOf(c *tree.Command, size int) []*tree.Command {
	b := c.Append(nil)
	var pieces []*tree.Command
	at := 0
	for part := range slices.Chunk(b, size) {
		pieces = append(pieces, &tree.Command{Kind: tree.KindPiece, Session: c.Session, Local: c.Local, Size: uint64(len(b)), Offset: uint64(at), Data: part})
		at += len(part)
	}
	return pieces
}

// TestPiecesAreTheWrite: a tree that gets writes in pieces, with other servers' commands, Views and restores in
// between, comes to the same state, by the same results, as one that gets each in one command when its last piece
// comes.
func TestPiecesAreTheWrite(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		cut, whole := tree.New(tree.Options{}), tree.New(tree.Options{})
		env := tree.Env{TimeMs: 1 << 40, Term: 1}
		var a, b tree.Result
		both := func(server uint64, c *tree.Command) {
			env.Index++
			env.Origin = server<<48 | 1
			one, other := *c, *c
			cut.Apply(env, &one, &a)
			whole.Apply(env, &other, &b)
			if d := cmp.Diff(outcomeOf(whole, &b), outcomeOf(cut, &a), sameOutcome); d != "" {
				t.Fatalf("%+v\n%s", c, d)
			}
		}
		both(1, &tree.Command{Kind: tree.KindLevel, Level: tree.LevelPieces})
		for id := range int64(3) {
			both(uint64(id+1), &tree.Command{Kind: tree.KindCreateSession, Session: id + 1, Timeout: 4000, Passwd: [16]byte{byte(id + 1)}})
		}
		writes := genCommand.Filter(func(c *tree.Command) bool { return c.Kind == tree.KindWrite || c.Kind == tree.KindMulti })
		var left [4][]*tree.Command // of the write that each server is sending
		for range rapid.IntRange(10, 60).Draw(t, "steps") {
			server := rapid.Uint64Range(1, 3).Draw(t, "server")
			switch n := rapid.IntRange(0, 9).Draw(t, "step"); {
			case n < 1:
				both(server, genCommand.Draw(t, "command"))
			case n < 2: // what has gathered is part of the state
				v := cut.View()
				shot := snapshot(t, v)
				v.Close()
				if err := cut.Restore(bytes.NewReader(shot)); err != nil {
					t.Fatal(err)
				}
			case len(left[server]) == 0:
				c := writes.Draw(t, "write")
				left[server] = piecesOf(c, rapid.IntRange(1, 40).Draw(t, "size"))
			}
			if len(left[server]) == 0 {
				continue
			}
			piece := left[server][0]
			left[server] = left[server][1:]
			env.Index++
			env.Origin = server<<48 | 1
			before := cut.LastZxid()
			cut.Apply(env, piece, &a)
			if len(left[server]) > 0 {
				if cut.LastZxid() != before || len(a.Events) > 0 {
					t.Fatal("a piece alone does something")
				}
				continue
			}
			if a.Code == zk.ErrSystem { // its session has been opened anew meanwhile, or has moved and come back: no more of it would have come
				continue
			}
			c := *piece
			if c.Kind == tree.KindPiece { // refused, as the write would be
				if got := a.Code; got != zk.ErrSessionExpired && got != zk.ErrSessionMoved {
					t.Fatal(got)
				}
				continue
			}
			whole.Apply(env, &c, &b)
			if d := cmp.Diff(outcomeOf(whole, &b), outcomeOf(cut, &a), sameOutcome); d != "" {
				t.Fatalf("%+v\n%s", c, d)
			}
		}
		if err := cut.Check(); err != nil {
			t.Fatal(err)
		}
		still := &everything{sessions: map[int64]int32{}, nodes: map[string]*tree.Foreign{}}
		if err := cut.Foreign(still); err != nil {
			t.Fatal(err)
		}
		both(1, &tree.Command{Kind: tree.KindExpire, Term: 1, Sessions: slices.Sorted(maps.Keys(still.sessions))})
		env.TimeMs += 11 * 60 * 1000
		both(1, &tree.Command{Kind: tree.KindUnstage, Stage: 1})
		if cut.Digest() != whole.Digest() {
			t.Fatal("something is left of the pieces, or of the writes")
		}
	})
}

// TestPiecesGivenUp: nothing stays that can't become whole, and half of a write is none.
func TestPiecesGivenUp(t *testing.T) {
	const other = 2<<48 | 1
	long := &tree.Command{Kind: tree.KindWrite, Session: 1, Ops: []tree.Op{{Code: zk.OpSetData, Path: "/a", Data: []byte(strings.Repeat("long", 100)), Version: -1}}}
	for name, end := range map[string]struct {
		local bool
		by    func(s *stager)
	}{
		"its session expires": {by: func(s *stager) {
			s.Apply(s.env, &tree.Command{Kind: tree.KindExpire, Term: s.env.Term, Sessions: []int64{1}}, &s.r)
		}},
		"its client comes back": {by: func(s *stager) { s.Apply(s.env, &tree.Command{Kind: tree.KindAttachSession, Session: 1}, &s.r) }},
		"its client moves": {by: func(s *stager) {
			env := s.env
			env.Origin = other
			s.Apply(env, &tree.Command{Kind: tree.KindAttachSession, Session: 1}, &s.r)
		}},
		"its server is gone, and the session was local": {local: true, by: func(s *stager) {
			s.env.TimeMs += 11 * 60 * 1000
			s.Apply(s.env, &tree.Command{Kind: tree.KindUnstage, Stage: 1}, &s.r)
		}},
	} {
		s := &stager{writer: small(t), env: benchEnv}
		s.Apply(s.env, &tree.Command{Kind: tree.KindLevel, Level: tree.LevelPieces}, &s.r)
		c := *long
		c.Local = end.local
		pieces := piecesOf(&c, 100)
		s.Apply(s.env, pieces[0], &s.r)
		if s.r.Code != zk.OK || s.Gathering() != 1 {
			t.Fatalf("%s: %v", name, s.r.Code)
		}
		if end.by(s); s.Gathering() != 0 {
			t.Errorf("%s: its pieces are still there", name)
		}
		if s.Apply(s.env, pieces[1], &s.r); s.r.Code == zk.OK || s.Gathering() != 0 {
			t.Errorf("%s: the next piece is taken", name)
		}
		if err := s.Check(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestPiecesNonsense: what no server sends gathers nothing.
func TestPiecesNonsense(t *testing.T) {
	s := &stager{writer: small(t), env: benchEnv}
	piece := func(size, offset uint64, data string) zk.Code {
		s.Apply(s.env, &tree.Command{Kind: tree.KindPiece, Session: 1, Size: size, Offset: offset, Data: []byte(data)}, &s.r)
		return s.r.Code
	}
	if code := piece(10, 0, "x"); code != zk.ErrBadArguments || s.Gathering() != 0 {
		t.Error("a piece is taken before all servers know what one is: ", code)
	}
	s.Apply(s.env, &tree.Command{Kind: tree.KindLevel, Level: tree.LevelPieces}, &s.r)
	for _, step := range []struct {
		size, offset uint64
		data         string
		want         zk.Code
	}{
		{tree.MaxPiecesBytes + 1, 0, "x", zk.ErrBadArguments},
		{2, 0, "xyz", zk.ErrBadArguments},
		{2, 3, "x", zk.ErrBadArguments},
		{2, 0, "", zk.ErrBadArguments},
		{9, 1, "x", zk.ErrSystem},
		{9, 0, "xy", zk.OK},
		{9, 1, "x", zk.ErrSystem},
		{8, 2, "x", zk.ErrSystem},
		{9, 2, "is none", zk.ErrMarshalling},
	} {
		if code := piece(step.size, step.offset, step.data); code != step.want {
			t.Errorf("%+v: %v", step, code)
		}
	}
	inner := tree.Command{Kind: tree.KindCloseSession, Session: 1}
	for _, p := range piecesOf(&inner, 1<<10) {
		if s.Apply(s.env, p, &s.r); s.r.Code != zk.ErrMarshalling {
			t.Error("something else than a write comes in pieces: ", s.r.Code)
		}
	}
	if err := s.Check(); err != nil || s.Gathering() != 0 {
		t.Error(err, s.Gathering())
	}
}

// TestLevelInSnapshots: before the level is raised, programs that know no levels can read the snapshots; after it they
// refuse them, as this one does those of a level that it does not know. What is made for elsewhere has no level.
func TestLevelInSnapshots(t *testing.T) {
	s := &stager{writer: small(t), env: benchEnv}
	plain := snapshot(t, s.View())
	if version := binary.LittleEndian.Uint32(plain[8:]); version != 1 {
		t.Fatalf("version %d", version)
	}
	s.Apply(s.env, &tree.Command{Kind: tree.KindLevel, Level: 1}, &s.r)
	s.Apply(s.env, &tree.Command{Kind: tree.KindLevel, Level: 0}, &s.r)
	if s.Level() != 1 {
		t.Fatal("the level has fallen")
	}
	v := s.View()
	b := snapshot(t, v)
	if version := binary.LittleEndian.Uint32(b[8:]); version != 3 {
		t.Errorf("version %d", version)
	}
	again := tree.New(tree.Options{})
	if err := again.Restore(bytes.NewReader(b)); err != nil || again.Level() != 1 {
		t.Errorf("level %d, %v", again.Level(), err)
	}
	v.Unstage()
	if !bytes.Equal(snapshot(t, v), plain) {
		t.Error("a snapshot for elsewhere has a level")
	}
	b[8+4+3*8+4*8] = tree.MaxLevel + 1
	if err := again.Restore(bytes.NewReader(b)); !errors.Is(err, tree.ErrTooNew) {
		t.Error(err)
	}
	var c tree.Command
	if err := c.Decode([]byte{1, byte(tree.KindLevel), tree.MaxLevel + 1}); !errors.Is(err, tree.ErrTooNew) {
		t.Error(err)
	}
	low := &stager{writer: small(t), env: benchEnv}
	b[8+4+3*8+4*8] = 1
	if low.stage(1, 0, b) != zk.OK || low.restore(1, uint64(len(b))) != zk.ErrMarshalling {
		t.Error("a snapshot is restored that older members can't read: ", low.r.Code)
	}
	if err := low.Check(); err != nil || low.Level() != 0 {
		t.Error(err, low.Level())
	}
}
