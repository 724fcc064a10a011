package console

import (
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/admin/trend"
	"gopherwood/internal/coord/discovery"
	"gopherwood/internal/coord/history/historyapi"
	"gopherwood/internal/coord/locks"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/webui"
)

// Config is what the pages are about.
type Config struct {
	Server   *server.Server
	Operator *adminserver.Operator
	Locks    *locks.Locks
	// History reads the server's history; nil: there is none.
	History *historyapi.API
	// Names are the services that have registered.
	Names *discovery.Directory
	// DNSPort and Zone are where they can be asked for; 0: nowhere.
	DNSPort int
	Zone    string
	// Write lets whoever is logged in change nodes, within his rights.
	Write bool
	Log   *slog.Logger
}

// Console serves the pages.
type Console struct {
	Config  // constant
	members ensemble
	logins  logins
	trend   trend.Recorder
	streams atomic.Int64  // open ones
	guesses chan struct{} // has one for each log-in that is being checked
	writing chan struct{} // and this one for each change
	looking chan struct{} // and this one for each search of the history

	deleteTime, surveyTime time.Duration // constant; tests shorten them
}

// New makes the pages of a server.
func New(cfg Config) *Console {
	c := &Console{Config: cfg, deleteTime: deleteTime, surveyTime: surveyTime}
	c.guesses, c.writing = make(chan struct{}, maxGuesses), make(chan struct{}, maxWrites)
	c.looking = make(chan struct{}, maxLookbacks)
	c.logins.all = map[string]*user{}
	c.members.init(cfg.Operator, cfg.Server)
	return c
}

// Close ends the open streams, and the questions to other members.
func (c *Console) Close() {
	c.members.rounds.cancel()
	c.members.rounds.wg.Wait()
}

// Handler serves everything below /ui/, and /ui.
func (c *Console) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /ui", func(w http.ResponseWriter, _ *http.Request) { webui.Redirect(w, "ui/") })
	for _, p := range allPages() {
		mux.HandleFunc("GET /ui/"+p.pattern, func(w http.ResponseWriter, r *http.Request) { c.serve(w, r, &p) })
	}
	mux.HandleFunc("GET /ui/data", c.download)
	mux.HandleFunc("POST /ui/login", c.login)
	mux.HandleFunc("POST /ui/logout", c.logout)
	mux.HandleFunc("POST /ui/write", c.write)
	mux.Handle("GET /ui/static/", http.StripPrefix("/ui", webui.Assets()))
	mux.HandleFunc("/ui/", func(w http.ResponseWriter, r *http.Request) {
		c.fail(w, r, trouble{status: http.StatusNotFound, Text: "Page not found."})
	})
	foreign := http.NewCrossOriginProtection()
	foreign.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.fail(w, r, trouble{status: http.StatusForbidden, Text: "Cross-origin request rejected; nothing was changed. Open the console directly and try again. A reverse proxy must forward the Host header unchanged."})
	}))
	return webui.Secured(foreign.Handler(mux))
}

// Lead leads browsers from the admin port's root to the pages, and everybody else to index.
func Lead(index http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.Header.Get("Accept"), "text/html") {
			webui.Redirect(w, "ui/")
			return
		}
		index.ServeHTTP(w, r)
	})
}
