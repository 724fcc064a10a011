package console

import (
	"net/url"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// historyView is the changes of a znode, newest first.
type historyView struct {
	lookback
	Above   []string
	Exists  bool   // as far as the visitor may know
	Scope   string // a key of scopes, or "" for the znode alone
	Entries []historyEntry
	Changes int // in Entries
}

// historyEntry is a transaction, or a break.
type historyEntry struct {
	Break *breakView

	Zxid    int64
	At      time.Time
	Author  authorView
	Changes []changeView
	More    int // changes that are not shown
}

// scopes are the tabs of the page.
var scopes = map[string]change.Scope{"children": change.ScopeChildren, "subtree": change.ScopeSubtree}

func (c *Console) history(v *visit) (any, error) {
	path, err := v.path()
	if err != nil {
		return nil, err
	}
	view := &historyView{lookback: c.lookBack(v, change.Filter{Path: path}), Above: crumbs(path)}
	c.Server.Read(func(t *tree.Tree) { view.Exists = t.Permits(path, zk.PermRead, v.auth) })
	if view.Disabled {
		return view, nil
	}
	here := url.Values{"path": {path}}
	if scope, ok := scopes[v.query.Get("scope")]; ok {
		view.filter.Scope, view.Scope = scope, v.query.Get("scope")
		here.Set("scope", view.Scope)
	}
	room := diffBytesShown
	view.take = func(t *change.Transaction) bool {
		view.add(t, &room)
		return view.Changes < changesShown && room > 0
	}
	view.cross = func(b breakView) { view.Entries = append(view.Entries, historyEntry{Break: &b}) }
	return view, view.run("history", here)
}

// add shows a transaction, with its changes in their order. room is what is left of the page's bytes.
func (view *historyView) add(t *change.Transaction, room *int) {
	e := historyEntry{Zxid: t.Zxid, At: time.UnixMilli(t.TimeMs), Author: authorView{t.Author, causes[t.Cause]}}
	for i := 0; i < min(len(t.Changes), changesShown) && *room > 0; i++ {
		shown := changeOf(&t.Changes[i])
		if view.Scope != "" {
			shown.Path = t.Changes[i].Path
		}
		e.Changes, *room = append(e.Changes, shown), *room-shown.size()
	}
	e.More = len(t.Changes) - len(e.Changes)
	view.Entries, view.Changes = append(view.Entries, e), view.Changes+len(e.Changes)
}

// historyReach says how far back this server's history is complete.
func (c *Console) historyReach() string {
	if !c.hasHistory() {
		return "off"
	}
	s, err := c.History.Status()
	if err != nil || len(s.Intervals) == 0 {
		return "–"
	}
	newest := s.Intervals[len(s.Intervals)-1]
	if newest.FromMs == 0 && !newest.Reset {
		return "complete"
	}
	return ago(time.UnixMilli(newest.FromMs))
}

// historyLink leads to a znode's history.
func historyLink(path string) string { return "history?path=" + url.QueryEscape(path) }
