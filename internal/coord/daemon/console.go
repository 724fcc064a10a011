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
	names *discovery.Directory // the usual services, once somebody looks; nil: the server reads them in any case
}

// newWebConsole prepares the pages; open gives them a server.
func newWebConsole(c *Config) *webConsole {
	if !c.Admin.Console || c.Admin.HTTP.Port == 0 || strings.HasPrefix(c.Operator.CommandURL+"/", "/ui/") { // admin.commandURL was there first
		return nil
	}
	return &webConsole{locks: locks.New()}
}

// changed is server.Config.Changed: what the names want to know, and the console.
func (w *webConsole) changed(naming *nameServer) func(string, bool) {
	if w == nil {
		return naming.changed()
	}
	names := naming.changed()
	if names == nil {
		var roots []catalog.Root
		for subtree := range strings.SplitSeq(catalog.DefaultSubtrees, ",") {
			roots = append(roots, catalog.Root{Path: subtree})
		}
		w.names = discovery.New(roots)
		names = w.names.Changed
	}
	return func(path string, deep bool) {
		names(path, deep)
		w.locks.Changed(path, deep)
	}
}

// open puts the pages on the admin port. Its root leads browsers there.
func (w *webConsole) open(cfg *Config, mux *http.ServeMux, c console.Config, naming *nameServer) {
	if w == nil {
		return
	}
	c.Locks, c.DNSPort, c.Write = w.locks, cfg.Names.DNS.Port, cfg.Admin.ConsoleWrite
	c.Zone, _, _ = strings.Cut(cfg.Names.Zones, ",")
	c.Zone = cmp.Or(strings.Trim(c.Zone, "."), catalog.DefaultZone)
	if c.Names = w.names; c.Names == nil {
		c.Names = naming.dir
	}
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
		if w.names != nil {
			w.names.Close()
		}
	}
}
