package dnsd

import (
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"
)

// answer answers a message. tcp: it came over that.
func (s *Server) answer(q *dns.Msg, tcp bool) *dns.Msg {
	m := new(dns.Msg)
	m.SetReply(q) // with the question's own spelling
	m.Compress = true
	size := dns.MinMsgSize
	if tcp {
		size = dns.MaxMsgSize
	}
	if opt := q.IsEdns0(); opt != nil {
		m.SetEdns0(maxUDPBytes, false)
		if !tcp {
			size = min(max(int(opt.UDPSize()), dns.MinMsgSize), maxUDPBytes)
		}
		if opt.Version() != 0 {
			m.Rcode = dns.RcodeBadVers
			return m
		}
	}
	switch {
	case q.Opcode != dns.OpcodeQuery:
		m.Rcode = dns.RcodeNotImplemented
	case len(q.Question) != 1:
		m.Rcode = dns.RcodeFormatError
	case q.Question[0].Qclass != dns.ClassINET:
		m.Rcode = dns.RcodeRefused
	default:
		r := reply{Server: s, m: m, q: q.Question[0], most: maxUDPRecords}
		if tcp {
			r.most = maxTCPRecords
		}
		r.resolve()
	}
	records, incomplete := len(m.Answer)+len(m.Ns), m.Truncated
	m.Truncate(size)
	m.Truncated = incomplete || len(m.Answer)+len(m.Ns) < records // additional records are optional (RFC 2181, 9)
	if tcp && m.Truncated {                                       // there is no more to be had
		m.Truncated = false
		s.cutWarning.Do(func() {
			s.log.Warn("a DNS response exceeds 64 KiB; some instances are omitted", "name", q.Question[0].Name)
		})
	}
	return m
}

// reply is an answer that is being made.
type reply struct {
	*Server
	m    *dns.Msg
	q    dns.Question
	zone string
	most int // instances
}

func (r *reply) resolve() {
	name := dns.CanonicalName(r.q.Name)
	for _, z := range r.cfg.Zones {
		if dns.IsSubDomain(z, name) && len(z) > len(r.zone) {
			r.zone = z
		}
	}
	reverse := strings.HasSuffix(name, ".in-addr.arpa.") || strings.HasSuffix(name, ".ip6.arpa.")
	switch {
	case r.zone == "" && !reverse:
		r.m.Rcode = dns.RcodeRefused
	case !r.cfg.Names.Loaded():
		r.m.Rcode = dns.RcodeServerFailure // it passes
	case reverse:
		r.pointers(name)
	default:
		r.m.Authoritative = true
		r.inZone(strings.TrimSuffix(strings.TrimSuffix(name, r.zone), "."))
	}
}

// pointers answers for an address that an instance has. Others are somebody else's business, and whoever forwards to this server
// may ask him.
func (r *reply) pointers(name string) {
	addr, ok := addressOf(name)
	services := r.cfg.Names.At(addr.String())
	if !ok || len(services) == 0 {
		r.m.Rcode = dns.RcodeRefused
		return
	}
	r.m.Authoritative = true
	if r.q.Qtype != dns.TypePTR {
		return
	}
	for _, s := range services[:min(len(services), r.most)] {
		r.add(&dns.PTR{Hdr: r.header(r.q.Name, dns.TypePTR), Ptr: s + "." + r.cfg.Zones[0]})
	}
}

// addressOf reads 3.2.1.10.in-addr.arpa., or 32 digits before ip6.arpa.
func addressOf(name string) (netip.Addr, bool) {
	if text, ok := strings.CutSuffix(name, ".in-addr.arpa."); ok {
		parts := strings.Split(text, ".")
		slices.Reverse(parts)
		a, err := netip.ParseAddr(strings.Join(parts, "."))
		return a, err == nil && a.Is4()
	}
	parts := strings.Split(strings.TrimSuffix(name, ".ip6.arpa."), ".")
	slices.Reverse(parts)
	b, err := hex.DecodeString(strings.Join(parts, ""))
	if err != nil || len(parts) != 32 || len(b) != 16 {
		return netip.Addr{}, false
	}
	return netip.AddrFrom16([16]byte(b)), true
}

func (r *reply) header(name string, t uint16) dns.RR_Header {
	return dns.RR_Header{Name: name, Rrtype: t, Class: dns.ClassINET, Ttl: r.cfg.TTL}
}

func (r *reply) add(rr dns.RR) { r.m.Answer = append(r.m.Answer, rr) }

// none says no: to the name, or only to the type. How long it is remembered is in the zone's SOA.
func (r *reply) none(known bool) {
	if !known {
		r.m.Rcode = dns.RcodeNameError
	}
	r.m.Ns = append(r.m.Ns, r.soa())
}

func (r *reply) soa() dns.RR {
	index, _ := r.cfg.Names.Next()
	return &dns.SOA{
		Hdr: r.header(r.zone, dns.TypeSOA), Ns: r.nameServer(), Mbox: "hostmaster." + r.zone, Serial: uint32(index),
		Refresh: 60, Retry: 10, Expire: 3600, Minttl: r.cfg.TTL,
	}
}

// inZone answers for a name below the zone, "" for the zone itself.
func (r *reply) inZone(name string) {
	found := r.find(name)
	if found.role && r.cfg.Stale() { // the resolver asks another server
		r.m.Rcode, r.m.Authoritative = dns.RcodeServerFailure, false
		return
	}
	if r.q.Qtype == dns.TypeANY && found.known { // never everything (RFC 8482)
		r.add(&dns.HINFO{Hdr: r.header(r.q.Name, dns.TypeHINFO), Cpu: "RFC8482"})
		return
	}
	switch r.q.Qtype {
	case dns.TypeSOA:
		if name == "" {
			r.add(r.soa())
		}
	case dns.TypeNS:
		if name == "" {
			r.add(&dns.NS{Hdr: r.header(r.q.Name, dns.TypeNS), Ns: r.nameServer()})
		}
	case dns.TypeA, dns.TypeAAAA:
		r.addresses(&found)
	case dns.TypeSRV:
		r.services(&found)
	}
	if len(r.m.Answer) == 0 {
		r.none(found.known)
	}
}
