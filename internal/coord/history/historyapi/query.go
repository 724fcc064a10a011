package historyapi

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/zk"
)

// reading is one query in progress.
type reading struct {
	api      *API
	q        historywire.Query
	page     change.Page // without transactions; nothing in (After, Through] is selected
	deadline time.Time   // of the wait
	use      func(*change.Page) error
}

// query calls use with the unredacted answer to q, while it holds a scan's slot.
func (a *API) query(ctx context.Context, q historywire.Query, use func(*change.Page) error) error {
	if err := a.enabled(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(a.closing, cancel)()
	ensemble, err := a.ensemble(q.Sync)
	if err != nil {
		return err
	}
	r := reading{api: a, q: q, page: change.Page{Ensemble: ensemble}, deadline: time.Now().Add(min(q.Wait, historywire.MaxWait)), use: use}
	if err = r.start(); err == nil {
		err = r.run(ctx)
	}
	if err != nil && a.closing.Err() != nil {
		return errClosing
	}
	return inEnsemble(err, ensemble)
}

// start sets the cursor.
func (r *reading) start() (err error) {
	j, p := r.api.journal, &r.page
	switch {
	case r.q.Ensemble != "" && r.q.Ensemble != p.Ensemble:
		e := historywire.Errorf(historywire.CodeReset, "the cursor belongs to ensemble %.32q, and this is %s: it was restored or replaced, or the address is wrong", r.q.Ensemble, p.Ensemble)
		e.Zxid = change.Hex(r.newest().After)
		return e
	case r.q.HasAfter:
		p.After = r.q.After
	case !r.q.Since.IsZero():
		p.After, err = j.ResolveAt(r.q.Since.UnixMilli(), r.api.nowMs())
	default:
		p.Start = new(r.newest())
		p.After = p.Start.After
	}
	p.Through = p.After
	return err
}

func (r *reading) newest() change.Interval {
	end := r.api.journal.Position().Zxid
	if all := r.api.journal.Intervals(r.q.Filter); len(all) > 0 {
		return all[len(all)-1]
	}
	return change.Interval{After: end, Through: end}
}

// run reads and waits in turn until it has an answer.
func (r *reading) run(ctx context.Context) error {
	for first := true; ; first = false {
		if err := r.reachCursor(); err != nil {
			return err
		}
		answered, err := r.round(ctx, first)
		_, gap := errors.AsType[*change.GapError](err)
		_, reset := errors.AsType[*change.ResetError](err)
		switch {
		case (gap || reset) && r.page.Through > r.page.After: // the error is for the next request, whose cursor is right at it
			r.page.Last = r.api.journal.Position().Zxid
			return r.use(&r.page)
		case gap && r.page.Start != nil && r.newest().After > r.page.After: // retention has just moved the beginning
			err = r.start()
		}
		if answered || err != nil {
			return err
		}
	}
}

// reachCursor makes sure that no page moves the cursor back.
func (r *reading) reachCursor() error {
	j := r.api.journal
	if r.page.Through <= j.Position().Zxid {
		return nil
	}
	if _, err := r.api.ensemble(true); err != nil {
		return unavailable("the cursor is ahead of this server, which cannot catch up: %v", err)
	}
	if last := j.Position().Zxid; r.page.Through > last {
		e := historywire.Errorf(historywire.CodeAhead, "zxid %#x is beyond the ensemble's last zxid, %#x: it is mistyped, or from before a restore", r.page.Through, last)
		e.Zxid = change.Hex(last)
		return e
	}
	return nil
}

// round reads once, and waits once if that has reached the end. A reader that was up to date at the waiters' last pass
// begins by waiting, so that it gets one page per pass and not one per write.
func (r *reading) round(ctx context.Context, first bool) (answered bool, err error) {
	if r.isOver() {
		return r.read(ctx)
	}
	w, from := r.api.waiters.add(r.q.Filter, r.page.Through, r.q.Until)
	defer r.api.waiters.remove(w)
	if !first || r.q.Sync || r.page.Through < from {
		if answered, err = r.read(ctx); answered || err != nil || r.page.Through < from {
			return answered, err
		}
	}
	if !r.api.isLive() {
		if answered, err = r.read(ctx); answered || err != nil {
			return answered, err
		}
		return false, errNoQuorum
	}
	select {
	case <-w.woken:
	case <-time.After(time.Until(r.deadline)):
	case <-ctx.Done():
		return false, ctx.Err()
	}
	if quiet := r.api.waiters.remove(w); quiet > r.page.Through {
		r.page.Through = r.limit(quiet)
	}
	return false, nil
}

var errNoQuorum = unavailable("this server has no quorum and would miss new changes; use another server")

// isOver reports whether the next page is the answer, even if it is empty.
func (r *reading) isOver() bool { return !time.Now().Before(r.deadline) || r.isComplete() }

func (r *reading) isComplete() bool { return r.q.Until != 0 && r.page.Through >= r.q.Until }

// limit is zxid, or the last one wanted if that is lower.
func (r *reading) limit(zxid int64) int64 { return min(zxid, cmp.Or(r.q.Until, zxid)) }

// next reads a page. While the outbox is crowded a large one would be cut short, so it tries a few zxids first.
func (r *reading) next(ctx context.Context) (change.Page, error) {
	j, after := r.api.journal, r.page.Through
	if r.api.outbox.isCrowded() {
		if p, err := j.Read(ctx, after, r.limit(after+crowdedSpan), r.q.Filter); err != nil || len(p.Transactions) >= crowdedSpan/8 {
			return p, err
		}
	}
	return j.Read(ctx, after, r.q.Until, r.q.Filter)
}

// read scans from the cursor, and either answers or advances it.
func (r *reading) read(ctx context.Context) (answered bool, err error) {
	a := r.api
	if !a.scans.take(ctx) {
		return false, busy(a.scans, "scans of the history")
	}
	defer a.scans.release()
	p := change.Page{Through: r.page.Through, Last: a.journal.Position().Zxid}
	if !r.isComplete() {
		if p, err = r.next(ctx); err != nil {
			return false, err
		}
	}
	r.page.Through, r.page.Last = p.Through, p.Last
	switch {
	case len(p.Transactions) > 0 || r.isComplete():
	case !r.isOver():
		return false, nil
	case r.q.Wait > 0 && p.Through >= p.Last && !a.isLive():
		return false, errNoQuorum
	}
	answer := r.page
	answer.Transactions = p.Transactions
	return true, r.use(&answer)
}

func (a *API) serveChanges(w http.ResponseWriter, r *http.Request) error {
	ids, err := a.reader(r)
	if err != nil {
		return err
	}
	return a.servePage(w, r, func(f change.Filter, p *change.Page) error {
		return a.history.Redact(r.Context(), ids, f, p)
	})
}

// serveExport relies on the guard.
func (a *API) serveExport(w http.ResponseWriter, r *http.Request) error {
	return a.servePage(w, r, func(change.Filter, *change.Page) error { return nil })
}

func (a *API) servePage(w http.ResponseWriter, r *http.Request, redact func(change.Filter, *change.Page) error) error {
	q, err := historywire.ParseQuery(r.URL.RawQuery, time.Now())
	if err != nil {
		return err
	}
	pool, what := a.others, "history requests"
	if q.Wait > 0 {
		pool, what = a.polls, "waiting history requests"
	}
	if !pool.tryTake() {
		return busy(pool, what)
	}
	defer pool.release()

	out := &response{outbox: &a.outbox, w: w, mediaType: historywire.JSONType}
	defer out.release()
	if strings.Contains(r.Header.Get("Accept"), historywire.BinaryType) {
		out.mediaType = historywire.BinaryType
	}
	err = a.query(r.Context(), q, func(p *change.Page) error {
		if err := out.fit(p); err != nil {
			return err
		}
		if err := redact(q.Filter, p); err != nil {
			return err
		}
		return out.encode(p)
	})
	if err == nil {
		out.send()
	}
	return err
}

// Read answers a query from within the process, for a reader with the given identities whom the caller has admitted. It
// calls use with the redacted page. Meanwhile one of the few scans is blocked, which bounds the pages in memory.
func (a *API) Read(ctx context.Context, ids []zk.ID, q historywire.Query, use func(*change.Page)) error {
	return a.query(ctx, q, func(p *change.Page) error {
		if err := a.history.Redact(ctx, ids, q.Filter, p); err != nil {
			return err
		}
		use(p)
		return nil
	})
}
