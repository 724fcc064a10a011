package arkfs

import (
	"fmt"
	"slices"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/sim/bubble"
)

// The clusters that operations begin with.

func smallCluster(w *world)   { w.servers = min(w.servers, maxServers-1) }
func spareServer(w *world)    { w.servers = max(w.servers, replicas+1) }
func largestCluster(w *world) { w.servers = maxServers }
func fewerCopies(w *world)    { w.copies = 1 + w.Rand.IntN(replicas-1) }

func smallestCluster(w *world) {
	w.servers, w.disksEach, w.chainsPerDisk = replicas, 1, 2+2*w.Rand.IntN(2)
}

// addHost adds a machine that has not been started.
func (w *world) addHost(disks int) *host {
	h := &host{id: uint16(len(w.hosts) + 1), state: &disk{dir: stateDir, capacity: diskBytes}}
	h.state.mem = w.emptyDisk(h.state)
	if w.racks > 0 && !w.OneIn(8) {
		h.rack = fmt.Sprint("rack", w.Rand.IntN(w.racks))
	}
	for range disks {
		w.attach(h)
	}
	w.hosts = append(w.hosts, h)
	w.Trace.Printf("server %d is in rack %q", h.id, h.rack)
	return h
}

// attach gives a stopped server an empty disk, in the place of a removed one if there is one.
func (w *world) attach(h *host) {
	d := &disk{capacity: diskBytes}
	if w.unequal {
		d.capacity *= int64(1 + w.Rand.IntN(maxCapacityRatio))
	}
	place := slices.IndexFunc(h.disks, func(d *disk) bool { return d.detached })
	if place < 0 {
		place, h.disks = len(h.disks), append(h.disks, nil)
	}
	d.dir, d.slot = fmt.Sprintf("/s%d-disk%d", h.id, place), topology.SlotOf(h.id, uint8(place))
	d.mem, h.disks[place] = w.emptyDisk(d), d
	w.Trace.Printf("%s has %d TiB", d.dir, d.capacity>>40)
}

// followPlaces notices that two empty disks have traded places: a server gives the first to a place that is in use.
func (w *world) followPlaces(h *host) {
	active := h.activeDisks()
	for _, d := range active {
		id, own := chunkstore.PeekIdentity(d.mem, d.dir), int(d.slot.Disk())
		if id.Disk == 0 || id.Place == own || id.Place >= len(h.disks) || !slices.Contains(active, h.disks[id.Place]) {
			continue
		}
		other := h.disks[id.Place]
		w.Trace.Printf("%s has taken the place of %s", d.dir, other.dir)
		h.disks[own], h.disks[id.Place], d.slot, other.slot = other, d, other.slot, d.slot
	}
}

func (w *world) metadataHosts() []*host { return w.hosts[:metadataServers] }

// present is the hosts that run, or will when the faults end.
func (w *world) present() []*host {
	return slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h.away })
}

// active is the present hosts that are to have replicas.
func (w *world) active() []*host {
	return slices.DeleteFunc(w.present(), func(h *host) bool { return len(h.activeDisks()) == 0 })
}

// storageOnly is the active hosts without metadata.
func (w *world) storageOnly() []*host {
	return slices.DeleteFunc(w.active(), func(h *host) bool { return h.id <= metadataServers })
}

func (w *world) activeDisks() (all []*disk) {
	for _, h := range w.present() {
		all = append(all, h.activeDisks()...)
	}
	return all
}

func (w *world) hostOf(s topology.Slot) *host { return w.hosts[s.Server()-1] }

func (w *world) anyDisk() (*host, *disk) {
	h := bubble.Pick(w.Rand, w.present())
	return h, bubble.Pick(w.Rand, h.mounted())
}

// mounted is the data disks that the server is started with.
func (h *host) mounted() []*disk {
	return slices.DeleteFunc(slices.Clone(h.disks), func(d *disk) bool { return d.detached })
}

func (h *host) activeDisks() []*disk {
	return slices.DeleteFunc(h.mounted(), func(d *disk) bool { return d.mode != topology.Active })
}

// failureDomain is the host's rack, which it has to itself if it has no label.
func (h *host) failureDomain() string {
	if h.rack == "" {
		return address(h.id)
	}
	return h.rack
}
