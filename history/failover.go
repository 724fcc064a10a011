package history

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/platform/concurrent"
)

// final wraps an error after which no other server is to be asked.
type final struct{ error }

// failover calls try for one server after another until it succeeds. It begins with the server that last did.
func (c *Client) failover(ctx context.Context, try func(server) error) error {
	var misses misses
	first := int(c.preferred.Load())
	for n := range c.servers {
		i := (first + n) % len(c.servers)
		err := try(c.servers[i])
		if err == nil {
			c.preferred.Store(int32(i))
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if f, ok := err.(final); ok {
			return f.error
		}
		if clock, ok := errors.AsType[*change.ClockError](err); ok { // a server with less history might not notice
			return clock
		}
		misses.add(c.servers[i], err)
	}
	return misses.err()
}

// avoid makes the server after s the first to be asked.
func (c *Client) avoid(s server) {
	c.preferred.Store(int32((slices.Index(c.servers, s) + 1) % len(c.servers)))
}

// misses collects why servers did not answer a request.
type misses struct {
	reset     *change.ResetError
	gap       *change.GapError // the first
	intervals []change.Interval
	disabled  []*ServerError
	foreign   []*ServerError // of another ensemble
	failed    []*ServerError
}

func (m *misses) add(s server, err error) {
	failure := serverError(s, err)
	reset, isReset := errors.AsType[*change.ResetError](err)
	gap, isGap := errors.AsType[*change.GapError](err)
	switch {
	case isReset:
		m.reset = reset
	case errors.Is(failure, ErrDisabled):
		m.disabled = append(m.disabled, failure)
	case isGap:
		m.gap, m.intervals = gap, append(m.intervals, gap.Intervals...)
	case errors.Is(err, ErrOtherEnsemble):
		m.foreign = append(m.foreign, failure)
	default:
		m.failed = append(m.failed, failure)
	}
}

func (m *misses) err() error {
	switch {
	case m.reset != nil:
		return m.reset
	case m.gap != nil:
		gap := change.GapError{After: m.gap.After, TimeMs: m.gap.TimeMs, Intervals: mergeIntervals(m.intervals)}
		return &GapError{GapError: gap, Unreachable: m.failed}
	case len(m.disabled) > 0 && len(m.failed)+len(m.foreign) == 0:
		return &GapError{disabled: m.disabled}
	}
	return &UnavailableError{slices.Concat(m.foreign, m.failed, m.disabled)}
}

// serverError describes a failure at s. A refusal becomes plain text, so that one server's gap is not taken for
// everybody's.
func serverError(s server, err error) *ServerError {
	refusal, ok := errors.AsType[*historywire.Error](err)
	if !ok {
		return &ServerError{Addr: s.addr, Err: err}
	}
	e := &ServerError{Addr: s.addr, StatusCode: refusal.Status(), Err: errors.New(refusal.Text)}
	if refusal.Code == historywire.CodeOff || refusal.Code == historywire.CodeUnsupported {
		e.Err = &explained{ErrDisabled, refusal.Text}
	}
	if refusal.Code == historywire.CodeClock {
		e.Err = &explained{refusal.Unwrap(), refusal.Text}
	}
	return e
}

// isTransient reports whether the same request to the same server may succeed later.
func (e *ServerError) isTransient() bool {
	if e.StatusCode != 0 {
		return e.StatusCode == http.StatusTooManyRequests || e.StatusCode >= http.StatusInternalServerError
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](e.Err)
	return !untrusted && !errors.Is(e.Err, http.ErrSchemeMismatch) && !errors.Is(e.Err, ErrOtherEnsemble)
}

// retrier paces the attempts that follow a failure.
type retrier struct {
	c       *Client
	forever bool // outlast any outage of all servers
	since   time.Time
	pause   time.Duration
}

// wait pauses and returns nil if another attempt is worthwhile after err, and otherwise returns the error to end with.
// If some servers refuse or lack history and others are down, those get Options.Timeout to come back.
func (r *retrier) wait(ctx context.Context, err error) error {
	var servers []*ServerError
	outage := r.forever
	if gap, ok := errors.AsType[*GapError](err); ok {
		servers, outage = gap.Unreachable, false
	} else if unavailable, ok := errors.AsType[*UnavailableError](err); ok {
		servers = unavailable.Servers
	}
	if !slices.ContainsFunc(servers, (*ServerError).isTransient) {
		return err
	}
	for _, s := range servers {
		outage = outage && (s.isTransient() || errors.Is(s, ErrDisabled))
	}
	if r.pause == 0 || outage {
		r.since = time.Now()
	} else if time.Since(r.since) >= r.c.options.Timeout {
		return err
	}
	if r.c.options.OnRetry != nil {
		r.c.options.OnRetry(err)
	}
	r.pause = min(max(2*r.pause, minPause), maxPause)
	if !concurrent.Sleep(ctx, r.pause/2+rand.N(r.pause/2)) {
		return fmt.Errorf("%w (while retrying after: %v)", ctx.Err(), err)
	}
	return nil
}

// do repeats try until it succeeds or wait gives up.
func (r *retrier) do(ctx context.Context, try func() error) error {
	for {
		err := try()
		if err == nil {
			return nil
		}
		if err := r.wait(ctx, err); err != nil {
			return err
		}
	}
}
