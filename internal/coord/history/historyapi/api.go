// Package historyapi serves a server's history on the admin port. Package historywire has the encoding, and
// docs/reference/http-api.md the contract.
//
//	request ─▶ identities ─▶ cursor ─▶ scan (two at a time) ─▶ redaction ─▶ outbox (bounded memory) ─▶ client
//	                           ▲                 │ nothing selected
//	                           └──── waiters ◀───┘ one paced pass over new records for all of them
//
// No reader holds anything that a write needs. The admin port's guard (adminserver.Guard) must be in front of the handler:
// it checks host names, and who may export and purge.
package historyapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/history/historyserver"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/coord/history/journal"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/adminhttp"
	"gopherwood/internal/platform/lists"
)

// Config is what an API serves.
type Config struct {
	Server   *server.Server
	Operator *adminserver.Operator
	// MaxWaiting bounds the requests with a wait parameter; 0: MaxWaiting. Others get an eighth as many on top.
	MaxWaiting int
	Log        *slog.Logger
}

// API is the history routes of one server.
type API struct {
	cfg     Config
	history *historyserver.History
	journal *journal.Journal // nil: history is disabled

	closing context.Context // ends with Close
	stop    context.CancelFunc

	polls, others, scans, revives slots
	waiters                       waiters
	outbox                        outbox
}

// New returns the API of a server, which need not serve yet. Close releases it.
func New(cfg Config) *API {
	polls := cmp.Or(cfg.MaxWaiting, MaxWaiting)
	a := &API{
		cfg: cfg, history: cfg.Server.History(), journal: cfg.Server.History().Journal(), outbox: outbox{budget: outboxBytes, patience: stallPatience},
		polls: make(slots, polls), others: make(slots, max(polls/8, minOthers)), scans: make(slots, maxScans), revives: make(slots, maxRevives),
	}
	a.closing, a.stop = context.WithCancel(context.Background())
	a.waiters = waiters{journal: a.journal, isLive: a.isLive, closing: a.closing, byPath: map[string]map[*waiter]bool{}}
	return a
}

// Close ends waiting requests and refuses new ones, so that their clients turn to other servers. It may be called again.
func (a *API) Close() {
	a.stop()
	a.waiters.close()
}

// Waiting is the number of requests with a wait parameter that are in progress.
func (a *API) Waiting() int { return len(a.polls) }

// Handler serves /history and everything below it.
func (a *API) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET "+historywire.PathChanges, route(a.serveChanges))
	mux.Handle("GET "+historywire.PathExport, route(a.serveExport))
	mux.Handle("GET "+historywire.PathZxid, a.brief(a.resolve))
	mux.Handle("GET "+historywire.PathStatus, a.brief(a.status))
	mux.Handle("GET "+historywire.PathSession, a.brief(a.session))
	mux.Handle("GET "+historywire.PathACL, a.brief(a.acl))
	mux.Handle("POST "+historywire.PathPurge, a.brief(a.purge))
	mux.Handle("POST "+historywire.PathRevive, a.brief(a.revive))
	foreign := http.NewCrossOriginProtection()
	foreign.SetDenyHandler(route(func(http.ResponseWriter, *http.Request) error {
		return historywire.Errorf(historywire.CodeForbidden, "cross-origin request rejected; nothing was changed")
	}))
	return foreign.Handler(mux)
}

// route is a handler that leaves it to its caller to send an error.
type route func(http.ResponseWriter, *http.Request) error

// ServeHTTP implements http.Handler.
func (h route) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if err := h(w, r); err != nil {
		historywire.WriteError(w, err)
	}
}

// brief makes a route of a function with a small answer.
func (a *API) brief(answer func(http.ResponseWriter, *http.Request) (any, error)) route {
	return func(w http.ResponseWriter, r *http.Request) error {
		if !a.others.tryTake() {
			return busy(a.others, "history requests")
		}
		defer a.others.release()
		v, err := answer(w, r)
		if err == nil {
			adminhttp.WriteJSON(w, http.StatusOK, v)
		}
		return err
	}
}

func (a *API) resolve(_ http.ResponseWriter, r *http.Request) (any, error) {
	t, err := historywire.ParseZxid(r.URL.RawQuery, time.Now())
	if err = cmp.Or(err, a.mayDiscover(r), a.enabled()); err != nil {
		return nil, err
	}
	ensemble, err := a.ensemble(true)
	if err != nil {
		return nil, err
	}
	zxid, err := a.journal.ResolveAt(t.UnixMilli(), a.nowMs())
	return historywire.Resolved{Zxid: change.Hex(zxid), Ensemble: ensemble}, inEnsemble(err, ensemble)
}

func (a *API) status(_ http.ResponseWriter, r *http.Request) (any, error) {
	if err := cmp.Or(historywire.ParseStatus(r.URL.RawQuery), a.mayDiscover(r)); err != nil {
		return nil, err
	}
	s, err := a.Status()
	if len(s.Excluded)+len(s.Evicted) > 0 {
		shown := a.cfg.Operator.Gate.Paths(r)
		s.Excluded, s.Evicted = a.maskPaths(s.Excluded, shown), a.maskPaths(s.Evicted, shown)
	}
	return s, err
}

func (a *API) maskPaths(paths []string, shown access.Paths) (masked []string) {
	a.cfg.Server.Read(func(t *tree.Tree) {
		masked = lists.Map(paths, func(path string) string { return shown.Mask(t, path) })
	})
	return masked
}

// Status describes this server's history.
func (a *API) Status() (change.Status, error) {
	ensemble, err := a.ensemble(false)
	if err != nil {
		return change.Status{}, err
	}
	config := a.cfg.Server.Config()
	s := change.Status{Ensemble: ensemble, Server: config.ID, Revive: a.history.ReviveState()}
	if a.journal != nil {
		stats := a.journal.Stats()
		s.Enabled, s.Excluded, s.Evicted, s.Problem = true, config.HistoryExclude, stats.Evicted, stats.Problem
		s.Intervals = a.journal.Intervals(change.Everything)
		s.Bytes, s.MaxBytes, s.MaxAgeMs = stats.Bytes, stats.MaxBytes, stats.MaxAge.Milliseconds()
	}
	return s, nil
}

func (a *API) session(_ http.ResponseWriter, r *http.Request) (any, error) {
	id, err := historywire.ParseSession(r.URL.RawQuery)
	if err != nil {
		return nil, err
	}
	known := a.hasSession(id)
	ensemble, err := a.ensemble(!known) // only its absence needs a barrier
	return historywire.Session{Ensemble: ensemble, Known: known || a.hasSession(id)}, err
}

// acl answers as getACL does, except that a znode which is missing is withheld too.
func (a *API) acl(_ http.ResponseWriter, r *http.Request) (any, error) {
	ids, err := a.reader(r)
	n := change.Node{Kind: change.Persistent}
	a.cfg.Server.Read(func(t *tree.Tree) { n.ACL, _, _ = t.ACL(r.URL.Query().Get("path"), ids) })
	n.Withheld = n.ACL == nil
	return n, err
}

// hasSession also finds a local session, if it is connected to this server.
func (a *API) hasSession(id int64) (known bool) {
	srv := a.cfg.Server
	srv.Read(func(t *tree.Tree) { _, known = t.Session(id) })
	return known || id != 0 && srv.Config().LocalSessions &&
		slices.ContainsFunc(srv.Connections(), func(c server.Connection) bool { return c.Session == id })
}

func (a *API) purge(_ http.ResponseWriter, r *http.Request) (any, error) {
	before, err := historywire.ParsePurge(r.URL.RawQuery, time.Now())
	if err != nil {
		return nil, err
	}
	if a.journal == nil {
		return a.Status()
	}
	_, behind := a.history.Sync(barrierTimeout)
	if _, err := a.ensemble(false); err != nil {
		return nil, err
	}
	err = a.journal.PurgeAt(before.UnixMilli(), a.nowMs())
	if clock, ok := errors.AsType[*change.ClockError](err); ok {
		refusal := historywire.ErrorOf(clock)
		refusal.Text = fmt.Sprintf(`nothing was purged: a server's clock was wrong, so it is unknown which of the zxids between %#x and %#x `+
			`are from before that time; choose an earlier or a later time, or "now"`, clock.After, clock.Through)
		return nil, refusal
	}
	if err != nil {
		return nil, historywire.Errorf(historywire.CodeInternal, "the purge is incomplete: %v", err)
	}
	a.cfg.Log.Info("history purged", "before", r.URL.Query().Get("before"), "client", r.RemoteAddr)
	if behind != nil {
		return nil, unavailable("this server purged what it has, but may still record earlier changes, so repeat the purge later: %v", behind)
	}
	return a.Status()
}

func (a *API) nowMs() int64 { return a.cfg.Server.LogTime().NowMs() }

func (a *API) enabled() error {
	if a.journal == nil {
		return historywire.Errorf(historywire.CodeOff, "history is disabled on this server (--history, --history-bytes)")
	}
	return nil
}

// ensemble returns its ID, after a read barrier if sync is set. The journal may be read once it has succeeded.
func (a *API) ensemble(sync bool) (id string, err error) {
	switch {
	case a.closing.Err() != nil:
		return "", errClosing
	case sync:
		id, err = a.history.Sync(barrierTimeout)
	default:
		a.cfg.Server.Read(func(*tree.Tree) {}) // a write that this server has acknowledged is recorded by the end of its batch
		id, err = a.history.Ensemble()
	}
	if err != nil {
		return "", unavailable("%v", err)
	}
	return id, nil
}

// isLive reports whether this server would have learned of recent writes.
func (a *API) isLive() bool {
	return a.cfg.Server.IsServing() && a.cfg.Server.OutOfTouch() <= maxOutOfTouch
}

var errClosing = unavailable("this server is shutting down")

func unavailable(format string, args ...any) error {
	return historywire.Errorf(historywire.CodeUnavailable, format, args...)
}

// inEnsemble names the ensemble that a gap or a reset is about.
func inEnsemble(err error, ensemble string) error {
	if err == nil {
		return nil
	}
	e := *historywire.ErrorOf(err)
	e.Ensemble = ensemble
	return &e
}
