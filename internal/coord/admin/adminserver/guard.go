package adminserver

import (
	"fmt"
	"net/http"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/platform/adminhttp"
	"gopherwood/replica/admin"
)

// guard checks each request before its handler gets it.
type guard struct {
	gate    *Gate
	next    http.Handler
	exports chan struct{} // one for each that is under way
}

// Guard serves those routes of next that are in the table of routes, to the callers who may use them.
func Guard(o *Operator, next http.Handler) http.Handler {
	g := &guard{o.Gate, next, make(chan struct{}, maxExports)}
	mux := http.NewServeMux()
	for pattern, route := range routes(o.cfg.CommandURL) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { g.serve(w, r, route) })
	}
	return mux
}

func (g *guard) serve(w http.ResponseWriter, r *http.Request, route route) {
	// Load balancers and monitors send any host name. The command ruok is ZooKeeper's own probe.
	isProbe := route.action == access.Probe || r.URL.Path == g.gate.cfg.CommandURL+"/ruok"
	if name := g.gate.cfg.Hosts.foreign(r); name != "" && !isProbe {
		sendError(w, http.StatusForbidden, fmt.Sprintf("%q is not a known host name of this server; use its address, "+
			"or list the name in --admin-hosts (admin.hostNames)", short(name)))
		return
	}
	if isProbe || route.action == access.Status || route.ownCheck {
		g.next.ServeHTTP(w, r)
		return
	}
	caller, err := g.gate.Check(r, route.action)
	out := &guardedWriter{ResponseWriter: w}
	if route.action != access.Discover && !route.dryRun {
		isArchiver := route.action == access.Archive && err == nil // it also learns from errors, such as that of a gap
		defer func() { g.gate.audit(r, caller, route.action, out.status == http.StatusOK || isArchiver) }()
	}
	switch {
	case err != nil:
		sendError(w, http.StatusForbidden, err.Error())
	case route.action == access.Export:
		g.export(out, r, caller)
	default:
		g.next.ServeHTTP(out, r)
	}
}

// export decides again when the data is ready. The first decision may have seen an older tree, such as the empty one of
// a server that is starting.
func (g *guard) export(w *guardedWriter, r *http.Request, caller *access.Caller) {
	if caller.Owner == "" {
		select {
		case g.exports <- struct{}{}:
			defer func() { <-g.exports }()
		default:
			text := fmt.Sprintf("%d backups or log dumps are already in progress; try again later", maxExports)
			sendError(w, http.StatusTooManyRequests, text)
			return
		}
	}
	w.check = func() error { return access.Decide(caller, access.Export, g.gate.policyFor(r)) }
	g.next.ServeHTTP(w, r)
}

// sendError responds with an error that admin.Client understands.
func sendError(w http.ResponseWriter, status int, text string) {
	adminhttp.WriteJSON(w, status, admin.Error{Text: text})
}

// hasAdminHeader refuses a request without the header that a web page can't add.
func hasAdminHeader(w http.ResponseWriter, r *http.Request) bool {
	has := r.Header.Get(admin.Header) != ""
	if !has {
		sendError(w, http.StatusForbidden, "the header "+admin.Header+" is missing")
	}
	return has
}

// guardedWriter notes the status of a response, and can replace a successful one with a refusal.
type guardedWriter struct {
	http.ResponseWriter
	check   func() error // called before a successful response begins; may be nil
	status  int          // 0: not sent yet
	refusal error
}

// WriteHeader implements http.ResponseWriter.
func (w *guardedWriter) WriteHeader(status int) {
	if w.status != 0 {
		return
	}
	if status == http.StatusOK && w.check != nil {
		w.refusal = w.check()
	}
	if w.refusal != nil {
		w.status = http.StatusForbidden
		sendError(w.ResponseWriter, w.status, w.refusal.Error())
		_ = http.NewResponseController(w.ResponseWriter).Flush() // the handler may abort the connection
		return
	}
	w.status = status
	w.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (w *guardedWriter) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if w.refusal != nil {
		return 0, w.refusal
	}
	return w.ResponseWriter.Write(p)
}

// Unwrap lets http.ResponseController set deadlines.
func (w *guardedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
