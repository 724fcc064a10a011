package console

import (
	"bytes"
	"embed"
	"errors"
	"html/template"
	"net/http"
	"strings"
	"sync"

	"gopherwood/internal/state/tree"
	"gopherwood/internal/webui"
	"gopherwood/zk"
)

//go:embed pages
var files embed.FS

// page is one kind of page. view makes what its template shows.
type page struct {
	name    string // of its template
	title   string // in the menu; "": it is not there
	pattern string // behind /ui/
	view    func(*Console, *visit) (any, error)
	// still, if not nil, is a text that changes when the page does, for what is expensive to look at; "": look at it.
	still func(*Console, *visit) string
	// static pages do not update themselves, and unlisted ones are not in the menu although they have a title.
	static, unlisted bool
}

// allPages are the pages, in the order of the menu.
func allPages() []page {
	return []page{
		{name: "overview", title: "Overview", pattern: "{$}", view: (*Console).overview},
		{name: "names", title: "Services", pattern: "names", view: (*Console).names},
		{name: "locks", title: "Locks", pattern: "locks", view: (*Console).locks},
		{name: "tree", title: "Tree", pattern: "tree", view: (*Console).tree, still: (*Console).treeStill},
		{name: "history", title: "History", pattern: "history", view: (*Console).history, static: true, unlisted: true},
		{name: "deleted", title: "Deleted", pattern: "deleted", view: (*Console).deleted, static: true},
		{name: "clients", title: "Clients", pattern: "clients", view: (*Console).clients},
		{name: "login", pattern: "login", view: (*Console).loginForm},
	}
}

// trouble is an error that a page tells: what is the case, and what to do.
type trouble struct {
	status int
	text   string
	path   string // of the node that it is about; "": none
	typed  string // what somebody would lose
}

func (t trouble) Error() string { return t.text }

// troubleView is trouble with a way out.
type troubleView struct {
	Text  string
	Tree  bool   // it is about the tree
	Path  string // of the node, as it was asked for
	There string // the nearest node above it that there is
	Typed string
	Past  bool // the node is missing, and may have a history
}

func (c *Console) told(v *visit, t trouble) troubleView {
	view := troubleView{Text: t.text, Path: t.path, Tree: t.path != "", Typed: t.typed}
	if !view.Tree || !v.allowed {
		return view
	}
	view.Past = t.status == http.StatusNotFound && c.hasHistory()
	at := t.path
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
	Menu     []menuItem
	Server   uint64
	Version  string
	User     string // who is logged in; "": nobody
	Stranger bool   // see user
	Commands string // path of ZooKeeper's AdminServer
	Here     string // address of this page, to come back to
	Hash     string // of the content
	Live     bool   // it has the script
	Static   bool   // which only copies commands
	Content  template.HTML
}

type menuItem struct {
	Title, Link string
	Here        bool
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
	v := c.visit(r)
	if v.query.Has("live") && p.title != "" && !p.static {
		c.stream(w, v, p)
		return
	}
	content, status := c.content(v, p)
	c.answer(w, v, p, content, status)
}

// content makes a page's content, or says why there is none.
func (c *Console) content(v *visit, p *page) (html []byte, status int) {
	name := p.name
	view, err := p.view(c, v)
	status = http.StatusOK
	if err != nil {
		t, told := errors.AsType[trouble](err)
		if !told {
			t = trouble{status: http.StatusInternalServerError, text: "Cannot render this page: " + err.Error()}
		}
		name, view, status = "trouble", c.told(v, t), t.status
	}
	var b bytes.Buffer
	if text := c.warning(); text != "" {
		_ = templates()[name].ExecuteTemplate(&b, "warning", text) // a buffer takes everything
	}
	if err := templates()[name].ExecuteTemplate(&b, "content", view); err != nil {
		c.Log.Error("cannot render a console page", "page", p.name, "error", err)
		return []byte("<p>Cannot render this page; see the server log.</p>"), http.StatusInternalServerError
	}
	// A browser takes a bare carriage return for a line's end, and an event stream for the end of a field.
	return bytes.ReplaceAll(b.Bytes(), []byte("\r"), []byte("&#13;")), status
}

// answer sends a page whole.
func (c *Console) answer(w http.ResponseWriter, v *visit, p *page, content []byte, status int) {
	f := frame{
		Title: p.title, Server: c.Server.Config().ID, Version: c.Operator.Version(), User: v.name(), Here: v.here(),
		Hash: webui.Hash(content), Live: status == http.StatusOK && p.title != "", Content: template.HTML(content), // made by a template, which has escaped what is in it
	}
	f.Static = p.static
	f.Stranger, f.Commands = v.user != nil && v.user.stranger, strings.Trim(c.Operator.CommandURL(), "/")
	for i := range c.pages {
		if o := &c.pages[i]; o.title != "" && !o.unlisted {
			f.Menu = append(f.Menu, menuItem{o.title, "./" + link(o), o.name == p.name})
		}
	}
	var b bytes.Buffer
	if err := templates()["trouble"].ExecuteTemplate(&b, "frame", f); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	webui.Send(w, v.request, b.Bytes(), status)
}

func link(p *page) string {
	if p.pattern == "{$}" {
		return ""
	}
	return p.pattern
}

// fail answers with a page that says what is wrong.
func (c *Console) fail(w http.ResponseWriter, r *http.Request, t trouble) {
	v := c.visit(r)
	p := &page{name: "trouble", view: func(*Console, *visit) (any, error) { return nil, t }}
	content, status := c.content(v, p)
	c.answer(w, v, p, content, status)
}

// warning is why the pages may show something old, or nothing.
func (c *Console) warning() string {
	switch ready, text := c.Operator.Ready(); {
	case ready && c.Server.HasLeader():
		return ""
	case ready:
		return "This server has no leader. The data shown may be stale."
	default:
		return "This server is not serving requests: " + text + ". The data shown may be stale."
	}
}
