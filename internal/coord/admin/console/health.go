package console

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/coord/admin/adminserver"
	checks "gopherwood/internal/coord/admin/health"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// poll returns the members' figures and health. An answer from before a connection was lost would suggest that a
// killed server is still running, so the members are asked again then.
func (e *ensemble) poll(v *visit, own *admin.Status) (map[uint64]answer[said], map[uint64]answer[health]) {
	links := int64(len(slices.DeleteFunc(slices.Clone(own.Members), func(m admin.Member) bool { return !m.Connected })))
	if e.links.Swap(links) != links {
		e.figures.expire()
		e.health.expire()
	}
	figures := e.figures.get(v, e.members())
	return figures, e.health.get(v, e.adminAddrs(figures))
}

// adminAddrs returns the other members' admin addresses. One that has not named its port is tried on this server's.
func (e *ensemble) adminAddrs(figures map[uint64]answer[said]) map[uint64]string {
	self, all := e.srv.Config().ID, map[uint64]string{}
	for id, l := range e.lines() {
		from := figures[id]
		if from.err != nil || from.what == nil {
			from = figures[self]
		}
		host, _, _ := net.SplitHostPort(l.ClientAddr()) // a line need not have a client address
		if port := from.what.int("admin_port"); port != 0 && id != self {
			all[id] = net.JoinHostPort(cmp.Or(host, l.Host), strconv.FormatInt(port, 10))
		}
	}
	return all
}

// health is what another member's admin port reports.
type health struct {
	doctor.Member
	top *metrics.Top // nil: not available
}

// recordHealth fetches what the overview needs from another member. It sends no credentials.
func recordHealth(ctx context.Context, id uint64, addr, commands string) (health, error) {
	transport := &http.Transport{DialContext: (&net.Dialer{Timeout: askTimeout}).DialContext, DisableKeepAlives: true}
	client := &admin.Client{Addr: addr, HTTP: &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	status, err := client.Status(ctx)
	if err != nil || member.Number(status.Server) != id {
		return health{}, doctor.ErrNoAccess
	}
	remote := doctor.Remote{Client: client}
	h := health{Member: doctor.Member{Addr: addr, Status: status, At: time.Now()}}
	h.Source = doctor.Record(ctx, remote, checks.Service(nil))
	_ = remote.Fetch(ctx, commands+"/top", &h.top) // the page names the servers that it covers
	return h, nil
}

// visibleSource removes the paths that a visitor may not see from a source's responses.
type visibleSource struct {
	from doctor.Source
	srv  *server.Server
	v    *visit
	move *adminserver.Migration // if not nil, it replaces the source's
}

// Fetch implements doctor.Source.
func (s visibleSource) Fetch(ctx context.Context, path string, answer any) error {
	if m, ok := answer.(*adminserver.Migration); ok && s.move != nil {
		*m = *s.move
		return nil
	}
	err := s.from.Fetch(ctx, path, answer)
	switch a := answer.(type) {
	case *[]tree.Sequence:
		for i := range *a {
			s.hide(&(*a)[i].Path)
		}
	case *[]tree.Width:
		for i := range *a {
			s.hide(&(*a)[i].Path)
		}
	case *change.Status:
		s.srv.Read(func(t *tree.Tree) {
			hidden := func(path string) bool { return !s.v.paths.Shows(t, path) }
			a.Excluded = slices.DeleteFunc(slices.Clone(a.Excluded), hidden)
			a.Evicted = slices.DeleteFunc(slices.Clone(a.Evicted), hidden)
		})
	}
	return err
}

func (s visibleSource) hide(path *string) {
	s.srv.Read(func(t *tree.Tree) {
		if !s.v.paths.Shows(t, *path) {
			*path = ""
		}
	})
}
