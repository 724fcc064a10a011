package serve

import (
	"cmp"
	"log/slog"

	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/coord/discovery/hosts"
	"gopherwood/internal/coord/server"
)

const (
	// reservedFiles are for the data directory, the audit log, certificates and the listeners themselves.
	reservedFiles = 96
	// memberFiles are for each other server: messages, snapshots and the console's questions go to it.
	memberFiles = 8
	// peerFiles is how many connections the port for the other servers accepts, and oldServerFiles how many a migration makes.
	peerFiles      = 256
	oldServerFiles = 32
	// leastClients get in however low the limit is.
	leastClients = 16
)

// divideFiles divides limit file descriptors among the listeners, so that connections can never take those that the
// log, the snapshots and the connections to other servers need. Listeners that are not configured get none.
func (s *settings) divideFiles(limit int, log *slog.Logger) {
	share := func(wanted bool, most, fraction int) int {
		if !wanted {
			return 0
		}
		return max(min(most, limit/fraction), 1)
	}
	ensemble := s.IsEnsemble()
	s.Admin.HTTP.MaxConns = share(s.Admin.HTTP.Port != 0, daemon.DefaultAdminConns, 16)
	s.Admin.Metrics.MaxConns = share(s.Admin.Metrics.Port != 0, daemon.DefaultMetricsConns, 64)
	s.Names.MaxDNSConns = share(s.Names.DNS.Port != 0, 1000, 16)
	s.Peers.MaxElectionConns = share(ensemble, daemon.DefaultElectionConns, 32)
	rest := limit - reservedFiles - s.Admin.HTTP.MaxConns - s.Admin.Metrics.MaxConns -
		s.Names.MaxDNSConns - s.Peers.MaxElectionConns
	if s.Names.DNS.Port != 0 || s.Names.Subtrees != "" {
		rest -= 2 * hosts.MaxLookups
	}
	if ensemble {
		rest -= peerFiles + oldServerFiles + memberFiles*len(s.Server.Members)
	}
	wanted := cmp.Or(s.Server.MaxConns, server.DefaultMaxConns)
	s.Server.MaxConns = min(wanted, max(rest, leastClients))
	if s.Server.MaxConns < wanted {
		log.Info("the open file limit caps client connections; raise it (LimitNOFILE, ulimit -n) to allow more",
			"files", limit, "connections", s.Server.MaxConns)
	}
}
