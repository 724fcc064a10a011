package slow

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/lan"
)

func (r *run) host(s *ensemble.Server) *lan.Host { return r.hosts[s.ID-1].(*lan.Host) }

func (r *run) betweenServers(p lan.Packet) bool {
	isServer := func(a netip.AddrPort) bool {
		return slices.ContainsFunc(r.servers, func(s *ensemble.Server) bool { return r.host(s).Addr() == a.Addr() })
	}
	return isServer(p.From) && isServer(p.To)
}

// interrupt cuts a server off from the others at the start of every outageEvery.
func (r *run) interrupt(s *ensemble.Server) {
	began := time.Now()
	r.host(s).Drop(func(p lan.Packet) bool { return time.Since(began)%outageEvery < r.cell.amount && r.betweenServers(p) })
}

// loseLargePackets drops those that a server sends to the others.
func (r *run) loseLargePackets(s *ensemble.Server) {
	h := r.host(s)
	h.Drop(func(p lan.Packet) bool { return p.IsLarge() && p.From.Addr() == h.Addr() && r.betweenServers(p) })
	r.clients.setValueSize(severalPackets)
}

func (r *run) startSidecars(e *ensemble.Ensemble) {
	for _, s := range e.Servers {
		stop, err := r.host(s).Sidecar(e.PeerAddrs())
		must(r.t, err)
		r.t.Cleanup(stop)
	}
}

// vanishAndReturn restarts a server without the others seeing its connections close, and reports when it serves.
func (r *run) vanishAndReturn(s *ensemble.Server) {
	existing := lan.Existing()
	r.host(s).Drop(func(p lan.Packet) bool { return r.betweenServers(p) && existing(p) })
	s.Kill()
	must(r.t, s.Start())
	done := make(chan struct{})
	r.t.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		if _, err := s.WaitServing(r.t.Context()); err == nil {
			r.clients.note("returned-server", "served")
		}
	}()
}

// startHerd connects the herd to the leader. It has its own JVM, whose pauses don't affect the other clients.
func (r *run) startHerd(dir string) {
	sessions, size, children := readHerdSessions, herdValue, 0
	if r.cell.fault == listHerd {
		sessions, size, children = listHerdSessions, 0, herdChildren
	}
	r.herd = startJVM(r.t, filepath.Join(dir, "herd.log"), "-Xms3g", "-Xmx3g", "-cp", r.lab.classPath, "Herd",
		r.servers[0].Addr(), fmt.Sprint(sessions), fmt.Sprint(herdTimeout.Milliseconds()), fmt.Sprint(size),
		fmt.Sprint(children))
	r.herd.await("herd", 1, "ready")
}
