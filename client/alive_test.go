package client_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/fakezk"
	"gopherwood/zk"
)

// silentSyncs has the ensemble answer pings and no sync, as a server does that is cut off.
func silentSyncs(r fakezk.Request) fakezk.Verdict {
	if r.Op == zk.OpSync {
		return fakezk.Verdict{Fate: fakezk.Silent}
	}
	return fakezk.Verdict{}
}

func alive(ctx context.Context, t *testing.T, c *client.Client) (context.Context, context.CancelCauseFunc) {
	t.Helper()
	held, end, err := c.Alive(ctx)
	check(t, err)
	return held, end
}

func TestAlive(t *testing.T) {
	bubble(t, client.Options{SessionTimeout: 9 * time.Second}, func(ctx context.Context, s *fakezk.Server, c *client.Client) {
		held, end := alive(ctx, t, c)
		defer end(nil)
		time.Sleep(time.Minute)
		if err := held.Err(); err != nil {
			t.Fatal(err)
		}
		s.Hook(silentSyncs)
		began := time.Now()
		<-held.Done()
		if d := time.Since(began); d < 5*time.Second || d > 6*time.Second {
			t.Errorf("in doubt %v after the last proof, want two thirds of 9 s or a little less", d)
		}
		if err := context.Cause(held); !errors.Is(err, client.ErrInDoubt) || !errors.Is(held.Err(), context.Canceled) {
			t.Errorf("ended with %v, %v", held.Err(), err)
		}
		short, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if _, _, err := c.Alive(short); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("alive without a proof: %v", err)
		}
		s.Hook(nil)
		again, end := alive(ctx, t, c)
		defer end(nil)
		if again.Err() != nil || held.Err() == nil {
			t.Error("a context begins anew, or can't")
		}
	})
}

// A lost connection is no loss, if another server answers in time.
func TestAliveMoves(t *testing.T) {
	bubble(t, client.Options{}, func(ctx context.Context, s *fakezk.Server, c *client.Client) {
		held, end := alive(ctx, t, c)
		defer end(nil)
		for range 20 {
			s.DropAll()
			time.Sleep(3 * time.Second)
		}
		if err := context.Cause(held); err != nil {
			t.Error(err)
		}
	})
}

func TestAliveEnds(t *testing.T) {
	why := errors.New("enough")
	for name, tt := range map[string]struct {
		do   func(*fakezk.Server, *client.Client, context.CancelCauseFunc)
		want error
	}{
		"closed":  {func(_ *fakezk.Server, c *client.Client, _ context.CancelCauseFunc) { c.Close() }, client.ErrClosed},
		"expired": {func(s *fakezk.Server, c *client.Client, _ context.CancelCauseFunc) { s.Expire(c.SessionID()) }, zk.ErrSessionExpired},
		"ended":   {func(_ *fakezk.Server, _ *client.Client, end context.CancelCauseFunc) { end(why) }, why},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, client.Options{}, func(ctx context.Context, s *fakezk.Server, c *client.Client) {
				held, end := alive(ctx, t, c)
				other, _ := alive(ctx, t, c)
				tt.do(s, c, end)
				<-held.Done()
				if err := context.Cause(held); !errors.Is(err, tt.want) {
					t.Errorf("ended with %v", err)
				}
				synctest.Wait()
				if (other.Err() == nil) != (name == "ended") {
					t.Errorf("the other one: %v", other.Err())
				}
			})
		})
	}
}
