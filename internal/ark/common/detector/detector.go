// Package detector is Ark's failure detector. It pools what servers and clients observe, and decides which server to
// act against. The metadata leader has one [Detector] for its term.
//
//   - Silence (silence.go): a server without heartbeats is evicted. The timeout grows when most servers, or the
//     leader's own, are late, because the cause is then probably the leader.
//   - Broken links (links.go, exclusions.go): the live servers that the complaints have in common are excluded from the
//     chains that can do without them.
//   - Slowness (slow.go): new files avoid a server or a disk that stays much slower than the others.
//
// A leader that is itself the suspect is told to step down.
//
// A Detector is a deterministic state machine: it has no clock, goroutine or connection. Times are in milliseconds.
package detector

import (
	"cmp"
	"maps"
	"slices"

	"gopherwood/internal/ark/common/topology"
)

// Times are the timeouts that a simulation scales.
type Times struct {
	// Settle is how long a complaint must last before it counts, so that those with the same cause are seen together.
	Settle int64
	// HoldOff is how long a server is excluded if no probes show when its fault ends. It doubles for each repeat.
	HoldOff int64
	// MaxPatience bounds Detector.Patience. Twice as much applies while the leader is accused.
	MaxPatience int64
}

// Detector is the state of the failure detector.
type Detector struct {
	times   Times
	self    uint16
	began   int64
	servers map[uint16]*server

	observers  map[Observer]*observation
	stalls     map[topology.Stall]span
	exclusions map[uint16]*exclusion
	slow       map[backoffKey]*slowness
	test       SpeedTest // the last one
	testUntil  int64
	backoffs   map[backoffKey]*backoff
}

// New returns the detector of a leader whose term has just begun.
func New(times Times, self uint16, now int64) *Detector {
	return &Detector{
		times: times, self: self, began: now, servers: make(map[uint16]*server),
		observers: make(map[Observer]*observation), stalls: make(map[topology.Stall]span),
		slow: make(map[backoffKey]*slowness), backoffs: make(map[backoffKey]*backoff),
		exclusions: make(map[uint16]*exclusion),
	}
}

// View is what the detector needs to know of the cluster.
type View struct {
	Servers     []uint16 // that have replicas, in order
	ClientHosts []string // that have recently transferred data
	Followers   []uint16 // the other voters that respond on their Raft connections
}

// Verdict is what the leader is to do.
type Verdict struct {
	Exclusions []topology.Exclusion // by priority
	// Down are the disks that get no new replicas, and that count as down for self-healing.
	Down []topology.Exclusion
	// StepDown means that the leader is the suspect. With Urgent, servers are losing their leases because of it.
	StepDown, Urgent bool
	Successors       []uint16   // the followers that would be better leaders then
	SpeedTest        *SpeedTest // nil: none is wanted
	Faults           []Fault    // new files avoid the disks of those with Avoid
}

// Step judges what has been observed. It is to be called several times per Times.Settle.
func (d *Detector) Step(now int64, v View) Verdict {
	maps.DeleteFunc(d.observers, func(_ Observer, t *observation) bool { return now-t.at > ObservationLife })
	var verdict Verdict
	d.checkLinks(now, v, &verdict)
	missesMost := 2*len(d.live(now, v)) <= len(v.Servers)
	verdict.Urgent = d.missesItself(now, v) || (missesMost && (verdict.StepDown || d.isMissedByBoth(now)))
	unreachable := verdict.StepDown || verdict.Urgent
	verdict.StepDown = unreachable
	d.checkSpeed(now, v, &verdict)
	verdict.Successors = d.successors(now, v, verdict.Faults, unreachable)
	return verdict
}

// successors returns the followers that are heard, and that all other servers reach. An unreachable leader explains
// their silence, and then settles for any that is not known to be faulty.
func (d *Detector) successors(now int64, v View, faults []Fault, unreachable bool) []uint16 {
	fit := slices.DeleteFunc(slices.Clone(v.Followers), func(id uint16) bool {
		return slices.ContainsFunc(faults, func(f Fault) bool {
			return f.Server == id && f.Avoid && f.Disk == topology.AllDisks
		})
	})
	best := slices.DeleteFunc(d.live(now, View{Servers: fit}), func(id uint16) bool {
		servers, _ := d.accusers(id, func(lasting) bool { return true })
		return slices.ContainsFunc(servers, func(other uint16) bool { return other != d.self })
	})
	if unreachable && len(best) == 0 {
		return fit
	}
	return best
}

// span is the time for which something has been observed.
type span struct{ since, last int64 }

// backoff is the backoff of the actions against one server or disk.
type backoff struct {
	repeats int
	until   int64 // the last action lasts at least until then
	ended   int64 // when it was last in force
}

type backoffKey struct {
	kind   Kind
	server uint16
	disk   int
}

// beginBackoff begins an action. It lasts at least for least, doubled for each recent repeat.
func (d *Detector) beginBackoff(now int64, k backoffKey, least int64) *backoff {
	p := d.backoffs[k]
	if p == nil || now-p.ended > least<<(maxDoublings+1) {
		p = &backoff{}
		d.backoffs[k] = p
	}
	p.until, p.ended = now+least<<min(p.repeats, maxDoublings), now
	p.repeats++
	return p
}

// reset forgets the complaints of a server that has restarted, and the actions against it: that may have repaired it.
func (d *Detector) reset(id uint16) {
	delete(d.observers, Observer{Server: id})
	maps.DeleteFunc(d.backoffs, func(k backoffKey, _ *backoff) bool { return k.server == id })
	maps.DeleteFunc(d.slow, func(k backoffKey, _ *slowness) bool { return k.server == id })
	maps.DeleteFunc(d.stalls, func(s topology.Stall, _ span) bool {
		return s.From.Server() == id || s.To.Server() == id
	})
	delete(d.exclusions, id)
}

// sortedSet returns a sorted copy of a list, without duplicates.
func sortedSet[T cmp.Ordered](all []T) []T { return slices.Compact(slices.Sorted(slices.Values(all))) }

// Median returns the lower median of a list, which it sorts; 0 if that is empty.
func Median[T int64 | float64](all []T) T {
	if slices.Sort(all); len(all) == 0 {
		return 0
	}
	return all[(len(all)-1)/2]
}
