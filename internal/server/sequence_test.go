package server

import (
	"bytes"
	"log/slog"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/migration/standby"
	"gopherwood/internal/state/tree"
	"gopherwood/internal/state/tree/treetest"
	"gopherwood/internal/virtualtime"
	"gopherwood/internal/wire"
	"gopherwood/zk"
)

// withCounter starts a server from a snapshot in which /q has the given sequence counter, and connects a client.
func withCounter(t *testing.T, counter int32) (*ensemble, *Server, *rawClient) {
	e := newEnsemble(t, 1, nil)
	s, snapshot := e.members[0].server, treetest.WithCounters(t, map[string]int32{"/q": counter})
	e.do(func() {
		if err := s.Restore(bytes.NewReader(snapshot)); err != nil {
			t.Error(err)
		}
	})
	c := newClient(t, e.pipe(0))
	c.connect()
	return e, s, c
}

func enqueueReq() *wire.CreateRequest { return createReq("/q/n", "", zk.ModePersistentSequential) }

func TestSequenceLevelIsRequestedOnlyWhenNeeded(t *testing.T) {
	e, s, c := withCounter(t, tree.SequenceHigh-1)
	expect := func(configured, want int) {
		t.Helper()
		e.quiet()
		if got := s.sequences.wantedLevel(configured); got != want {
			t.Errorf("level %d is requested, want %d", got, want)
		}
	}
	expect(0, 0)
	c.must(zk.OpCreate, enqueueReq())
	c.must(zk.OpCreate, enqueueReq())
	expect(0, tree.LevelSequence)
	expect(tree.LevelPieces, tree.LevelPieces)
	e.lead(-1)
	expect(0, 0)
}

func TestCreatesWaitForSequenceLevel(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e, _, c := withCounter(t, math.MaxInt32-1)
		c.write(bytes.Repeat(request1(1, zk.OpCreate, enqueueReq()), 4))
		synctest.Wait()
		e.propose(0, &tree.Command{Kind: tree.KindLevel, Level: tree.LevelSequence})
		for i, want := range []zk.Code{zk.OK, zk.OK, zk.ErrNodeExists, zk.ErrNodeExists} {
			if h, _ := c.reply(); h.Err != want {
				t.Errorf("create %d: %v, want %v", i, h.Err, want)
			}
		}
	})
}

func TestCreatesAreRefusedWithoutSequenceLevel(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		_, s, c := withCounter(t, math.MaxInt32-1)
		began, zxid := time.Now(), s.Account().Zxid
		c.write(bytes.Repeat(request1(1, zk.OpCreate, enqueueReq()), 4))
		for range 4 {
			if h, _ := c.reply(); h.Err != zk.ErrNodeExists {
				t.Errorf("pipelined create: %v", h.Err)
			}
		}
		check := wire.Op{Type: zk.OpCheck, Path: "/q", Version: -1}
		create := wire.Op{Type: zk.OpCreate, Path: "/q/n", ACL: zk.OpenACL(), Flags: zk.ModeEphemeralSequential}
		var res wire.MultiResponse
		res.Decode(c.must(zk.OpMulti, &wire.MultiRequest{Ops: []wire.Op{check, create, check}}))
		for i, want := range []zk.Code{zk.OK, zk.ErrNodeExists, zk.ErrRuntimeInconsistency} {
			if got := res.Results[i]; got.Type != zk.OpError || got.Err != want {
				t.Errorf("multi, operation %d: %+v", i, got)
			}
		}
		if waited, proposed := time.Since(began), s.Account().Zxid-zxid; waited != levelPatience || proposed != 0 {
			t.Errorf("waited %v, proposed %d writes", waited, proposed)
		}
		c.create("/q/plain", "", zk.ModePersistent)
		c.create("/elsewhere", "", zk.ModePersistentSequential)

		var enc encoder
		data, err := (*led)(s).command(&enc, &standby.Request{Session: c.session, Op: zk.OpCreate, Body: enqueueReq().Append(nil)})
		var cmd tree.Command
		if err != nil || cmd.Decode(data) != nil || cmd.Ops[0].Path != zk.Root {
			t.Errorf("a standby's create is proposed as %+v, %v", cmd.Ops, err)
		}
	})
}

func TestSequenceWarnings(t *testing.T) {
	_, s, c := withCounter(t, math.MaxInt32)
	expect := func(age time.Duration, want string) {
		t.Helper()
		var b strings.Builder
		s.sequences.warn(slog.New(slog.NewTextHandler(&b, nil)), age)
		if got := b.String(); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("logged %q, want %q", got, want)
		}
	}
	expect(0, "path=/q counter=2147483647 remaining=1")
	expect(sequenceCheckInterval, "")
	c.create("/q/x", "", zk.ModePersistent)
	expect(2*sequenceCheckInterval, "is exhausted")
	expect(sequenceWarnInterval, "is exhausted")
}
