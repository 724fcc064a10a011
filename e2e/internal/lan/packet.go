package lan

import (
	"encoding/binary"
	"net/netip"
)

// Packet describes a TCP packet.
type Packet struct {
	From, To      netip.AddrPort
	Size          int  // in bytes, with the headers
	Opens, Closes bool // it has SYN; it has FIN or RST
}

// Connection identifies a TCP connection by its ends, the lower one first.
type Connection [2]netip.AddrPort

// Connection is the same for the packets of both directions.
func (p Packet) Connection() Connection {
	if p.From.Compare(p.To) < 0 {
		return Connection{p.From, p.To}
	}
	return Connection{p.To, p.From}
}

// IsLarge reports whether the packet is lost on a path with a wrong MTU, such as a tunnel.
func (p Packet) IsLarge() bool { return p.Size > tunnelMTU }

// Filter selects packets. A LAN calls its filters one at a time, and they must not call it.
type Filter func(Packet) bool

// Existing returns a filter for the connections that were opened before it is first used.
func Existing() Filter {
	opened := map[Connection]bool{}
	return func(p Packet) bool {
		if p.Opens {
			opened[p.Connection()] = true
		}
		return !opened[p.Connection()]
	}
}

// parseTCP reads the headers of an IPv4 packet.
func parseTCP(b []byte) (p Packet, ok bool) {
	const protocolTCP, fin, syn, rst = 6, 1, 2, 4
	header := int(b[0]&0xf) * 4
	if b[9] != protocolTCP || len(b) < header+20 {
		return p, false
	}
	tcp := b[header:]
	return Packet{
		From: netip.AddrPortFrom(netip.AddrFrom4([4]byte(b[12:])), binary.BigEndian.Uint16(tcp)),
		To:   netip.AddrPortFrom(netip.AddrFrom4([4]byte(b[16:])), binary.BigEndian.Uint16(tcp[2:])),
		Size: len(b), Opens: tcp[13]&syn != 0, Closes: tcp[13]&(fin|rst) != 0,
	}, true
}
