package service

import (
	"context"
	"testing"
)

func TestLostReplyIsRepeated(t *testing.T) {
	t.Parallel()
	ctx, s := bounded(t), standalone(t, Options{})
	client := newClient(t, losingFirstReply(t, "add", func() {}), s.options.Advertise)
	got(add.Do(ctx, client, "a")).is(t, 1)
	got(add.Do(ctx, client, "a")).is(t, 2) // a second call is a second command
}

func TestRetryIsAppliedOnceAcrossAFailover(t *testing.T) {
	t.Parallel()
	ctx, c := bounded(t), newCluster(t, 3)
	leader := c.Leader()
	client := newClient(t, losingFirstReply(t, "add", func() { c.Stop(leader) }), c.Addr(leader))
	got(add.Do(ctx, client, "a")).is(t, 1) // from a member that the client has learned of
	got(total.Read(ctx, client, "a")).is(t, 1)
}

func TestRetryIsAppliedOnceAcrossARestore(t *testing.T) {
	t.Parallel()
	ctx, c := bounded(t), newCluster(t, 1)
	client := newClient(t, losingFirstReply(t, "add", func() { restore(t, c, backUp(t, c)) }), c.Addr(1))
	got(add.Do(ctx, client, "a")).is(t, 1)
	got(total.Read(ctx, client, "a")).is(t, 1)
}

func TestSessionThatARestoreHasUndoneIsRefused(t *testing.T) {
	t.Parallel()
	ctx, c := bounded(t), newCluster(t, 1)
	backup := backUp(t, c)
	client := newClient(t, losingFirstReply(t, "add", func() { restore(t, c, backup) }), c.Addr(1))
	got(add.Do(ctx, client, "a")).fails(t, ErrOutcomeUnknown)
	got(total.Read(ctx, client, "a")).is(t, 0)
	got(add.Do(ctx, client, "a")).is(t, 1)
}

func TestRetryAfterEvictionIsAnError(t *testing.T) {
	t.Parallel()
	ctx, s := bounded(t), standalone(t, Options{})
	idle := clientOf(t, s)
	got(add.Do(ctx, idle, "b")).is(t, 1)
	evict := func() { // with a reply that leaves no room for others
		session, _, err := invoke[ID](ctx, s, request{op: opOpen}, none{})
		check(t, err)
		r := request{op: blob.op, session: session, sequence: 1, argument: must(encoder.Marshal(MaxReplyBytes + 1))}
		got(s.call(ctx, r)).ok(t)
	}
	client := newClient(t, losingFirstReply(t, "add", evict), s.options.Advertise)
	got(add.Do(ctx, client, "a")).fails(t, ErrOutcomeUnknown)
	got(total.Read(ctx, client, "a")).is(t, 1)
	got(add.Do(ctx, client, "a")).is(t, 2)
	got(add.Do(ctx, idle, "b")).is(t, 2) // nothing was in doubt, so it opens another session by itself
}

func TestContextThatEndsAfterALostReply(t *testing.T) {
	t.Parallel()
	s := standalone(t, Options{})
	ctx, cancel := context.WithCancel(bounded(t))
	client := newClient(t, losingFirstReply(t, "add", cancel), s.options.Advertise)
	result := got(add.Do(ctx, client, "a"))
	result.fails(t, ErrOutcomeUnknown)
	result.fails(t, context.Canceled)
	got(add.Do(bounded(t), client, "a")).is(t, 2)
}

func TestSessionRunsEachNumberOnce(t *testing.T) {
	s := newStepped()
	id := s.open(t)
	call := func(sequence uint64) request { return request{op: add.op, session: id, sequence: sequence} }
	step[int](s, call(1), "a").is(t, 1)
	step[int](s, call(1), "a").is(t, 1)
	step[int](s, call(3), "a").is(t, 2)
	step[int](s, call(2), "a").fails(t, ErrOutcomeUnknown) // its client has given up on it
	step[int](s, request{op: add.op, session: id, sequence: 4, caller: "other"}, "a").fails(t, errNoSession)
	for range 2 {
		step[none](s, request{op: refuse.op, session: id, sequence: 4}, "no").fails(t, errRefused)
	}
	got(s.state.(*state).Totals, nil).is(t, map[string]int{"a": 2, "refusals": 1})
}

func TestSessionsAreBounded(t *testing.T) {
	t.Parallel()
	s := newStepped()
	busy, idle := s.open(t), s.open(t)
	for range MaxSessions - 2 {
		s.open(t)
	}
	got(len(s.Sessions.ByID), nil).is(t, MaxSessions)
	step[int](s, request{op: add.op, session: busy, sequence: 1}, "a").is(t, 1)
	s.open(t)
	got(len(s.Sessions.ByID), nil).is(t, MaxSessions-MaxSessions/16)
	step[int](s, request{op: add.op, session: idle, sequence: 1}, "a").fails(t, errNoSession)
	step[int](s, request{op: add.op, session: busy, sequence: 1}, "a").is(t, 1)
}

func TestRepliesAreBounded(t *testing.T) {
	t.Parallel()
	s := newStepped()
	for range 80 {
		step[[]byte](s, request{op: blob.op, session: s.open(t), sequence: 1}, 1<<20).ok(t)
		kept := 0
		for _, session := range s.Sessions.ByID {
			kept += len(session.Reply.Result)
		}
		if kept > MaxReplyBytes || kept != s.Sessions.Bytes {
			t.Fatalf("the replies have %d bytes, and count as %d", kept, s.Sessions.Bytes)
		}
	}
	if n := len(s.Sessions.ByID); n < 59 {
		t.Errorf("only %d replies of 1 MiB are kept", n)
	}
}
