package certs

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
)

// Expiry says when a certificate or a CA that a Source uses expires. It is the public replica.Certificate.
type Expiry struct {
	Use      string    `json:"use"`     // Options.Name
	Kind     string    `json:"kind"`    // "certificate" for the server's own, "ca" for its chain and for those that it trusts
	Subject  string    `json:"subject"` // printable
	Serial   string    `json:"serial"`  // hexadecimal
	File     string    `json:"file"`
	NotAfter time.Time `json:"not_after"`
	Required bool      `json:"required"` // it is the server's own certificate, or has signed that
}

// Expiries are those of the present material of some sources, which may be nil.
func Expiries(sources ...*Source) (all []Expiry) {
	for _, s := range sources {
		if s != nil {
			all = append(all, s.material.Load().expiries...)
		}
	}
	return all
}

// expiriesOf lists a chain and the trusted CAs, the earliest first. A CA that was renewed with the same key counts once.
func expiriesOf(o *Options, chain, trusted []*x509.Certificate) (all []Expiry) {
	known := slices.Concat(chain, trusted)
	for i, c := range known {
		if slices.ContainsFunc(trusted, func(t *x509.Certificate) bool { return i > 0 && isRenewal(t, c) }) {
			continue
		}
		required := i == 0 && len(chain) > 0 || slices.ContainsFunc(chain, func(own *x509.Certificate) bool {
			return bytes.Equal(own.RawIssuer, c.RawSubject) && own.CheckSignatureFrom(c) == nil
		})
		e := Expiry{Use: o.Name, Kind: "ca", Subject: printable(Subject(c)), Serial: c.SerialNumber.Text(16), File: o.Trust.File, NotAfter: c.NotAfter.UTC(), Required: required}
		if i < len(chain) {
			e.File = o.Key.File
		}
		if i == 0 && len(chain) > 0 {
			e.Kind = "certificate"
		}
		if !slices.ContainsFunc(all, func(seen Expiry) bool {
			return seen.Kind == e.Kind && seen.Subject == e.Subject && seen.Serial == e.Serial
		}) {
			all = append(all, e)
		}
	}
	slices.SortStableFunc(all, func(a, b Expiry) int { return a.NotAfter.Compare(b.NotAfter) })
	return all[:min(len(all), maxExpiries)]
}

func isRenewal(newer, old *x509.Certificate) bool {
	return newer.NotAfter.After(old.NotAfter) && bytes.Equal(newer.RawSubject, old.RawSubject) && bytes.Equal(newer.RawSubjectPublicKeyInfo, old.RawSubjectPublicKeyInfo)
}

func printable(s string) string {
	s = strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return unicode.ReplacementChar
	}, s)
	return strings.ToValidUTF8(s[:min(len(s), maxNameBytes)], "")
}

// Problem is a certificate that has expired or will soon.
type Problem struct {
	Text  string // safe for a terminal
	Fatal bool   // new connections fail
}

// Remedy is what to do about a Problem.
const Remedy = "renew it, or remove a CA that is no longer needed; the server reloads the file by itself, or on SIGHUP"

// Problems are those at a time, the worst first. A file with several uses is named once.
func Problems(all []Expiry, now time.Time) (problems []Problem) {
	for _, e := range all {
		left := e.NotAfter.Sub(now)
		if left > expirySoon {
			continue
		}
		what, when := "its TLS certificate", "expires"
		if e.Kind == "ca" {
			what = "the CA certificate"
		}
		if left < 0 {
			when = "has expired"
		}
		p := Problem{Fatal: left < 0 && e.Required, Text: fmt.Sprintf("%s %s in %s %s on %s", what, printable(e.Subject), printable(e.File), when, e.NotAfter.UTC().Format("2006-01-02 15:04 UTC"))}
		if same := func(seen Problem) bool { return seen.Text == p.Text }; p.Fatal {
			problems = slices.Insert(slices.DeleteFunc(problems, same), 0, p)
		} else if !slices.ContainsFunc(problems, same) {
			problems = append(problems, p)
		}
	}
	return problems[:min(len(problems), maxProblems)]
}
