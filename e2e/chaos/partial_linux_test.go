package chaos

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/lan"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/testenv"
)

// TestPartial runs the cases that match GOPHERWOOD_CHAOS_CASES, or else one shortened case.
func TestPartial(t *testing.T) {
	if os.Getenv("GOPHERWOOD_E2E") == "" {
		t.Skip("end-to-end tests run with `make e2e` (GOPHERWOOD_E2E=1)")
	}
	if noSandbox != nil {
		testenv.Missing(t, noSandbox)
	}
	chosen, length, notice := os.Getenv("GOPHERWOOD_CHAOS_CASES"), partialLength, noticeLimit
	if chosen == "" {
		chosen, length, notice = "leader-direction-out-all-sidecar", shortLength, shortNoticeLimit
	}
	pattern, err := regexp.Compile(chosen)
	must(t, err)
	parallel := int(setting(t, "GOPHERWOOD_CHAOS_PARALLEL", defaultParallel))
	if parallel < 1 || parallel > maxParallel {
		t.Fatalf("GOPHERWOOD_CHAOS_PARALLEL must be between 1 and %d", maxParallel)
	}
	network, err := lan.New(1, address(254))
	must(t, err)
	t.Cleanup(func() { must(t, network.Close()) })
	free := make(chan int, parallel) // the first of the addresses of a case
	for i := range parallel {
		free <- 1 + i*(partialServers+1)
	}
	var all sync.WaitGroup
	matched, starting := false, make(chan struct{}, maxStarting)
	for i, c := range partialCases() {
		if !pattern.MatchString(c.String()) {
			continue
		}
		matched = true
		first := <-free
		all.Go(func() {
			defer func() { free <- first }()
			t.Run(c.String(), func(t *testing.T) {
				b := &bottle{T: t, round: i, lan: network, rawClients: partialRawClients, think: partialThink}
				r := &partialRun{bottle: b, c: c, length: poll.Scale(length), notice: poll.Scale(notice)}
				func() {
					starting <- struct{}{}
					defer func() { <-starting }()
					r.start(first)
				}()
				r.run()
			})
		})
	}
	all.Wait()
	if !matched {
		t.Fatalf("GOPHERWOOD_CHAOS_CASES=%s matches none of %v", chosen, partialCases())
	}
}

// partialRun is one case, on an ensemble of its own.
type partialRun struct {
	*bottle
	c              partialCase
	length, notice time.Duration

	machines []*lan.Host            // of the servers
	traffic  map[lan.Connection]int // bytes of each open connection before the fault
	roaming  []*writer              // they know all servers
	pinned   []*writer              // one for each server, on the test's own host

	victim       *ensemble.Server
	began, ended time.Time   // the fault
	ready        [][]verdict // by server
	doctor       []verdict
}

// start starts three voters and an observer with the timeouts of ZooKeeper's sample configuration.
func (r *partialRun) start(firstAddress int) {
	host := func(i int) *lan.Host {
		h, err := r.lan.Host(address(firstAddress + i))
		must(r.T, err)
		r.Cleanup(func() { must(r.T, h.Close()) })
		return h
	}
	r.d, r.traffic, r.observers = &director{lan: r.lan}, map[lan.Connection]int{}, 1
	o := ensemble.Options{Servers: partialServers, Observers: r.observers, TickMs: 2000, InitLimit: 10, SyncLimit: 5}
	o.Prefix = []string{"nice"} // on a busy machine, the servers must not starve the switch
	o.Furnish = func(s *ensemble.Server) error {
		r.Cleanup(func() { must(r.T, unix.Unmount(s.DataDir(), unix.MNT_DETACH)) })
		return unix.Mount("chaos", s.DataDir(), "tmpfs", 0, "")
	}
	for i := range partialServers {
		h := host(i)
		h.Drop(r.count)
		r.machines, o.Hosts, r.d.servers = append(r.machines, h), append(o.Hosts, h), append(r.d.servers, h.Addr())
	}
	clients := host(partialServers)
	r.hosts, r.d.clients = []dialer{clients}, append(r.d.clients, clients.Addr())
	r.e = ensemble.New(r.T, o)
	r.d.e = r.e
	if r.c.sidecar {
		for _, h := range r.machines {
			stop, err := h.Sidecar(r.e.PeerAddrs())
			must(r.T, err)
			r.Cleanup(stop)
		}
	}
	must(r.T, r.e.StartAll())
}

// count is a filter that drops nothing.
func (r *partialRun) count(p lan.Packet) bool {
	if c := p.Connection(); p.Closes {
		delete(r.traffic, c)
	} else if p.Opens || r.traffic[c] > 0 {
		r.traffic[c] += p.Size
	}
	return false
}

func (r *partialRun) run() {
	freezes := watchFreezes()
	defer func() { r.Log(freezes()) }()
	s := r.newStage()
	stopWriters := r.startWriters(s.addrs)
	defer stopWriters()
	poll.Until(r.T, "all clients write before the fault", func() bool {
		return haveWritten(slices.Concat(r.roaming, r.pinned), s.begin)
	})
	at := r.locate()
	crew := r.embark(s)

	dropped, machine := 0, r.machines[r.victim.ID-1]
	r.began = time.Now()
	machine.Drop(func(p lan.Packet) bool {
		drops := r.c.drops(at, p)
		if drops {
			dropped++
		}
		return drops
	})
	r.observe()
	r.ended = time.Now()
	machine.Drop(nil)
	r.Logf("server %d lost %d packets from %s to %s; its partner is server %d", r.victim.ID, dropped,
		r.began.Format(time.StampMilli), r.ended.Format(time.StampMilli), slices.Index(at.servers, at.partner)+1)
	if dropped == 0 && !r.c.mayBeIdle && !r.isOutboundObserver() {
		r.Error("the fault had no effect")
	}
	r.checkProgress()
	r.checkReadiness()
	r.checkDoctor()

	r.recover(crew)
	if err := (poll.Options{Timeout: healLimit, Interval: readyEvery}).Wait("health after the fault", func() error {
		v, written := askDoctor(r.e), haveWritten(r.pinned, r.ended)
		return poll.Expect(v.good && written, "all servers complete writes: %t; doctor: %s", written, v.text)
	}); err != nil {
		r.Error(err)
	}
	stopWriters()
	r.conclude(s, crew)
}

func (r *partialRun) startWriters(addrs []string) (stop func()) {
	for i := range addrs {
		for _, size := range []int{smallWrite, largeWrite} {
			r.roaming = append(r.roaming, &writer{
				name: fmt.Sprintf("the client that writes %d bytes and began on server %d", size, i+1),
				from: r.hosts[0], addrs: slices.Concat(addrs[i:], addrs[:i]), size: size,
			})
		}
		name := fmt.Sprintf("the client that knows only server %d", i+1)
		r.pinned = append(r.pinned, &writer{name: name, from: here{}, addrs: addrs[i : i+1], size: largeWrite})
	}
	ctx, cancel := context.WithCancel(r.Context())
	var all sync.WaitGroup
	for _, w := range slices.Concat(r.roaming, r.pinned) {
		all.Go(func() { w.run(ctx) })
	}
	return func() { cancel(); all.Wait() }
}

func haveWritten(all []*writer, since time.Time) bool {
	return !slices.ContainsFunc(all, func(w *writer) bool {
		writes, _ := w.progress(since, time.Now())
		return writes == 0
	})
}

// locate chooses the victim by its role, and describes it for the fault.
func (r *partialRun) locate() *site {
	leader, err := r.e.Leader()
	must(r.T, err)
	voters := partialServers - r.observers
	v, partner := r.e.Servers[leader.ID%voters], leader
	switch r.c.role {
	case "leader":
		v, partner = partner, v
	case "observer":
		v = r.e.Servers[voters]
	}
	r.victim = v
	s := &site{
		self: r.d.servers[v.ID-1], partner: r.d.servers[partner.ID-1], servers: r.d.servers, clients: r.d.clients[0],
		peerPort: v.PeerPort, electionPort: v.ElectionPort, clientPort: v.ClientPort, adminPort: v.AdminPort,
		existing: lan.Existing(),
	}
	for _, h := range r.machines {
		h.Drop(nil) // traffic no longer changes
	}
	s.connections = slices.DeleteFunc(slices.Collect(maps.Keys(r.traffic)), func(c lan.Connection) bool {
		a, b := c[0].Addr(), c[1].Addr()
		return (a != s.self || b != s.partner) && (a != s.partner || b != s.self)
	})
	slices.SortFunc(s.connections, func(a, b lan.Connection) int { return cmp.Compare(r.traffic[b], r.traffic[a]) })
	if n := len(s.connections); n == 0 || n > maxPeerConnections {
		r.Fatalf("two servers have %d connections, and the cases cover 1 to %d", n, maxPeerConnections)
	}
	return s
}

// observe collects verdicts for the length of the fault, and longer if a client has yet to get its first write through.
func (r *partialRun) observe() {
	ctx, cancel := context.WithCancel(r.Context())
	var all sync.WaitGroup
	collect := func(into *[]verdict, every time.Duration, ask func() verdict) {
		for {
			select {
			case <-time.After(every):
				*into = append(*into, ask())
			case <-ctx.Done():
				return
			}
		}
	}
	r.ready = make([][]verdict, len(r.e.Servers))
	for i, s := range r.e.Servers {
		all.Go(func() { collect(&r.ready[i], readyEvery, func() verdict { return askReady(s) }) })
	}
	all.Go(func() { collect(&r.doctor, doctorEvery, func() verdict { return askDoctor(r.e) }) })
	time.Sleep(r.length - verdictMargin)
	_ = poll.Options{Timeout: progressLimit}.Wait("progress", func() error { // checkProgress reports a failure
		return poll.Expect(haveWritten(r.roaming, r.began.Add(steadyPause)), "a client has not written")
	})
	cancel()
	all.Wait()
	time.Sleep(verdictMargin)
}

// isOutboundObserver reports whether the victim is an observer that can still connect to the others, which is enough.
func (r *partialRun) isOutboundObserver() bool {
	return r.c.role == "observer" && r.c.name == peerPortFault
}

func (r *partialRun) checkProgress() {
	writers := r.roaming
	if r.c.harmless || r.isOutboundObserver() {
		writers = slices.Concat(writers, r.pinned)
	}
	var longest time.Duration
	for _, w := range writers {
		writes, pause := w.progress(r.began, r.ended)
		if longest = max(longest, pause); pause > poll.Scale(progressLimit) {
			r.Errorf("%s waited %.1f s for a write, and completed %d", w.name, pause.Seconds(), writes)
		}
	}
	r.Logf("FIGURE %v: writes paused for up to %.1f s", r.c, longest.Seconds())
}

// isHidden reports whether the fault keeps a server from being asked.
func (r *partialRun) isHidden(s *ensemble.Server) bool {
	return s == r.victim && r.c.name == adminPortFault
}

func (r *partialRun) checkReadiness() {
	for i, s := range r.e.Servers {
		for _, v := range r.ready[i] {
			wrong := r.pinned[i].contradicts(v, v.good, r.notice)
			if v.err != nil {
				wrong = "does not answer: " + v.err.Error()
			}
			if wrong != "" && !r.isHidden(s) {
				r.Errorf("/readyz at %.1f s: server %d %s: %s", v.asked.Sub(r.began).Seconds(), s.ID, wrong, v.text)
				break
			}
		}
	}
}

func (r *partialRun) checkDoctor() {
	for i, v := range r.doctor {
		if wrong := r.wrongDiagnosis(v, i == len(r.doctor)-1); wrong != "" {
			r.Errorf("doctor at %.1f s: %s: %s", v.asked.Sub(r.began).Seconds(), wrong, v.text)
			return
		}
	}
}

func (r *partialRun) wrongDiagnosis(v verdict, isLast bool) string {
	hidesVoter := r.isHidden(r.victim) && r.c.role != "observer"
	switch {
	case v.err != nil:
		return v.err.Error()
	case strings.Contains(v.text, "cluster recover"):
		return "it suggests a recovery"
	case v.good && hidesVoter:
		return "it says healthy without an answer from a voter"
	case !v.good && !hidesVoter && isLast && (r.c.harmless || r.isOutboundObserver()):
		return "it says unhealthy, although the ensemble should have recovered"
	}
	for i, s := range r.e.Servers {
		if v.blamed[s.ID] && !v.unready[s.ID] {
			continue // an error such as a broken link is right whether or not its clients are served
		}
		if wrong := r.pinned[i].contradicts(v, !v.blamed[s.ID], r.notice); wrong != "" && !r.isHidden(s) {
			return fmt.Sprintf("server %d %s", s.ID, wrong)
		}
	}
	return ""
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
