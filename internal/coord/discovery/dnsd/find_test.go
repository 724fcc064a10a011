package dnsd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/miekg/dns"
)

func query(s *Server, name string, kind uint16) *dns.Msg {
	return s.answer(new(dns.Msg).SetQuestion(name, kind), false)
}

// Resolvers take NXDOMAIN to cover all names below (RFC 8020).
func TestAncestorsExist(t *testing.T) {
	s := someServer(t)
	for _, name := range []string{
		"_billing._v2.gopherwood.", "_api._tcp.prod.gopherwood.", "_admin._tcp.api.prod.gopherwood.", "_org.acme.pay-v1._tcp.gopherwood.",
		"v2.billing.service.eu.consul.", "_billing._tcp.service.eu.consul.", "billing.service.dc1.gopherwood.", "billing.service.gopherwood.",
		"org.acme.pay_v1.gopherwood.", "any.api.prod.gopherwood.", "_pg1._primary.service.consul.",
	} {
		if m := query(s, name, dns.TypeSRV); len(m.Answer) == 0 {
			t.Errorf("%s: %s", name, told(m))
		}
		for _, at := range dns.Split(name) {
			if m := query(s, name[at:], dns.TypeA); m.Rcode != dns.RcodeSuccess {
				t.Errorf("%s, above %s: %s", name[at:], name, told(m))
			}
		}
	}
}

func TestStaleServerNamesNoRole(t *testing.T) {
	s := someServer(t)
	s.cfg.Stale = func() bool { return true }
	for name, want := range map[string]int{
		"primary.pg1.gopherwood.": dns.RcodeServerFailure, "replica.pg1.service.consul.": dns.RcodeServerFailure,
		"_pg1._leader.gopherwood.": dns.RcodeServerFailure, "leader.empty.gopherwood.": dns.RcodeServerFailure,
		"pg1.gopherwood.": dns.RcodeSuccess, "v2.billing.gopherwood.": dns.RcodeSuccess,
	} {
		if m := query(s, name, dns.TypeSRV); m.Rcode != want || (len(m.Answer) > 0) != (want == dns.RcodeSuccess) {
			t.Errorf("%s: %s", name, told(m))
		}
	}
}

func TestServicesWithReservedNames(t *testing.T) {
	s := someServer(t)
	for _, name := range []string{"ns", "addr", "service", "dc1"} {
		s.cfg.Names.(*book).Put("/services/"+name+"/a", []byte(`{"address":"10.8.0.1","port":80}`))
		for _, asked := range []string{name + ".gopherwood.", "a." + name + ".gopherwood.", name + ".service.consul."} {
			if got := told(query(s, asked, dns.TypeA)); got != "NOERROR A 10.8.0.1" {
				t.Errorf("%s: %s", asked, got)
			}
		}
	}
	for name, want := range map[string]string{"c0000201.addr.gopherwood.": "A 192.0.2.1", "pg1.service.consul.": "A 10.7.0.1, A 10.7.0.2"} {
		if got := told(query(s, name, dns.TypeA)); got != "NOERROR "+want {
			t.Errorf("%s: %s", name, got)
		}
	}
	if got := told(query(s, "gopherwood.", dns.TypeNS)); !strings.HasSuffix(got, "NS c0000201.addr.gopherwood.") {
		t.Error(got)
	}
}

func TestDroppedAdditionalRecordsAreNoTruncation(t *testing.T) {
	s := someServer(t)
	for i := range 9 {
		s.cfg.Names.(*book).Put(fmt.Sprint("/services/nine/", i), fmt.Appendf(nil, `{"address":"10.8.0.%d","port":80}`, i))
	}
	if m := query(s, "nine.gopherwood.", dns.TypeSRV); m.Truncated || len(m.Answer) != 9 || len(m.Extra) == 9 {
		t.Error(told(m))
	}
}
