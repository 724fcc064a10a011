package leader

import (
	"maps"
	"slices"
	"time"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/lists"
)

// faults drives the leader's failure detector. The registry's mu guards it.
type faults struct {
	detector *detector.Detector
	verdict  detector.Verdict
	view     detector.View
	rev      uint64 // of the topology that view.Servers is for
	stepped  time.Time

	certificates map[string]clientCertificate // by host
}

type clientCertificate struct {
	wire.CertificateProblem
	at int64
}

// update runs the detector, and passes its decisions on to the coordinator.
func (s *faults) update(observations <-chan []byte, j *topology.Coordinator, f *topology.Cluster, now int64) {
	if s.rev != f.Rev {
		s.rev, s.view.Servers = f.Rev, serversInUse(f)
	}
	for range len(observations) {
		var o wire.Observation
		if codec.Decode(<-observations, &o) == nil {
			s.observe(now, &o)
		}
	}
	s.detector.Stalled(now, j.TakeStalls())
	j.SetPatience(s.detector.Patience(now, s.view))
	if time.Since(s.stepped) >= maintainEvery {
		s.stepped, s.verdict = time.Now(), s.detector.Step(now, s.view)
		maps.DeleteFunc(s.certificates, func(_ string, c clientCertificate) bool {
			return now-c.at > detector.ObservationLife
		})
	}
	j.Exclude(s.verdict.Exclusions)
}

func (s *faults) observe(now int64, o *wire.Observation) {
	s.detector.Observe(now, o.Observer, o.Complaints)
	_, known := s.certificates[o.Observer.Host]
	if o.Certificate.Text != "" && (known || len(s.certificates) < maxNamedClients) {
		s.certificates[o.Observer.Host] = clientCertificate{o.Certificate, now}
	}
}

func serversInUse(f *topology.Cluster) []uint16 {
	return slices.Compact(lists.Map(slices.Sorted(maps.Keys(f.DisksInUse())), topology.Slot.Server))
}

// isDown reports whether a disk counts as down although its heartbeats arrive.
func (s *faults) isDown(slot topology.Slot) bool {
	return slices.ContainsFunc(s.verdict.Down, func(e topology.Exclusion) bool { return e.Covers(slot) })
}

// isAvoided reports whether new files should avoid a disk.
func (s *faults) isAvoided(slot topology.Slot) bool {
	return slices.ContainsFunc(s.verdict.Faults, func(f detector.Fault) bool { return f.Avoid && f.Covers(slot) })
}

// describe adds the faults to a status. A server that all its chains need does not count as excluded.
func (s *faults) describe(status *wire.Status, j *topology.Coordinator) {
	for _, f := range s.verdict.Faults {
		f.Excluded = f.Excluded && j.Excludes(topology.Exclusion{Server: f.Server, Disk: f.Disk})
		status.Faults = append(status.Faults, f)
	}
	for host, c := range s.certificates {
		if status.ClientCertificates == nil {
			status.ClientCertificates = make(map[string]wire.CertificateProblem)
		}
		status.ClientCertificates[host] = c.CertificateProblem
	}
}
