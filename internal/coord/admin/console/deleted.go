package console

import (
	"net/url"
	"slices"
	"strconv"
	"time"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/shellword"
	"gopherwood/zk"
)

// deletedView is what was deleted below a path, newest first.
type deletedView struct {
	lookback
	Entries []deletedEntry
	Rows    int  // entries that are no breaks
	Partial bool // the search ended at Reached, perhaps in the middle of a deletion
}

// deletedEntry is a deletion, or a break.
type deletedEntry struct {
	Break *breakView

	history.Deletion
	Siblings  bool // Path was not deleted, but many of its children were
	At        time.Time
	Author    authorView
	Now       string // what is at Path now; "": nothing
	ctimeMs   int64  // of the znode that was there
	LeftOut   int    // znodes that the session had deleted there before, and that Undo does not restore
	Truncated bool   // it may have begun before the next break
	Undo      string // the command; "": it cannot reach back there
}

// deletes collects deletes while going back, with no more of each than grouping needs.
type deletes struct {
	found    []deletedNode // since the last break, newest first
	total    int
	entries  []deletedEntry // up to the last break
	replaced bool           // a reset was passed, which no undo crosses
}

type deletedNode struct {
	path    string
	mzxid   int64
	ctimeMs int64
	txn     *change.Transaction // without changes
}

func (c *Console) deleted(v *visit) (any, error) {
	path, err := v.path()
	if err != nil {
		return nil, err
	}
	filter := change.Filter{Path: path, Scope: change.ScopeSubtree, Op: change.OpDelete}
	view := &deletedView{lookback: c.lookBack(v, filter)}
	if view.Disabled {
		return view, nil
	}
	var d deletes
	view.take, view.cross = d.take, d.cross
	here := url.Values{"path": {path}}
	if err := view.run("deleted", here); err != nil {
		return nil, err
	}
	d.group()
	skip, _ := strconv.Atoi(v.query.Get("skip")) // 0 if there is none
	skip = min(max(skip, 0), len(d.entries))
	view.Entries = d.entries[skip:]
	if len(view.Entries) > deletionsShown {
		view.Entries = view.Entries[:deletionsShown]
		here.Set("until", change.Hex(view.from).String())
		here.Set("skip", strconv.Itoa(skip+deletionsShown))
		view.Older = "deleted?" + here.Encode()
	} else {
		view.Partial = view.Older != ""
	}
	for i := range view.Entries {
		if e := &view.Entries[i]; e.Break == nil {
			e.Now = c.successor(v, e)
			e.noteOmissions(d.entries[skip+i+1:])
			view.Rows++
		}
	}
	return view, nil
}

// successor tells a restored znode, which has its creation time back, from another one at its path.
func (c *Console) successor(v *visit, e *deletedEntry) (tag string) {
	c.Server.Read(func(t *tree.Tree) {
		switch stat, code := t.Exists(e.Path, v.auth); {
		case e.Siblings || code != zk.OK || !t.Permits(e.Path, zk.PermRead, v.auth):
		case stat.Ctime == e.ctimeMs:
			tag = "restored"
		default:
			tag = "a new znode has this path"
		}
	})
	return tag
}

// noteOmissions looks in the older entries for what e's command leaves out, or may.
func (e *deletedEntry) noteOmissions(older []deletedEntry) {
	for i := range older {
		o := &older[i]
		if b := o.Break; b != nil {
			e.Truncated = (b.Kind == "gap" || b.Kind == "start") && !b.Until.IsZero() && e.ReachesBackTo(b.Until.UnixMilli())
			return
		}
		if o.Author.Session == e.Author.Session && o.UndoTo < e.UndoTo && change.Within(o.Path, e.Path) {
			e.LeftOut += o.Count
		}
	}
}

// take leaves out what comes and goes by itself: ephemeral nodes and empty containers.
func (d *deletes) take(t *change.Transaction) (more bool) {
	var header *change.Transaction
	for _, c := range slices.Backward(t.Changes) {
		if c.Before.Kind == change.Ephemeral || c.Before.Kind == change.Container && t.Cause == change.CauseReap {
			continue
		}
		if header == nil {
			header = &change.Transaction{Zxid: t.Zxid, TimeMs: t.TimeMs, Cause: t.Cause, Author: t.Author}
		}
		d.found = append(d.found, deletedNode{c.Path, c.Before.Stat.Mzxid, c.Before.Stat.Ctime, header})
		d.total += deleteOverhead + len(c.Path)
	}
	return d.total < maxDeletesBytes
}

func (d *deletes) cross(b breakView) {
	d.group()
	d.entries, d.replaced = append(d.entries, deletedEntry{Break: &b}), d.replaced || b.Kind == "reset"
}

// group turns what was found since the last break into entries.
func (d *deletes) group() {
	type deleteOf struct {
		path string
		zxid int64
	}
	var groups history.Deletions
	ctimes := map[deleteOf]int64{}
	for _, node := range slices.Backward(d.found) {
		ctimes[deleteOf{node.path, node.txn.Zxid}] = node.ctimeMs
		t := *node.txn
		t.Changes = []change.Change{{Op: change.OpDelete, Path: node.path, Before: &change.Node{Stat: zk.Stat{Mzxid: node.mzxid}}}}
		groups.Add(t)
	}
	d.found = nil
	for rest := groups.List(); len(rest) > 0; {
		e, taken := firstEntry(rest)
		e.ctimeMs = ctimes[deleteOf{e.Path, e.Zxid}]
		if rest = rest[taken:]; !d.replaced {
			e.Undo = undoCommand(e.Deletion)
		}
		d.entries = append(d.entries, e)
	}
}

// firstEntry is the first deletion, or a long run of siblings that one session deleted without a pause.
func firstEntry(all []history.Deletion) (e deletedEntry, taken int) {
	first := all[0]
	e = deletedEntry{Deletion: first, At: time.UnixMilli(first.TimeMs), Author: authorView{first.Author, causes[first.Cause]}}
	run := first
	run.Path = zk.Parent(first.Path)
	for taken = 1; taken < len(all); taken++ {
		next := all[taken]
		if next.Author.Session != first.Author.Session || next.Cause != first.Cause || zk.Parent(next.Path) != run.Path ||
			run.FromMs-next.TimeMs > siblingPause.Milliseconds() {
			break
		}
		run.Count, run.UndoTo = run.Count+next.Count, min(run.UndoTo, next.UndoTo)
		run.FromMs, run.Written = min(run.FromMs, next.FromMs), max(run.Written, next.Written)
	}
	if taken < minSiblings || run.Path == zk.Root {
		return e, 1
	}
	e.Deletion, e.Siblings = run, true
	return e, taken
}

// undoCommand leaves it to the shell to find the beginning of a deletion that has writes in between.
func undoCommand(d history.Deletion) string {
	if d.Written > d.UndoTo {
		return "gopherwood history -R " + shellword.Quote(d.Path) + "    # ends with the undo command"
	}
	command := "gopherwood undo " + shellword.Quote(d.Path) + " --to " + change.Hex(d.UndoTo).String()
	if d.Author.Session != 0 {
		command += " --session " + sessionID(d.Author.Session)
	}
	return command
}
