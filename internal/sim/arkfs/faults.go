package arkfs

import (
	"math/rand/v2"
	"time"

	"gopherwood/internal/sim/bubble"
)

// injector causes background faults, one at a time. None of them destroys durable data.
type injector struct {
	world   *world
	rng     *rand.Rand
	enabled bool
	next    time.Time // when the current fault ends, or the next begins
	undo    func()    // nil: there is nothing to end
}

type fault struct {
	name  string
	begin func(in *injector, h *host) (undo func())
}

var faultTable = []fault{
	{"kill", func(in *injector, h *host) func() { in.world.kill(h); return nil }},
	{"power cut", func(in *injector, h *host) func() { in.world.powerOff(h); return nil }},
	{"broken connections", func(in *injector, h *host) func() { in.world.Net.Reset(h.id); return nil }},
	{"slow network", func(in *injector, h *host) func() {
		return in.world.Net.Delay(h.id, bubble.UpTo(in.rng, maxDelay))
	}},
	{"partition", func(in *injector, h *host) func() {
		return in.world.Net.Isolate(h.id, bubble.Pick(in.rng, in.world.hosts).id)
	}},
	{"one-way partition", func(in *injector, h *host) func() {
		return in.world.Net.Block(func(from, to uint16) bool { return to == h.id && from != to })
	}},
	{"slow metadata disk", slowMetadataDisk},
	{"stalled flush", stalledFlush},
}

// slowMetadataDisk lets a metadata server apply entries that its log lacks, and often ends with a power cut.
func slowMetadataDisk(in *injector, h *host) (undo func()) {
	h = in.world.metadataHosts()[(h.id-1)%metadataServers]
	in.world.Trace.Printf("the metadata disk of server %d is slow", h.id)
	h.state.slow.Store(int64(bubble.UpTo(in.rng, maxDiskDelay)))
	return func() {
		if in.rng.IntN(3) > 0 {
			in.world.Count("fault: power cut with a slow metadata disk", "server ", h.id)
			in.world.powerOff(h)
		}
		h.state.slow.Store(0)
	}
}

// stalledFlush stops each database of a server at one of its next syncs, and ends with a power cut.
func stalledFlush(in *injector, h *host) (undo func()) {
	disks := h.allDisks()
	for _, d := range disks {
		d.stallIn.Store(1 + in.rng.Int32N(maxSyncsBeforeStall))
	}
	return func() {
		in.world.powerOff(h)
		for _, d := range disks {
			d.stallIn.Store(0)
		}
	}
}

func (in *injector) step() {
	if in.undo != nil {
		in.world.watcher.disturb(in.world.hosts...)
	}
	if !in.enabled || time.Now().Before(in.next) {
		return
	}
	if in.undo != nil {
		in.heal()
		in.next = time.Now().Add(bubble.UpTo(in.rng, maxFaultGap))
		return
	}
	f, h := bubble.Pick(in.rng, faultTable), bubble.Pick(in.rng, in.world.hosts)
	in.world.Count("fault: "+f.name, "server ", h.id, " (background)")
	in.world.watcher.disturb(in.world.hosts...)
	in.undo, in.next = f.begin(in, h), time.Now().Add(bubble.UpTo(in.rng, maxFaultTime))
}

func (in *injector) heal() {
	if in.undo != nil {
		in.world.Trace.Printf("the background fault ends")
		in.undo()
		in.undo = nil
	}
}

// suspend ends the current fault, and begins no other until resume.
func (in *injector) suspend() (resume func()) {
	was := in.enabled
	in.enabled = false
	in.heal()
	return func() { in.enabled = was }
}
