package console

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/webui"
	"gopherwood/zk"
)

// namesView is the services that have registered, or one of them.
type namesView struct {
	Find    string
	Loading bool
	Rows    []serviceRow
	Total   int
	One     *serviceView
}

type serviceRow struct {
	Name     string
	Up, All  int
	Formats  []string
	Problems int
}

type serviceView struct {
	Name     string
	Up       int
	Formats  []string
	Rows     []instanceRow
	Left     int // instances beyond those
	Problems []catalog.Problem
	Ask      []string // commands that find it
}

type instanceRow struct {
	catalog.Instance
	Since time.Time
}

func (c *Console) names(v *visit) (any, error) {
	if err := v.may(); err != nil {
		return nil, err
	}
	view := &namesView{Find: v.query.Get("find")}
	if c.Server.IsServing() || c.Server.IsReadOnly() { // it has its data
		c.Names.Start(c.Server) // if nobody has done so yet
	}
	view.Loading = !c.Names.Loaded()
	if name := v.query.Get("service"); name != "" {
		s := catalog.Lookup(c.Names, name)
		if s == nil || len(s.Formats)+len(s.Problems) == 0 {
			return nil, trouble{status: http.StatusNotFound, Text: fmt.Sprintf("Service %s is not registered.", webui.Name(name))}
		}
		view.One = c.service(s)
		return view, nil
	}
	all, _ := c.Names.Names()
	for _, name := range all {
		if s := c.Names.Service(name); s != nil && strings.Contains(folded(name), v.find()) {
			view.Rows = append(view.Rows, serviceRow{name, s.Up(), len(s.Instances), s.Formats, len(s.Problems)})
		}
	}
	slices.SortStableFunc(view.Rows, func(a, b serviceRow) int { return cmp.Compare(a.health(), b.health()) })
	view.Total = len(view.Rows)
	view.Rows = view.Rows[:min(len(view.Rows), rowsShown)]
	return view, nil
}

// health is lower the worse a service is.
func (r *serviceRow) health() int {
	switch {
	case r.Up == 0:
		return 0
	case r.Up < r.All:
		return 1
	case r.Problems > 0:
		return 2
	}
	return 3
}

// Health is how a service's row is marked.
func (r serviceRow) Health() string { return [...]string{"bad", "poor", "poor", "good"}[r.health()] }

func (c *Console) service(s *catalog.Service) *serviceView {
	one := &serviceView{Name: s.Name, Up: s.Up(), Formats: s.Formats, Problems: s.Problems[:min(len(s.Problems), rowsShown)], Left: max(0, len(s.Instances)-rowsShown)}
	worst := slices.Clone(s.Instances)
	slices.SortStableFunc(worst, func(a, b catalog.Instance) int { return cmp.Compare(b.State, a.State) })
	c.Server.Read(func(t *tree.Tree) {
		for _, in := range worst[:len(worst)-one.Left] {
			row := instanceRow{Instance: in}
			if stat, code := t.Exists(in.Path, nil); code == zk.OK { // only what everybody may read is there
				row.Since = time.UnixMilli(stat.Ctime)
			}
			one.Rows = append(one.Rows, row)
		}
	})
	if c.DNSPort != 0 {
		at := "127.0.0.1"
		if h, _, err := net.SplitHostPort(c.Server.Client()); err == nil && h != "" {
			at = h
		}
		one.Ask = append(one.Ask, fmt.Sprintf("dig @%s -p %d +short %s.%s", at, c.DNSPort, s.Name, c.Zone), fmt.Sprintf("dig @%s -p %d +short _%s._tcp.%s SRV", at, c.DNSPort, s.Name, c.Zone))
	}
	one.Ask = append(one.Ask, "gopherwood services "+s.Name)
	return one
}
