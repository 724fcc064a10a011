package server

import (
	"bytes"
	"log/slog"
	"math"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/coord/state/tree/treetest"
	"gopherwood/internal/coord/wire"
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

func enqueueReq() *wire.Op { return createReq("/q/n", "", zk.ModePersistentSequential) }

// The snapshot has level 0, at which the last two creates would get negative names.
func TestExhaustedCounterOfAnOldSnapshot(t *testing.T) {
	_, _, c := withCounter(t, math.MaxInt32-1)
	c.write(bytes.Repeat(request1(1, zk.OpCreate, enqueueReq()), 4))
	for i, want := range []zk.Code{zk.OK, zk.OK, zk.ErrNodeExists, zk.ErrNodeExists} {
		if h, _ := c.reply(); h.Err != want {
			t.Errorf("create %d: %v, want %v", i, h.Err, want)
		}
	}
}

func TestSequenceWarnings(t *testing.T) {
	_, s, c := withCounter(t, math.MaxInt32)
	expect := func(age time.Duration, want string) {
		t.Helper()
		var b strings.Builder
		s.sequences.warn(&s.Store, slog.New(slog.NewTextHandler(&b, nil)), age)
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
