package peer

import (
	"encoding/binary"
	"hash/crc32"
	"maps"
	"net"
	"slices"
)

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

// ConnectedAt reports whether the connection to a peer was made to that address.
func (t *Transport) ConnectedAt(server uint16, addr string) bool {
	p := (*t.peers.Load())[server]
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.connected() && p.found.addr == addr
}

// listDigest is a server list in a hello: for each server, its ID and a checksum of its address.
type listDigest string

const digestEntryBytes = 2 + 4

func digestEntry(server uint16, addr string) listDigest {
	id := binary.LittleEndian.AppendUint16(nil, server)
	return listDigest(binary.LittleEndian.AppendUint32(id, crc32.Checksum([]byte(addr), castagnoli)))
}

func digestOf(list map[uint16]string) (d listDigest) {
	for _, server := range slices.Sorted(maps.Keys(list))[:min(len(list), maxDigestEntries)] {
		d += digestEntry(server, list[server])
	}
	return d
}

// agreement is how many peers a list has at the same address as this server does, minus those that it has elsewhere.
func (t *Transport) agreement(d listDigest) int {
	balance := 0
	for ; len(d) >= digestEntryBytes; d = d[digestEntryBytes:] {
		server := binary.LittleEndian.Uint16([]byte(d[:2]))
		same := func(addr string) bool { return digestEntry(server, addr) == d[:digestEntryBytes] }
		switch p := (*t.peers.Load())[server]; {
		case p == nil:
		case slices.ContainsFunc(p.candidates(), same):
			balance++
		default:
			balance--
		}
	}
	return balance
}

// hosts are those of the candidates.
func (p *outbound) hosts() (all []string) {
	for _, addr := range p.candidates() {
		if host, _, _ := net.SplitHostPort(addr); host != "" {
			all = append(all, host)
		}
	}
	return all
}
