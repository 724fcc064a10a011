package peer

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/platform/member"
)

// A copy of a data directory has the same IDs as its original, and remembers the original's peers. So a server does not
// take a caller's word for who it is. It goes by its own addresses: a caller is admitted if it is the instance that
// answers at one of them, or the one that was admitted last. Nothing that a copy says changes where a server dials.
//
// Two servers that have just started both dial. The first is refused, but learns the other's instance from the answer,
// and so admits the call that comes back.

// Instance tells a server from copies of it.
type Instance struct {
	// ID is the same for two processes only if they have used the very same directory, one after the other.
	ID uint64
	// Start and Previous name this start and the one before it, as the directory has recorded them.
	Start, Previous uint64
	// Moving says that addresses in its server list were edited, as they are for a staging copy.
	Moving bool
}

// follows reports whether i may be last's server, restarted on another machine under the same name.
func (i Instance) follows(last Instance) bool {
	return !i.Moving && i.Previous == last.Start
}

// instances is what is known of those who call. Its mutex is taken last.
type instances struct {
	mu       sync.Mutex
	byServer map[uint16]*claimants
}

// claimants are those who have called with one server ID.
type claimants struct {
	admitted *inbound    // the latest, which may have ended; nil: there was none
	refused  []*claimant // since then; at most maxClaimants
}

type claimant struct {
	Instance
	ip    netip.Addr
	since time.Time // of its first call
	heard uint64    // messages of the admitted instance before this one's first call
}

// admit notes an instance whose messages are delivered from now on.
func (s *instances) admit(in *inbound) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byServer[in.hello.from] = &claimants{admitted: in}
}

func (s *instances) wasAdmittedLast(h hello) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.byServer[h.from]
	return c != nil && c.admitted != nil && c.admitted.hello.instance.ID == h.instance.ID
}

// refuse notes a caller that is not admitted, and reports whether this is its first call.
func (s *instances) refuse(h hello, ip netip.Addr) (first bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.byServer[h.from]
	if c == nil {
		c = new(claimants)
		s.byServer[h.from] = c
	}
	if slices.ContainsFunc(c.refused, func(r *claimant) bool { return r.Instance == h.instance }) {
		return false
	}
	r := &claimant{Instance: h.instance, ip: ip, since: time.Now()}
	if c.admitted != nil {
		r.heard = c.admitted.delivered.Load()
	}
	c.refused = append(c.refused[max(0, len(c.refused)+1-maxClaimants):], r)
	return true
}

// isRecent reports whether a refused caller is so new that this server may not have dialled it yet.
func (s *instances) isRecent(h hello) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.byServer[h.from]
	return c != nil && !slices.ContainsFunc(c.refused, func(r *claimant) bool {
		return r.Instance == h.instance && time.Since(r.since) >= startTime
	})
}

// successorIP is where a server has called from that seems to have moved; the zero value if none has. A caller that
// has run beside the admitted instance is a copy, and no successor.
func (s *instances) successorIP(server uint16) netip.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.byServer[server]; c != nil && c.admitted != nil {
		for _, r := range c.refused {
			if r.follows(c.admitted.hello.instance) && r.heard == c.admitted.delivered.Load() {
				return r.ip
			}
		}
	}
	return netip.Addr{}
}

// checkInstance returns a *RefusedError for a caller that may be a copy.
func (t *Transport) checkInstance(h hello, ip netip.Addr) error {
	p, members := (*t.peers.Load())[h.from], t.members.Load()
	joining := t.own.Load().clusterID == 0 || (members != nil && len(*members) == 0)
	switch {
	case h.clusterID == 0: // it has no data
		return nil
	case t.instances.wasAdmittedLast(h), p != nil && p.hasAnswered(h.instance.ID):
		return nil
	case p == nil && joining:
		return nil
	case p == nil && !h.unlisted && t.agreement(h.list) >= 0: // it was removed, or is yet to be added
		return nil
	case p == nil:
		return &RefusedError{RefusedInstance, fmt.Sprintf("server %d does not know server %d, whose list has other "+
			"addresses, so that may be a copy; if it is to join, correct the lists, or start it with an empty data "+
			"directory", member.Number(t.cfg.ServerID), member.Number(h.from))}
	}
	if t.instances.refuse(h, ip) { // only once, so that a copy does not set the pace of the dials
		p.showedUp()
	}
	return &RefusedError{RefusedInstance, fmt.Sprintf("server %d expects server %d at %s, and has not reached "+
		"the caller there, so that may be a copy, which must list only other copies; if the server has moved, stop "+
		"it at its old address, and give the other servers the new list; otherwise check that this address "+
		"is reachable", member.Number(t.cfg.ServerID), member.Number(h.from), p.address())}
}

// noteAnswer records which instance has answered on a route.
func (p *outbound) noteAnswer(r route, instance uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.answers) >= maxClaimants {
		clear(p.answers)
	}
	p.answers[r] = instance
}

// hasAnswered reports whether an instance is the one that is connected, or else has answered on some route.
func (p *outbound) hasAnswered(instance uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.connected() {
		return p.instance == instance
	}
	return slices.Contains(slices.Collect(maps.Values(p.answers)), instance)
}
