package certs

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"log/slog"
	"math/big"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/platform/certs/certtest"
)

const day = 24 * time.Hour

func TestExpiries(t *testing.T) {
	now := time.Now().Truncate(time.Second)
	// issue makes a CA with the key of another. Without a parent it is self-signed.
	issue := func(name string, days int, keyOf, parent *certtest.Authority) *certtest.Authority {
		c := &x509.Certificate{SerialNumber: big.NewInt(int64(days)), Subject: pkix.Name{CommonName: name}, NotAfter: now.Add(time.Duration(days) * day),
			IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
		if parent == nil {
			parent = &certtest.Authority{Cert: c, Key: keyOf.Key}
		}
		der, err := x509.CreateCertificate(rand.Reader, c, parent.Cert, &keyOf.Key.PublicKey, parent.Key)
		if err == nil {
			c, err = x509.ParseCertificate(der)
		}
		if err != nil {
			t.Fatal(err)
		}
		return &certtest.Authority{Cert: c, Key: keyOf.Key}
	}
	newKey := func() *certtest.Authority { return certtest.NewAuthority(t, "key") }
	root, other := issue("root", 50, newKey(), nil), issue("other", 10, newKey(), nil)
	middle, renewed, rekeyed := issue("middle", 20, newKey(), root), issue("root", 90, root, nil), issue("root", 80, newKey(), nil)
	type cas = []*certtest.Authority
	encode := func(all cas) (b []byte) {
		for _, ca := range all {
			b = append(b, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Cert.Raw})...)
		}
		return b
	}
	const own = "certificate CN=own own.pem 30 required"
	for name, c := range map[string]struct {
		issuer         *certtest.Authority
		subject        string
		chain, trusted cas
		want           []string
	}{
		"own and CAs":  {root, "own", nil, cas{root, other}, []string{"ca CN=other trust.pem 10", own, "ca CN=root trust.pem 50 required"}},
		"a chain":      {middle, "own", cas{middle}, cas{root}, []string{"ca CN=middle own.pem 20 required", own, "ca CN=root trust.pem 50 required"}},
		"duplicates":   {root, "own", cas{root}, cas{root, other, other}, []string{"ca CN=other trust.pem 10", own, "ca CN=root own.pem 50 required"}},
		"a renewed CA": {root, "own", cas{root}, cas{root, renewed}, []string{own, "ca CN=root trust.pem 90 required"}},
		"a new key":    {root, "own", nil, cas{root, rekeyed}, []string{own, "ca CN=root trust.pem 50 required", "ca CN=root trust.pem 80"}},
		"a hostile subject": {root, "\x1b[2J\u202e" + strings.Repeat("ä", 300), nil, cas{root},
			[]string{"certificate CN=\ufffd[2J\ufffd" + strings.Repeat("ä", 122) + " own.pem 30 required", "ca CN=root trust.pem 50 required"}},
	} {
		dir, leaf := t.TempDir(), c.issuer.Issue(t, certtest.Leaf{Name: c.subject, NotAfter: now.Add(30 * day)})
		o := Options{Name: "clients", Log: slog.New(slog.DiscardHandler)}
		_, o.Key.KeyFile = leaf.Files(t, dir, "own")
		o.Key.File = certtest.Write(t, filepath.Join(dir, "own.pem"), encode(append(cas{{Cert: leaf.Cert}}, c.chain...)))
		o.Trust.File = certtest.Write(t, filepath.Join(dir, "trust.pem"), encode(c.trusted))
		source, err := Open(o)
		if err != nil {
			t.Fatal(name, err)
		}
		var got []string
		for _, e := range Expiries(nil, source) {
			line := fmt.Sprintf("%s %s %s %d", e.Kind, e.Subject, filepath.Base(e.File), e.NotAfter.Sub(now)/day)
			if e.Required {
				line += " required"
			}
			if got = append(got, line); e.Use != "clients" {
				t.Errorf("%s: it is for %q", name, e.Use)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s:\n got %q\nwant %q", name, got, c.want)
		}
	}
}

func TestProblems(t *testing.T) {
	now := time.Date(2030, 1, 10, 0, 0, 0, 0, time.UTC)
	own := func(days time.Duration) Expiry {
		return Expiry{Kind: "certificate", Subject: "CN=own", File: "k", NotAfter: now.Add(days * day), Required: true}
	}
	ca := func(days time.Duration, required bool) Expiry {
		return Expiry{Kind: "ca", Subject: "CN=ca", File: "t", NotAfter: now.Add(days * day), Required: required}
	}
	const caExpired, ownExpired = "the CA certificate CN=ca in t has expired on 2030-01-08 00:00 UTC", "its TLS certificate CN=own in k has expired on 2030-01-09 00:00 UTC"
	for name, c := range map[string]struct {
		all  []Expiry
		want []Problem
	}{
		"not soon":                    {[]Expiry{own(15), ca(15, true)}, nil},
		"soon":                        {[]Expiry{own(14)}, []Problem{{"its TLS certificate CN=own in k expires on 2030-01-24 00:00 UTC", false}}},
		"the worst first":             {[]Expiry{ca(-2, false), own(-1)}, []Problem{{ownExpired, true}, {caExpired, false}}},
		"a CA that has signed":        {[]Expiry{ca(-2, true)}, []Problem{{caExpired, true}}},
		"several uses":                {[]Expiry{ca(-2, false), ca(-2, true), ca(-2, false)}, []Problem{{caExpired, true}}},
		"fatal in its second use":     {[]Expiry{own(1), ca(-2, false), ca(-2, true)}, []Problem{{caExpired, true}, {"its TLS certificate CN=own in k expires on 2030-01-11 00:00 UTC", false}}},
		"from a server that is wrong": {[]Expiry{{Kind: "ca", Subject: "a\x1b[2J", File: "b\nc", NotAfter: now}}, []Problem{{"the CA certificate a\ufffd[2J in b\ufffdc expires on 2030-01-10 00:00 UTC", false}}},
	} {
		if got := Problems(c.all, now); !slices.Equal(got, c.want) {
			t.Errorf("%s:\n got %v\nwant %v", name, got, c.want)
		}
	}
	var many []Expiry
	for i := range time.Duration(2 * maxProblems) {
		many = append(many, ca(-2-i, false))
	}
	if got := Problems(append(many, own(-1)), now); len(got) != maxProblems || got[0].Text != ownExpired {
		t.Errorf("of many: %v", got)
	}
}
