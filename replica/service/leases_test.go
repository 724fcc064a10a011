package service

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/virtualtime"
)

// faulty is a Conn that answers nothing while it is cut off, and otherwise after a delay.
type faulty struct {
	Conn
	cutOff atomic.Bool
	delay  atomic.Int64
}

func (f *faulty) call(ctx context.Context, r request) (reply, error) {
	if f.cutOff.Load() {
		<-ctx.Done()
		return reply{}, ErrUnavailable
	}
	defer time.Sleep(time.Duration(f.delay.Swap(0)))
	return f.Conn.call(ctx, r)
}

// expireOverdue does what a leader does, and returns the number of commands.
func (s *stepped) expireOverdue(t *testing.T, began time.Time) outcome[int] {
	batches, _ := s.overdue(s.term, began)
	for _, batch := range batches {
		step[none](s, request{op: opExpire}, batch).ok(t)
	}
	return got(len(batches), nil)
}

func (s *stepped) events() outcome[[]string] {
	var events []string
	for _, e := range s.Feed.Events {
		var text string
		if err := strict.Unmarshal(e.Data, &text); err != nil {
			return got(events, err)
		}
		events = append(events, text)
	}
	return got(events, nil)
}

func TestLeaseContextEndsBeforeTheLease(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const ttl = 30 * time.Second
		s, began := newStepped(), time.Now()
		conn := &faulty{Conn: s}
		l := got(Grant(t.Context(), conn, ttl)).ok(t)
		time.Sleep(10*ttl + time.Second)
		s.expireOverdue(t, began).is(t, 0)
		check(t, l.Context().Err())

		conn.delay.Store(int64(5 * time.Second)) // of the last reply, which must not extend the trust
		time.Sleep(ttl / 3)
		conn.cutOff.Store(true)
		<-l.Context().Done()
		got(time.Since(began), nil).is(t, 10*ttl+ttl/3+ttl*9/10)
		got(0, context.Cause(l.Context())).fails(t, ErrNoLease)
		s.expireOverdue(t, began).is(t, 0)
		time.Sleep(ttl / 10)
		s.expireOverdue(t, began).is(t, 1)
	})
}

func TestSlowGrantIsRenewedBeforeItReturns(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		conn := &faulty{Conn: newStepped()}
		conn.delay.Store(int64(950 * time.Millisecond))
		l := got(Grant(t.Context(), conn, time.Second)).ok(t)
		defer l.Abandon()
		time.Sleep(time.Minute)
		check(t, l.Context().Err())
	})
}

func TestLeasesExpireInBatches(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s, began := newStepped(), time.Now()
		for i := range expiryBatch + 1 {
			step[ID](s, request{op: hold.op}, holding{fmt.Sprint(i), s.grantFor(time.Second).ok(t)}).ok(t)
		}
		s.grantFor(time.Hour).ok(t)
		time.Sleep(time.Second)
		s.expireOverdue(t, began).is(t, 2)
		got([]int{len(s.Leases), len(s.leaseOf), len(s.state.(*state).Held)}, nil).is(t, []int{1, 0, 0})
	})
}

func TestExpiryYieldsToARenewalAndToANewLeader(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s, began := newStepped(), time.Now()
		id := s.grantFor(time.Second).ok(t)
		for _, overtake := range []func(){
			func() { step[none](s, request{op: opRenew}, id).ok(t) },
			func() { s.term++ },
		} {
			time.Sleep(time.Second)
			batches, _ := s.overdue(s.term, began)
			overtake()
			step[none](s, request{op: opExpire}, batches[0]).ok(t)
			got(len(s.Leases), nil).is(t, 1)
		}
		began = time.Now() // the new leader gives it its full TTL
		time.Sleep(time.Second - time.Nanosecond)
		s.expireOverdue(t, began).is(t, 0)
		time.Sleep(time.Nanosecond)
		s.expireOverdue(t, began).is(t, 1)
		step[none](s, request{op: opRenew}, id).fails(t, ErrNoLease)
	})
}

func TestKeysOfALease(t *testing.T) {
	s := newStepped()
	first, second := s.grantFor(time.Hour).ok(t), s.grantFor(time.Hour).ok(t)
	for _, key := range []string{"c", "moved", "a", "detached", "b"} {
		step[ID](s, request{op: hold.op}, holding{key, first}).ok(t)
	}
	step[ID](s, request{op: hold.op}, holding{"moved", second}).ok(t)
	step[none](s, request{op: detach.op}, "detached").ok(t)

	step[ID](s, request{op: hold.op, caller: "other"}, holding{"d", first}).fails(t, ErrNoLease)
	step[none](s, request{op: opRenew, caller: "other"}, first).fails(t, ErrNoLease)
	step[none](s, request{op: opRevoke, caller: "other"}, first).ok(t)
	s.events().is(t, nil)

	step[none](s, request{op: opRevoke}, first).ok(t)
	s.events().is(t, []string{"expired a", "expired b", "expired c"})
	step[ID](s, request{op: hold.op}, holding{"a", first}).fails(t, ErrNoLease)
}

func TestLimitsOfLeases(t *testing.T) {
	t.Parallel()
	s := newStepped()
	s.grantFor(MinTTL-time.Millisecond).fails(t, ErrInvalid)
	s.grantFor(MaxTTL+time.Millisecond).fails(t, ErrInvalid)
	l := s.Leases[s.grantFor(MinTTL).ok(t)]
	for i := range uint64(MaxLeases - 2) {
		s.Leases[ID{Number: i}] = l
	}
	s.grantFor(MaxTTL).ok(t)
	s.grantFor(MaxTTL).fails(t, ErrInvalid)
}

func TestLeasesAcrossAFailover(t *testing.T) {
	t.Parallel()
	ctx, c := bounded(t), newCluster(t, 3)
	client := newClient(t, ClientConfig{}, c.Addrs()...)
	kept := got(Grant(ctx, client, time.Hour)).ok(t)
	token := got(hold.Do(ctx, client, holding{"kept", kept.ID})).ok(t)
	poll.NoError(t, "a short lease has a key", func() error {
		short, err := Grant(ctx, client, time.Second)
		if err == nil {
			defer short.Abandon()
			_, err = hold.Do(ctx, client, holding{"abandoned", short.ID})
		}
		return err
	})
	c.Stop(c.Leader())
	for change, err := range counters.Watch(ctx, client, "") {
		got(change.Event, err).is(t, "expired abandoned")
		break
	}
	got(held.Read(ctx, client, none{})).is(t, map[string]ID{"kept": token})
	check(t, kept.Context().Err())

	check(t, kept.Revoke(ctx))
	got(held.Read(ctx, client, none{})).is(t, nil)
	if !errors.Is(context.Cause(kept.Context()), ErrNoLease) {
		t.Error("the context of a revoked lease has not ended")
	}
}

func TestRestoreKeepsTheLeasesOfItsBackup(t *testing.T) {
	t.Parallel()
	ctx, c := bounded(t), newCluster(t, 1)
	client := newClient(t, ClientConfig{}, c.Addr(1))
	early := got(Grant(ctx, client, time.Hour)).ok(t)
	defer early.Abandon()
	backup := backUp(t, c)
	late := got(Grant(ctx, client, time.Hour)).ok(t)
	defer late.Abandon()
	for range 10 {
		got(add.Do(ctx, client, "a")).ok(t)
	}
	before := got(hold.Do(ctx, client, holding{"k", late.ID})).ok(t)
	restore(t, c, backup)
	got(hold.Do(ctx, client, holding{"k", late.ID})).fails(t, ErrNoLease)
	if after := got(hold.Do(ctx, client, holding{"k", early.ID})).ok(t); after.Compare(before) <= 0 {
		t.Errorf("the token has gone from %v to %v", before, after)
	}
}
