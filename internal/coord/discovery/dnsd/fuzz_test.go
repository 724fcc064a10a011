package dnsd

import (
	"testing"

	"github.com/miekg/dns"
)

// FuzzAnswer: every question gets an answer that can be sent, and is no longer than it may be.
func FuzzAnswer(f *testing.F) {
	s := someServer(f)
	for _, name := range []string{"billing.gopherwood.", "_billing._tcp.gopherwood.", "3.2.1.10.in-addr.arpa.", "0a010203.addr.consul.", "_._.x.service.y.consul."} {
		q := new(dns.Msg).SetQuestion(name, dns.TypeSRV)
		q.SetEdns0(4096, true)
		b, err := q.Pack()
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var q dns.Msg
		if q.Unpack(b) != nil {
			return
		}
		m, err := s.answer(&q, false).Pack()
		if err != nil || len(m) > maxUDPBytes && len(m) > len(b)+dns.MinMsgSize {
			t.Errorf("%v: %d bytes, %v", q.Question, len(m), err)
		}
	})
}
