package dnsd

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"

	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/coord/discovery/hosts"
)

// book is Names that don't change.
type book struct {
	*catalog.Book
	mu    sync.Mutex // of Service, which makes what it returns
	empty bool
}

func (b *book) Service(name string) *catalog.Service {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Book.Service(name)
}

func (b *book) Loaded() bool                    { return !b.empty }
func (b *book) Next() (uint64, <-chan struct{}) { return 7, nil }

func someServer(t testing.TB) *Server {
	t.Helper()
	b := &book{Book: catalog.NewBook([]catalog.Root{{Path: "/services"}, {Path: "/service"}})}
	put := func(path, format string, args ...any) { b.Put(path, fmt.Appendf(nil, format, args...)) }
	put("/services/billing/a", `{"address":"10.1.2.3","port":8080,"payload":{"metadata":{"version":"v2"}}}`)
	put("/services/billing/b", `{"address":"10.1.2.4","port":8081,"sslPort":null}`)
	put("/services/billing/c", `{"address":"10.1.2.5","port":8080,"payload":{"metadata":{"instance_status":"OUT_OF_SERVICE"}}}`)
	put("/services/billing/d", `{"address":"10.1.2.4","port":9081}`)
	put("/services/billing/again", `{"address":"10.1.2.4","port":9081}`)
	put("/services/six/a", `{"address":"2001:db8::1","port":80}`)
	put("/services/named/a", `{"address":"web.example.org","port":80}`)
	put("/services/resolved/a", `{"address":"app.example.org","port":80}`)
	put("/services/mixed/a", `{"address":"app.example.org","port":80}`)
	put("/services/mixed/b", `{"address":"10.2.0.2","port":80}`)
	put("/services/mixed/c", `{"address":"web.example.org","port":80}`)
	put("/services/org.acme.Pay_v1/a", `{"address":"10.3.0.1","port":80}`)
	put("/services/订单-x/a", `{"address":"10.3.0.2","port":80}`)
	put("/services/split/a", `{"serviceEndpoint":{"host":"10.4.0.1","port":80},"additionalEndpoints":{"admin":{"host":"10.4.0.2","port":99}}}`)
	put("/services/asleep/a", `{"enabled":false,"address":"10.1.2.3","port":80}`)
	put("/services/empty", "")
	put("/services/prod/api/a", `{"serviceEndpoint":{"host":"10.9.9.9","port":80},"additionalEndpoints":{"admin":{"host":"10.9.9.9","port":99}},"status":"ALIVE"}`)
	for i := range 10_000 {
		put(fmt.Sprintf("/services/many/%d", i), `{"address":"10.5.%d.%d","port":80}`, i/250, i%250+1)
	}
	put("/service/pg1/members/x", `{"conn_url":"postgres://10.7.0.1:5432/postgres","state":"running"}`)
	put("/service/pg1/members/y", `{"conn_url":"postgres://10.7.0.2:5432/postgres","state":"running"}`)
	put("/service/pg1/leader", "y")
	resolver := hosts.New(hosts.Config{Log: slog.New(slog.DiscardHandler), Lookup: func(_ context.Context, host string) ([]netip.Addr, error) {
		if host != "app.example.org" {
			return nil, &net.DNSError{IsNotFound: true}
		}
		return []netip.Addr{netip.MustParseAddr("10.2.0.1")}, nil
	}})
	s, err := New(Config{Names: b, Hosts: resolver, Stale: func() bool { return false }, Zones: []string{"Gopherwood", "consul"}, TTL: 5, Self: []netip.Addr{netip.MustParseAddr("192.0.2.1")}})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// told is an answer in short: its code, its flags, and the data of its records by section.
func told(m *dns.Msg) string {
	section := func(rrs []dns.RR) string {
		var all []string
		for _, rr := range rrs {
			if rr.Header().Rrtype != dns.TypeOPT {
				fields := strings.Fields(rr.String())
				all = append(all, strings.Join(fields[3:], " "))
			}
		}
		slices.Sort(all)
		return strings.Join(all, ", ")
	}
	text := dns.RcodeToString[m.Rcode]
	if m.Truncated {
		text += " cut"
	}
	if s := section(m.Answer); s != "" {
		text += " " + s
	}
	if s := section(m.Ns); s != "" {
		text += " | " + strings.Fields(s)[0]
	}
	if s := section(m.Extra); s != "" {
		text += " + " + s
	}
	return text
}

// TestAnswers has the rules that resolvers, balancers and people rely on.
func TestAnswers(t *testing.T) {
	s := someServer(t)
	for _, tt := range []struct{ question, want, rule string }{
		{"A billing.gopherwood.", "NOERROR A 10.1.2.3, A 10.1.2.4", "an address each, of those that are up"},
		{"A BiLLing.GopherWood.", "NOERROR A 10.1.2.3, A 10.1.2.4", "capitals don't matter"},
		{"AAAA billing.gopherwood.", "NOERROR | SOA", "a name without such a type is no wrong name, or resolvers drop its A record"},
		{"AAAA six.gopherwood.", "NOERROR AAAA 2001:db8::1", "IPv6"},
		{"A nobody.gopherwood.", "NXDOMAIN | SOA", "a wrong name"},
		{"A asleep.gopherwood.", "NOERROR | SOA", "a service that is down is no wrong name"},
		{"A empty.gopherwood.", "NOERROR | SOA", "nor is one without instances"},
		{"A prod.gopherwood.", "NOERROR | SOA", "nor is what others are below of"},
		{"A api.prod.gopherwood.", "NOERROR A 10.9.9.9", "a service below another path"},
		{"A v2.billing.gopherwood.", "NOERROR A 10.1.2.3", "a tag"},
		{"A v9.billing.gopherwood.", "NXDOMAIN | SOA", "a tag that nobody has"},
		{"A primary.pg1.gopherwood.", "NOERROR A 10.7.0.2", "the primary"},
		{"A replica.pg1.gopherwood.", "NOERROR A 10.7.0.1", "the others"},
		{"A controller.pg1.gopherwood.", "NOERROR | SOA", "a role that nobody has now"},
		{"A x.pg1.gopherwood.", "NOERROR A 10.7.0.1", "an instance by its id"},
		{"A named.gopherwood.", "NOERROR CNAME web.example.org.", "a host name that this server can't resolve"},
		{"A resolved.gopherwood.", "NOERROR A 10.2.0.1", "others are resolved"},
		{"AAAA resolved.gopherwood.", "NOERROR | SOA", "and have no CNAME"},
		{"A any.resolved.gopherwood.", "NOERROR A 10.2.0.1", "likewise"},
		{"SRV resolved.gopherwood.", "NOERROR SRV 1 1 80 app.example.org. + A 10.2.0.1", "their addresses come with SRV records"},
		{"A mixed.gopherwood.", "NOERROR A 10.2.0.1, A 10.2.0.2", "an address hides no host name"},
		{"AAAA mixed.gopherwood.", "NOERROR | SOA", "and no CNAME hides an address"},
		{"SRV _admin._tcp.split.gopherwood.", "NOERROR SRV 1 1 99 0a040002.addr.gopherwood. + A 10.4.0.2", "a named port has its own host"},
		{"SRV _org.acme.pay-v1._tcp.gopherwood.", "NOERROR SRV 1 1 80 0a030001.addr.gopherwood. + A 10.3.0.1", "a name with dots"},
		{"A org.acme.Pay_v1.gopherwood.", "NOERROR A 10.3.0.1", "a name as it was registered"},
		{`A \232\174\162\229\141\149-x.gopherwood.`, "NOERROR A 10.3.0.2", "likewise"},
		{`A \231\148\168-x.gopherwood.`, "NXDOMAIN | SOA", "but not another one that DNS would spell the same"},
		{"SRV _billing._tcp.gopherwood.", "NOERROR SRV 1 1 8080 0a010203.addr.gopherwood., SRV 1 1 8081 0a010204.addr.gopherwood., SRV 1 1 9081 0a010204.addr.gopherwood. + A 10.1.2.3, A 10.1.2.4", "ports, each once, and the addresses of their targets beside them"},
		{"SRV billing.gopherwood.", "NOERROR SRV 1 1 8080 0a010203.addr.gopherwood., SRV 1 1 8081 0a010204.addr.gopherwood., SRV 1 1 9081 0a010204.addr.gopherwood. + A 10.1.2.3, A 10.1.2.4", "also without underscores"},
		{"SRV _billing._v2.gopherwood.", "NOERROR SRV 1 1 8080 0a010203.addr.gopherwood. + A 10.1.2.3", "a tag in the protocol's place"},
		{"SRV _admin._tcp.api.prod.gopherwood.", "NOERROR SRV 1 1 99 0a090909.addr.gopherwood. + A 10.9.9.9", "a port that has a name"},
		{"SRV _named._tcp.gopherwood.", "NOERROR SRV 1 1 80 web.example.org.", "a target that others resolve"},
		{"A 0a010203.addr.gopherwood.", "NOERROR A 10.1.2.3", "a target resolves in the same zone"},
		{"A xx.addr.gopherwood.", "NXDOMAIN | SOA", "and what is none does not"},
		{"SOA gopherwood.", "NOERROR SOA ns.gopherwood. hostmaster.gopherwood. 7 60 10 3600 5", "once, in the answer, and a no is forgotten in 5 s"},
		{"NS gopherwood.", "NOERROR NS ns.gopherwood.", "likewise"},
		{"A ns.gopherwood.", "NOERROR A 192.0.2.1", "this server"},
		{"A gopherwood.", "NOERROR | SOA", "the zone itself"},
		{"ANY billing.gopherwood.", `NOERROR HINFO "RFC8482" ""`, "never everything"},
		{"A _tcp.gopherwood.", "NOERROR | SOA", "resolvers that show each server only as much as it needs ask so first"},
		{"A _tcp.billing.gopherwood.", "NOERROR | SOA", "likewise"},
		{"A addr.gopherwood.", "NOERROR | SOA", "likewise"},
		{"A service.consul.", "NOERROR | SOA", "likewise"},
		{"A any.empty.gopherwood.", "NOERROR | SOA", "one of none"},
		{"SRV _admin._tcp.empty.gopherwood.", "NOERROR | SOA", "a port of none"},
		{"TXT billing.gopherwood.", "NOERROR | SOA", "other types"},
		{"A billing.service.consul.", "NOERROR A 10.1.2.3, A 10.1.2.4", "Consul's spelling"},
		{"A v2.billing.service.dc1.consul.", "NOERROR A 10.1.2.3", "with a data centre"},
		{"SRV _billing._tcp.service.consul.", "NOERROR SRV 1 1 8080 0a010203.addr.consul., SRV 1 1 8081 0a010204.addr.consul., SRV 1 1 9081 0a010204.addr.consul. + A 10.1.2.3, A 10.1.2.4", "and ports"},
		{"PTR 3.2.1.10.in-addr.arpa.", "NOERROR PTR asleep.gopherwood., PTR billing.gopherwood.", "who is there"},
		{"PTR 1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa.", "NOERROR PTR six.gopherwood.", "likewise"},
		{"PTR 9.9.9.9.in-addr.arpa.", "REFUSED", "other addresses are somebody else's, and a forwarder goes on to him"},
		{"A example.org.", "REFUSED", "other zones, too"},
		{"A billingXgopherwood.", "REFUSED", "a zone ends at a dot"},
	} {
		kind, name, _ := strings.Cut(tt.question, " ")
		q := new(dns.Msg).SetQuestion(name, dns.StringToType[kind])
		m := s.answer(q, false)
		if got := told(m); got != tt.want {
			t.Errorf("%s (%s):\n got %s\nwant %s", tt.question, tt.rule, got, tt.want)
		}
		if m.RecursionAvailable || m.Authoritative != (m.Rcode != dns.RcodeRefused) || m.Question[0] != q.Question[0] || m.Id != q.Id {
			t.Errorf("%s: wrong head %v", tt.question, m.MsgHdr)
		}
		for _, rr := range m.Answer {
			if rr.Header().Ttl != 5 || rr.Header().Name != name {
				t.Errorf("%s: %v", tt.question, rr)
			}
		}
	}
}

func TestSizes(t *testing.T) {
	s := someServer(t)
	for _, tt := range []struct {
		edns uint16 // 0: none
		tcp  bool
		most int
		cut  bool
	}{{0, false, 512, true}, {4096, false, 1232, true}, {100, false, 512, true}, {0, true, 65535, false}, {4096, true, 65535, false}} {
		for _, kind := range []uint16{dns.TypeA, dns.TypeSRV} {
			q := new(dns.Msg).SetQuestion("many.gopherwood.", kind)
			if tt.edns != 0 {
				q.SetEdns0(tt.edns, false)
			}
			m := s.answer(q, tt.tcp)
			b, err := m.Pack()
			if err != nil || len(b) > tt.most || len(b) < tt.most*2/3 || m.Truncated != tt.cut || (m.IsEdns0() != nil) != (tt.edns != 0) {
				t.Errorf("%+v, type %d: %d bytes, cut %v, %v", tt, kind, len(b), m.Truncated, err)
			}
		}
	}
}

func TestAny(t *testing.T) {
	s := someServer(t)
	both := map[string]int{}
	for range 1000 {
		both[told(s.answer(new(dns.Msg).SetQuestion("any.pg1.gopherwood.", dns.TypeA), false))]++
	}
	for answer, n := range both {
		if len(both) != 2 || n < 400 {
			t.Errorf("of 1000 answers %d are %s", n, answer)
		}
	}
	seen := map[string]bool{}
	for range 100 {
		m := s.answer(new(dns.Msg).SetQuestion("any.many.gopherwood.", dns.TypeA), false)
		if len(m.Answer) != 1 || m.Truncated {
			t.Fatal(m)
		}
		seen[told(m)] = true
	}
	if len(seen) < 50 {
		t.Errorf("100 answers name %d instances of 10,000", len(seen))
	}
}

func TestOddQuestions(t *testing.T) {
	s := someServer(t)
	good := func() *dns.Msg { return new(dns.Msg).SetQuestion("billing.gopherwood.", dns.TypeA) }
	for want, change := range map[string]func(*dns.Msg){
		"BADVERS":  func(q *dns.Msg) { q.SetEdns0(1232, false).IsEdns0().SetVersion(1) },
		"NOTIMP":   func(q *dns.Msg) { q.Opcode = dns.OpcodeUpdate },
		"FORMERR":  func(q *dns.Msg) { q.Question = nil },
		"REFUSED":  func(q *dns.Msg) { q.Question[0].Qclass = dns.ClassCHAOS },
		"SERVFAIL": func(*dns.Msg) { s.cfg.Names.(*book).empty = true },
	} {
		q := good()
		change(q)
		m := s.answer(q, false)
		if got := dns.RcodeToString[m.Rcode]; got != want && (want != "BADVERS" || m.Rcode != dns.RcodeBadVers) {
			t.Errorf("%s, want %s", got, want)
		}
		if _, err := m.Pack(); err != nil {
			t.Error(want, err)
		}
		s.cfg.Names.(*book).empty = false
	}
	for _, zone := range []string{"", ".", "a b", "x..y"} {
		if _, err := New(Config{Zones: []string{zone}}); err == nil {
			t.Errorf("%q is a zone", zone)
		}
	}
}

func TestListen(t *testing.T) {
	s := someServer(t)
	if err := s.Listen("127.0.0.1:0"); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, network := range []string{"udp", "tcp"} {
		c := dns.Client{Net: network}
		m, _, err := c.Exchange(new(dns.Msg).SetQuestion("many.gopherwood.", dns.TypeA), s.Addr().String())
		if err != nil || m.Truncated != (network == "udp") || network == "tcp" && len(m.Answer) < 3000 {
			t.Errorf("%s: %v", network, err)
		}
	}
	padded := new(dns.Msg).SetQuestion("billing.gopherwood.", dns.TypeA).SetEdns0(maxUDPBytes, false)
	padded.IsEdns0().Option = []dns.EDNS0{&dns.EDNS0_PADDING{Padding: make([]byte, 1000)}}
	if m, err := dns.Exchange(padded, s.Addr().String()); err != nil || len(m.Answer) != 2 {
		t.Errorf("a query as long as advertised: %v, %v", m, err)
	}
	if n := s.Counts.Queries.Load(); n != 3 {
		t.Errorf("%d queries were counted", n)
	}
}

func BenchmarkAnswer(b *testing.B) {
	s := someServer(b)
	for _, name := range []string{"billing", "many"} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			q := new(dns.Msg).SetQuestion(name+".gopherwood.", dns.TypeA)
			q.SetEdns0(1232, false)
			for b.Loop() {
				if _, err := s.answer(q, false).Pack(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
