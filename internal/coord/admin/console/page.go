package console

import (
	"bytes"
	"cmp"
	"embed"
	"errors"
	"html/template"
	"net/http"
	"strings"
	"sync"
	"time"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/webui"
	"gopherwood/zk"
)

//go:embed pages
var files embed.FS

// page is one kind of page. view makes what its template shows.
type page struct {
	name    string // of its template
	title   string // "": it has none
	pattern string // behind /ui/
	view    func(*Console, *visit) (any, error)
	// still, if not nil, is a text that changes when the page does, for what is expensive to look at; "": look at it.
	still func(*Console, *visit) string
	// static pages do not update themselves.
	static bool
}

func allPages() []page {
	return []page{
		{name: "overview", title: "Overview", pattern: "{$}", view: (*Console).overview},
		{name: "names", title: "Services", pattern: "names", view: (*Console).names},
		{name: "locks", title: "Locks", pattern: "locks", view: (*Console).locks},
		{name: "tree", title: "Tree", pattern: "tree", view: (*Console).tree, still: (*Console).treeStill},
		{name: "history", title: "History", pattern: "history", view: (*Console).history, static: true},
		{name: "deleted", title: "Deleted", pattern: "deleted", view: (*Console).deleted, static: true},
		{name: "clients", title: "Clients", pattern: "clients", view: (*Console).clients},
		{name: "login", pattern: "login", view: (*Console).loginForm},
	}
}

// trouble is an error that a page tells: what is the case, and what to do.
type trouble struct {
	status int
	Text   string
	Path   string // of the node that it is about, as it was asked for; "": none
	Typed  string // what somebody would lose
	There  string // the nearest node above Path that there is
	Past   bool   // the node is missing, and may have a history
}

func (t trouble) Error() string { return t.Text }

// told is trouble with a way out.
func (c *Console) told(v *visit, view trouble) trouble {
	if view.Path == "" || v.refusal != nil {
		return view
	}
	view.Past = view.status == http.StatusNotFound && c.hasHistory()
	at := view.Path
	if zk.ValidatePath(at) != nil {
		at = zk.Root
	}
	c.Server.Read(func(t *tree.Tree) {
		for at = zk.Parent(at); !t.Permits(at, zk.PermRead, v.auth); at = zk.Parent(at) {
			if at == zk.Root {
				return
			}
		}
		view.There = at
	})
	return view
}

// frame is what is around every page's content.
type frame struct {
	Title    string
	Server   uint64
	Version  string
	User     string // who is logged in; "": nobody
	Commands string // path of ZooKeeper's AdminServer
	Here     string // address of this page, to come back to
	Hash     string // of the content
	Live     bool   // it updates itself
	Content  template.HTML
}

// templates has one for each page, and the frame.
var templates = sync.OnceValue(func() map[string]*template.Template {
	base := template.Must(template.New("").Funcs(functions).ParseFS(files, "pages/frame.html", "pages/parts.html", "pages/graphs.html", "pages/events.html"))
	all := map[string]*template.Template{}
	for _, name := range []string{"overview", "names", "locks", "tree", "history", "deleted", "deleting", "clients", "login", "trouble"} {
		all[name] = template.Must(template.Must(base.Clone()).ParseFS(files, "pages/"+name+".html"))
	}
	return all
})

// serve answers with a page, or with the stream of its changes.
func (c *Console) serve(w http.ResponseWriter, r *http.Request, p *page) {
	if r.URL.Query().Has("live") && p.isLive() {
		c.stream(w, r, p)
		return
	}
	c.answer(w, r, p, http.StatusOK)
}

func (p *page) isLive() bool { return p.title != "" && !p.static }

// fixedPage is a page whose view is already known.
func fixedPage(name string, view any, err error) *page {
	return &page{name: name, view: func(*Console, *visit) (any, error) { return view, err }}
}

// content makes a page's content, or says why there is none. The status is 0 if all is well.
func (c *Console) content(v *visit, p *page) (html []byte, status int) {
	name := p.name
	view, err := p.view(c, v)
	if err != nil {
		t, told := errors.AsType[trouble](err)
		if !told {
			t = trouble{status: http.StatusInternalServerError, Text: "Cannot render this page: " + err.Error()}
		}
		name, view, status = "trouble", c.told(v, t), t.status
	}
	var b bytes.Buffer
	_ = templates()[name].ExecuteTemplate(&b, "notices", c.noticesFor(v)) // a buffer takes everything
	if err := templates()[name].ExecuteTemplate(&b, "content", view); err != nil {
		c.Log.Error("cannot render a console page", "page", p.name, "error", err)
		return []byte("<p>Cannot render this page; see the server log.</p>"), http.StatusInternalServerError
	}
	// A browser takes a bare carriage return for a line's end, and an event stream for the end of a field.
	return bytes.ReplaceAll(b.Bytes(), []byte("\r"), []byte("&#13;")), status
}

// answer sends a page whole, with status unless it fails.
func (c *Console) answer(w http.ResponseWriter, r *http.Request, p *page, status int) {
	v := c.visit(r)
	content, failure := c.content(v, p)
	f := frame{
		Title: p.title, Server: c.Server.Config().ID, Version: c.Operator.Version(), User: v.name(), Here: v.here(),
		Hash: webui.Hash(content), Live: p.isLive(), Content: template.HTML(content), // made by a template, which has escaped what is in it
	}
	f.Commands = strings.Trim(c.Operator.CommandURL(), "/")
	var b bytes.Buffer
	if err := templates()["trouble"].ExecuteTemplate(&b, "frame", f); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	webui.Send(w, r, b.Bytes(), cmp.Or(failure, status))
}

// fail answers with a page that says what is wrong.
func (c *Console) fail(w http.ResponseWriter, r *http.Request, t trouble) {
	c.answer(w, r, fixedPage("trouble", nil, t), t.status)
}

// notices are above every page's content, and say why it may show something old, or nothing.
type notices struct {
	Ready, HasLeader bool
	Reason           string // why the server is not ready
	User             string
	Stranger         bool // see user
}

func (c *Console) noticesFor(v *visit) notices {
	n := notices{HasLeader: c.Server.HasLeader(), User: v.name()}
	n.Ready, n.Reason = c.Operator.Ready()
	if v.user != nil && v.user.stranger { // an ACL may have named the user since the login
		c.Server.Read(func(t *tree.Tree) { n.Stranger = !t.HasRights(v.user.ids) })
	}
	return n
}

// stream sends a page's content again each time it has changed.
func (c *Console) stream(w http.ResponseWriter, r *http.Request, p *page) {
	var state string // see page.still
	var made time.Time
	var took time.Duration
	stream := webui.Stream{Open: &c.streams, Max: maxLive, Quit: c.members.rounds.ctx.Done()}
	stream.Serve(w, r, func() ([]byte, time.Duration) {
		began := time.Now()
		v := c.visit(r) // the log-in may be over
		if p.still != nil {
			was := state
			state = p.still(c, v)
			if state != "" && state == was && began.Sub(made) < liveRest {
				return nil, took
			}
		}
		content, _ := c.content(v, p)
		made, took = began, time.Since(began)-v.waited
		return content, took
	})
}
