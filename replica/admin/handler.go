package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"time"

	"gopherwood/internal/platform/adminhttp"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/sockowner"
	"gopherwood/replica"
)

// Options configures a [Handler]. The zero value is valid.
type Options struct {
	// Authorize returns nil to allow a guarded request, or the reason for denying it. Default: allow the requests for
	// which [FromOwner] is true.
	Authorize func(*http.Request) error
	// Timeout limits the wait for a leadership transfer, a membership change or a snapshot. Default: one minute.
	Timeout time.Duration
	// Logger records operator actions. Default: slog.Default().
	Logger *slog.Logger
}

// handler is what Handler returns.
type handler struct {
	r *replica.Replica
	o Options
}

// Handler returns the admin API of r. Mount it at [Prefix].
func Handler(r *replica.Replica, o Options) http.Handler {
	if o.Authorize == nil {
		o.Authorize = authorizeLocal
	}
	o.Timeout = cmp.Or(o.Timeout, time.Minute)
	o.Logger = cmp.Or(o.Logger, slog.Default())
	h := &handler{r, o}
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+Prefix+"status", func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, StatusOf(h.r)) })
	mux.HandleFunc("GET "+Prefix+"metrics", h.metrics)
	mux.HandleFunc("GET "+Prefix+"log", h.guarded(h.log))
	mux.HandleFunc("GET "+Prefix+"backup", h.guarded(h.backup))
	mux.HandleFunc("POST "+Prefix+"snapshot", h.guarded(h.change(h.snapshot)))
	mux.HandleFunc("POST "+Prefix+"purge", h.guarded(h.change(h.purge)))
	mux.HandleFunc("POST "+Prefix+"transfer", h.guarded(h.change(h.transfer)))
	mux.HandleFunc("POST "+Prefix+"add", h.guarded(h.change(h.add)))
	mux.HandleFunc("POST "+Prefix+"remove", h.guarded(h.change(h.remove)))
	mux.HandleFunc("POST "+Prefix+"authorize", h.guarded(func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, struct{}{})
	}))
	mux.HandleFunc(Prefix, func(w http.ResponseWriter, req *http.Request) {
		fail(w, &Error{Status: http.StatusNotFound, Text: req.Method + " " + req.URL.Path + " is unknown; use GET for status, metrics, log and backup, and POST for snapshot, purge, transfer, add, remove and authorize"})
	})
	return mux
}

// FromHere reports whether a request is local: it comes from a loopback address, its Host header is localhost or a
// loopback address (which defeats DNS rebinding), and it has no header that shows that a proxy forwarded it.
func FromHere(req *http.Request) bool {
	for _, h := range []string{"X-Forwarded-For", "X-Real-Ip", "Forwarded", "Via"} {
		if req.Header.Get(h) != "" {
			return false
		}
	}
	name := (&url.URL{Host: req.Host}).Hostname()
	from, _, err := net.SplitHostPort(req.RemoteAddr)
	return err == nil && isLoopback(from) && (name == "localhost" || isLoopback(name))
}

// FromOwner reports whether a request is local ([FromHere]) and was made by root or by the user that runs this process.
// Unlike other local users, those two can already read the data directory. Only Linux reveals the owner of a
// connection; on other systems FromOwner is the same as FromHere.
func FromOwner(req *http.Request) bool {
	if !FromHere(req) {
		return false
	}
	local, ok := req.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	if !ok {
		return true // a call within this process
	}
	remote, err := netip.ParseAddrPort(req.RemoteAddr)
	if err != nil {
		return false
	}
	_, trusted := sockowner.Trusted(remote, local.AddrPort())
	return trusted
}

func isLoopback(host string) bool { return net.ParseIP(host).IsLoopback() }

// authorizeLocal allows local requests from root and from this process's user.
func authorizeLocal(req *http.Request) error {
	if !FromOwner(req) {
		return errors.New("only local requests from root or the server's user are allowed; send the request to localhost on the server's host (sudo), or configure the service to authorize other clients")
	}
	return nil
}

// guarded wraps a handler that requires authorization.
func (h *handler) guarded(serve http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		if req.Header.Get(Header) == "" {
			fail(w, &Error{Status: http.StatusForbidden, Text: "the header " + Header + " is missing"})
			return
		}
		if err := h.o.Authorize(req); err != nil {
			fail(w, &Error{Status: http.StatusForbidden, Text: err.Error()})
			return
		}
		serve(w, req)
	}
}

// change returns a handler that runs an operation and responds with the resulting status.
func (h *handler) change(do func(ctx context.Context, req *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		ctx, cancel := context.WithTimeout(req.Context(), h.o.Timeout)
		defer cancel()
		deadline := time.Now().Add(h.o.Timeout + time.Second)
		_ = http.NewResponseController(w).SetWriteDeadline(deadline) // a wrapped writer may not support it
		err := do(ctx, req)
		h.o.Logger.Info("admin request received", "what", req.URL.RequestURI(), "client", req.RemoteAddr, "error", err)
		if err != nil {
			fail(w, toHTTPError(err))
			return
		}
		writeJSON(w, StatusOf(h.r))
	}
}

func (h *handler) snapshot(ctx context.Context, _ *http.Request) error { return h.r.Snapshot(ctx) }

func (h *handler) purge(ctx context.Context, _ *http.Request) error { return h.r.PurgeLog(ctx) }

func (h *handler) transfer(ctx context.Context, req *http.Request) error {
	id, err := serverParam(req, "to", true)
	if err != nil {
		return err
	}
	return h.r.TransferLeadershipTo(ctx, id)
}

func (h *handler) add(ctx context.Context, req *http.Request) error {
	id, err := serverParam(req, "id", false)
	if err != nil {
		return err
	}
	observer, err := strconv.ParseBool(cmp.Or(req.URL.Query().Get("observer"), "false"))
	if err != nil {
		return badf("observer must be true or false")
	}
	return h.changeMembers(ctx, func(present []replica.Member) ([]replica.Member, error) {
		return append(without(present, id), replica.Member{ServerID: id, Observer: observer}), nil
	})
}

// changeMembers retries while the ensemble makes a change of its own, as when a removed server rejoins as a learner.
func (h *handler) changeMembers(ctx context.Context, change func([]replica.Member) ([]replica.Member, error)) error {
	for try := 1; ; try++ {
		err := h.r.ChangeMembers(ctx, change)
		if !errors.Is(err, replica.ErrReconfigInProgress) || try == changeTries || ctx.Err() != nil {
			return err
		}
	}
}

// without removes the member with the given ID.
func without(members []replica.Member, id uint16) []replica.Member {
	return slices.DeleteFunc(members, func(m replica.Member) bool { return m.ServerID == id })
}

func (h *handler) remove(ctx context.Context, req *http.Request) error {
	id, err := serverParam(req, "id", false)
	if err != nil {
		return err
	}
	return h.changeMembers(ctx, func(present []replica.Member) ([]replica.Member, error) {
		rest := without(slices.Clone(present), id)
		if len(rest) == len(present) {
			return nil, badf("server %d is not a member; nothing was changed", member.Number(id))
		}
		return rest, nil
	})
}

func (h *handler) log(w http.ResponseWriter, req *http.Request) {
	q := req.URL.Query()
	from, err := strconv.ParseUint("0"+q.Get("from"), 10, 64)
	n := defaultEntries
	if q.Has("n") && err == nil {
		n, err = strconv.Atoi(q.Get("n"))
	}
	if err != nil || n < 1 || n > replica.MaxLogEntries {
		fail(w, badf("from must be an index, and n from 1 to %d", replica.MaxLogEntries))
		return
	}
	part, err := h.r.Log(req.Context(), from, n)
	if err != nil {
		fail(w, toHTTPError(err))
		return
	}
	writeJSON(w, part)
}

func (h *handler) backup(w http.ResponseWriter, req *http.Request) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // the client may read slowly
	backup := h.r.Backup
	if stale, err := strconv.ParseBool(cmp.Or(req.URL.Query().Get("stale"), "false")); err != nil {
		fail(w, badf("stale must be true or false"))
		return
	} else if stale {
		backup = h.r.BackupStale
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	body := &adminhttp.TrackingWriter{To: w}
	info, err := backup(req.Context(), body)
	h.o.Logger.Info("backup taken through the admin API", "client", req.RemoteAddr, "index", info.Index, "error", err)
	switch {
	case err != nil && !body.Began:
		fail(w, toHTTPError(err))
	case err != nil:
		panic(http.ErrAbortHandler) // so that the client cannot mistake a partial backup for a complete one
	}
}

// serverParam parses a server ID from a query parameter.
func serverParam(req *http.Request, key string, optional bool) (uint16, error) {
	text := req.URL.Query().Get(key)
	if text == "" && optional {
		return 0, nil
	}
	id, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0, badf("%s must be a server id, 0 to 65535", key)
	}
	return member.Inside(id), nil
}

func badf(format string, args ...any) *Error {
	return &Error{Status: http.StatusBadRequest, Text: fmt.Sprintf(format, args...)}
}

// toHTTPError maps an error to its HTTP status.
func toHTTPError(err error) *Error {
	e := &Error{Status: http.StatusServiceUnavailable, Text: err.Error()}
	var own *Error
	var hint *replica.NotLeaderError
	var absent *replica.NotSyncedError
	switch {
	case errors.As(err, &own):
		return own
	case errors.As(err, &hint):
		e.Status, e.Leader = http.StatusMisdirectedRequest, hint.Leader.ServerID
	case errors.As(err, &absent), errors.Is(err, replica.ErrReconfigInProgress), errors.Is(err, replica.ErrNoVoters), errors.Is(err, replica.ErrTwice),
		errors.Is(err, replica.ErrNoSuccessor), errors.Is(err, replica.ErrCopiesLeft):
		e.Status = http.StatusConflict
	}
	return e
}

func fail(w http.ResponseWriter, e *Error) { adminhttp.WriteJSON(w, e.Status, e) }

func writeJSON(w http.ResponseWriter, v any) { adminhttp.WriteJSON(w, http.StatusOK, v) }

func hex(v uint64) string { return strconv.FormatUint(v, 16) }
