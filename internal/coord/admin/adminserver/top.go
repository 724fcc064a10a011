package adminserver

import (
	"net/http"
	"slices"
	"strconv"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/coord/state/tree"
)

// putTop is the command top: requests per second, faded over about a minute and a half.
func (o *Operator) putTop(c *call) {
	talkers := o.srv.Talkers()
	if talkers == nil {
		c.fail(0, "top talkers are disabled (--observe=false)")
		return
	}
	n := topShown
	if q := c.request.URL.Query(); q.Has("n") {
		v, err := strconv.Atoi(q.Get("n"))
		if err != nil || v < 1 || v > metrics.MaxTalkers {
			c.fail(http.StatusBadRequest, "n must be a number from 1 to "+strconv.Itoa(metrics.MaxTalkers)+", got "+short(q.Get("n")))
			return
		}
		n = v
	}
	top := talkers.Top(n, int64(o.srv.Age()))
	MaskTalkers(o.srv, top, o.Gate.Paths(c.request))
	c.put("half_life_seconds", top.HalfLifeSeconds)
	c.put("looked_at_one_of", top.LookedAtOneOf)
	c.put("requests_per_second", top.RequestsPerSecond)
	c.put("bytes_per_second", top.BytesPerSecond)
	for i, name := range []string{"clients", "users", "path_prefixes", "operations", "combinations"} {
		c.put(name, *top.Lists()[i])
	}
}

// MaskTalkers hides the users, and the parts of paths, that a caller may not see. A hidden prefix is left out, as its
// requests also count toward those above it.
func MaskTalkers(srv *server.Server, top *metrics.Top, shown access.Paths) {
	if !shown.All {
		top.Users = []metrics.Talker{}
	}
	srv.Read(func(t *tree.Tree) {
		top.Prefixes = slices.DeleteFunc(top.Prefixes, func(p metrics.Talker) bool { return !shown.Shows(t, p.Path) })
		for i, one := range top.Combinations {
			top.Combinations[i].Path = shown.Mask(t, one.Path)
		}
	})
}
