package concurrent

import (
	"context"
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
