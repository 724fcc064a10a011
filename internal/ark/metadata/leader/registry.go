package leader

import (
	"slices"
	"sync"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/engine/replica"
)

// registry is what the storage servers have reported to this leader, and what it has concluded from that. Heartbeats
// write it, and the leader's tasks read it.
type registry struct {
	*term

	mu          sync.Mutex // guards the following fields
	seen        map[uint16]*serverReport
	coordinator *topology.Coordinator
	faults      faults
	pressure    pressure
	voters      []wire.MetadataServer // copied on write
	copies      int                   // the latest replication factor that storage servers have reported
	copiesAtMs  int64
	onDisks     tableEvidence
}

// serverReport is what a storage server reported in its last heartbeat.
type serverReport struct {
	wire.Heartbeat // without its Reports
	at             time.Time
	peer           wire.Peer
}

func (s *serverReport) up() bool { return s != nil && time.Since(s.at) < SilentAfter }

// settings returns the policy, with a higher replication factor if a restore has lost an increase. r.mu is held.
func (r *registry) settings(f *topology.Cluster) topology.Policy {
	p := f.Settings()
	if r.copiesAtMs > p.CopiesAtMs && r.copies > p.Copies {
		p.Copies, p.CopiesAtMs = min(r.copies, topology.MaxCopies), r.copiesAtMs
	}
	return p
}

// mayBeUp reports whether a server is up, or this leader is too new to tell. The caller holds r.mu.
func (r *registry) mayBeUp(id uint16) bool {
	return r.seen[id].up() || time.Since(r.began) < SilentAfter
}

// listed omits the servers that were removed and have been stopped, unless they are metadata servers.
func (r *registry) listed(servers []topology.Server) []topology.Server {
	if !slices.ContainsFunc(servers, func(s topology.Server) bool { return s.IsRemoved() }) {
		return servers
	}
	metadata := r.cfg.Replica.Status().Members
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(servers), func(s topology.Server) bool {
		votes := func(m replica.MemberStatus) bool { return m.ServerID == s.ID && !m.Learner }
		return s.IsRemoved() && !r.seen[s.ID].up() && !slices.ContainsFunc(metadata, votes)
	})
}

// sizes returns the bytes of a chain's replica, and how many of them its joining member has.
func (r *registry) sizes(c *topology.Chain) (bytes, copied int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range c.Members {
		switch report, _ := r.coordinator.LastReport(m.Target); {
		case m.Joining != 0:
			copied = report.Bytes
		case m.State == topology.Serving:
			bytes = max(bytes, report.Bytes)
		}
	}
	return bytes, min(bytes, copied)
}

// pinTime is how long a removed file stays, so that its readers can pin it. They need far less than they usually get, so
// it is short while the space is needed. After a failover, they have to find the new leader first.
func (r *registry) pinTime() time.Duration {
	r.mu.Lock()
	urgent := r.pressure.urgent
	r.mu.Unlock()
	switch {
	case !urgent:
		return r.cfg.KeepRemoved
	case !r.state.PinsPromptly():
		return min(r.cfg.KeepRemoved, slowPinTime)
	}
	return min(r.cfg.KeepRemoved, max(promptPinTime, failoverPinTime-time.Since(r.began)))
}

// isLeftOut reports whether a server is a voter that does not follow the log. r.mu is held.
func (r *registry) isLeftOut(id uint16) bool {
	return slices.ContainsFunc(r.voters, func(v wire.MetadataServer) bool {
		return v.ID == id && (v.Silent || v.Behind)
	})
}
