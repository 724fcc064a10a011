package historyapi

import (
	"context"
	"net/http"
	"strings"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/zk"
)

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

	out := a.outbox.newResponse(w)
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
