package peer

import "slices"

// SetAlternates gives the peers of the last SetPeers further addresses, which are dialled in turn while the first one
// fails: during a rolling change of hosts or ports, nobody knows for certain where a server listens. The handshake
// rejects any other server found there, and is refused by the original of which this ensemble is a copy.
func (t *Transport) SetAlternates(alternates map[uint16][]string) {
	for server, p := range *t.peers.Load() {
		p.mu.Lock()
		if !slices.Equal(p.alternates, alternates[server]) {
			p.alternates = alternates[server]
			clear(p.answers)
			p.retryNow()
		}
		p.mu.Unlock()
	}
}

// candidates are all addresses that the peer may have, the most likely one first.
func (p *outbound) candidates() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := []string{p.addr}
	for _, addr := range append([]string{p.was}, p.alternates...) {
		if addr != "" && !slices.Contains(all, addr) {
			all = append(all, addr)
		}
	}
	return all
}

// next is where to dial.
func (p *outbound) next() string {
	all := p.candidates()
	return all[(p.attempts-1)%len(all)]
}

// whereabouts is how the peer has answered since it last moved, or else where it should be.
func (p *outbound) whereabouts() route {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.connected() && p.found.addr != "" {
		return p.found
	}
	return route{addr: p.addr}
}
