package systems

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/lan"
	"gopherwood/e2e/internal/soak"
	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/internal/platform/test/testenv"
)

// noSandbox is why the soak test can't have a network of its own.
var noSandbox error

func TestMain(m *testing.M) {
	if os.Getenv(soak.Variable) == "" {
		os.Exit(m.Run())
	}
	if path, err := ensemble.Binary(ensemble.Gopherwood); err == nil { // out here, modules can be fetched
		_ = os.Setenv("GOPHERWOOD_E2E_BINARY", path)
	}
	code, isInside, err := lan.Sandbox()
	if noSandbox = err; isInside || err != nil {
		code = m.Run()
	}
	os.Exit(code)
}

const historyLimit, auditLimit = 64 << 20, 2 << 20

// pauseLimit is well above a failover, which takes Patroni's session timeout of 30 s and a cycle of 10 s.
const pauseLimit = 2 * time.Minute

const sessionExpired = "session expired"

var soakMessages = slices.Concat(
	soak.RaftMessages,
	soak.Routine(sessionExpired, "rotated the audit log", "closed client connections at an operator's request"),
	// A blocked guest tries to resume its session. The count of expired sessions shows if any other client lost one.
	soak.Routine("admin request to change a block", "closed a client's connection: an operator has blocked",
		"closed a client's connection: its session has expired", "a client's session has expired or is unknown",
		"closed a client's connection: its session ended while it was being resumed"),
	soak.Reactions("this server is the leader", "another server is the leader", "slow request",
		"too many slow requests", "a server stopped reporting session activity", "closed a client's connection: "),
	[]soak.Expected{
		{Message: "client authentication failed", Error: "an operator has blocked", Routine: true},
		{Message: "closed a client's connection", Error: "connection timed out", Blames: "server"},
	},
)

// TestSoak runs Kafka, Patroni, a churn of sessions, znodes and locks, and an operator's commands on three servers.
// They have TLS, a small history and audit log, and otherwise the defaults. Neither Kafka nor Patroni may lose a
// session or a write. See package soak.
func TestSoak(t *testing.T) {
	if noSandbox != nil {
		testenv.Missing(t, noSandbox)
	}
	s := soak.New(t, "coordination", 3)
	keys, config := makeKeys(t, s.Addresses())
	o := ensemble.Options{
		Servers: len(s.Hosts), TickMs: 2000, InitLimit: 10, SyncLimit: 5, ReapMs: 60000, MaxConnections: 60,
		Config: []string{
			"sslQuorum=true", "client.portUnification=true", // the test's probes are plain text
			fmt.Sprint("history.maxBytes=", historyLimit),
			"audit.enable=true", fmt.Sprint("audit.maxBytes=", auditLimit),
			"DigestAuthenticationProvider.superDigest=" + superDigest(),
		},
	}
	for _, prefix := range []string{"ssl.", "ssl.quorum."} {
		o.Config = append(o.Config, prefix+"keyStore.location="+keys.own, prefix+"trustStore.location="+keys.ca)
	}
	for _, h := range s.Hosts {
		o.Hosts = append(o.Hosts, h)
	}
	b := stageOn(t, ensemble.Start(t, o))
	b.keys = &keys
	t.Setenv("LOAD_PAUSE_MS", "100") // at their full speed, Kafka and PostgreSQL would take two CPUs

	k, p := startKafka(b, b.servers.Connect()), startPatroni(b)
	before := b.bornAll(slices.Concat(kafkaNodes, patroniNodes))
	check := startChurn(s, b, config)
	service := soak.Service{Servers: b.servers.Servers, Expected: soakMessages}
	for _, server := range b.servers.Servers {
		service.Watched = append(service.Watched, soak.Process{
			Server: server, Name: fmt.Sprint("server-", server.ID), Metrics: server.AdminURL() + "/metrics",
		})
	}
	s.Run(service)

	b.compareBorn(before)
	if abandoned, expired := check(), s.CountSessions(b.servers.Servers, sessionExpired); expired > abandoned {
		t.Errorf("%d sessions have expired, but only %d were abandoned", expired, abandoned)
	}
	for _, server := range b.servers.Servers {
		used := soak.DiskUse(filepath.Join(server.DataDir(), "history"))
		if t.Logf("server %d has %d MiB of history", server.ID, used>>20); used == 0 || used > historyLimit*21/20 {
			t.Errorf("that is not within the limit of %d MiB", historyLimit>>20)
		}
		logs, _ := filepath.Glob(filepath.Join(server.Dir, "*audit.log*")) // the pattern is valid
		used = 0
		for _, log := range logs {
			used += soak.DiskUse(log)
		}
		if used == 0 || used > auditLimit*21/20 {
			t.Errorf("server %d has an audit log of %d KiB; the limit is %d", server.ID, used>>10, auditLimit>>10)
		}
	}
	k.finish()
	p.finish()
	checkPause(t, string(p.load.output()))
}

// checkPause fails if PostgreSQL took no writes for much longer than a failover takes.
func checkPause(t *testing.T, output string) {
	_, figure, _ := strings.Cut(output, "the longest pause was ")
	var seconds float64
	if _, err := fmt.Sscan(figure, &seconds); err != nil {
		t.Errorf("Patroni's load did not report its longest pause: %v", err)
	} else if seconds > pauseLimit.Seconds() {
		t.Errorf("PostgreSQL took no writes for %.0f s; the limit is %v", seconds, pauseLimit)
	}
}

// makeKeys makes one certificate for the servers and their clients, in files that PostgreSQL's user can read.
func makeKeys(t *testing.T, hosts []string) (keyFiles, *tls.Config) {
	dir, authority := t.TempDir(), certtest.NewAuthority(t, "authority")
	keys := keyFiles{
		own: authority.Issue(t, certtest.Leaf{Name: "soak", Hosts: hosts}).File(t, dir, "own.pem"),
		ca:  authority.File(t, dir, "ca.pem"),
	}
	pair, err := tls.LoadX509KeyPair(keys.own, keys.own)
	if err = errors.Join(err, os.Chmod(keys.own, 0o644), os.Chmod(keys.ca, 0o644)); err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool(), ServerName: hosts[0]}
	config.RootCAs.AddCert(authority.Cert)
	return keys, config
}
