package ops

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

// severity says which background faults may occur.
type severity int

const (
	noFaults   severity = iota
	mildFaults          // every server stays up and reachable
	allFaults
)

// fault is a kind of transient fault; none loses synced data. inject gets a host whose server runs, and returns what
// ends the fault, or nil.
type fault struct {
	name     string
	severity severity
	inject   func(in *injector, h *host) (undo func())
}

var faultTable = []fault{
	{"delay", mildFaults, (*injector).delay},
	{"broken connections", mildFaults, func(in *injector, h *host) func() { in.world.Net.Reset(h.id); return nil }},
	{"slow disk", mildFaults, func(in *injector, h *host) func() { return in.slowDisk(h, 100*time.Millisecond) }},
	{"snapshot", mildFaults, func(in *injector, h *host) func() { return in.command(h.process.replica.Snapshot) }},
	{"leadership transfer", mildFaults, (*injector).transfer},
	{"kill", allFaults, func(in *injector, h *host) func() { in.world.kill(h); return keepDown(h) }},
	{"power loss", allFaults, func(in *injector, h *host) func() { in.world.powerOff(h); return keepDown(h) }},
	{"power loss everywhere", allFaults, (*injector).blackout},
	{"torn write", allFaults, (*injector).tornWrite},
	{"power loss during startup", allFaults, func(in *injector, h *host) func() { in.world.kill(h); return in.tornWrite(h) }},
	{"partition", allFaults, func(in *injector, h *host) func() { return in.world.Net.Isolate(h.id, in.anyHost()) }},
	{"one-way partition", allFaults, (*injector).oneWay},
	{"pause", allFaults, (*injector).pause},
	{"hanging disk", allFaults, func(in *injector, h *host) func() { return in.slowDisk(h, maxFaultTime) }},
	{"slowness everywhere", allFaults, (*injector).slowEverywhere},
	{"full disk", allFaults, (*injector).fullDisk},
	{"failing disk", allFaults, (*injector).failingDisk},
}

// injector begins and ends background faults. It has its own random numbers, so that the time which an action takes
// does not change the operator's choices.
type injector struct {
	world   *world
	rng     *rand.Rand
	allowed severity
	next    time.Time
	active  []activeFault
}

type activeFault struct {
	name string
	end  time.Time
	undo func()
}

func (in *injector) step() {
	now := time.Now()
	in.end(func(f activeFault) bool { return now.After(f.end) })
	if in.allowed == noFaults || now.Before(in.next) || len(in.active) >= maxFaults {
		return
	}
	f, h := bubble.Pick(in.rng, faultTable), in.world.hosts[in.anyHost()]
	if f.severity <= in.allowed && h.process != nil {
		in.begin(f, h, bubble.UpTo(in.rng, maxFaultTime))
		in.next = now.Add(bubble.UpTo(in.rng, maxFaultGap))
	}
}

func (in *injector) begin(f fault, h *host, d time.Duration) {
	in.world.Count("fault: "+f.name, "at server ", h.id)
	if undo := f.inject(in, h); undo != nil {
		in.active = append(in.active, activeFault{f.name, time.Now().Add(d), undo})
	}
}

func (in *injector) end(due func(activeFault) bool) {
	in.active = slices.DeleteFunc(in.active, func(f activeFault) bool {
		if !due(f) {
			return false
		}
		in.world.Trace.Printf("end of fault: %s", f.name)
		f.undo()
		return true
	})
}

// limit ends all faults, and allows no worse ones than s until resume is called.
func (in *injector) limit(s severity) (resume func()) {
	before := in.allowed
	in.allowed = min(before, s)
	in.end(func(activeFault) bool { return true })
	return func() { in.allowed = before }
}

func (in *injector) anyHost() uint16 { return uint16(1 + in.rng.IntN(maxHosts)) }

func keepDown(h *host) func() {
	h.startAt = time.Now().Add(time.Hour)
	return func() { h.startAt = time.Time{} }
}

func (in *injector) blackout(*host) func() {
	for _, h := range in.world.hosts[1:] {
		if h.process != nil {
			in.world.powerOff(h)
		}
	}
	return nil
}

// tornWrite cuts the power within the next few writes, between any two sectors.
func (in *injector) tornWrite(h *host) func() {
	disk := h.disk
	disk.CutPower(in.rng.Int64N(4 * vfs.BlockSize / vfs.SectorSize))
	return func() {
		if h.disk == disk { // it has not written that much
			in.world.powerOff(h)
		}
	}
}

func (in *injector) delay(h *host) func() {
	return in.world.Net.Delay(h.id, bubble.UpTo(in.rng, 100*time.Millisecond))
}

func (in *injector) oneWay(h *host) func() {
	if in.rng.IntN(2) == 0 {
		return in.world.Net.Block(func(from, _ uint16) bool { return from == h.id })
	}
	return in.world.Net.Block(func(_, to uint16) bool { return to == h.id })
}

func (in *injector) pause(h *host) func() {
	p := h.process
	p.paused.Store(true)
	return func() { p.paused.Store(false) }
}

func (in *injector) slowDisk(h *host, limit time.Duration) func() {
	p := h.process
	p.slow.SetLatency(bubble.UpTo(in.rng, limit))
	return func() { p.slow.SetLatency(in.world.diskLatency) }
}

// slowEverywhere mixes a slowness with other faults. The action "slowness" has it alone, and for longer.
func (in *injector) slowEverywhere(*host) func() {
	s := bubble.Pick(in.rng, bubble.Slownesses)
	s.Stall = min(s.Stall, maxFaultTime) // it ends by itself
	return in.world.slowHosts(s, allHosts()...)
}

func (in *injector) fullDisk(h *host) func() {
	h.disk.SetCapacity(0)
	return func() { h.disk.SetCapacity(math.MaxInt64) }
}

func (in *injector) failingDisk(h *host) func() {
	p := h.process
	p.diskFailed = true
	p.files.Add(&vfstest.Rule{Ops: vfstest.OpChange, Nth: 1 + in.rng.IntN(8), Err: syscall.EIO})
	return p.files.Clear
}

func (in *injector) transfer(*host) func() {
	if leader, _ := in.world.leader(); leader != nil {
		return in.command(leader.process.replica.TransferLeadership)
	}
	return nil
}

// command runs in the background, and may fail.
func (in *injector) command(do func(context.Context) error) func() {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	in.world.Tasks.Go(func() { _ = do(ctx) })
	return cancel
}
