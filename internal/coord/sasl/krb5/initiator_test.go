package krb5

import (
	"errors"
	"testing"
	"time"

	"gopherwood/internal/coord/sasl"
)

// withTicket is an Initiator that has a ticket, and does not ask the KDC for another.
func withTicket(t *testing.T, to Target) *Initiator {
	t.Helper()
	keys, err := ParseKeys(keytabOf(t, entry{"bob/client@" + realm, "bob's", 1}), "bob/client", noRealms)
	if err != nil {
		t.Fatal(err)
	}
	issued, later := newInitiator(t, ticketOptions{}), time.Now().Add(time.Hour)
	held := &ticket{Ticket: issued.ticket, key: issued.key, renewAt: later, expires: later}
	return &Initiator{keys: keys, realms: noRealms, services: map[Target]*service{to: {ticket: held, askedAt: later}}}
}

func TestInitiator(t *testing.T) {
	to := Target{Host: "host.example.com", Principal: serviceName}
	i, a := withTicket(t, to), acceptor(t, sasl.Names{})
	begin := func() (*Login, sasl.Dialogue, []byte) {
		l, err := i.Start(t.Context(), to)
		if err != nil {
			t.Fatal(err)
		}
		request, err := l.Step(nil)
		if err != nil {
			t.Fatal(err)
		}
		d := a.Start()
		offer, _, err := d.Step(request)
		if err != nil || l.Done() {
			t.Fatalf("%v; done: %t", err, l.Done())
		}
		return l, d, offer
	}
	first, d, offer := begin()
	choice, err := first.Step(offer)
	if _, user, refused := d.Step(choice); err != nil || refused != nil || !first.Done() || user != "bob/client@"+realm {
		t.Errorf("user %q, %v, %v", user, err, refused)
	}
	second, _, _ := begin()
	if _, err := second.Step(offer); !errors.Is(err, errChecksum) || second.Done() {
		t.Errorf("the server's proof from an earlier login: %v", err)
	}
	second.Refused()
	if _, err := i.Start(t.Context(), to); !errors.Is(err, errTicketRefused) {
		t.Errorf("after a refusal: %v", err)
	}
}

// TestLoginKeyIgnoresTheVersion looks the key up as the library does for the KDC's reply.
func TestLoginKeyIgnoresTheVersion(t *testing.T) {
	const bob = "bob/client@" + realm
	keys, err := ParseKeys(keytabOf(t, entry{bob, "old", 1}, entry{bob, "new", 2}), bob, noRealms)
	if err != nil {
		t.Fatal(err)
	}
	kt, etypes := keys.newest()
	want, _, _ := keys.keytab.GetEncryptionKey(keys.name, realm, 2, etypes[0])
	for _, version := range []int{0, 2, 3, 300} {
		got, _, err := kt.GetEncryptionKey(keys.name, realm, version, etypes[0])
		if err != nil || string(got.KeyValue) != string(want.KeyValue) {
			t.Errorf("version %d does not give the newest key: %v", version, err)
		}
	}
}
