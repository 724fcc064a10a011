package history

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/zk"
)

// reader moves a cursor through the history, taking each stretch from whoever has it.
type reader struct {
	c       *Client
	query   historywire.Query // After is the cursor
	yield   func(change.Page, error) bool
	stopped bool   // yield has returned false
	current server // it is known to have been up to date, and has not fallen silent since
}

// advance yields the next page from a server, or the pages with which the archive bridges a gap.
func (r *reader) advance(ctx context.Context) error {
	var page change.Page
	err := r.c.failover(ctx, func(s server) (err error) {
		page, err = r.ask(ctx, s)
		return err
	})
	if err == nil {
		r.emit(page)
		return nil
	}
	gap, isGap := errors.AsType[*GapError](err)
	if !isGap || r.c.options.Archive == nil {
		return err
	}
	return r.bridge(ctx, gap)
}

// ask gets a page from s. A server that is cut off from the others would send empty pages forever, so a read barrier
// follows each page that does not advance the cursor.
func (r *reader) ask(ctx context.Context, s server) (change.Page, error) {
	q := r.query
	q.Sync, r.current = s != r.current && !r.c.options.Stale, server{}
	page, err := r.c.query(ctx, s, q)
	switch {
	case historywire.CodeOf(err) == historywire.CodeAhead && q.Until == 0:
		return page, final{&explained{ErrFuture, err.Error()}}
	case err != nil:
		return page, err
	case page.Through > page.After:
		r.current = s
	case q.Until != 0 && (q.Sync || r.c.options.Stale):
		return page, fmt.Errorf("its history does not advance beyond zxid %#x", q.After)
	}
	return page, nil
}

func (r *reader) emit(page change.Page) {
	r.query.After, r.stopped = page.Through, !r.yield(page, nil)
}

// bridge reads from the archive up to where the servers' history resumes. It fails only if it gets nowhere.
func (r *reader) bridge(ctx context.Context, gap *GapError) error {
	q := r.query
	for _, in := range gap.Intervals {
		if in.After > q.After && (q.Until == 0 || in.After < q.Until) {
			q.Until = in.After
		}
	}
	if q.Until == 0 {
		return gap
	}
	start := q.After
	for page, err := range r.c.options.Archive.Pages(ctx, q.Filter, start, q.Until) {
		if err == nil {
			err = r.c.checkPage(q, &page)
		}
		if _, isGap := errors.AsType[*change.GapError](err); isGap && q.After > start {
			break
		}
		if err != nil {
			return archiveFailed(gap, err)
		}
		if r.emit(page); r.stopped {
			return nil
		}
		q.After = page.Through
	}
	if q.After == start {
		return archiveFailed(gap, &gap.GapError)
	}
	return nil
}

// archiveFailed is the error for a gap that the archive could not bridge.
func archiveFailed(gap, err error) error {
	if lacking, isGap := errors.AsType[*change.GapError](err); isGap {
		damage := strings.TrimPrefix(err.Error(), lacking.Error()) // what the source has joined to it
		return fmt.Errorf("%w; the archive lacks it too%s", gap, strings.ReplaceAll(damage, "\n", "; "))
	}
	return fmt.Errorf("reading the archive: %w", err)
}

// Feed yields every selected change after from, once and in order, and waits for more. Pages without transactions are
// yielded too, some seconds apart at most, so that a saved cursor keeps up when nothing matches. The cursor after a
// page is Cursor{page.Ensemble, page.Through}; that after one of its transactions has the transaction's zxid.
//
// It changes servers as needed, and retries for as long as all are down. It ends only with an error: the context's, a
// *change.ResetError, a *GapError, ErrOtherEnsemble, ErrFuture, or the servers' refusal. While a server that might fill
// a gap is down, it waits for Options.Timeout before it reports the gap.
func (c *Client) Feed(ctx context.Context, f change.Filter, from Cursor) iter.Seq2[change.Page, error] {
	return func(yield func(change.Page, error) bool) {
		err := zk.ValidatePath(f.Path)
		if err == nil {
			err = c.pin(from.Ensemble)
		}
		r := reader{c: c, yield: yield, query: historywire.Query{Filter: f, After: from.Zxid, HasAfter: true, Wait: feedWait}}
		for err == nil && !r.stopped {
			retry := retrier{c: c, forever: true}
			err = retry.do(ctx, func() error { return r.advance(ctx) })
		}
		if err != nil {
			yield(change.Page{}, err)
		}
	}
}
