package server

import (
	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// What a server says about quotas, which package tree keeps: lines in the log, and figures per namespace, the first
// element of a path (QuotaMetricsUtils). A limit that was exceeded is told of by the server whose client did it.

// tellQuotas logs and counts the limits that a command of this server's clients exceeded. The loop calls it.
func (s *Server) tellQuotas(over []tree.QuotaExcess) {
	for i := range over {
		e := &over[i]
		path := printable(e.Path)
		switch {
		case e.Unit == tree.QuotaMalformed:
			s.noisy.warn("cannot parse a quota's limits, so it is ignored; set them again with setquota", "path", path)
			continue
		case e.Refused:
			s.quotaRefused.Count(metrics.NamespaceOf(e.Path))
			s.noisy.warn("refused a write that would exceed a quota", "path", path, "unit", e.Unit, "now", e.Now, "limit", e.Limit)
		case e.Hard:
			s.noisy.warn("a hard quota is exceeded; it is not enforced (gopherwood quota list says why)",
				"path", path, "unit", e.Unit, "now", e.Now, "limit", e.Limit)
		default:
			s.noisy.warn("a soft quota is exceeded", "path", path, "unit", e.Unit, "now", e.Now, "limit", e.Limit)
		}
	}
}

// admitEphemerals returns the operation of the write that r has just encoded which would exceed a limit on ephemeral
// znodes, or -1. The session's earlier writes may make room, so it waits for them before it refuses.
func (r *run) admitEphemerals() (failed int) {
	c, quotas, ops := r.c, &r.c.srv.quotas, r.enc.cmd.Ops
	if !quotas.HasLimiters() || quotas.AdmitEphemerals(&r.ticket, ops, r.release) < 0 {
		return -1
	}
	c.mu.Lock()
	c.waitLocked(waitAlone)
	c.mu.Unlock()
	return quotas.AdmitEphemerals(&r.ticket, ops, r.release)
}

// refuseAtLimit counts and logs a refused request, and returns its code. That is not QUOTAEXCEEDED, with which older
// clients lose their sessions or crash.
func refuseAtLimit(c *conn, path, what string) zk.Code {
	if l := c.srv.quotas.Limiter(path); l != nil {
		l.Throttled.Add(1)
	}
	c.srv.noisy.warn("refused a request with SYSTEMERROR, because its quota allows no more "+what,
		"client", c, "path", printable(path))
	return zk.ErrSystem
}

// QuotaUse is one limit of a quota, and how much of it is used.
type QuotaUse struct {
	Path, Name  string // Name is that of the flag of quota set
	Limit, Used int64  // for a rate, Used is the total since the limit was set
	IsRate      bool
}

// QuotaUses returns the limits that are set, and how many requests each quota has delayed or refused.
func QuotaUses(s *Server) (all []QuotaUse, throttled map[string]int64) {
	throttled = map[string]int64{}
	s.Mu.RLock()
	defer s.Mu.RUnlock()
	for q := range s.Tree.Quotas {
		add := func(name string, limit, used int64, isRate bool) {
			if limit >= 0 {
				all = append(all, QuotaUse{q.Path, name, limit, used, isRate})
			}
		}
		add("nodes", limitOf(q.CountLimit, q.CountHardLimit), q.Count, false)
		add("bytes", limitOf(q.BytesLimit, q.BytesHardLimit), q.Bytes, false)
		if l := s.quotas.Limiter(q.Path); l != nil && l.Path == q.Path {
			add("request-rate", l.Limits.Requests, l.Requests.Load(), true)
			add("byte-rate", l.Limits.Bytes, l.Bytes.Load(), true)
			add("watches", l.Limits.Watches, l.Watches.Load(), false)
			add("ephemerals", l.Limits.Ephemerals, tree.EphemeralsUnder(s.Tree, q.Path), false)
			throttled[q.Path] = l.Throttled.Load()
		}
	}
	return all, throttled
}

// QuotaFigures are the quotas' figures by namespace: nested quotas are added up, as in ZooKeeper, and a limit is the
// hard one if there is one; -1 each that allows any number.
type QuotaFigures struct {
	CountLimits, ByteLimits metrics.Keyed
	Counts, Bytes           metrics.Keyed
	Refused                 metrics.Keyed // writes of this server's clients
}

func quotaFigures(s *state.Store, refused metrics.Keyed) QuotaFigures {
	f := QuotaFigures{CountLimits: metrics.Keyed{}, ByteLimits: metrics.Keyed{}, Counts: metrics.Keyed{}, Bytes: metrics.Keyed{}, Refused: refused}
	s.Mu.RLock()
	defer s.Mu.RUnlock()
	s.Tree.Quotas(func(q tree.Quota) bool {
		name := metrics.NamespaceOf(q.Path)
		if _, known := f.Counts[name]; !known && len(f.Counts) >= metrics.MaxNamespaces {
			name = metrics.OtherNamespaces
		}
		f.Counts[name] += q.Count
		f.Bytes[name] += q.Bytes
		f.CountLimits[name] += limitOf(q.CountLimit, q.CountHardLimit)
		f.ByteLimits[name] += limitOf(q.BytesLimit, q.BytesHardLimit)
		return true
	})
	return f
}

func limitOf(soft, hard int64) int64 {
	if hard > -1 {
		return hard
	}
	return soft
}
