package doctor

import (
	"testing"
	"time"

	"gopherwood/internal/ops/adminserver"
	"gopherwood/internal/server"
	"gopherwood/replica"
)

func TestMemory(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct {
		status server.MemoryStatus
		want   []Finding
	}{
		"no limit": {server.MemoryStatus{Data: 500 * mib}, nil},
		"ample":    {server.MemoryStatus{Data: 79 * mib, DataLimit: 100 * mib, Lowest: 3}, nil},
		"high":     {server.MemoryStatus{Data: 80 * mib, DataLimit: 100 * mib, Lowest: 3}, []Finding{{"warning", 0, "take 80 MiB; at 100 MiB, the memory limit of server 3", "gopherwood du"}}},
		"full":     {server.MemoryStatus{Data: 100 * mib, DataLimit: 100 * mib, Lowest: 3}, []Finding{{"error", 0, "server 3 allows 100 MiB, so writes that add data are refused", "delete znodes"}}},
		"short":    {server.MemoryStatus{Data: 5 * mib, DataLimit: 100 * mib, Lowest: 3, Short: 2}, []Finding{{"error", 0, "server 2 is near its memory limit with 5 MiB", "raise its memory limit"}}},
	} {
		r := &Report{Healthy: true}
		for _, asked := range []uint16{1, 2} { // what two servers report is one finding
			r.resources(adminserver.Resources{Memory: c.status}, asked)
		}
		expect(t, name, r, c.want...)
	}
}

func TestConnectionLimits(t *testing.T) {
	for name, c := range map[string]struct {
		limits server.ConnectionLimits
		want   []Finding
	}{
		"room":        {server.ConnectionLimits{Open: 89, Max: 100, Refused: 7}, nil},
		"nearly full": {server.ConnectionLimits{Open: 90, Max: 100}, []Finding{{"warning", 2, "nearly full: 90 of 100", "maxCnxns"}}},
		"full":        {server.ConnectionLimits{Open: 100, Max: 100, Full: true}, []Finding{{"error", 2, "its client port is full", "maxCnxns"}}},
		"was full":    {server.ConnectionLimits{Open: 1, Max: 100, Full: true}, []Finding{{"warning", 2, "was full in the last minute", "maxCnxns"}}},
		"one address": {server.ConnectionLimits{Open: 60, Max: 100, MaxPerIP: 60, Crowded: "10.0.0.7\x1b"}, []Finding{{"warning", 2, "from 10.0.0.7\uFFFD in the last minute, at the limit of 60", "maxClientCnxns"}}},
	} {
		r := &Report{Healthy: true}
		r.resources(adminserver.Resources{Connections: c.limits}, 2)
		expect(t, name, r, c.want...)
	}
}

func TestUnusedLogDir(t *testing.T) {
	r := &Report{Healthy: true}
	r.resources(adminserver.Resources{DataDir: "/data", UnusedLogDir: "/log disk"}, 2)
	expect(t, "unused", r, Finding{"warning", 2, "still in dataDir", "cluster move-log --data-dir /data --to '/log disk'"})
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
