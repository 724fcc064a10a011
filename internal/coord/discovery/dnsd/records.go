package dnsd

import (
	"math/rand/v2"
	"net/netip"
	"slices"

	"github.com/miekg/dns"

	"gopherwood/internal/coord/discovery/catalog"
)

// fits says whether an instance takes clients, is selected, and may have what is asked for.
func (r *reply) fits(f *found, in *catalog.Instance) bool {
	host, port := in.At(f.port)
	switch {
	case in.State != catalog.Up || !f.selects(in):
		return false
	case r.q.Qtype == dns.TypeSRV:
		return port != 0
	case f.port != "" && port == 0:
		return false
	}
	a, err := netip.ParseAddr(host)
	return err != nil || r.wants(a.Unmap())
}

func (r *reply) wants(a netip.Addr) bool { return a.Is4() == (r.q.Qtype == dns.TypeA) }

// instances are those that fit, in random order. If there are more than an answer has room for, it is a random range of them.
func (r *reply) instances(f *found) (all []*catalog.Instance) {
	s := f.service
	if s == nil || len(s.Instances) == 0 {
		return nil
	}
	n := len(s.Instances)
	for try := 0; f.one && !s.HasHostNames && try < anyTries; try++ { // most of them fit
		if in := &s.Instances[rand.IntN(n)]; r.fits(f, in) {
			return []*catalog.Instance{in}
		}
	}
	for i, from := 0, rand.IntN(n); i < n; i++ {
		in := &s.Instances[(from+i)%n]
		if !r.fits(f, in) {
			continue
		}
		if len(all) == r.most {
			r.m.Truncated = !f.one
			break
		}
		all = append(all, in)
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

func hostsOf(instances []*catalog.Instance, port string) []string {
	hosts := make([]string, len(instances))
	for i, in := range instances {
		hosts[i], _ = in.At(port)
	}
	return hosts
}

// addresses answers for A and AAAA. It resolves host names, because stub resolvers and forwarders follow no CNAME into another
// zone (RFC 1034, 5.3.1), and because a name with a CNAME can have no SRV records (RFC 2181, 10.1).
func (r *reply) addresses(f *found) {
	hosts := hostsOf(r.instances(f), f.port)
	addrs := f.addrs
	if len(hosts) > 0 {
		addrs = slices.Concat(r.cfg.Hosts.Resolve(hosts)...)
	}
	if len(addrs) == 0 && len(hosts) > 0 && !hasAddress(f) { // a recursive resolver may know more than this machine's
		r.add(&dns.CNAME{Hdr: r.header(r.q.Name, dns.TypeCNAME), Target: dns.Fqdn(hosts[0])})
		return
	}
	listed := make(map[netip.Addr]bool, len(addrs)) // instances may share one
	for _, a := range addrs {
		if r.wants(a) && !listed[a] && (!f.one || len(listed) == 0) {
			listed[a] = true
			r.add(r.address(r.q.Name, a))
		}
	}
}

// hasAddress says whether a name has an instance at an address of either family.
func hasAddress(f *found) bool {
	return slices.ContainsFunc(f.service.Instances, func(in catalog.Instance) bool {
		_, ok := in.Addr()
		return ok && in.State == catalog.Up && f.selects(&in)
	})
}

func (r *reply) address(name string, a netip.Addr) dns.RR {
	if a.Is4() {
		return &dns.A{Hdr: r.header(name, dns.TypeA), A: a.AsSlice()}
	}
	return &dns.AAAA{Hdr: r.header(name, dns.TypeAAAA), AAAA: a.AsSlice()}
}

// services answers for SRV, with the addresses of the targets as additional records.
func (r *reply) services(f *found) {
	type endpoint struct {
		target string
		port   uint16 // 0 stands for the target's addresses
	}
	instances := r.instances(f)
	if f.one {
		instances = instances[:min(len(instances), 1)]
	}
	addrs := r.cfg.Hosts.Cached(hostsOf(instances, f.port))
	listed := map[endpoint]bool{}
	for i, in := range instances {
		host, port := in.At(f.port)
		target := dns.Fqdn(host)
		if a, err := netip.ParseAddr(host); err == nil {
			target = r.addressName(a.Unmap())
		}
		if listed[endpoint{target, port}] { // it has registered twice
			continue
		}
		listed[endpoint{target, port}] = true
		r.add(&dns.SRV{Hdr: r.header(r.q.Name, dns.TypeSRV), Priority: 1, Weight: max(1, in.Weight), Port: port, Target: target})
		if !listed[endpoint{target, 0}] {
			listed[endpoint{target, 0}] = true
			for _, a := range addrs[i] {
				r.m.Extra = append(r.m.Extra, r.address(target, a))
			}
		}
	}
}
