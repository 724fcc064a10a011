package adminserver

import (
	"net/http"
	"strconv"
	"strings"

	"gopherwood/internal/server/metrics"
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
	c.put("half_life_seconds", top.HalfLifeSeconds)
	c.put("looked_at_one_of", top.LookedAtOneOf)
	c.put("requests_per_second", top.RequestsPerSecond)
	for _, list := range []struct {
		name, key string
		talkers   []metrics.Talker
	}{{"clients", "client", top.Clients}, {"path_prefixes", "path", top.Prefixes}, {"operations", "operation", top.Operations}, {"combinations", "", top.Combinations}} {
		shown := []*object{}
		for _, t := range list.talkers {
			info := &object{}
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
			info.put("bytes_per_second", t.Size)
			info.put("share", t.Share)
			shown = append(shown, info)
		}
		c.put(list.name, shown)
	}
}
