package adminserver

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"gopherwood/internal/coord/admin/access"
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
	maskTalkers(o, top, o.Gate.Paths(c.request))
	c.put("half_life_seconds", top.HalfLifeSeconds)
	c.put("looked_at_one_of", top.LookedAtOneOf)
	c.put("requests_per_second", top.RequestsPerSecond)
	for _, list := range []struct {
		name, key string
		talkers   []metrics.Talker
	}{{"clients", "client", top.Clients}, {"path_prefixes", "path", top.Prefixes}, {"operations", "operation", top.Operations}, {"combinations", "", top.Combinations}} {
		shown := []object{}
		for _, t := range list.talkers {
			var info object
			if list.key != "" {
				info.put(list.key, t.Key)
			} else {
				client, rest, _ := strings.Cut(t.Key, " ")
				op, path, _ := strings.Cut(rest, " ")
				info.put("client", client)
				info.put("operation", op)
				info.put("path", path)
			}
			info.put("requests_per_second", t.Requests)
			info.put("at_least", t.AtLeast)
			info.put("writes_per_second", t.Writes)
			info.put("bytes_per_second", t.Bytes)
			info.put("share", t.Share)
			info.put("byte_share", t.ByteShare)
			shown = append(shown, info)
		}
		c.put(list.name, shown)
	}
}

// maskTalkers hides the parts of paths that the caller may not see. A hidden prefix is left out, as its requests also
// count toward those above it.
func maskTalkers(o *Operator, top *metrics.Top, shown access.Paths) {
	o.srv.Read(func(t *tree.Tree) {
		top.Prefixes = slices.DeleteFunc(top.Prefixes, func(p metrics.Talker) bool { return !shown.Shows(t, p.Key) })
		for i, one := range top.Combinations {
			if fields := strings.SplitN(one.Key, " ", 3); len(fields) == 3 {
				top.Combinations[i].Key = fields[0] + " " + fields[1] + " " + shown.Mask(t, fields[2])
			}
		}
	})
}
