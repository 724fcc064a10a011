package server

import (
	"strings"

	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/coord/state/tree"
)

// What a server says about quotas, which package tree keeps: lines in the log, and figures per namespace, the first
// element of a path (QuotaMetricsUtils). A limit that was exceeded is told of by the server whose client did it.

// otherNamespaces stands for all beyond maxNamespaces. No path has it.
const otherNamespaces = "/"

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
			s.quotaRefused.Count(namespaceOf(e.Path))
			s.noisy.warn("refused a write that would exceed a quota", "path", path, "unit", e.Unit, "now", e.Now, "limit", e.Limit)
		case e.Hard:
			s.noisy.warn("a hard quota is exceeded; it is not enforced (gopherwood quota list says why)",
				"path", path, "unit", e.Unit, "now", e.Now, "limit", e.Limit)
		default:
			s.noisy.warn("a soft quota is exceeded", "path", path, "unit", e.Unit, "now", e.Now, "limit", e.Limit)
		}
	}
}

// namespaceOf is the first element of a path (PathUtils.getTopNamespace).
func namespaceOf(path string) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return name
}

// QuotaFigures are the quotas' figures by namespace: nested quotas are added up, as in ZooKeeper, and a limit is the
// hard one if there is one; -1 each that allows any number.
type QuotaFigures struct {
	CountLimits, ByteLimits metrics.Keyed
	Counts, Bytes           metrics.Keyed
	Refused                 metrics.Keyed // writes of this server's clients
}

func (s *Server) quotaFigures() QuotaFigures {
	f := QuotaFigures{CountLimits: metrics.Keyed{}, ByteLimits: metrics.Keyed{}, Counts: metrics.Keyed{}, Bytes: metrics.Keyed{}, Refused: s.quotaRefused.Counts()}
	s.Mu.RLock()
	defer s.Mu.RUnlock()
	s.Tree.Quotas(func(q tree.Quota) bool {
		name := namespaceOf(q.Path)
		if _, known := f.Counts[name]; !known && len(f.Counts) >= maxNamespaces {
			name = otherNamespaces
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
