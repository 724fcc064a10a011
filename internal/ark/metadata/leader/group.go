package leader

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/concurrent"
)

// group watches the Raft group for the leader, and hands over the leadership when the failure detector suspects it.
type group struct {
	*registry
	members map[uint16]*memberProgress
}

type memberProgress struct {
	heard    time.Time
	target   uint64    // the commit index at caughtUp
	caughtUp time.Time // when it had reached the target before
}

func (g *group) run(ctx context.Context) {
	g.members = make(map[uint16]*memberProgress)
	for r := g.registry; ; {
		voters, hosts := g.survey(g.cfg.Replica.Status()), g.state.ActiveClientHosts()
		r.mu.Lock()
		r.faults.view.ClientHosts = hosts
		if len(voters) > 0 {
			r.voters, r.faults.view.Followers = voters, followersOf(g.cfg.Replica.ServerID(), voters)
		}
		verdict := r.faults.verdict
		successors := slices.DeleteFunc(slices.Clone(verdict.Successors), r.isLeftOut)
		r.mu.Unlock()
		if verdict.StepDown && len(successors) > 0 {
			g.cfg.History.handovers.try(ctx, g.term, chooseSuccessor(successors, verdict.Faults), verdict.Urgent)
		}
		if !concurrent.Sleep(ctx, groupEvery) {
			return
		}
	}
}

// chooseSuccessor prefers a server without any fault. One that this server can't reach would hand over again.
func chooseSuccessor(all []uint16, faults []detector.Fault) uint16 {
	healthy := slices.DeleteFunc(slices.Clone(all), func(id uint16) bool {
		return slices.ContainsFunc(faults, func(f detector.Fault) bool { return f.Server == id })
	})
	if len(healthy) > 0 {
		all = healthy
	}
	return all[rand.N(len(all))]
}

func (g *group) survey(s replica.Status) (voters []wire.MetadataServer) {
	now := time.Now()
	for _, m := range s.Members {
		if m.Learner || !s.Leadership.Mine {
			continue
		}
		p, self := g.members[m.ServerID], m.ServerID == g.cfg.Replica.ServerID()
		if p == nil {
			p = &memberProgress{heard: now}
			g.members[m.ServerID] = p
		}
		if m.Active || self {
			p.heard = now
		}
		if m.Match >= p.target || self {
			p.target, p.caughtUp = s.Commit, now
		}
		voters = append(voters, wire.MetadataServer{
			ID: m.ServerID, Silent: now.Sub(p.heard) > raftSilence, Behind: now.Sub(p.caughtUp) > raftLag,
			DiskMs: m.DiskLatencyMs,
		})
	}
	return voters
}

// followersOf returns the voters that respond to a leader.
func followersOf(leader uint16, voters []wire.MetadataServer) (ids []uint16) {
	for _, v := range voters {
		if v.ID != leader && !v.Silent {
			ids = append(ids, v.ID)
		}
	}
	return ids
}

// handovers is the backoff of a server's attempts to hand over its leadership. It outlasts terms, because the next
// leader may be no better. The goroutine of the present term uses it.
type handovers struct {
	last  time.Time
	pause time.Duration
}

// try hands over the leadership unless it is too soon. If that is urgent, the pause does not grow.
func (h *handovers) try(ctx context.Context, t *term, to uint16, urgent bool) {
	since := time.Since(h.last)
	if since < h.pause && (!urgent || since < handoverPause) {
		return
	}
	h.pause = min(max(2*h.pause, handoverPause), maxHandoverPause)
	if since > 2*h.pause+time.Minute {
		h.pause = handoverPause
	}
	h.last = time.Now()
	t.log.Warn("handing over the metadata leadership, because this server is unreachable or slow for others")
	ctx, cancel := context.WithTimeout(ctx, handoverTimeout)
	defer cancel()
	_ = t.cfg.Replica.TransferLeadershipTo(ctx, to) // if it fails, the suspicion remains, and the status shows it
}
