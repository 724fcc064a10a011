package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"net/http"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/zk"
)

// Latest, as the end of a range of zxids, includes every write that was acknowledged before the call.
const Latest int64 = math.MaxInt64

// Source is a store of history. Client is one; an archive is another.
type Source interface {
	// Pages yields the selected transactions with a zxid in (after, until], in order. Each page begins where the one
	// before ended, and names its ensemble. With Latest it ends at the end of what the source has. An error is the last
	// thing yielded; errors.As finds a *change.GapError in it if the source lacks what comes next. The caller may keep
	// and modify the pages.
	Pages(ctx context.Context, f change.Filter, after, until int64) iter.Seq2[change.Page, error]
	// Resolve returns the zxid that m stands for, a *change.GapError, or a *change.ClockError.
	Resolve(ctx context.Context, m change.Moment) (int64, error)
}

// Cursor is a position in an ensemble's history: right after a zxid. An empty Ensemble matches any.
type Cursor struct {
	Ensemble string
	Zxid     int64
}

// Now returns a cursor after every write that was acknowledged before the call.
func (c *Client) Now(ctx context.Context) (now Cursor, err error) {
	if c.options.Stale {
		return c.furthest(ctx)
	}
	// A server answers a cursor that is ahead of it with its last zxid, after a read barrier and without reading its
	// journal.
	q := historywire.Query{Filter: change.Filter{Path: zk.Root}, After: Latest, HasAfter: true, Sync: true}
	err = c.failover(ctx, func(s server) error {
		_, err := c.query(ctx, s, q)
		if ahead, ok := errors.AsType[*historywire.Error](err); ok && ahead.Code == historywire.CodeAhead {
			now = Cursor{c.pinned(), int64(ahead.Zxid)}
			return nil
		}
		if err == nil {
			return errors.New("the server accepted an impossible cursor")
		}
		return err
	})
	return now, err
}

// Resolve returns the zxid that m stands for. A point in the future is ErrFuture, and a time at which a clock was wrong
// is a *change.ClockError.
func (c *Client) Resolve(ctx context.Context, m change.Moment) (int64, error) {
	if m.IsTime && !m.IsNow {
		return c.resolveTime(ctx, m)
	}
	now, err := c.Now(ctx)
	if err != nil || m.IsNow {
		return now.Zxid, err
	}
	if err := checkZxid(m.Zxid, now.Zxid); err != nil {
		return 0, err
	}
	return m.Zxid, nil
}

func (c *Client) resolveTime(ctx context.Context, m change.Moment) (int64, error) {
	if err := checkTime(m.Time); err != nil {
		return 0, err
	}
	var resolved historywire.Resolved
	err := c.failover(ctx, func(s server) (err error) {
		resolved, err = c.askZxid(ctx, s, m.Time)
		return err
	})
	if _, isGap := errors.AsType[*GapError](err); isGap && c.options.Archive != nil {
		zxid, archiveErr := c.options.Archive.Resolve(ctx, m)
		if _, isClock := errors.AsType[*change.ClockError](archiveErr); isClock {
			return 0, archiveErr
		}
		if archiveErr != nil {
			return 0, archiveFailed(err, archiveErr)
		}
		return zxid, c.checkArchive(ctx, zxid)
	}
	return int64(resolved.Zxid), err
}

// checkArchive fails unless the archive's zxid is one of this ensemble.
func (c *Client) checkArchive(ctx context.Context, zxid int64) error {
	if _, err := c.Now(ctx); err != nil { // which pins the ensemble
		return err
	}
	for page, err := range c.options.Archive.Pages(ctx, change.Filter{Path: zk.Root}, zxid, zxid) {
		if err == nil {
			err = c.pin(page.Ensemble)
		}
		if err != nil {
			return fmt.Errorf("reading the archive: %w", err)
		}
	}
	return nil
}

// askZxid has one server resolve a time.
func (c *Client) askZxid(ctx context.Context, s server, t time.Time) (resolved historywire.Resolved, err error) {
	if c.options.Stale { // the route for this needs a quorum
		page, err := c.query(ctx, s, historywire.Query{Filter: change.Filter{Path: zk.Root}, Since: t})
		return historywire.Resolved{Zxid: change.Hex(page.After), Ensemble: page.Ensemble}, err
	}
	if err := c.sendJSON(ctx, s, request{path: historywire.PathZxid, values: historywire.ZxidValues(t)}, &resolved); err != nil {
		return resolved, err
	}
	return resolved, c.pin(resolved.Ensemble)
}

// furthest is Now without a quorum: the end of the longest history.
func (c *Client) furthest(ctx context.Context) (Cursor, error) {
	var now Cursor
	intervals, failed := c.intervals(ctx)
	for _, in := range intervals {
		now.Zxid = max(now.Zxid, in.Through)
	}
	if len(failed) == len(c.servers) {
		return now, &UnavailableError{failed}
	}
	now.Ensemble = c.pinned()
	return now, nil
}

// checkTime fails if t is in the future.
func checkTime(t time.Time) error {
	if time.Until(t) > historywire.ClockSlack {
		return fmt.Errorf("%s %w", t.Format(time.RFC3339), ErrFuture)
	}
	return nil
}

// checkZxid fails unless zxid is in [0, last].
func checkZxid(zxid, last int64) error {
	switch {
	case zxid < 0:
		return fmt.Errorf("zxid %d is negative", zxid)
	case zxid > last:
		return fmt.Errorf("zxid %#x %w: the last one is %#x", zxid, ErrFuture, last)
	}
	return nil
}

// Pages yields the selected transactions with a zxid in (after, until], in order, and then ends; until may be Latest.
// Each page begins where the one before ended. An error is the last thing yielded. Unlike Feed, it fails if no server
// answers.
func (c *Client) Pages(ctx context.Context, f change.Filter, after, until int64) iter.Seq2[change.Page, error] {
	return func(yield func(change.Page, error) bool) {
		end, err := c.rangeEnd(ctx, f, after, until)
		r := reader{c: c, yield: yield, query: historywire.Query{Filter: f, After: after, HasAfter: true, Until: end}}
		for err == nil && !r.stopped && r.query.After < end {
			err = r.advance(ctx)
		}
		if err != nil {
			yield(change.Page{}, err)
		}
	}
}

// rangeEnd checks the arguments of Pages, and returns the zxid that until stands for.
func (c *Client) rangeEnd(ctx context.Context, f change.Filter, after, until int64) (int64, error) {
	if err := zk.ValidatePath(f.Path); err != nil {
		return 0, err
	}
	now, err := c.Now(ctx)
	if err != nil {
		return 0, err
	}
	if until == Latest {
		until = now.Zxid
	}
	if err := cmp.Or(checkZxid(after, now.Zxid), checkZxid(until, now.Zxid)); err != nil {
		return 0, err
	}
	if after > until {
		return 0, fmt.Errorf("the range ends at zxid %#x, before it begins at %#x", until, after)
	}
	return until, nil
}

// scan calls visit for each change that Pages yields, and returns how many were withheld.
func (c *Client) scan(ctx context.Context, f change.Filter, after, until int64,
	visit func(*change.Transaction, *change.Change) error) (withheld int, err error) {
	for page, err := range c.Pages(ctx, f, after, until) {
		if err != nil {
			return withheld, err
		}
		withheld += page.Withheld
		for i := range page.Transactions {
			t := &page.Transactions[i]
			for j := range t.Changes {
				if err := visit(t, &t.Changes[j]); err != nil {
					return withheld, err
				}
			}
		}
	}
	return withheld, nil
}

// query asks one server for a page.
func (c *Client) query(ctx context.Context, s server, q historywire.Query) (page change.Page, err error) {
	q.Ensemble = c.pinned()
	r := request{path: historywire.PathChanges, values: q.Values(), wait: q.Wait, accept: historywire.BinaryType}
	if c.options.Export {
		r.path = historywire.PathExport
	}
	err = c.send(ctx, s, r, func(response *http.Response) (err error) {
		page, err = historywire.ReadPage(response)
		return err
	})
	if err != nil {
		return change.Page{}, err
	}
	return page, c.checkPage(q, &page)
}

// checkPage fails for a page that does not continue from q's cursor, in the same ensemble.
func (c *Client) checkPage(q historywire.Query, page *change.Page) error {
	if !q.HasAfter && page.Start != nil { // the server was asked where its history begins
		return c.pin(page.Ensemble)
	}
	elsewhere := page.After != q.After && q.Since.IsZero() // for a time, the server chooses the cursor
	if page.Ensemble == "" || elsewhere || page.Through < page.After || q.Until != 0 && page.Through > q.Until {
		return fmt.Errorf("asked for the history after zxid %#x, and got %#x to %#x of ensemble %q", q.After, page.After, page.Through, page.Ensemble)
	}
	return c.pin(page.Ensemble)
}
