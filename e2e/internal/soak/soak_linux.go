package soak

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/lan"
)

// Variable asks for a soak test, and gives its duration.
const Variable = "GOPHERWOOD_SOAK_MINUTES"

// clientHost is the address of the test's own network namespace, where the clients run.
var clientHost = netip.MustParseAddr("10.73.0.254")

// Test is one soak test.
type Test struct {
	*testing.T
	Hosts []*lan.Host // one for each server

	name    string
	length  time.Duration
	seed    uint64
	clients []client
	samples samples
	line    timeline
	over    context.Context // ends with the run, or early if a client or a process fails
	abort   context.CancelFunc
}

// Process is a process that must last for the whole run.
type Process struct {
	*ensemble.Server
	Name    string
	Metrics string // the URL
}

// Service is what a test watches.
type Service struct {
	Servers  []*ensemble.Server // on Test.Hosts, in their order
	Watched  []Process
	TLS      *tls.Config // for the metrics
	Expected []Expected
}

type client struct {
	name  string
	pause time.Duration
	step  func(context.Context) error
}

// New makes the network, or skips the test if it was not asked for. It must run in a lan.Sandbox.
func New(t *testing.T, name string, servers int) *Test {
	t.Helper()
	if os.Getenv(Variable) == "" {
		t.Skip("runs with `make soak`")
	}
	minutes, err := strconv.Atoi(os.Getenv(Variable))
	if err != nil || minutes < 1 {
		t.Fatalf("%s must be a number of minutes", Variable)
	}
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("GOPHERWOOD_SOAK_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatal("GOPHERWOOD_SOAK_SEED must be a number")
	}
	s := &Test{T: t, name: name, length: time.Duration(minutes) * time.Minute, seed: seed}
	s.samples.steps, s.samples.cpu = map[string][]float64{}, map[string]point{}
	network, err := lan.New(seed, clientHost)
	s.must(err)
	t.Cleanup(func() { s.must(network.Close()) })
	for i := range servers {
		host, err := network.Host(netip.AddrFrom4([4]byte{10, 73, 0, byte(i + 1)}))
		s.must(err)
		s.Hosts = append(s.Hosts, host)
	}
	s.must(network.SetQueueLength(queuedPackets))
	return s
}

// Addresses returns those of the servers, for their certificate.
func (t *Test) Addresses() (all []string) {
	for _, h := range t.Hosts {
		all = append(all, h.Address())
	}
	return all
}

// Client adds a client that repeats a step during the run. The step returns an error only for a wrong result.
// Clients with one name share a series of latencies.
func (t *Test) Client(name string, pause time.Duration, step func(context.Context) error) {
	t.clients = append(t.clients, client{name, pause, step})
}

// Run runs the clients and the faults, and judges the trends and the logs. Afterwards the network is healthy.
func (t *Test) Run(s Service) {
	t.line.began = time.Now()
	t.line.ended = t.line.began.Add(t.length)
	t.over, t.abort = context.WithDeadline(t.Context(), t.line.ended)
	defer t.abort()
	t.Logf("seed %d, for %v", t.seed, t.length)
	var all sync.WaitGroup
	all.Go(func() { t.disturb(s.Servers) })
	all.Go(func() { t.watch(s) })
	for _, c := range t.clients {
		all.Go(func() { t.repeat(c) })
	}
	all.Wait()
	t.line.ended = time.Now()
	t.report(s)
}

// sleep reports whether the run goes on.
func (t *Test) sleep(d time.Duration) bool {
	select {
	case <-t.over.Done():
	case <-time.After(d):
	}
	return t.over.Err() == nil
}

func (t *Test) fail(who string, err error) {
	t.Errorf("%s: %s: %v", time.Now().UTC().Format(time.TimeOnly), who, err)
	t.abort()
}

func (t *Test) repeat(c client) {
	for t.sleep(c.pause) {
		ctx, cancel := context.WithTimeout(t.Context(), stepLimit)
		began := time.Now()
		err := cmp.Or(c.step(ctx), ctx.Err())
		cancel()
		if t.samples.step(c.name, time.Since(began)); err != nil {
			t.fail(c.name, err)
		}
	}
}

func (t *Test) watch(s Service) {
	client := &http.Client{Timeout: samplePeriod, Transport: &http.Transport{TLSClientConfig: s.TLS}}
	defer client.CloseIdleConnections()
	for t.sleep(samplePeriod) {
		t.samples.takeSteps()
		if err := t.samples.takeMachine(); err != nil {
			t.Error(err)
		}
		for _, p := range s.Watched {
			if !p.Running() {
				t.fail(p.Name, fmt.Errorf("it has exited with code %d", p.ExitCode()))
			} else if err := t.samples.take(client, p); err != nil {
				t.Errorf("%s: %v", p.Name, err)
			}
		}
	}
}

func (t *Test) report(s Service) {
	cache, err := ensemble.Cache()
	t.must(err)
	dir := filepath.Join(cache, "soak", t.name)
	t.must(errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)))
	keep := func(name, text string) { t.must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644)) }

	var lines []string
	for _, i := range t.line.incidents {
		lines = append(lines, fmt.Sprintf("%s to %s: %v",
			i.began.UTC().Format(time.TimeOnly), i.ended.UTC().Format(time.TimeOnly), i))
	}
	slices.SortFunc(t.samples.all, func(a, b *series) int { return cmp.Compare(a.name+a.owner, b.name+b.owner) })
	for _, one := range t.samples.all {
		summary, rises := one.judge(&t.line)
		if lines = append(lines, summary); rises {
			t.Errorf("a rising trend: %s", summary)
		}
	}
	logs := newAudit(&t.line, s.Expected)
	for _, p := range s.Watched {
		log, err := os.ReadFile(p.LogPath())
		t.must(err)
		keep(p.Name+".log", string(log))
		logs.read(string(log))
	}
	for _, line := range logs.failures() {
		t.Error(line)
	}
	keep("report.txt", strings.Join(append(lines, logs.summary()...), "\n")+"\n")
	keep("samples.csv", table(&t.line, t.samples.all))
	keep("trends.svg", plot(&t.line, t.samples.all))
	t.Logf("FIGURE soak of %s: %.0f minutes, %d faults; see report.txt and trends.svg in %s",
		t.name, t.line.ended.Sub(t.line.began).Minutes(), len(t.line.incidents), dir)
}

// CountSessions returns the number of sessions that any of the servers has named in a message.
func (t *Test) CountSessions(servers []*ensemble.Server, message string) int {
	sessions := map[string]bool{}
	for _, s := range servers {
		log, err := os.ReadFile(s.LogPath())
		t.must(err)
		for line := range strings.Lines(string(log)) {
			if fields := parseLine(line); strings.HasPrefix(fields["msg"], message) {
				sessions[cmp.Or(fields["session"], line)] = true
			}
		}
	}
	return len(sessions)
}

func (t *Test) must(err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
