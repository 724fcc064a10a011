package krb5

import (
	"encoding/asn1"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/types"

	"gopherwood/internal/coord/sasl"
)

const (
	serviceName = "zookeeper/host.example.com"
	aes256      = etypeID.AES256_CTS_HMAC_SHA1_96
)

// entry is a key of a keytab. Tickets of newInitiator have version 1 and the password "sesame".
type entry struct {
	principal, password string
	version             uint8
}

func keytabOf(t *testing.T, entries ...entry) []byte {
	t.Helper()
	kt := keytab.New()
	for _, e := range entries {
		name, realm, _ := strings.Cut(e.principal, "@")
		if err := kt.AddEntry(name, realm, e.password, time.Unix(1, 0), e.version, aes256); err != nil {
			t.Fatal(err)
		}
	}
	b, err := kt.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func checkError(t *testing.T, of string, err error, want string) {
	t.Helper()
	if (err != nil) != (want != "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("%s: %v, want %q", of, err, want)
	}
}

func TestPrincipalOfKeys(t *testing.T) {
	one := keytabOf(t, entry{principal, "a", 1}, entry{"other/host@CORP", "a", 1})
	two := keytabOf(t, entry{principal, "a", 1}, entry{serviceName + "@CORP", "a", 1})
	for _, c := range []struct {
		keytab                         []byte
		given, defaultRealm, want, err string
	}{
		{keytab: one, given: serviceName, want: principal},
		{keytab: one, given: serviceName, defaultRealm: "CORP", want: principal},
		{keytab: one, given: "ZooKeeper/HOST.example.com@" + realm, want: principal},
		{keytab: two, given: serviceName, defaultRealm: "CORP", want: serviceName + "@CORP"},
		{keytab: two, given: principal, defaultRealm: "CORP", want: principal},
		{keytab: two, given: serviceName, err: `it has keys for ["` + serviceName + `@CORP" "` + principal + `"]`},
		{keytab: one, given: serviceName + "@CORP", err: "no AES key"},
		{keytab: one, given: serviceName + "@", err: "not a principal"},
	} {
		keys, err := ParseKeys(c.keytab, c.given, confOf(t, "[libdefaults]\ndefault_realm = "+c.defaultRealm))
		if checkError(t, c.given, err, c.err); err == nil && keys.Principal() != c.want {
			t.Errorf("%s with the default realm %q: %s, want %s", c.given, c.defaultRealm, keys.Principal(), c.want)
		}
	}
}

func TestTicketsAndKeys(t *testing.T) {
	right := []entry{{principal, "sesame", 1}}
	for name, c := range map[string]struct {
		keys   []entry
		conf   string
		skew   time.Duration
		change func(*initiator)
		err    string
	}{
		"the ticket's version before the newest": {keys: []entry{{principal, "sesame", 1}, {principal, "barley", 2}}},
		"the newest for a missing version":       {keys: []entry{{principal, "sesame", 7}, {principal, "barley", 3}}},
		"a missing version":                      {keys: []entry{{principal, "barley", 7}, {principal, "sesame", 3}}, err: "it has key version 1, and the keytab has [3 7]; renew the keytab"},
		"another key of that version":            {keys: []entry{{principal, "barley", 1}}, err: errTicket.Error()},
		"another case in the ticket":             {keys: right, change: func(i *initiator) { i.ticket.SName.NameString = []string{"ZooKeeper", "HOST.example.com"} }},
		"another realm in the ticket":            {keys: right, change: func(i *initiator) { i.ticket.Realm = "CORP" }, err: `it is for "` + serviceName + `@CORP", and this server is ` + principal},
		"addresses in the ticket":                {keys: right, change: func(i *initiator) { addAddresses(t, i) }},
		"a type that is not permitted":           {keys: right, conf: "permitted_enctypes = aes256-cts", change: func(i *initiator) { i.ticket.EncPart.EType = etypeID.AES128_CTS_HMAC_SHA1_96 }, err: "not in permitted_enctypes"},
		"within clockskew":                       {keys: right, skew: 4 * time.Minute},
		"beyond clockskew":                       {keys: right, conf: "clockskew = 60", skew: 4 * time.Minute, err: "KRB_AP_ERR_SKEW"},
	} {
		keys, err := ParseKeys(keytabOf(t, c.keys...), principal, confOf(t, "[libdefaults]\n"+c.conf))
		if err != nil {
			t.Fatal(name, err)
		}
		i := newInitiator(t, ticketOptions{skew: c.skew})
		if c.change != nil {
			c.change(i)
		}
		_, _, err = NewAcceptor(keys, sasl.Names{}).Start().Step(i.hello(t))
		checkError(t, name, err, c.err)
	}
}

// addAddresses issues the ticket again, for addresses that are not the client's.
func addAddresses(t *testing.T, i *initiator) {
	t.Helper()
	check := func(_ any, err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	key, _, err := keysOf(t, aes256, serviceName).GetEncryptionKey(i.ticket.SName, realm, 1, aes256)
	check(key, err)
	plain, err := crypto.DecryptEncPart(i.ticket.EncPart, key, keyusage.KDC_REP_TICKET)
	check(plain, err)
	const form = "application,explicit,tag:3" // EncTicketPart
	var fields []asn1.RawValue
	check(asn1.UnmarshalWithParams(plain, &fields, form))
	addresses, err := asn1.MarshalWithParams(types.HostAddressesFromNetIPs([]net.IP{{192, 0, 2, 1}, {192, 0, 2, 2}}), "explicit,tag:9")
	check(addresses, err)
	plain, err = asn1.MarshalWithParams(append(fields, asn1.RawValue{FullBytes: addresses}), form)
	check(plain, err)
	i.ticket.EncPart, err = crypto.GetEncryptedData(plain, key, keyusage.KDC_REP_TICKET, 1)
	check(nil, err)
	if issued := i.ticket; issued.Decrypt(key) != nil || len(issued.DecryptedEncPart.CAddr) != 2 {
		t.Fatal("the ticket has no addresses")
	}
}
