package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/dustin/go-humanize/english"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/ark/storage"
	"gopherwood/internal/engine/replica"
)

func probe(check func(*http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := check(r); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	}
}

// readyProbe is /readyz. With ?redundancy, it also asks the leader about the other servers.
type readyProbe struct {
	local  func() error
	status func(context.Context) (*ark.Status, error)

	mu      sync.Mutex
	asked   time.Time
	verdict error // shared for statusAge, because the route needs no certificate
}

func (p *readyProbe) check(r *http.Request) error {
	if err := p.local(); err != nil || !r.URL.Query().Has("redundancy") {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.asked) < statusAge {
		return p.verdict
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), statusTimeout)
	defer cancel()
	if s, err := p.status(ctx); err != nil {
		p.verdict = errors.New("the metadata leader has not reported the cluster's status")
	} else if p.verdict = checkRedundancy(s, 0); p.verdict != nil {
		p.verdict = fmt.Errorf("waiting for full redundancy: %w", p.verdict)
	}
	p.asked = time.Now()
	return p.verdict
}

var errStarting = errors.New("starting: opening the disks, or waiting for a quorum of the metadata servers (all of them in a new cluster)")

func alive(s *server.Server) error {
	if s.Storage() == nil {
		return cmp.Or(s.Err(), errStarting)
	}
	return s.Err()
}

// Ready returns an error while a rolling restart should wait before the next server.
func Ready(s *server.Server) error {
	disks := s.Storage()
	if err := alive(s); err != nil || disks == nil {
		return cmp.Or(err, errStarting)
	}
	if err := readiness(s.Cluster(), s.Config().ID, disks.Stats()); err != nil || s.Master() == nil {
		return err
	}
	return metadataReadiness(s.Config().ID, s.Master().Replica().Status())
}

// metadataReadiness is what a metadata server knows of its own place in the Raft group. The leader's opinion is not
// enough: for some seconds it takes a server that has lost its data for the voter that it was.
func metadataReadiness(id uint16, s replica.Status) error {
	replaces := func(m replica.MemberStatus) bool { return m.ServerID == id && !m.Learner && m.RaftID != s.RaftID }
	switch {
	case len(s.Members) == 0 || slices.ContainsFunc(s.Members, replaces):
		return errors.New("its metadata server has no vote yet: it is joining the Raft group")
	case s.Joint:
		return errors.New("a change of the metadata servers is in progress")
	case s.Leadership.Leader == 0:
		return errors.New("its metadata server knows no leader: if that lasts, check its Raft port")
	}
	return nil
}

// readiness is Ready for a server that has started. A failed disk beside working ones is no reason to wait, as waiting
// does not help. Neither is a move, which adds a replica before it takes one away.
func readiness(f topology.Cluster, id uint16, stats storage.Stats) error {
	own, _ := f.Server(id)
	working, retired, behind := 0, 0, 0
	for i, d := range stats.Disks {
		slot := topology.SlotOf(id, uint8(i))
		inUse := f.InUse(slot)
		switch {
		case !inUse && own.UsageOf(i).Mode != topology.Active:
			retired++
		case d.State.Bad != "":
		case d.Replicas+d.Moving == 0 && hasSettledMember(f, slot): // they have not been opened yet
			working++
			behind++
		case inUse:
			working++
			behind += d.Replicas - d.Serving
		default:
			working++
		}
	}
	switch {
	case working == 0 && retired < len(stats.Disks):
		return errors.New("no healthy disk")
	case stats.HeartbeatAge > leader.SilentAfter:
		return errors.New("no metadata leader responds")
	case stats.Unready != "":
		return errors.New(stats.Unready)
	case len(f.Tables) == 0:
		return errors.New("the cluster is waiting for more servers")
	case behind > 0:
		return fmt.Errorf("%s not up to date", english.Plural(behind, "replica is", "replicas are"))
	}
	return nil
}

// hasSettledMember reports whether a disk has a replica that is neither joining nor leaving its chain.
func hasSettledMember(f topology.Cluster, s topology.Slot) bool {
	return slices.ContainsFunc(f.Chains, func(c topology.Chain) bool {
		m, ok := c.Member(topology.TargetOf(c.ID, s))
		return ok && m.Joining == 0 && m.Outgoing == 0
	})
}
