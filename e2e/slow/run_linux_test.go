package slow

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/baddisk"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/lan"
)

// run is one target in one cell.
type run struct {
	t    *testing.T
	lab  *lab
	cell cell

	servers []*ensemble.Server                 // in the order of roles
	disks   map[*ensemble.Server]*baddisk.Disk // empty unless they are slow
	hosts   []ensemble.Host                    // in the order of the servers' IDs
	clients *clients
	herd    *clients // nil in other cells
}

// measure runs a cell, and replaces what dir holds with its result and logs.
func (l *lab) measure(t *testing.T, target ensemble.Target, c cell, dir string) result {
	must(t, os.RemoveAll(dir))
	must(t, os.MkdirAll(dir, 0o755))
	r := &run{t: t, lab: l, cell: c, disks: make(map[*ensemble.Server]*baddisk.Disk)}
	r.start(target, dir)
	measured := version(t, target, r.servers[0])
	time.Sleep(warmUp)
	if mode, err := ensemble.Mode(r.servers[0].Addr()); err != nil || mode == "follower" {
		t.Fatalf("the leader changed before the fault (%v): the machine is too busy; lower GOPHERWOOD_SLOW_PARALLEL", err)
	}

	began := time.Now()
	sleepUntil := func(at time.Duration) { time.Sleep(time.Until(began.Add(at))) }
	r.beginFault()
	sleepUntil(killAt)
	survivors := r.servers
	if c.kill && r.servers[0].Running() {
		r.kill(r.servers[0])
		survivors = r.servers[1:]
	}
	sleepUntil(newClientsAt)
	r.clients.add("new", c.servers(), writerTimeout)
	for wave := 1; c.fault == narrow && wave < narrowWaves; wave++ {
		sleepUntil(newClientsAt + time.Duration(wave)*waveEvery)
		r.clients.add(fmt.Sprint("late", wave), c.servers(), writerTimeout)
	}
	if c.fault == stall {
		sleepUntil(c.amount)
		r.healDisks()
	}
	sleepUntil(c.window)

	events := r.clients.since(began)
	if r.herd != nil {
		events = append(events, r.herd.since(began)...)
	}
	res := count(events, c.window)
	res.Version, res.Began = measured, began
	for _, s := range survivors {
		if !s.Running() {
			res.Exits++
		} else if c.hasSlowSurvivors() {
			if mode, err := ensemble.Mode(s.Addr()); err == nil && mode == "leader" {
				res.Forwarded = countForwarded(events, c.window, s.Addr())
			}
		}
	}
	must(t, res.save(dir, events))
	return res
}

// start returns when the servers serve and the clients work.
func (r *run) start(target ensemble.Target, dir string) {
	r.lab.starting <- struct{}{}
	defer func() { <-r.lab.starting }()
	n := r.cell.servers()
	o := ensemble.Options{
		Target: target, Servers: n, TickMs: 2000, InitLimit: 10, SyncLimit: 5, JavaArgs: smallJVM, Furnish: r.mount,
		ReapMs: 60_000, MaxConnections: 60, // ZooKeeper's defaults
	}
	if r.cell.fault.isHerd() {
		o.MaxConnections, o.Config = 0, []string{fmt.Sprint("maxSessionTimeout=", herdTimeout.Milliseconds())}
	}
	if r.cell.fault == narrow || r.cell.fault.isHerd() {
		o.JavaArgs = slices.Concat(smallJVM, []string{"-Xmx512m"}) // ZooKeeper keeps its last 500 writes in memory
	}
	for range n {
		o.Hosts = append(o.Hosts, r.lab.host(r.t, r.cell))
	}
	r.hosts = o.Hosts
	e := ensemble.New(r.t, o)
	if r.cell.fault == sidecar {
		r.startSidecars(e)
	}
	r.t.Cleanup(func() { r.saveLogs(dir) })
	r.t.Cleanup(r.healDisks) // before the servers are killed
	must(r.t, e.StartAll())
	leader, err := e.Leader()
	must(r.t, err)
	first := slices.Index(e.Servers, leader)
	r.servers = slices.Concat(e.Servers[first:], e.Servers[:first])
	var addrs []string
	for _, s := range r.servers {
		addrs = append(addrs, s.Addr())
	}
	if r.cell.fault.isHerd() {
		r.startHerd(dir)
	}
	r.clients = startClients(r.t, r.lab.classPath, strings.Join(addrs, ","), dir)
	r.clients.add("writer", n, writerTimeout)
	r.clients.add("idle", n, idleTimeout)
	r.clients.await("writer", n, "wrote")
	r.clients.await("idle", n, "connected")
}

// mount gives a server its disk.
func (r *run) mount(s *ensemble.Server) error {
	if !r.cell.fault.isOfDisks() {
		mountMemory(r.t, s.DataDir())
		return nil
	}
	below := filepath.Join(s.Dir, "below")
	mountMemory(r.t, below)
	disk, err := baddisk.Mount(below, s.DataDir(), 1)
	if err != nil {
		return err
	}
	r.disks[s] = disk
	r.t.Cleanup(func() { must(r.t, disk.Close()) })
	return nil
}

func (r *run) beginFault() {
	for i, s := range r.servers {
		if !r.cell.affects(i) {
			continue
		}
		switch r.cell.fault {
		case slowSync:
			r.disks[s].Set(baddisk.Trouble{Flush: r.cell.amount})
		case stall:
			r.disks[s].Set(baddisk.Trouble{Stall: true})
		case roundTrip:
			r.setLinks(s, lan.Weather{Delay: r.cell.amount / 2})
		case narrow:
			r.setLinks(s, lan.Weather{BytesPerSecond: narrowMbits * 1_000_000 / 8})
		case outage:
			r.interrupt(s)
		case sidecar:
			r.vanishAndReturn(s)
		case blackHole:
			r.loseLargePackets(s)
		case readHerd, listHerd:
			_, err := fmt.Fprintln(r.herd.in)
			must(r.t, err)
		}
	}
	if r.cell.fault == narrow {
		r.clients.setValueSize(largeValue)
	}
}

// setLinks changes both directions of the links between s and the other servers.
func (r *run) setLinks(s *ensemble.Server, w lan.Weather) {
	for _, peer := range r.servers {
		r.lab.lan.SetBoth(netip.MustParseAddr(s.Host), netip.MustParseAddr(peer.Host), w)
	}
}

// kill also completes the server's pending sync. The process and its connections would otherwise outlive the signal.
func (r *run) kill(s *ensemble.Server) {
	s.KillNow()
	if disk := r.disks[s]; disk != nil {
		disk.Set(baddisk.Trouble{})
	}
}

func (r *run) healDisks() {
	for _, disk := range r.disks {
		disk.Set(baddisk.Trouble{})
	}
}

func (r *run) saveLogs(dir string) {
	for i, s := range r.servers {
		log, err := os.ReadFile(s.LogPath())
		must(r.t, err)
		must(r.t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-server%d.log", roles[i], s.ID)), log, 0o644))
	}
}
