package dnsd

import (
	"encoding/hex"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"gopherwood/internal/discovery/catalog"
)

// Labels of a zone that stand for no service.
const (
	labelServer  = "ns"      // this server
	labelAddress = "addr"    // 0a010203.addr is 10.1.2.3: the targets of SRV records
	labelAny     = "any"     // one instance of many: any.billing
	labelService = "service" // Consul's spelling: billing.service, also with a data centre behind it
)

// roles are labels that a service may have now and then: while it has none of them the name is not wrong.
var roles = []string{"primary", "replica", "leader", "controller"}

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
	m.Truncate(size)
	if tcp && m.Truncated { // there is no more to be had
		m.Truncated = false
		s.warnCut(q.Question[0].Name)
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
	services := []string(nil)
	if ok {
		services = r.cfg.Names.At(addr.String())
	}
	if len(services) == 0 {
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
		Hdr: r.header(r.zone, dns.TypeSOA), Ns: labelServer + "." + r.zone, Mbox: "hostmaster." + r.zone, Serial: uint32(index),
		Refresh: 60, Retry: 10, Expire: 3600, Minttl: r.cfg.TTL,
	}
}

// inZone answers for a name below the zone, "" for the zone itself.
func (r *reply) inZone(name string) {
	found := r.find(name)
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
			r.add(&dns.NS{Hdr: r.header(r.q.Name, dns.TypeNS), Ns: labelServer + "." + r.zone})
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

// found is what a name stands for.
type found struct {
	known     bool // it is not wrong, whatever it stands for now
	addrs     []netip.Addr
	instances []*catalog.Instance // in any order
	port      string              // of a port that has a name; "": the usual one
	named     bool                // they are at names, and others know the addresses
}

// find finds out what a name stands for. Consul's spelling is tried last: a service may be called "service".
func (r *reply) find(name string) (f found) {
	if name == "" {
		return found{known: true}
	}
	labels := strings.Split(name, ".")
	if f = r.look(labels); f.known {
		return f
	}
	for behind := 1; behind <= 2 && behind < len(labels); behind++ {
		if at := len(labels) - behind; labels[at] == labelService {
			return r.look(labels[:at])
		}
	}
	return f
}

func (r *reply) look(labels []string) found {
	name := strings.Join(labels, ".")
	last := labels[len(labels)-1]
	switch {
	case name == labelServer:
		return found{known: true, addrs: r.cfg.Self}
	case name == labelAddress || name == labelService || labels[0] == "_tcp" || labels[0] == "_udp": // others are below it
		return found{known: len(labels) == 1 || r.cfg.Names.Known(strings.Join(labels[1:], "."))}
	case last == labelAddress && len(labels) == 2:
		b, err := hex.DecodeString(labels[0])
		if a, ok := netip.AddrFromSlice(b); ok && err == nil {
			return found{known: true, addrs: []netip.Addr{a}}
		}
		return found{}
	case len(labels) > 1 && strings.HasPrefix(labels[0], "_") && strings.HasPrefix(labels[1], "_"):
		return r.byProtocol(labels[0][1:], labels[1][1:], labels[2:])
	}
	if s := r.cfg.Names.Service(name); s != nil {
		return found{known: true, instances: r.up(s, ""), named: s.Named}
	}
	known := r.cfg.Names.Known(name)
	if len(labels) == 1 {
		return found{known: known}
	}
	rest := strings.Join(labels[1:], ".")
	s := r.cfg.Names.Service(rest)
	isRole := labels[0] == labelAny || slices.Contains(roles, labels[0])
	switch {
	case s == nil:
		return found{known: known || isRole && r.cfg.Names.Known(rest)}
	case labels[0] == labelAny:
		return found{known: true, instances: r.any(s), named: s.Named}
	}
	known = known || isRole || slices.ContainsFunc(s.Instances, func(i catalog.Instance) bool { return i.HasTag(labels[0]) || catalog.Label(i.ID) == labels[0] })
	return found{known: known, instances: r.up(s, labels[0]), named: s.Named}
}

// byProtocol is _billing._tcp, _billing._v2 for a tag, and _admin._tcp.billing for a port that has a name.
func (r *reply) byProtocol(first, protocol string, rest []string) found {
	tag := protocol
	if protocol == "tcp" || protocol == "udp" {
		tag = ""
	}
	name := strings.Join(append([]string{first}, rest...), ".")
	if s := r.cfg.Names.Service(name); s != nil {
		return found{known: true, instances: r.up(s, tag)}
	}
	behind := strings.Join(rest, ".")
	if s := r.cfg.Names.Service(behind); s != nil {
		known := slices.ContainsFunc(s.Instances, func(i catalog.Instance) bool { return i.Ports[first] != 0 })
		return found{known: known, instances: r.up(s, tag), port: first}
	}
	return found{known: r.cfg.Names.Known(name) || len(rest) > 0 && r.cfg.Names.Known(behind)}
}

// fits says whether an instance takes clients, has the tag or the ID, and an address of the kind that is asked for.
func (r *reply) fits(s *catalog.Service, in *catalog.Instance, which string) bool {
	if in.State != catalog.Up || which != "" && !in.HasTag(which) && catalog.Label(in.ID) != which {
		return false
	}
	if s.Named || r.q.Qtype != dns.TypeA && r.q.Qtype != dns.TypeAAAA {
		return true
	}
	a, ok := in.Addr()
	return ok && a.Is4() == (r.q.Qtype == dns.TypeA)
}

// up are the instances that fit, in an order of chance. Of more than an answer has room for it is as many as it has, from any one on.
func (r *reply) up(s *catalog.Service, which string) []*catalog.Instance {
	var all []*catalog.Instance
	n := len(s.Instances)
	for i, from := 0, rand.IntN(max(n, 1)); i < n; i++ {
		in := &s.Instances[(from+i)%n]
		if !r.fits(s, in, which) {
			continue
		}
		if len(all) == r.most {
			r.m.Truncated = true
			break
		}
		all = append(all, in)
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// any is one instance that fits, each as likely as the others.
func (r *reply) any(s *catalog.Service) []*catalog.Instance {
	for range anyTries { // most of them do
		if len(s.Instances) == 0 {
			return nil
		}
		if in := &s.Instances[rand.IntN(len(s.Instances))]; r.fits(s, in, "") {
			return []*catalog.Instance{in}
		}
	}
	var one *catalog.Instance
	seen := 0
	for i := range s.Instances {
		if in := &s.Instances[i]; r.fits(s, in, "") {
			if seen++; rand.IntN(seen) == 0 {
				one = in
			}
		}
	}
	if one == nil {
		return nil
	}
	return []*catalog.Instance{one}
}

// addresses answers for A and AAAA. Of instances that are at a name somebody else knows the addresses: one of them is named.
func (r *reply) addresses(f *found) {
	if f.named && len(f.instances) > 0 {
		r.add(&dns.CNAME{Hdr: r.header(r.q.Name, dns.TypeCNAME), Target: dns.Fqdn(f.instances[0].Host)})
		return
	}
	addrs := f.addrs
	for _, in := range f.instances {
		if a, ok := in.Addr(); ok {
			addrs = append(addrs, a)
		}
	}
	told := make(map[netip.Addr]bool, len(addrs)) // instances may share one
	for _, a := range addrs {
		if rr := r.address(r.q.Name, a); !told[a] && rr.Header().Rrtype == r.q.Qtype {
			told[a] = true
			r.add(rr)
		}
	}
}

func (r *reply) address(name string, a netip.Addr) dns.RR {
	if a.Is4() {
		return &dns.A{Hdr: r.header(name, dns.TypeA), A: a.AsSlice()}
	}
	return &dns.AAAA{Hdr: r.header(name, dns.TypeAAAA), AAAA: a.AsSlice()}
}

// services answers for SRV, with the addresses of its targets.
func (r *reply) services(f *found) {
	type end struct {
		target string
		port   uint16
	}
	told := map[end]bool{} // one that registered twice has one record; port 0 is for the address
	for _, in := range f.instances {
		port := in.Port
		if f.port != "" {
			port = in.Ports[f.port]
		}
		if port == 0 {
			continue
		}
		target := dns.Fqdn(in.Host)
		a, isAddr := in.Addr()
		if isAddr {
			target = hex.EncodeToString(a.AsSlice()) + "." + labelAddress + "." + r.zone
		}
		if told[end{target, port}] {
			continue
		}
		told[end{target, port}] = true
		r.add(&dns.SRV{Hdr: r.header(r.q.Name, dns.TypeSRV), Priority: 1, Weight: max(1, in.Weight), Port: port, Target: target})
		if isAddr && !told[end{target, 0}] {
			told[end{target, 0}] = true
			r.m.Extra = append(r.m.Extra, r.address(target, a))
		}
	}
}
