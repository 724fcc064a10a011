package doctor

import (
	"slices"
	"testing"
	"time"

	"gopherwood/replica"
	"gopherwood/replica/admin"
)

func TestLeftBehind(t *testing.T) {
	const amount = "3 newer writes"
	for name, c := range map[string]struct {
		left    admin.LeftBehind
		foreign []uint64
		want    []Finding
	}{
		"accepted": {admin.LeftBehind{Server: 2, Dir: "/d/old", Amount: amount}, nil,
			[]Finding{{"warning", 2, "/d/old holds 3 newer writes, which this ensemble lacks", "cluster recover /d/old --data-dir"}}},
		"unexpected": {admin.LeftBehind{Server: 2, Dir: "/d/old", Amount: amount, Unexpected: true}, nil,
			[]Finding{{"error", 2, "/d/old holds 3 newer writes", "move it out of the data directory"}}},
		"fenced": {admin.LeftBehind{Server: 3, Amount: amount, Unexpected: true}, []uint64{2, 3},
			[]Finding{{"error", 3, "it was fenced, and its data directory holds 3 newer writes", "do not delete its data"}, {"warning", 2, "another ensemble's data", ""}}},
		"control characters": {admin.LeftBehind{Server: 2, Dir: "old\x1b", Amount: "\x1b"}, nil,
			[]Finding{{"warning", 2, "old\uFFFD holds \uFFFD", "recover old\uFFFD"}}},
	} {
		one, two := leader(), leader()
		two.Server, two.Leads = 2, false
		for _, s := range []*admin.Status{one, two} { // what two servers report is one finding
			s.LeftBehind, s.Foreign = []admin.LeftBehind{c.left}, c.foreign
		}
		expect(t, name, examine([]Member{{Addr: "x", Status: one, At: now}, {Addr: "y", Status: two, At: now}}), c.want...)
	}
}

func TestUnasked(t *testing.T) {
	one, two := leader(), leader()
	two.Server, two.Leads = 2, false
	one.Members = append(one.Members, admin.Member{Server: 4, Kind: "observer"}, admin.Member{Server: 5, Kind: "guest"})
	if got := Unasked([]Member{{Status: two}, {Problem: "refused"}, {Status: one}}); !slices.Equal(got, []uint16{3, 4}) {
		t.Errorf("servers %d, want 3 and 4", got)
	}
	if got := Unasked([]Member{{Problem: "refused"}}); got != nil {
		t.Errorf("without an answer: %d", got)
	}
}

func TestUnexamined(t *testing.T) {
	heard := Finding{"warning", 3, "takes part in the ensemble, but was not examined: its admin port was not found (refused\uFFFD)", "--admin"}
	silent := Finding{"error", 3, "no server that was asked hears from it", "check that it is running"}
	for name, c := range map[string]struct {
		member admin.Member
		want   Finding
	}{
		"active":               {admin.Member{Server: 3, Connected: true, Active: true}, heard},
		"measured":             {admin.Member{Server: 3, Connected: true, Measured: true}, heard},
		"connected, but quiet": {admin.Member{Server: 3, Connected: true}, silent},
		"disconnected":         {admin.Member{Server: 3, Active: true}, silent},
	} {
		s := leader()
		s.Members[1].Active, s.Members[2] = true, c.member
		r := &Report{Healthy: true}
		r.unexamined([]Member{{Problem: "refused"}, {Status: s}}, 3, "refused\x1b")
		expect(t, name, r, c.want)
	}
}

func TestCertificates(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		kind     string
		left     time.Duration
		required bool
		want     []Finding
	}{
		"valid":           {"certificate", 15 * day, true, nil},
		"expiring":        {"certificate", 13 * day, true, []Finding{{"warning", 1, "its TLS certificate CN=x in /x.pem expires on 2023-11-27", "renew it"}}},
		"expired":         {"certificate", -time.Second, true, []Finding{{"error", 1, "CN=x in /x.pem has expired", "renew it"}}},
		"its CA expiring": {"ca", day, true, []Finding{{"warning", 1, "the CA certificate CN=x", "renew it"}}},
		"its CA expired":  {"ca", -day, true, []Finding{{"error", 1, "the CA certificate CN=x in /x.pem has expired", "renew it"}}},
		"an unused CA":    {"ca", -day, false, []Finding{{"warning", 1, "has expired", "remove a CA"}}},
	} {
		s := leader()
		for _, use := range []string{"clients", "members"} { // a file with two uses is one finding
			s.Certificates = append(s.Certificates, replica.Certificate{Use: use, Kind: c.kind, Subject: "CN=x", File: "/x.pem", NotAfter: now.Add(c.left), Required: c.required})
		}
		expect(t, name, examine([]Member{{Addr: "x", Status: s, At: now}}), c.want...)
	}
	expect(t, "the admin port's has expired", examine([]Member{{Addr: "x", Cause: CertificateExpired, Problem: "x509: certificate has expired or is not yet valid", At: now}}),
		Finding{"error", 0, "x does not respond", "renew the certificate"})
}

func TestFailedLoginsReplaceTheUsualAdvice(t *testing.T) {
	s := leader()
	s.Leads, s.Leader, s.Phase, s.FailedLogins = false, 0, "replaying the log", map[uint16]string{2: "wrong password"}
	for i := range s.Members {
		s.Members[i].Connected = false
	}
	expect(t, "logins", examine([]Member{{Addr: "x", Status: s, At: now}}), Finding{"error", 1, "SASL login to server 2 fails: wrong password", "correct the JAAS files"})
}
