package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/coord/locks"
	"gopherwood/internal/coord/locks/lockstate"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/webui"
	"gopherwood/zk"
)

// locksView is every lock, election and office, or one with all who stand in line.
type locksView struct {
	Find    string
	Rows    []lockRow
	Total   int
	Loading bool
	Full    bool
	One     *lockView
}

type lockRow struct {
	Path string
	locks.Held
	Holder holder
}

// holder is a node that holds something or waits for it, with its client.
type holder struct {
	Path    string
	Session int64
	Client  string // address, or what else there is to say
	Says    string // beginning of the node's data, if that may be read
	Made    time.Time
}

type lockView struct {
	Path string
	locks.Held
	Holders []holder
	Waiting []holder
	Left    int // who wait behind those
}

func (c *Console) locks(v *visit) (any, error) {
	if err := v.may(); err != nil {
		return nil, err
	}
	if path := v.query.Get("path"); path != "" {
		return c.lock(v, path)
	}
	view := &locksView{Find: v.query.Get("find")}
	loaded, full := c.Locks.Each(func(path string, h *locks.Held) { view.Rows = append(view.Rows, lockRow{Path: path, Held: *h}) })
	view.Loading, view.Full = !loaded, full
	at := c.members.places(v)
	find := v.find()
	c.keep(view, func(t *tree.Tree, r *lockRow) bool {
		if !v.paths.Shows(t, r.Path) || r.Office == "" && !t.Permits(r.Path, zk.PermRead, v.auth) {
			return false
		}
		if find != "" {
			r.describe(t, v, at)
		}
		return strings.Contains(folded(r.Path+"\n"+r.Office+"\n"+r.Holder.Says+"\n"+r.Holder.Client), find)
	})
	view.Total = len(view.Rows)
	slices.SortFunc(view.Rows, func(a, b lockRow) int {
		return cmp.Or(cmp.Compare(len(b.Problems), len(a.Problems)), cmp.Compare(b.Waiting, a.Waiting), strings.Compare(a.Path, b.Path))
	})
	view.Rows = view.Rows[:min(len(view.Rows), rowsShown)]
	c.keep(view, func(t *tree.Tree, r *lockRow) bool {
		r.describe(t, v, at)
		return true
	})
	return view, nil
}

// keep leaves out the rows that are not wanted, some at a time, so that nobody waits long for the tree.
func (c *Console) keep(view *locksView, wanted func(*tree.Tree, *lockRow) bool) {
	kept := view.Rows[:0]
	for some := range slices.Chunk(view.Rows, childrenShown) {
		c.Server.Read(func(t *tree.Tree) {
			for _, r := range some {
				if wanted(t, &r) {
					kept = append(kept, r)
				}
			}
		})
	}
	view.Rows = kept
}

// describe says who the first holder is.
func (r *lockRow) describe(t *tree.Tree, v *visit, at places) {
	path := r.Path
	if r.Office == "" {
		path = zk.Join(r.Path, r.Head)
	}
	r.Holder = describe(t, v, path, r.Session, at)
}

// describe says who is behind a node.
func describe(t *tree.Tree, v *visit, path string, session int64, at places) holder {
	stat, _ := t.Exists(path, super) // zero if it has just been deleted
	h := holder{Path: path, Session: session, Made: time.UnixMilli(stat.Ctime)}
	h.Client = at.of(session, h.Made)
	if data, _, code := t.Get(path, v.auth); code == zk.OK {
		h.Says = webui.Visible(beginning(data, previewBytes))
	}
	return h
}

// lock is one of them, whole.
func (c *Console) lock(v *visit, path string) (any, error) {
	var code zk.Code
	c.Server.Read(func(t *tree.Tree) {
		if _, code = t.Exists(path, super); code == zk.OK && !t.Permits(path, zk.PermRead, v.auth) {
			code = zk.ErrNoAuth
		}
	})
	switch code {
	case zk.OK:
	case zk.ErrNoAuth:
		return nil, trouble{status: http.StatusForbidden, Text: "Permission denied: cannot list the children of " + webui.Name(path) + "."}
	default:
		return nil, trouble{status: http.StatusNotFound, Text: "Znode " + webui.Name(path) + " does not exist, so the lock is not held."}
	}
	one := &lockView{Path: path, Held: c.Locks.At(path)}
	line, ok := lockstate.Read(locks.Places(c.Server, path))
	if ok {
		one.Kind, one.By, one.Problems = line.Kind, line.By, line.Problems
	}
	if !ok && one.Office == "" {
		return nil, trouble{status: http.StatusNotFound, Text: "No lock holders or waiters at " + webui.Name(path) + "."}
	}
	one.Left = max(0, len(line.Waiting)-rowsShown)
	at := c.members.places(v)
	c.Server.Read(func(t *tree.Tree) {
		list := func(nodes []lockstate.Node) (all []holder) {
			for _, n := range nodes[:min(len(nodes), rowsShown)] {
				all = append(all, describe(t, v, zk.Join(path, n.Name), n.Session, at))
			}
			return all
		}
		one.Holders, one.Waiting = list(line.Holders), list(line.Waiting)
	})
	return &locksView{One: one}, nil
}
