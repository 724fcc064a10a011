package console

import (
	"cmp"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"gopherwood/internal/coord/discovery"
	"gopherwood/internal/coord/locks/lockstate"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/lists"
	"gopherwood/internal/platform/webui"
	"gopherwood/zk"
)

// treeView is a node with its children.
type treeView struct {
	Path      string
	Above     []string
	Stat      zk.Stat
	Client    string // the owner of an ephemeral node
	ACL       []string
	Data      dataView
	Queue     bool // its children wait for a lock
	Children  []child
	Find      string
	Found     int // children that are looked for, all in all
	First     int // number of the first one that is shown
	Last      int
	Before    string // link to those before, "" for none
	After     string
	MayChange bool
	MayLogIn  bool   // and change it then
	Here      string // address of this page
	Done      string // the action that has just succeeded here

	HasHistory bool
}

type child struct {
	Path   string
	Hidden bool // it may not be read
	Stat   zk.Stat
}

func (c *Console) tree(v *visit) (any, error) {
	path, err := v.path()
	if err != nil {
		return nil, err
	}
	view := &treeView{Path: path, Above: crumbs(path), Find: v.query.Get("find"), Here: v.here(), Done: v.query.Get("done")}
	w := window{find: v.find(), after: v.query.Get("after"), before: v.query.Get("before")}
	var data []byte
	var code zk.Code
	c.Server.Read(func(t *tree.Tree) {
		if data, view.Stat, code = t.Get(path, v.auth); code != zk.OK {
			return
		}
		data = slices.Clone(data)
		acl, _, _ := t.ACL(path, v.auth) // who may read may see it
		view.ACL = lists.Map(acl, rights)
	})
	switch code {
	case zk.OK:
		view.Children = w.collect(c.Server, path, v.auth)
	case zk.ErrNoAuth:
		return nil, trouble{status: http.StatusForbidden, Text: "Permission denied. Log in as a user with read access to " + webui.Name(path) + ".", Path: path}
	default:
		return nil, trouble{status: http.StatusNotFound, Text: "Znode " + webui.Name(path) + " does not exist.", Path: path}
	}
	if owner := view.Stat.EphemeralOwner; owner != 0 {
		view.Client = c.members.places(v).of(owner, time.UnixMilli(view.Stat.Ctime))
	}
	view.Data = dataOf(data, v.query.Get("as"))
	view.Queue = slices.ContainsFunc(w.names, lockstate.IsPlace)
	view.MayChange, view.MayLogIn = c.Write && len(v.ids) > 1, c.Write && len(v.ids) < 2
	view.HasHistory = c.hasHistory()
	view.place(&w)
	return view, nil
}

// path is that of the node which a page is about, for a visitor who may see the tree.
func (v *visit) path() (string, error) {
	if err := v.may(); err != nil {
		return "", err
	}
	path := cmp.Or(v.query.Get("path"), typedPath(v.query.Get("go")))
	if err := zk.ValidatePath(path); err != nil {
		return "", trouble{status: http.StatusBadRequest, Text: "Invalid znode path: " + reason(err) + ". Example: /app/workers.", Path: path}
	}
	return path, nil
}

// typedPath is a path as somebody means it who types one. Spaces count, except before the first slash.
func typedPath(text string) string {
	if trimmed := strings.TrimSpace(text); trimmed == "" || trimmed[0] == '/' {
		text = strings.TrimLeftFunc(text, unicode.IsSpace)
	}
	return "/" + strings.Trim(strings.ReplaceAll(text, webui.SpaceSign, " "), "/")
}

// folded is a text without the differences that a search ignores: case and Unicode normalization.
func folded(text string) string { return norm.NFC.String(cases.Fold().String(text)) }

// find is the text to search for, folded. Surrounding spaces count only if there is nothing else.
func (v *visit) find() string {
	text := folded(v.query.Get("find"))
	return strings.ReplaceAll(cmp.Or(strings.TrimSpace(text), text), webui.SpaceSign, " ")
}

// reason is what is wrong with a path.
func reason(err error) string {
	if e, ok := errors.AsType[*zk.PathError](err); ok {
		return webui.Visible(e.Reason)
	}
	return webui.Visible(err.Error())
}

// treeStill is the state of a node that has more children than a page: to find those that are shown, all of them are
// looked at.
func (c *Console) treeStill(v *visit) (state string) {
	c.Server.Read(func(t *tree.Tree) {
		if s, code := t.Exists(v.query.Get("path"), v.auth); code == zk.OK && s.NumChildren > childrenShown {
			state = fmt.Sprint(s, v.name())
		}
	})
	return state
}

// crumbs returns the ancestors of a path, from the root down.
func crumbs(path string) (all []string) {
	for path != zk.Root {
		path = zk.Parent(path)
		all = append(all, path)
	}
	slices.Reverse(all)
	return all
}

// place says which of the children are shown, and leads to the others.
func (view *treeView) place(w *window) {
	view.Found, view.First, view.Last = w.found, w.skipped+1, w.skipped+len(w.names)
	link := func(key, name string) string {
		q := url.Values{"path": {view.Path}, key: {name}}
		if view.Find != "" {
			q.Set("find", view.Find)
		}
		return "tree?" + q.Encode()
	}
	if len(w.names) > 0 && w.skipped > 0 {
		view.Before = link("before", w.names[0])
	}
	if len(w.names) > 0 && view.Last < w.found {
		view.After = link("after", w.names[len(w.names)-1])
	}
}

// window is those children of a node that a page shows: the first ones behind a name, or the last ones before one.
type window struct {
	find, after, before string

	names   []string // sorted
	found   int      // children whose names have find in them
	skipped int      // of these, in front of names
	edge    string   // beyond it no name is kept any more
}

// collect looks at each child once and keeps no more of them than a page or two, however many there are.
func (w *window) collect(src discovery.Source, path string, auth []zk.ID) (children []child) {
	discovery.EachChild(src, path, auth, w.take)
	w.cut()
	if w.before != "" {
		slices.Reverse(w.names)
		w.skipped -= len(w.names)
	}
	src.Read(func(t *tree.Tree) {
		for _, name := range w.names {
			stat, code := t.Exists(zk.Join(path, name), auth)
			children = append(children, child{Path: zk.Join(path, name), Hidden: code != zk.OK, Stat: stat})
		}
	})
	return children
}

// take looks at one child.
func (w *window) take(name []byte) {
	if w.find != "" && !strings.Contains(folded(string(name)), w.find) {
		return
	}
	w.found++
	switch {
	case w.before != "" && string(name) >= w.before:
		return
	case w.before != "":
		w.skipped++
	case w.after != "" && string(name) <= w.after:
		w.skipped++
		return
	}
	if w.edge != "" && (string(name) > w.edge) == (w.before == "") {
		return
	}
	if w.names = append(w.names, string(name)); len(w.names) >= 2*childrenShown {
		w.cut()
	}
}

// cut keeps a page of names, in order from where the page begins.
func (w *window) cut() {
	slices.Sort(w.names)
	if w.before != "" {
		slices.Reverse(w.names)
	}
	if len(w.names) >= childrenShown {
		w.names = w.names[:childrenShown]
		w.edge = w.names[childrenShown-1]
	}
}

// rights is an ACL entry in words.
func rights(a zk.ACL) string {
	who := a.ID.Scheme + ":" + nameOf(a.ID)
	if a.ID == zk.WorldAnyone {
		who = "anyone"
	}
	if a.Perms == zk.PermAll {
		return webui.Name(who) + ": all"
	}
	var may []string
	for bit, name := range []string{"read", "write", "create", "delete", "admin"} {
		if a.Perms&(zk.PermRead<<bit) != 0 {
			may = append(may, name)
		}
	}
	return webui.Name(who) + ": " + strings.Join(may, ", ")
}

// download sends a node's data as they are.
func (c *Console) download(w http.ResponseWriter, r *http.Request) {
	v := c.visit(r)
	path := v.query.Get("path")
	code := zk.ErrNoAuth
	var data []byte
	if v.refusal == nil && zk.ValidatePath(path) == nil {
		c.Server.Read(func(t *tree.Tree) {
			data, _, code = t.Get(path, v.auth)
			data = slices.Clone(data)
		})
	}
	if code != zk.OK {
		c.fail(w, r, trouble{status: http.StatusNotFound, Text: "The znode does not exist, or you lack read permission."})
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	file := map[string]string{"filename": zk.Base(path)}
	w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", file))
	w.Header().Set("Content-Length", strconv.Itoa(len(data)))
	_, _ = w.Write(data) // the browser may have gone
}
