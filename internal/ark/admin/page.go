package admin

import (
	"bytes"
	"cmp"
	"context"
	_ "embed" // the template
	"html/template"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/platform/webui"
)

//go:embed page.html
var pageText string

var pageTemplate = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{
		"asset": webui.Asset, "visible": webui.Visible, "count": webui.Count, "bytes": webui.Bytes,
		"plural": func(n int, noun string) string { return webui.Plural(int64(n), noun) },
		"span":   Roughly, "state": SessionState, "name": webui.MarkedName,
		"cause": func(cause string) string { return cmp.Or(blockedCauses[cause].why, cause) },
	}).Parse(pageText))
})

// statusPage is the read-only web page at /ui/.
type statusPage struct {
	id      uint16
	examine func(context.Context) Health
	own     func() ownState
	streams atomic.Int64

	mu sync.Mutex // held while the leader is asked
	// guarded by mu
	health   Health
	answered time.Time
}

func (p *statusPage) route(mux *http.ServeMux) {
	redirect := webui.Secured(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { webui.Redirect(w, "ui/") }))
	mux.Handle("GET /{$}", redirect)
	mux.Handle("GET /ui", redirect)
	mux.Handle("GET /ui/{$}", webui.Secured(p))
	mux.Handle("GET /ui/static/", webui.Secured(http.StripPrefix("/ui", webui.Assets())))
}

// ServeHTTP answers with the page, or with the stream of its changes.
func (p *statusPage) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	selected, err := strconv.ParseUint(query.Get("server"), 10, 16)
	if query.Has("server") && (err != nil || selected == 0) {
		http.Error(w, "server must be a server ID from 1 to 65535", http.StatusBadRequest)
		return
	}
	render := func() ([]byte, time.Duration) {
		health := p.recent(r.Context())
		began := time.Now()
		content := renderPage("content", newPageView(health, p.id, uint16(selected), p.own))
		return content, time.Since(began)
	}
	if query.Has("live") {
		webui.Stream{Open: &p.streams, Max: maxPageStreams}.Serve(w, r, render)
		return
	}
	content, _ := render()
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	webui.Send(w, r, renderPage("frame", struct {
		Server  uint16
		Hash    string
		Content template.HTML
	}{p.id, webui.Hash(content), template.HTML(content)}), http.StatusOK) // the template has escaped it
}

// recent returns the cluster's health, cached for statusAge.
func (p *statusPage) recent(ctx context.Context) Health {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.answered) < statusAge {
		return p.health
	}
	health := p.examine(ctx)
	if ctx.Err() == nil { // a closed page says nothing about the leader
		p.health, p.answered = health, time.Now()
	}
	return health
}

func renderPage(name string, view any) []byte {
	var b bytes.Buffer
	if err := pageTemplate().ExecuteTemplate(&b, name, view); err != nil {
		return []byte("<p>Cannot render this page: " + template.HTMLEscapeString(webui.Visible(err.Error())) + "</p>")
	}
	return b.Bytes()
}
