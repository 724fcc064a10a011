package service

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"testing"
)

// watch returns a function that waits for the next change.
func watch(t *testing.T, ctx context.Context, conn Conn, after Cursor) func() outcome[Change[string]] {
	next, stop := iter.Pull2(counters.Watch(ctx, conn, after))
	t.Cleanup(stop)
	return func() outcome[Change[string]] {
		change, err, _ := next()
		return got(change, err)
	}
}

func TestFeedContinuesOnAnotherMember(t *testing.T) {
	t.Parallel()
	ctx, c := bounded(t), newCluster(t, 3)
	writer, leader := newClient(t, ClientConfig{}, c.Addrs()...), c.Leader()
	watcher := newClient(t, ClientConfig{}, c.Addr(leader))
	got(add.Do(ctx, writer, "read")).ok(t)
	n, cursor, err := total.ReadWithCursor(ctx, watcher, "read")
	got(n, err).is(t, 1)
	next := watch(t, ctx, watcher, cursor)
	for i := range 6 {
		if i == 3 {
			c.Stop(leader)
		}
		written := make(chan error)
		go func() { written <- got(add.Do(ctx, writer, fmt.Sprint(i))).err }()
		change := next().ok(t)
		got(change.Event, <-written).is(t, fmt.Sprint(i))
		if i == 1 {
			cursor = change.Cursor
		}
	}
	c.Start(leader)
	got(watch(t, ctx, c.Member(leader), cursor)().ok(t).Event, nil).is(t, "2") // a stored cursor, on a member that lags
	got(watch(t, ctx, watcher, "")().ok(t).Event, nil).is(t, "read")
}

func TestFeedReportsWhatARestoreHasUndone(t *testing.T) {
	t.Parallel()
	ctx, c := bounded(t), newCluster(t, 1)
	client := newClient(t, ClientConfig{}, c.Addr(1))
	next := watch(t, ctx, client, "")
	got(add.Do(ctx, client, "kept")).ok(t)
	kept, backup := next().ok(t).Cursor, backUp(t, c)
	got(add.Do(ctx, client, "undone")).ok(t)
	undone := next().ok(t).Cursor
	restore(t, c, backup)
	next().fails(t, ErrGap)
	got(add.Do(ctx, client, "other")).ok(t) // now there are as many events again
	watch(t, ctx, client, undone)().fails(t, ErrGap)
	got(watch(t, ctx, client, kept)().ok(t).Event, nil).is(t, "other")
}

func TestFeedReportsDroppedEvents(t *testing.T) {
	t.Parallel()
	ctx, s := bounded(t), standalone(t, Options{})
	large := strings.Repeat("x", 1<<20)
	s.m.mu.Lock()
	for range MaxFeedBytes>>20 + 1 {
		s.m.Feed.add(must(encoder.Marshal(large)))
	}
	s.m.mu.Unlock()
	watch(t, ctx, clientOf(t, s), "")().fails(t, ErrGap)
	watch(t, ctx, clientOf(t, s), "nonsense")().fails(t, ErrInvalid)
}

func TestFeedIsBounded(t *testing.T) {
	var f feed
	for range MaxFeedEvents {
		f.add([]byte{1})
	}
	got(len(got(f.page(0, 0)).ok(t)), nil).is(t, pageEvents)
	sum := f.sum(1)
	f.add([]byte{1})
	got(len(f.Events), nil).is(t, MaxFeedEvents)
	got(f.page(0, 0)).fails(t, ErrGap)
	got(f.page(1, sum)).ok(t)

	large := make([]byte, 1<<20)
	for range 40 {
		f.add(large)
	}
	got([]int{len(f.Events), f.Bytes}, nil).is(t, []int{32, MaxFeedBytes})
	got(len(got(f.page(f.Dropped, f.Sum)).ok(t)), nil).is(t, 1)
}

func TestWatchEndsWithItsContextWhileEventsGoOn(t *testing.T) {
	t.Parallel()
	s := standalone(t, Options{})
	ctx, cancel := context.WithCancel(bounded(t))
	next := watch(t, ctx, s, "")
	got(add.Do(ctx, s, "a")).ok(t)
	next().ok(t)
	got(add.Do(ctx, s, "b")).ok(t)
	cancel()
	next().fails(t, context.Canceled)
}

func TestWatchEndsWithItsContextInsideAPage(t *testing.T) {
	t.Parallel()
	s := standalone(t, Options{})
	ctx, cancel := context.WithCancel(bounded(t))
	got(add.Do(ctx, s, "a")).ok(t)
	got(add.Do(ctx, s, "b")).ok(t)
	next := watch(t, ctx, s, "")
	next().ok(t)
	cancel()
	next().fails(t, context.Canceled)
}
