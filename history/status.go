package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/platform/concurrent"
)

// ServerStatus is one server's answer to Status.
type ServerStatus struct {
	Addr   string
	Status change.Status // zero if Err is set
	Err    error         // a *ServerError; ErrDisabled is in it if the server's version has no history
}

// Status asks all servers, and returns their answers in the order of their addresses.
func (c *Client) Status(ctx context.Context) []ServerStatus {
	answers := concurrent.Map(c.servers, func(s server) (a ServerStatus) {
		a.Addr, a.Err = s.addr, c.sendJSON(ctx, s, request{path: historywire.PathStatus}, &a.Status)
		return a
	})
	for i, a := range answers { // in order, so that the first address decides between ensembles
		if a.Err == nil {
			a.Err = c.pin(a.Status.Ensemble)
		}
		if a.Err != nil {
			answers[i] = ServerStatus{Addr: a.Addr, Err: serverError(c.servers[i], a.Err)}
		}
	}
	return answers
}

// status asks one server, and fails if it is of another ensemble.
func (c *Client) status(ctx context.Context, s server) (status change.Status, err error) {
	if err := c.sendJSON(ctx, s, request{path: historywire.PathStatus}, &status); err != nil {
		return status, err
	}
	return status, c.pin(status.Ensemble)
}

// intervals returns the history that the servers have, and the errors of those that do not answer.
func (c *Client) intervals(ctx context.Context) (all []change.Interval, failed []*ServerError) {
	for _, answer := range c.Status(ctx) {
		all = append(all, answer.Status.Intervals...)
		if e, ok := errors.AsType[*ServerError](answer.Err); ok {
			failed = append(failed, e)
		}
	}
	return all, failed
}

// Window returns the newest stretch of history that the servers have between them without a gap or a reset. Servers
// that do not answer are left out.
func (c *Client) Window(ctx context.Context) (change.Interval, error) {
	// After a barrier, the server that made it reports everything that has been acknowledged.
	if _, err := c.Now(ctx); err != nil {
		return change.Interval{}, err
	}
	intervals, failed := c.intervals(ctx)
	if merged := mergeIntervals(intervals); len(merged) > 0 {
		return merged[len(merged)-1], nil
	}
	if len(failed) == len(c.servers) {
		return change.Interval{}, &UnavailableError{failed}
	}
	return change.Interval{}, &GapError{Unreachable: failed}
}

// WindowOf is Window for the changes that a filter selects. It may reach further back, because a server whose history
// is full evicts the subtrees that write the most.
func (c *Client) WindowOf(ctx context.Context, f change.Filter) (change.Interval, error) {
	window, err := c.Window(ctx)
	if err != nil {
		return window, err
	}
	all := concurrent.Map(c.servers, func(s server) change.Interval {
		page, err := c.query(ctx, s, historywire.Query{Filter: f, Until: 1})
		if err != nil || page.Start == nil {
			return window
		}
		return *page.Start
	})
	merged := mergeIntervals(append(all, window))
	return merged[len(merged)-1], nil
}

// mergeIntervals joins those that overlap or touch, except at a reset, and returns them oldest first. It reorders all.
func mergeIntervals(all []change.Interval) (merged []change.Interval) {
	resets := make(map[int64]bool)
	for _, in := range all {
		resets[in.After] = resets[in.After] || in.Reset
	}
	slices.SortFunc(all, func(a, b change.Interval) int { return cmp.Compare(a.After, b.After) })
	for _, in := range all {
		in.Reset = resets[in.After]
		if len(merged) > 0 {
			if last := &merged[len(merged)-1]; in.After == last.After || in.After <= last.Through && !in.Reset {
				last.Through, last.FromMs, last.UntilMs = max(last.Through, in.Through), min(last.FromMs, in.FromMs), max(last.UntilMs, in.UntilMs)
				continue
			}
		}
		merged = append(merged, in)
	}
	return merged
}

// Purge deletes the history before a time on all servers. An *UnavailableError names those that were missed, including
// those of a version without history, which may still have its files. If the servers are of different ensembles and
// Options.Ensemble is empty, none is purged. A time in the future is ErrFuture. To delete everything that has been
// acknowledged, set before.IsNow: time.Now misses the latest changes if the leader's clock is ahead. A server that
// cannot place the time because a clock was wrong purges nothing; errors.As finds its *change.ClockError.
func (c *Client) Purge(ctx context.Context, before change.Moment) error {
	cutoff := before.Time
	switch err := checkTime(cutoff); {
	case before.IsNow:
		cutoff = historywire.Now
	case !before.IsTime:
		return errors.New("history: a purge takes a time, not a zxid")
	case err != nil:
		return fmt.Errorf("nothing was purged: %w", err)
	}
	answers := c.Status(ctx)
	for _, answer := range answers {
		if errors.Is(answer.Err, ErrOtherEnsemble) && c.options.Ensemble == "" {
			return fmt.Errorf("nothing was purged: %w", answer.Err)
		}
	}
	return c.onEach(answers, func(s server) error {
		r := request{path: historywire.PathPurge, values: historywire.PurgeValues(cutoff), post: true}
		return c.sendJSON(ctx, s, r, new(change.Status))
	})
}

// onEach calls do for the servers that have sent their status. Its error names all that have not, or that failed.
func (c *Client) onEach(answers []ServerStatus, do func(server) error) error {
	missed := make([]*ServerError, len(c.servers))
	concurrent.Each(len(missed), len(missed), func(i int) {
		if answers[i].Err != nil {
			missed[i], _ = errors.AsType[*ServerError](answers[i].Err)
		} else if err := do(c.servers[i]); err != nil {
			missed[i] = serverError(c.servers[i], err)
		}
	})
	if missed = slices.DeleteFunc(missed, func(e *ServerError) bool { return e == nil }); len(missed) > 0 {
		return &UnavailableError{missed}
	}
	return nil
}

// CheckPurge returns the error that Purge would return because of servers that refuse the caller or do not answer. It
// changes nothing.
func (c *Client) CheckPurge(ctx context.Context) error {
	return c.onEach(c.Status(ctx), func(s server) error {
		err := c.sendJSON(ctx, s, request{path: authorizePath, post: true}, &struct{}{})
		if historywire.CodeOf(err) == historywire.CodeUnsupported {
			return nil // that server can't tell
		}
		return err
	})
}

// authorizePath is the route of package replica/admin that checks the right to change the ensemble.
const authorizePath = "/replica/authorize"
