package routing

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/concurrent"
)

// observer collects a process's complaints, and sends them to the failure detector.
type observer struct {
	router  *Router
	who     detector.Observer
	more    func() []detector.Complaint
	probers map[uint16]*prober
	tasks   sync.WaitGroup

	lastDoubt time.Time // when a server was last probed because a request has waited for it

	last       wire.Observation
	changed    time.Time
	sent       time.Time
	delivering atomic.Bool
}

// Observe tells the failure detector which servers this process finds unreachable or slow, until ctx ends. Nothing is
// sent while there are none. A server gives its ID, and then also probes the servers after it; a client gives 0. more,
// if not nil, adds complaints.
func (c *Router) Observe(ctx context.Context, server uint16, more func() []detector.Complaint) {
	o := &observer{
		router: c, who: detector.Observer{Server: server}, more: more, probers: make(map[uint16]*prober),
	}
	if server == 0 {
		o.who.Process = rand.Uint64()
	}
	defer o.tasks.Wait()
	for range concurrent.Ticks(ctx, observeEvery) {
		f, _ := c.Cluster()
		o.adjustProbers(ctx, &f)
		o.send(ctx, o.observation(&f))
	}
}

// SetSpeedTest passes on the failure detector's present request, which may be nil. A server that is named in it, or
// whose neighbor is, measures its links to all its neighbors.
func (c *Router) SetSpeedTest(t *detector.SpeedTest) { c.speedTest.Store(t) }

var errNoResponse = errors.New("it has not responded yet")

// adjustProbers probes the neighbors, and each server whose link has failed until it responds again.
func (o *observer) adjustProbers(ctx context.Context, f *topology.Cluster) {
	wanted := neighborsOf(f, o.who.Server)
	var testBytes int64
	if test := o.router.speedTest.Load(); test != nil &&
		(test.Covers(o.who.Server) || slices.ContainsFunc(wanted, test.Covers)) {
		testBytes = min(test.Bytes, detector.MaxTestBytes)
	}
	for _, s := range f.Servers {
		link, p := o.router.existingLink(s.Addr), o.probers[s.ID]
		silent := link != nil && link.Suspect()
		troubled := silent || (link != nil && link.DialFailed(observeEvery)) || (p != nil && !p.finding().measured)
		if p == nil && link != nil && link.Waiting() >= suspectWait && time.Since(o.lastDoubt) >= doubtEvery {
			troubled, o.lastDoubt = true, time.Now() // small pings may be all that gets through
		}
		needed := slices.Contains(wanted, s.ID) || (troubled && s.ID != o.who.Server && !isGone(&s))
		if p != nil && (!needed || p.addr != s.Addr) {
			p.stop()
			delete(o.probers, s.ID)
		} else if p == nil && needed {
			o.startProber(ctx, s, silent)
		}
		if p != nil {
			p.testBytes.Store(testBytes)
		}
		if link != nil && link.Waiting() >= waitLogAfter {
			o.router.NoteWait(Name(s), link.Waiting(), errNoResponse)
		}
	}
}

// Name names a server for a log.
func Name(s topology.Server) string { return fmt.Sprintf("server %d at %s", s.ID, s.Addr) }

func (o *observer) startProber(ctx context.Context, s topology.Server, silent bool) {
	ctx, stop := context.WithCancel(ctx)
	p := &prober{id: s.ID, addr: s.Addr, stop: stop}
	if o.probers[s.ID] = p; silent {
		p.err = wire.ErrSilent
	}
	o.tasks.Go(func() { p.run(ctx, o.router) })
}

// isGone reports whether all disks of a server are lost or removed.
func isGone(s *topology.Server) bool {
	return len(s.Usage) > 0 && !slices.ContainsFunc(s.Usage, func(u topology.Usage) bool {
		return !u.Lost && u.Mode != topology.Removed
	})
}

// neighborsOf returns the servers after one, in a ring. Each server therefore has several observers.
func neighborsOf(f *topology.Cluster, id uint16) (ids []uint16) {
	at := slices.IndexFunc(f.Servers, func(s topology.Server) bool { return s.ID == id })
	for i := 1; at >= 0 && i < len(f.Servers) && len(ids) < neighbors; i++ {
		if s := &f.Servers[(at+i)%len(f.Servers)]; s.Addr != "" && !s.IsRemoved() {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

func (c *Router) existingLink(addr string) *wire.Link {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.links[linkKey{addr: addr}]
}

func (o *observer) observation(f *topology.Cluster) wire.Observation {
	var all []detector.Complaint
	trips := make(map[uint16]int64)
	for _, id := range slices.Sorted(maps.Keys(o.probers)) {
		switch found := o.probers[id].finding(); {
		case found.unreachable:
			harmless := !o.router.waitsFor(id, o.probers[id].addr)
			all = append(all, detector.Complaint{Kind: detector.Unreachable, Server: id, Harmless: harmless})
		case found.measured && o.who.Server != 0:
			trips[id] = found.tripMs
		}
	}
	all = slices.Concat(all, detector.SlowRoundTrips(detector.SlowResponse, trips),
		o.router.Uploads.complaints(detector.SlowUpload), o.router.Reads.complaints(detector.SlowDownload))
	if o.more != nil {
		all = append(all, o.more()...)
	}
	next := wire.Observation{FileSystem: f.ID, Observer: o.who, Complaints: all[:min(len(all), detector.MaxComplaints)]}
	problems := certs.Problems(certs.Expiries(o.router.dialer.TLS), time.Now())
	if len(problems) > 0 && o.who.Server == 0 { // a server has them in its heartbeats
		next.Certificate = wire.CertificateProblem(problems[0])
	}
	return next
}

// send delivers an observation that is new or due. At most one is in flight.
func (o *observer) send(ctx context.Context, next wire.Observation) {
	same := func(a, b detector.Complaint) bool {
		return a.Kind == b.Kind && a.Server == b.Server && a.Harmless == b.Harmless
	}
	if !slices.EqualFunc(next.Complaints, o.last.Complaints, same) || next.Certificate != o.last.Certificate {
		o.changed, o.sent = time.Now(), time.Time{}
	}
	o.last = next
	interval := repeatEvery
	if time.Since(o.changed) < eagerTime && len(next.Complaints) > 0 {
		interval = 2 * observeEvery
	}
	empty := len(next.Complaints) == 0 && next.Certificate.Text == ""
	if o.delivering.Load() || time.Since(o.sent) < interval-observeEvery/2 ||
		(empty && (o.changed.IsZero() || !o.sent.IsZero())) {
		return
	}
	o.sent = time.Now()
	o.delivering.Store(true)
	o.tasks.Go(func() {
		defer o.delivering.Store(false)
		ctx, cancel := context.WithTimeout(ctx, repeatEvery+attemptTimeout)
		defer cancel()
		_ = o.router.Call(ctx, wire.KindObserve, &next, nil) // it is repeated, or expires
	})
}
