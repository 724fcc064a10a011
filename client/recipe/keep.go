package recipe

import (
	"context"
	"errors"
	"time"

	"gopherwood/client"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/zk"
)

// Keep connects and calls f. Whenever the session is lost, it calls f again with a new session. It returns when f
// returns while its session is still alive, or when ctx is done.
//
// The context passed to f is canceled as soon as the session may have expired ([client.Client.Alive]), and f must then
// return. Keep closes the client after each call.
func Keep(ctx context.Context, servers string, o client.Options, f func(context.Context, *client.Client) error) error {
	pause := keepPause
	for {
		began := time.Now()
		err, again := runSession(ctx, servers, &o, f)
		if !again || ctx.Err() != nil {
			return err
		}
		if time.Since(began) > 2*pause {
			pause = keepPause
		}
		if !concurrent.Sleep(ctx, pause) {
			return err
		}
		pause = min(2*pause, keepPauseMax)
	}
}

// runSession runs f with one session, and reports whether it ended because the session was lost.
func runSession(ctx context.Context, servers string, o *client.Options, f func(context.Context, *client.Client) error) (err error, again bool) {
	c, err := client.Connect(ctx, servers, *o)
	if err != nil {
		return err, errors.Is(err, zk.ErrSessionExpired) && o.Session.ID == 0
	}
	o.Session = client.Session{} // the next one is new
	defer c.Close()
	alive, end, err := c.Alive(ctx)
	if err != nil {
		return err, true
	}
	defer end(nil)
	life, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	defer context.AfterFunc(alive, func() { stop(context.Cause(alive)) })()
	err = f(&sessionContext{life, alive}, c)
	return err, alive.Err() != nil
}

// sessionContext is the context that Keep passes to its function.
type sessionContext struct {
	context.Context
	alive context.Context
}

// Err implements context.Context. It reads the clock, to detect that the process was suspended.
func (k *sessionContext) Err() error {
	if err := k.Context.Err(); err != nil {
		return err
	}
	return k.alive.Err()
}
