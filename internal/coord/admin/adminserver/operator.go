package adminserver

import (
	"cmp"
	"net/http"
	"strconv"
	"sync/atomic"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/platform/adminhttp"
	"gopherwood/internal/platform/vfs"
)

// Operator answers for one server. All methods may be called on any goroutine but the replica's loop.
type Operator struct {
	Gate     *Gate // decides who may do what
	listings server.ListingSurvey

	// constant
	cfg    Config
	srv    *server.Server
	limits server.Config // of srv

	snapshots, restores gate
	rivals              rivals
	oldServers          oldServersRecord

	snapshotErrors, restoreErrors  atomic.Int64
	snapshotsLimited, restsLimited atomic.Int64 // asked for too often
	restoreTimes                   metrics.Latency
}

// New makes the Operator of a server that does not serve yet, and has it answer the server's four-letter words.
func New(cfg Config, srv *server.Server) *Operator {
	o := &Operator{cfg: cfg.withDefaults(), srv: srv, limits: srv.Config()}
	o.Gate = &Gate{cfg: &o.cfg, srv: srv}
	o.oldServers.fs, o.oldServers.dir = cmp.Or(cfg.FS, vfs.OS()), cfg.DataDir
	answers := make(map[string]func(server.Asker) []byte, len(words))
	for name := range words {
		answers[name] = func(a server.Asker) []byte {
			return o.Word(name, func() access.Paths { return access.StatusPaths(wordCaller(a), o.Gate.Policy()) })
		}
	}
	srv.AnswerWords(answers)
	return o
}

// Handler serves the admin port:
//
//	/                     a page that leads to the others
//	/healthz              200 while the process runs
//	/readyz               200 while the server takes requests; else 503 and why not
//	/metrics              for Prometheus
//	/sequences            the highest sequence counters, as JSON
//	/listings             the znodes with the largest lists of children, as JSON
//	/logtime              how far the log's time is ahead, as JSON
//	/exposure             what the settings leave open, as JSON
//	/settings             those that should be the same on all servers, as JSON
//	/resources            how near the server is to its limits, as JSON
//	/sessions, /blocks    clients, and those that are refused (clients.go)
//	/sessions/end         POST: ends a session; /sessions/end/dry-run only checks
//	/commands             the names of the commands (admin.commandURL)
//	/commands/NAME        one of them, as JSON like ZooKeeper's AdminServer (server.admin.Commands)
//
// Only POST and DELETE change anything but counters. Guard must be in front of the handler.
func (o *Operator) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", o.serveIndex)
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { reply(w, http.StatusOK, "ok\n") })
	mux.HandleFunc("GET /readyz", o.serveReady)
	mux.Handle("GET /metrics", o.metricsHandler())
	mux.Handle("GET "+SequencesPath, jsonHandler(func(r *http.Request) any { return SequencesOf(o, o.Gate.Paths(r)) }))
	mux.Handle("GET "+LogTimePath, jsonHandler(func(*http.Request) any { return LogTimeOf(o) }))
	mux.Handle("GET "+ListingsPath, jsonHandler(func(r *http.Request) any {
		return WideListingsOf(o, o.Gate.Paths(r))
	}))
	mux.Handle("GET "+ExposurePath, jsonHandler(func(*http.Request) any { return exposureOf(o.Gate.Policy()) }))
	mux.Handle("GET "+SettingsPath, jsonHandler(func(*http.Request) any { return SettingsOf(o) }))
	mux.Handle("GET "+ResourcesPath, jsonHandler(func(*http.Request) any { return ResourcesOf(o) }))
	mux.Handle("GET /migration", jsonHandler(func(*http.Request) any { return o.Migration() }))
	mux.Handle("POST "+EndSessionPath, operation(o.endSession))
	mux.Handle("POST "+EndSessionDryRunPath, operation(o.endSession))
	mux.Handle("GET "+SessionsPath, operation(clientRoutes{o}.listSessions))
	mux.Handle("POST "+ShedPath, operation(clientRoutes{o}.serveShed))
	mux.Handle(BlocksPath, operation(clientRoutes{o}.serveBlocks))
	mux.Handle("POST "+LogLevelPath, operation(clientRoutes{o}.serveLogLevel))
	mux.HandleFunc("POST /migration/preflight", o.serveStep(o.runPreflight))
	mux.HandleFunc("POST /migration/switch", o.migrationStep(o.takeOver))
	mux.HandleFunc("POST /migration/rest", o.migrationStep(o.takeOverRest))
	mux.HandleFunc("POST /migration/back", o.migrationStep(o.giveBack))
	mux.HandleFunc("POST /migration/join", o.migrationStep(func(r *http.Request) error { return o.srv.Migration().Join(r.URL.Query().Get("off") == "") }))
	mux.HandleFunc("POST /migration/finish", o.migrationStep(func(*http.Request) error { return o.srv.Migration().EndStandby() }))
	mux.HandleFunc("POST /migration/lead", o.migrationStep(func(*http.Request) error { return o.srv.Migration().LeadAgain() }))
	mux.HandleFunc("GET "+o.cfg.CommandURL, o.listCommands)
	mux.HandleFunc("GET "+o.cfg.CommandURL+"/{$}", o.listCommands)
	mux.HandleFunc("GET "+o.cfg.CommandURL+"/{name}", o.serveCommand)
	mux.HandleFunc("POST "+o.cfg.CommandURL+"/{name}", o.serveCommand)
	return mux
}

// CommandURL is the path of the commands.
func (o *Operator) CommandURL() string { return o.cfg.CommandURL }

// Version is this program's.
func (o *Operator) Version() string { return o.cfg.Version }

func reply(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(text)) // the client may have gone
}

// serveReady answers load balancers.
func (o *Operator) serveReady(w http.ResponseWriter, _ *http.Request) {
	if ready, text := o.Ready(); ready {
		reply(w, http.StatusOK, "ok: "+text+"\n")
	} else {
		reply(w, http.StatusServiceUnavailable, text+"\n")
	}
}

// Ready says whether the server takes all requests, and what it is then or why it does not.
func (o *Operator) Ready() (ready bool, text string) {
	st := o.raftStatus()
	serving, blocked := o.srv.IsServing(), o.srv.Migration().Blocked()
	switch {
	case o.srv.IsDraining():
		return false, "shutting down"
	case blocked != "":
		return false, blocked
	case st.Blocked != "":
		return false, st.Blocked
	case len(st.DeletedFiles) > 0:
		return false, `files of the data directory have been deleted; run "gopherwood cluster doctor" before any restart`
	case st.Stalled:
		return false, "the server is not applying writes"
	case serving && st.DiskFull:
		return false, "the disk is full: writes and new sessions are blocked until there is space"
	case serving && server.IsOutOfTouch(o.srv):
		return false, "a leader is known, but no quorum responds to this server, so it refuses clients; check its links to the other servers"
	case serving && whyStalled(&st) != "":
		return false, whyStalled(&st)
	case serving:
		return true, o.srv.Mode()
	case st.Forming != "":
		return false, st.Forming
	case !o.srv.HasLeader():
		return false, "no leader is known"
	}
	return false, "catching up with the leader"
}

// isSilent says whether the server takes no requests, not even reads.
func (o *Operator) isSilent() bool { return !o.srv.IsServing() && !o.srv.IsReadOnly() }

// hex is a number as ZooKeeper prints zxids and session ids.
func hex(n int64) string { return "0x" + strconv.FormatUint(uint64(n), 16) }

// jsonHandler responds with what answer returns.
func jsonHandler(answer func(*http.Request) any) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) { adminhttp.WriteJSON(w, http.StatusOK, answer(r)) }
}
