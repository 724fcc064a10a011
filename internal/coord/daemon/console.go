package daemon

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"gopherwood/internal/coord/admin/console"
	"gopherwood/internal/coord/discovery"
	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/coord/locks"
	"gopherwood/internal/coord/server"
)

// webConsole is the pages, and what they need to know all the time. Nil: there are none.
type webConsole struct {
	pages *console.Console
	locks *locks.Locks
	names *discovery.Directory // the published services, or else the usual ones, which are read once somebody looks
}

// newWebConsole prepares the pages; open gives them a server.
func newWebConsole(c *Config, naming *nameServer) *webConsole {
	if !c.Admin.Console || c.Admin.HTTP.Port == 0 || strings.HasPrefix(c.Operator.CommandURL+"/", "/ui/") { // admin.commandURL was there first
		return nil
	}
	if naming != nil {
		return &webConsole{locks: locks.New(), names: naming.dir}
	}
	var roots []catalog.Root
	for subtree := range strings.SplitSeq(catalog.DefaultSubtrees, ",") {
		roots = append(roots, catalog.Root{Path: subtree})
	}
	return &webConsole{locks: locks.New(), names: discovery.New(roots)}
}

// changed is server.Config.Changed: what the names want to know, and the console.
func (w *webConsole) changed(path string, deep bool) {
	w.names.Changed(path, deep)
	w.locks.Changed(path, deep)
}

// open puts the pages on the admin port. Its root leads browsers there.
func (w *webConsole) open(cfg *Config, mux *http.ServeMux, c console.Config) {
	if w == nil {
		return
	}
	c.Locks, c.Names, c.DNSPort, c.Write = w.locks, w.names, cfg.Names.DNS.Port, cfg.Admin.ConsoleWrite
	c.Zone, _, _ = strings.Cut(cfg.Names.Zones, ",")
	c.Zone = cmp.Or(strings.Trim(c.Zone, "."), catalog.DefaultZone)
	w.pages = console.New(c)
	h := w.pages.Handler()
	mux.Handle("/ui", h)
	mux.Handle("/ui/", h)
	mux.Handle("GET /{$}", console.Lead(c.Operator.Handler()))
}

// run follows the locks and samples the counters for the graphs, from when the server has its data until ctx ends.
func (w *webConsole) run(ctx context.Context, srv *server.Server) {
	if w != nil && hasData(ctx, srv) {
		w.locks.Start(srv)
		w.pages.Record(ctx.Done())
		w.locks.Close()
	}
}

// close ends the open pages, and what they have begun.
func (w *webConsole) close() {
	if w != nil {
		w.pages.Close()
		w.names.Close()
	}
}
