package concurrent

import (
	"context"
	"errors"
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

func TestSleepEndsWithItsContext(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		if !Sleep(ctx, time.Second) || time.Since(began) != time.Second {
			t.Errorf("a short sleep has ended after %v", time.Since(began))
		}
		if Sleep(ctx, time.Hour) || time.Since(began) != time.Minute || Sleep(ctx, 0) {
			t.Errorf("a long sleep has ended after %v, or missed the end of its context", time.Since(began))
		}
	})
}

func TestNotificationsAreMerged(t *testing.T) {
	c := make(chan struct{}, 1)
	Notify(c)
	Notify(c)
	<-c
	if IsClosed(c) {
		t.Error("a second notification was kept")
	}
	close(c)
	if !IsClosed(c) {
		t.Error("the channel does not count as closed")
	}
}

func TestTicksKeepTheirPaceUntilTheContextEnds(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3500*time.Millisecond)
		defer cancel()
		ticks := 0
		for range Ticks(ctx, time.Second) {
			ticks++
			time.Sleep(400 * time.Millisecond)
		}
		if ticks != 3 {
			t.Errorf("there were %d ticks, want 3", ticks)
		}
	})
}

func TestEventWakesOnlyEarlierWaiters(t *testing.T) {
	var e Event
	e.Signal()
	first, second := e.After(), e.After()
	if IsClosed(first) {
		t.Error("an earlier signal has woken a waiter")
	}
	e.Signal()
	if !IsClosed(first) || !IsClosed(second) || IsClosed(e.After()) {
		t.Error("a signal has missed a waiter, or woken a later one")
	}
}

func TestEachKeepsToItsLimit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		began := time.Now()
		Each(7, 3, func(int) { time.Sleep(time.Second) })
		if took := time.Since(began); took != 3*time.Second {
			t.Errorf("7 calls of a second, 3 at a time, took %v", took)
		}
	})
}

func TestCallWithinGivesUp(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		late, blocked := errors.New("late"), make(chan error)
		defer close(blocked)
		if err := CallWithin(time.Second, late, func() error { return nil }); err != nil {
			t.Errorf("a prompt call has returned %v", err)
		}
		if err := CallWithin(time.Second, late, func() error { return <-blocked }); !errors.Is(err, late) {
			t.Errorf("a blocked call has returned %v", err)
		}
		if err := CallWithin(time.Second, nil, func() error { return <-blocked }); err != nil {
			t.Errorf("a blocked call that may be late has returned %v", err)
		}
	})
}
