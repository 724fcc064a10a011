package ark

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/ark"
	"gopherwood/e2e/internal/baddisk"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/lan"
	"gopherwood/internal/ark/admin"
	"gopherwood/internal/platform/test/poll"
)

const (
	halfBrokenServers = 4
	halfBrokenAtOnce  = 3 // clusters
	halfBrokenFor     = 12 * time.Second
	halfBrokenNamed   = 40 * time.Second
	halfBrokenBytes   = 100 << 10
	halfBrokenDelay   = 300 * time.Millisecond
	halfBrokenRate    = 200_000 // bytes per second between two hosts
)

// halfFault breaks a part of one server.
type halfFault struct {
	name     string
	metadata bool   // only a metadata server can have it
	names    string // a pattern for the finding, in which N is the server
	begin    func(*fragileServer)
}

// fragileServer is a server whose network and disks can fail.
type fragileServer struct {
	*ensemble.Server
	network        *lan.LAN
	host           *lan.Host
	others         []netip.Addr
	main, raft     []uint16 // the ports of all servers
	data, metadata *baddisk.Disk
}

func (p *fragileServer) inbound(ports []uint16) lan.Filter {
	return func(k lan.Packet) bool { return k.To.Addr() == p.host.Addr() && slices.Contains(ports, k.To.Port()) }
}

func (p *fragileServer) outbound(ports []uint16) lan.Filter {
	return func(k lan.Packet) bool { return k.From.Addr() == p.host.Addr() && slices.Contains(ports, k.To.Port()) }
}

func (p *fragileServer) throttle(in, out int) {
	for _, other := range p.others {
		p.network.Set(other, p.host.Addr(), lan.Weather{BytesPerSecond: in})
		p.network.Set(p.host.Addr(), other, lan.Weather{BytesPerSecond: out})
	}
}

func (p *fragileServer) repair() {
	p.host.Drop(nil)
	p.host.Delay(nil, 0)
	p.throttle(0, 0)
	p.data.Set(baddisk.Trouble{})
	p.metadata.Set(baddisk.Trouble{})
}

var failingDisk = baddisk.Trouble{FailReads: true, FailWrites: true, FailSyncs: true}

var halfFaults = []halfFault{
	{"main-in-dead", false, "server N can't be reached", func(p *fragileServer) { p.host.Drop(p.inbound(p.main)) }},
	{"main-out-dead", false, "server N .*heartbeats do not reach",
		func(p *fragileServer) { p.host.Drop(p.outbound(p.main)) }},
	{"main-in-new-connections", false, "server N can't be reached", func(p *fragileServer) {
		in := p.inbound(p.main)
		p.host.Drop(func(k lan.Packet) bool { return in(k) && k.Opens })
	}},
	{"main-in-large-packets", false, "server N can't be reached", func(p *fragileServer) {
		in := p.inbound(p.main)
		p.host.Drop(func(k lan.Packet) bool { return in(k) && k.IsLarge() })
	}},
	{"out-large-packets", false, "server N (can't reach|.*heartbeats do not reach)", func(p *fragileServer) {
		p.host.Drop(func(k lan.Packet) bool { return k.From.Addr() == p.host.Addr() && k.IsLarge() })
	}},
	{"main-in-late", false, "server N is slow",
		func(p *fragileServer) { p.host.Delay(p.inbound(p.main), halfBrokenDelay) }},
	{"main-out-late", false, "server N is slow",
		func(p *fragileServer) { p.host.Delay(p.outbound(p.main), halfBrokenDelay) }},
	{"link-in-throttled", false, "server N is slow", func(p *fragileServer) { p.throttle(halfBrokenRate, 0) }},
	{"link-out-throttled", false, "server N is slow", func(p *fragileServer) { p.throttle(0, halfBrokenRate) }},
	{"raft-in-dead", true, "server N .*Raft port", func(p *fragileServer) { p.host.Drop(p.inbound(p.raft)) }},
	{"raft-out-dead", true, "server N .*Raft port", func(p *fragileServer) { p.host.Drop(p.outbound(p.raft)) }},
	{"raft-in-late", true, "server N .*Raft port",
		func(p *fragileServer) { p.host.Delay(p.inbound(p.raft), halfBrokenDelay) }},
	{"raft-out-late", true, "server N .*Raft port",
		func(p *fragileServer) { p.host.Delay(p.outbound(p.raft), halfBrokenDelay) }},
	{"data-disk-dead", false, "server N (has failed|at .* is down)",
		func(p *fragileServer) { p.data.Set(failingDisk) }},
	{"data-disk-hung", false, "server N has failed",
		func(p *fragileServer) { p.data.Set(baddisk.Trouble{Hang: true}) }},
	{"data-disk-slow", false, "server N is slow: a sync", func(p *fragileServer) {
		p.data.Set(baddisk.Trouble{Slow: 800 * time.Millisecond})
	}},
	{"data-disk-very-slow", false, "server N (is slow: a sync|.*its disk is slow)", func(p *fragileServer) {
		p.data.Set(baddisk.Trouble{Slow: 4 * time.Second})
	}},
	{"metadata-disk-dead", true, "server N at .* is down", func(p *fragileServer) { p.metadata.Set(failingDisk) }},
	{"metadata-disk-hung", true, "server N (has fallen behind|.*Raft port)", func(p *fragileServer) {
		p.metadata.Set(baddisk.Trouble{Hang: true})
	}},
	{"metadata-disk-slow", true, "metadata disk of server N is slow", func(p *fragileServer) {
		p.metadata.Set(baddisk.Trouble{Slow: 800 * time.Millisecond})
	}},
}

// newFragileNetwork returns a network for fragile fleets, and the test's own address in it.
func newFragileNetwork(t *testing.T) (*lan.LAN, netip.Addr) {
	here := netip.MustParseAddr("10.73.0.254")
	network, err := lan.New(1, here)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = network.Close() }) // after the servers have ended
	return network, here
}

// TestHalfBroken breaks one port, direction or disk of the leader, a follower or a storage server. Clients must make
// progress, no healthy server may stay evicted, and the status must name the cause. It logs the longest pauses.
func TestHalfBroken(t *testing.T) {
	needFUSE(t)
	network, here := newFragileNetwork(t)
	all, hosts := os.Getenv("GOPHERWOOD_MOUNT") == "full", 0
	var cells errgroup.Group
	cells.SetLimit(halfBrokenAtOnce)
	for _, fault := range halfFaults {
		for _, role := range []string{"leader", "follower", "storage"} {
			name, first := fault.name+"_"+role, hosts
			if (fault.metadata && role == "storage") ||
				(!all && name != "main-in-dead_leader" && name != "data-disk-slow_storage") {
				continue
			}
			hosts += halfBrokenServers
			cells.Go(func() error {
				t.Run(name, func(t *testing.T) { newFragileFleet(t, network, here, first).try(fault, role) })
				return nil
			})
		}
	}
	_ = cells.Wait() // the subtests report their errors
}

// fragileFleet is a cluster whose servers each have a host and disks that can fail.
type fragileFleet struct {
	*fleet
	members []*fragileServer
}

func newFragileFleet(t *testing.T, network *lan.LAN, here netip.Addr, firstHost int) *fragileFleet {
	w, addrs := &fragileFleet{}, []netip.Addr{here}
	for i := range halfBrokenServers {
		host, err := network.Host(netip.AddrFrom4([4]byte{10, 73, 0, byte(firstHost + i + 1)}))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = host.Close() }) // its server has ended
		p := &fragileServer{network: network, host: host}
		w.members, addrs = append(w.members, p), append(addrs, host.Addr())
	}
	dir := t.TempDir()
	mount := func(id int, name string) (*baddisk.Disk, string) {
		above := filepath.Join(dir, fmt.Sprint(name, id))
		if err := errors.Join(os.Mkdir(above, 0o755), os.Mkdir(above+".below", 0o755)); err != nil {
			t.Fatal(err)
		}
		disk, err := baddisk.Mount(above+".below", above, 1)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = disk.Close() }) // the sandbox removes what stays
		return disk, above
	}
	var flags [][]string
	for i, p := range w.members {
		var data, metadata string
		p.data, data = mount(i+1, "data")
		p.metadata, metadata = mount(i+1, "metadata")
		flags = append(flags,
			[]string{"--data-dir", metadata, "--disk", data, "--wait-for", fmt.Sprint(halfBrokenServers)})
	}
	w.fleet = &fleet{T: t,
		Ensemble: ensemble.Programs(t, halfBrokenServers, func(e *ensemble.Ensemble, s *ensemble.Server) []string {
			for i, one := range e.Servers {
				one.Place(w.members[i].host)
			}
			return serveArgs(e, s, flags[s.ID-1]...)
		})}
	for i, p := range w.members {
		p.Server, p.others = w.Servers[i], slices.DeleteFunc(slices.Clone(addrs), func(a netip.Addr) bool {
			return a == p.host.Addr()
		})
		for _, s := range w.Servers {
			p.main, p.raft = append(p.main, uint16(s.ClientPort)), append(p.raft, uint16(s.PeerPort))
		}
		t.Cleanup(p.repair)
	}
	return w
}

func (w *fragileFleet) try(fault halfFault, role string) {
	w.start()
	c := w.dial()
	s, err := c.Status(w.Context())
	w.must(err)
	roles := map[string]int{"leader": int(s.Leader) - 1, "follower": int(s.Leader) % maxMasters, "storage": maxMasters}
	p := w.members[roles[role]]
	stop := w.load()
	time.Sleep(time.Second)
	began, finding := time.Now(), ""
	names := regexp.MustCompile(strings.ReplaceAll(fault.names, "N", fmt.Sprint(p.ID)))
	fault.begin(p)
	isNamed := func() (bool, string) {
		ctx, cancel := context.WithTimeout(w.Context(), 2*time.Second)
		defer cancel()
		s, err := c.Status(ctx)
		if err != nil {
			return false, err.Error()
		}
		all := admin.Examine(s)
		i := slices.IndexFunc(all, func(f admin.Finding) bool { return names.MatchString(f.What) })
		if i >= 0 {
			finding = all[i].Level + ": " + all[i].What
		}
		return i >= 0, fmt.Sprintf("%+v", all)
	}
	poll.Options{Timeout: halfBrokenNamed, Interval: lookEvery}.NoError(w, "the status names the cause", func() error {
		ok, how := isNamed()
		return poll.Expect(ok, "%s", how)
	})
	named := time.Since(began)
	time.Sleep(halfBrokenFor - named)
	w.awaitStatus(c, "no healthy server is evicted or blamed", func(s *ark.Status) bool {
		return !slices.ContainsFunc(s.Servers,
			func(o ark.ServerStatus) bool { return int(o.ID) != p.ID && o.Behind > 0 }) &&
			!slices.ContainsFunc(s.Faults, func(f ark.Fault) bool { return int(f.Server) != p.ID && f.Excluded })
	})
	w.until("the status still names the cause", isNamed)
	longest, files := stop()
	if p.repair(); strings.HasSuffix(fault.name, "disk-dead") {
		p.Kill()
		w.must(p.Start())
	}
	repaired := time.Now()
	w.until("all chains are whole again", func() (bool, string) { return whole(w.Context(), c) })
	w.Logf("FIGURE %s, %s: longest call %.1f s, %d files; named after %.1f s; whole %.1f s after the repair; %s",
		fault.name, role, longest.Seconds(), files, named.Seconds(), time.Since(repaired).Seconds(), finding)
}

// load writes and reads files from two clients. stop returns the longest call, and the number of files.
func (w *fragileFleet) load() (stop func() (time.Duration, int64)) {
	var mu sync.Mutex
	var longest time.Duration
	var stopped atomic.Bool
	var files atomic.Int64
	timed := func(call func() error) error {
		began, err := time.Now(), call()
		mu.Lock()
		defer mu.Unlock()
		longest = max(longest, time.Since(began))
		return err
	}
	var clients errgroup.Group
	for range 2 {
		c := w.dial()
		clients.Go(func() (err error) {
			for ; err == nil && !stopped.Load(); time.Sleep(100 * time.Millisecond) {
				err = writeAndVerify(w.Context(), c, uint64(files.Add(1)), timed)
			}
			return err
		})
	}
	return func() (time.Duration, int64) {
		stopped.Store(true)
		w.must(clients.Wait())
		return longest, files.Load()
	}
}

// writeAndVerify writes in place, as a mount does: WriteFile would try other chains.
func writeAndVerify(ctx context.Context, c *ark.Client, n uint64, timed func(func() error) error) error {
	name, want := fmt.Sprint("/", n), pattern(n, halfBrokenBytes)
	var f *ark.File
	var got []byte
	for _, call := range []func() error{
		func() (err error) { f, err = c.Create(ctx, name, 0o644); return err },
		func() error { _, err := f.WriteAt(want, 0); return err },
		func() error { return f.Close() },
		func() (err error) { got, err = c.ReadFile(ctx, name); return err },
	} {
		if err := timed(call); err != nil {
			return err
		}
	}
	if !bytes.Equal(got, want) {
		return fmt.Errorf("%s has other contents", name)
	}
	return nil
}
