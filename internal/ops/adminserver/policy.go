package adminserver

import (
	"fmt"
	"maps"
	"net/http"

	"gopherwood/replica/admin"
)

// policy says who may use a route of the admin port.
type policy int

const (
	// forProbes is for anybody, under any host name: load balancers and monitors send what they like.
	forProbes policy = iota + 1
	// forAnybody is for whoever reaches the port, as in ZooKeeper. It may show paths, and never data.
	forAnybody
	// byACL shows what the ACLs grant to the identities of the request, which its handler checks for each znode.
	byACL
	// forClients shows what world:anyone may read, to whoever could have a session: where authentication is enforced, that needs
	// an identity.
	forClients
	// byCommand is ZooKeeper's /commands: for anybody, but for those that need an identity, and answer as ZooKeeper does.
	byCommand
	// forExporters is for routes that reveal data whatever their ACLs are (Operator.mayExport).
	forExporters
	// forArchivers is for the history without redaction (Operator.mayArchive).
	forArchivers
	// forOperators is for routes that alter the ensemble (Operator.mayChange).
	forOperators
)

// routes are all routes of the admin port. One that is not here is not served.
func routes(commandURL string) map[string]policy {
	all := map[string]policy{
		"GET /healthz": forProbes, "GET /readyz": forProbes, "GET /metrics": forProbes, "GET /replica/metrics": forProbes,

		"GET /{$}": forAnybody, "GET /migration": forAnybody, "GET /replica/status": forAnybody, "GET " + SequencesPath: forAnybody, "GET " + ExposurePath: forAnybody,
		"GET " + LogTimePath: forAnybody, "GET " + SettingsPath: forAnybody, "GET " + ResourcesPath: forAnybody,
		"GET " + ListingsPath: forAnybody, "GET " + commandURL: forAnybody, "GET " + commandURL + "/{$}": forAnybody,
		"GET /debug/pprof/": forAnybody, "GET /debug/pprof/profile": forAnybody, "GET /debug/pprof/trace": forAnybody,
		"GET /debug/pprof/symbol": forAnybody, "POST /debug/pprof/symbol": forAnybody,

		"GET /ui": byACL, "GET /ui/": byACL, "POST /ui/login": byACL, "POST /ui/logout": byACL, "POST /ui/write": byACL,
		"GET /names": forClients, "GET /names/": forClients, "POST /v3/discovery:endpoints": forClients,

		"GET " + commandURL + "/{name}": byCommand, "POST " + commandURL + "/{name}": byCommand,

		"GET /replica/backup": forExporters, "GET /replica/log": forExporters, "GET /debug/pprof/cmdline": forExporters,

		"POST /replica/snapshot": forOperators, "POST /replica/purge": forOperators, "POST /replica/transfer": forOperators, "POST /replica/add": forOperators, "POST /replica/remove": forOperators,
		"POST /migration/preflight": forOperators, "POST /migration/join": forOperators, "POST /migration/switch": forOperators, "POST /migration/rest": forOperators,
		"POST /migration/back": forOperators, "POST /migration/lead": forOperators, "POST /migration/finish": forOperators,
		"POST " + EndSessionPath: forOperators, "POST " + EndSessionDryRunPath: forOperators,
	}
	if commandURL != "/history" { // else the commands have that path, and the history is not served
		maps.Copy(all, map[string]policy{
			"GET /history": byACL, "GET /history/zxid": byACL, "GET /history/status": byACL, "POST /history/revive": byACL,
			"GET /history/session": forAnybody, "GET /history/export": forArchivers, "POST /history/purge": forOperators,
		})
	}
	return all
}

// guard applies the policies in front of the handlers.
type guard struct {
	*Operator
	next    http.Handler
	exports chan struct{} // one for each that is under way
}

// Guard serves those routes of next that have a policy, to whom it allows.
func Guard(o *Operator, next http.Handler) http.Handler {
	g := &guard{o, next, make(chan struct{}, maxExports)}
	mux := http.NewServeMux()
	for pattern, p := range routes(o.cfg.CommandURL) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { g.serve(w, r, p) })
	}
	return mux
}

func (g *guard) serve(w http.ResponseWriter, r *http.Request, p policy) {
	var err error
	switch name := g.cfg.Hosts.foreign(r); {
	case p == forProbes, r.URL.Path == g.cfg.CommandURL+"/ruok": // ZooKeeper's own probe
	case name != "":
		err = fmt.Errorf("%q is not a known host name of this server; use its address, or list the name in --admin-hosts (admin.hostNames)", short(name))
	case p == forClients:
		err = g.mayRead(r)
	case p == forArchivers:
		err = g.mayArchive(r)
	case p == forOperators:
		err = g.Authorize(r)
	case p == forExporters && !admin.FromOwner(r):
		if err = g.mayExport(r); err != nil {
			break
		}
		select {
		case g.exports <- struct{}{}:
			defer func() { <-g.exports }()
		default:
			answerJSON(w, http.StatusTooManyRequests, admin.Error{Text: fmt.Sprintf("%d backups or log dumps are already in progress; try again later", maxExports)})
			return
		}
	}
	if err != nil {
		answerJSON(w, http.StatusForbidden, admin.Error{Text: err.Error()})
		return
	}
	g.next.ServeHTTP(w, r)
}
