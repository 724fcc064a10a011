package console

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/webui"
	"gopherwood/zk"
)

// clientsView is who is connected, to any member, or one session.
type clientsView struct {
	Find     string
	Rows     []connection
	Total    int
	Sessions int // of the ensemble
	Rate     float64
	Missing  []string // members whose clients aren't here, and why
	One      *sessionView
}

type sessionView struct {
	ID         int64
	TimeoutMs  int32
	Server     uint64 // whose client it is
	Client     *connection
	Ephemerals []string
	Hidden     int // more nodes that whoever looks may not know of, or that are too many
	Watches    []string
	WatchesToo int
	Elsewhere  bool   // another member has its watches
	Console    string // and its pages are here; "": not known
}

func (c *Console) clients(v *visit) (any, error) {
	if err := v.may(); err != nil {
		return nil, err
	}
	if text := v.query.Get("session"); text != "" {
		id, err := strconv.ParseUint(strings.TrimPrefix(text, "0x"), 16, 64)
		if err != nil {
			return nil, trouble{status: http.StatusBadRequest, Text: webui.Visible(text) + " is not a valid session ID. Example: 0x100000123abcd."}
		}
		return c.session(v, int64(id))
	}
	all, missing, _ := c.members.connections(v)
	view := &clientsView{Find: v.query.Get("find"), Missing: missing}
	find := v.find()
	c.Server.Read(func(t *tree.Tree) { view.Sessions = t.SessionCount() })
	for _, o := range all {
		if !v.paths.All {
			o.Users = nil
		}
		if strings.Contains(o.Client+" "+strings.Join(o.Users, " "), find) || strings.Contains(sessionID(o.Session), find) {
			view.Rows = append(view.Rows, o)
			view.Rate += o.Rate
		}
	}
	view.Total = len(view.Rows)
	slices.SortFunc(view.Rows, func(a, b connection) int {
		return cmp.Or(cmp.Compare(b.Rate, a.Rate), strings.Compare(a.Client, b.Client))
	})
	view.Rows = view.Rows[:min(len(view.Rows), rowsShown)]
	return view, nil
}

// session is what one session has.
func (c *Console) session(v *visit, id int64) (any, error) {
	one := &sessionView{ID: id}
	var s tree.SessionInfo
	there := false
	c.Server.Read(func(t *tree.Tree) {
		if s, there = t.Session(id); !there {
			return
		}
		t.Ephemerals(id, zk.Root, func(path string) bool {
			if len(one.Ephemerals) < rowsShown && v.paths.Shows(t, path) {
				one.Ephemerals = append(one.Ephemerals, path)
			} else {
				one.Hidden++
			}
			return one.Hidden < childrenShown
		})
	})
	if at, known := c.members.places(v).by[id]; known {
		one.Client, there = &at, true
	}
	if !there {
		return nil, trouble{status: http.StatusNotFound, Text: "Session " + sessionID(id) + " not found. It may have been closed or expired, which deletes its ephemeral znodes."}
	}
	slices.Sort(one.Ephemerals)
	one.TimeoutMs = s.TimeoutMs
	one.Server = member.Number(member.ID(s.Owner).Server())
	if one.Client != nil {
		one.Server = one.Client.Server
	}
	if one.Elsewhere = one.Server != c.Server.Config().ID; one.Elsewhere {
		lines := c.members.lines()
		now := c.members.figures.get(v, c.members.members())
		one.Console = consoleOf(v.request, lines[one.Server], now[one.Server].what)
		return &clientsView{One: one}, nil
	}
	watched := c.Server.WatchedBy(id, maxWatched)
	slices.Sort(watched)
	c.Server.Read(func(t *tree.Tree) {
		for _, path := range watched {
			if len(one.Watches) < rowsShown && v.paths.Shows(t, path) {
				one.Watches = append(one.Watches, path)
			} else {
				one.WatchesToo++
			}
		}
	})
	return &clientsView{One: one}, nil
}
