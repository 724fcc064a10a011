package serve

import (
	"cmp"
	"log/slog"

	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/coord/discovery/hosts"
	"gopherwood/internal/coord/server"
)

// budget divides the process's file descriptors among its listeners, so that connections can never take those that the
// log, the snapshots and the connections to other servers need.
type budget struct {
	clients, admin, metrics, dns, election int

	feeds int // the part of admin that may wait for history
}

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

// newBudget divides limit descriptors. Listeners that are not configured get none.
func (s *settings) newBudget(limit int) (b budget) {
	share := func(wanted bool, most, fraction int) int {
		if !wanted {
			return 0
		}
		return max(min(most, limit/fraction), 1)
	}
	ensemble := s.hasPeers()
	b.admin = share(s.Admin.HTTP.Port != 0, daemon.DefaultAdminConns, 16)
	b.feeds = max(b.admin/2, 1)
	b.metrics = share(s.Admin.Metrics.Port != 0, daemon.DefaultMetricsConns, 64)
	b.dns = share(s.Names.DNS.Port != 0, 1000, 16)
	b.election = share(ensemble, daemon.DefaultElectionConns, 32)
	rest := limit - reservedFiles - b.admin - b.metrics - b.dns - b.election
	if s.Names.DNS.Port != 0 || s.Names.Subtrees != "" {
		rest -= 2 * hosts.MaxLookups
	}
	if ensemble {
		rest -= peerFiles + oldServerFiles + memberFiles*len(s.Server.Members)
	}
	b.clients = min(cmp.Or(s.Server.MaxConns, server.DefaultMaxConns), max(rest, leastClients))
	return b
}

// announce tells the operator if the limit of open files leaves room for fewer clients than are configured.
func (b budget) announce(s *settings, limit int, log *slog.Logger) {
	if b.clients < cmp.Or(s.Server.MaxConns, server.DefaultMaxConns) {
		log.Info("the open file limit caps client connections; raise it (LimitNOFILE, ulimit -n) to allow more", "files", limit, "connections", b.clients)
	}
}
