package dnsd

import (
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"

	"gopherwood/internal/coord/discovery/catalog"
)

// Labels with a meaning of their own, unless a service has that name.
const (
	labelServer  = "ns"      // this server
	labelAddress = "addr"    // 0a010203.addr is 10.1.2.3: the targets of SRV records
	labelAny     = "any"     // one instance of many: any.billing
	labelService = "service" // Consul's spelling: billing.service, also with a data centre behind it
	labelCentre  = "dc1"     // Consul's default data centre
	labelConsul  = "consul"  // a zone that begins with it has any data centre
)

// found is what a name stands for.
type found struct {
	known   bool // the name, or one below it, exists (RFC 8020)
	addrs   []netip.Addr
	service *catalog.Service // nil: none
	which   string           // tag or ID of its instances; "": all
	role    bool             // which is one of catalog.Roles
	one     bool             // a single instance is wanted
	port    string           // name of the port; "": the main one
}

func (f *found) exact() bool {
	return f.addrs != nil || f.service != nil && len(f.service.Instances) > 0
}

// find looks up a name below the zone. Consul's spelling is tried last: a service may be called "service".
func (r *reply) find(name string) found {
	if name == "" {
		return found{known: true}
	}
	labels := strings.Split(name, ".")
	f := r.look(labels)
	if f.known && f.exact() {
		return f
	}
	last := len(labels) - 1
	if labels[last] != labelService && (labels[last] == labelCentre || strings.HasPrefix(r.zone, labelConsul+".")) {
		labels = labels[:last] // without the data centre
		last--
	} else if labels[last] != labelService {
		return f
	}
	switch {
	case last < 0 || last == 0 && labels[0] == labelService:
		f.known = true
	case labels[last] == labelService:
		if consul := r.look(labels[:last]); consul.known {
			return consul
		}
	}
	return f
}

func (r *reply) look(labels []string) found {
	if len(labels) == 2 && labels[1] == labelAddress {
		b, err := hex.DecodeString(labels[0])
		if a, ok := netip.AddrFromSlice(b); ok && err == nil {
			return found{known: true, addrs: []netip.Addr{a}}
		}
	}
	if at := slices.IndexFunc(labels[1:], underscored); at >= 0 {
		return r.byProtocol(labels[:at+1], labels[at+1][1:], labels[at+2:])
	}
	if underscored(labels[0]) { // SRV names are below it
		return found{known: len(labels) == 1 || r.service(labels[1:]...) != nil}
	}
	f := found{service: r.service(labels...)}
	f.known = f.service != nil
	switch {
	case f.exact():
	case len(labels) > 1:
		if s := r.service(labels[1:]...); s != nil {
			tagged := selectFrom(s, labels[0])
			tagged.known = tagged.known || f.known
			return tagged
		}
	case labels[0] == labelServer:
		return found{known: true, addrs: r.cfg.Self}
	case labels[0] == labelAddress:
		f.known = true
	}
	return f
}

func underscored(label string) bool { return strings.HasPrefix(label, "_") }

func (r *reply) service(labels ...string) *catalog.Service {
	if len(labels) == 0 {
		return nil
	}
	return catalog.Lookup(r.cfg.Names, unescape(strings.Join(labels, ".")))
}

// unescape undoes the presentation format (RFC 1035, 5.1), in which bytes outside ASCII are \DDD.
func unescape(name string) string {
	if !strings.Contains(name, `\`) {
		return name
	}
	var b []byte
	for i := 0; i < len(name); i++ {
		c := name[i]
		switch {
		case c == '\\' && i+3 < len(name) && strings.Trim(name[i+1:i+4], "0123456789") == "":
			c = (name[i+1]-'0')*100 + (name[i+2]-'0')*10 + name[i+3] - '0'
			i += 3
		case c == '\\' && i+1 < len(name):
			i++
			c = name[i]
		}
		b = append(b, c)
	}
	return string(b)
}

// selectFrom is LABEL.SERVICE: a tag, an instance's ID, or any.
func selectFrom(s *catalog.Service, label string) found {
	if label == labelAny {
		return found{known: true, service: s, one: true}
	}
	f := found{service: s, which: label, role: slices.Contains(catalog.Roles, label)}
	f.known = f.role || slices.ContainsFunc(s.Instances, func(i catalog.Instance) bool { return f.selects(&i) })
	return f
}

func (f *found) selects(in *catalog.Instance) bool {
	return f.which == "" || in.HasTag(f.which) || catalog.Label(in.ID) == f.which
}

// byProtocol is _billing._tcp, _org.acme.billing._tcp, _billing._v2 for a tag, and _admin._tcp.billing for a named port.
func (r *reply) byProtocol(before []string, protocol string, rest []string) found {
	first, isSRV := strings.CutPrefix(before[0], "_")
	s := r.service(slices.Concat([]string{first}, before[1:], rest)...)
	if !isSRV { // billing._tcp is above _org.acme.billing._tcp
		return found{known: s != nil}
	}
	f := found{known: s != nil, service: s}
	if protocol != "tcp" && protocol != "udp" {
		f.which, f.role = protocol, slices.Contains(catalog.Roles, protocol)
	}
	if f.exact() || len(before) > 1 {
		return f
	}
	if s := r.service(rest...); s != nil {
		f.service, f.port = s, catalog.Label(first)
		f.known = f.known || len(s.Instances) == 0 || slices.ContainsFunc(s.Instances, func(i catalog.Instance) bool { return i.Ports[f.port] != 0 })
	}
	return f
}

// nameServer is this server's name in NS and SOA records.
func (r *reply) nameServer() string {
	if s := r.service(labelServer); s != nil && len(s.Instances) > 0 && len(r.cfg.Self) > 0 {
		return r.addressName(r.cfg.Self[0])
	}
	return labelServer + "." + r.zone
}

func (r *reply) addressName(a netip.Addr) string {
	return hex.EncodeToString(a.AsSlice()) + "." + labelAddress + "." + r.zone
}
