// Package heartbeat is a storage server's side of the heartbeat protocol.
//
// The leader gives a disk whose targets are all steady the number of a report set (see
// [topology.Coordinator.RegisterReportSet]). The disk then sends that number in place of its targets' reports, and a
// response that repeats it renews all their leases. The reports are sent again when one has changed, or when the
// leader does not repeat the number.
package heartbeat

import (
	"slices"
	"sync"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// Sender composes a server's heartbeats. Several may be in flight. The zero value is ready for use.
type Sender struct {
	mu         sync.Mutex
	reportSets [topology.MaxDisks]reportSet
}

// reportSet is the set of reports that a disk's number stands for.
type reportSet struct {
	number  uint64
	at      int64 // when the reports were made
	reports []topology.Report
	full    []uint32 // the chains that had a full disk
}

// Beat is one heartbeat.
type Beat struct {
	Request *wire.Heartbeat
	disks   []*reportSet // number is the one that was sent, if any; nil for a disk whose reports were left out
}

// Grant is the leader's answer for one target: a lease, counted from when the heartbeat was sent.
type Grant struct {
	Report  *topology.Report // that it answers
	Chain   *topology.Chain  // nil: the one in the report
	Full    bool             // the chain has a full disk
	Discard bool             // the target is not a member, and is to be deleted
}

// Compose adds the reports, or their report set numbers, to p. reports are by disk, in the same order each time, and
// empty for an unavailable disk. now is in milliseconds. A brief heartbeat has no reports, and renews only the leases
// of the disks with a number.
func (s *Sender) Compose(now int64, p *wire.Heartbeat, reports [][]topology.Report, brief bool) *Beat {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := &Beat{Request: p, disks: make([]*reportSet, len(reports))}
	for i, all := range reports {
		r := s.reportSets[i]
		fresh := brief || now-r.at < refreshMs
		switch {
		case r.number != 0 &&
			(slices.Equal(all, r.reports) || (fresh && slices.EqualFunc(all, r.reports, topology.Report.SameAs))):
			b.disks[i], p.Disks[i].ReportSet = &r, r.number
		case !brief:
			b.disks[i], p.Reports = &reportSet{at: now, reports: all}, append(p.Reports, all...)
		}
	}
	return b
}

// HandleResponse handles the response to a heartbeat. again reports that the next one should follow at once: the leader
// wants reports, or confirmation that a new chain version has arrived.
func (s *Sender) HandleResponse(b *Beat, a *wire.HeartbeatResponse) (grants []Grant, again bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, sent := range b.disks {
		var number uint64
		if i < len(a.ReportSets) {
			number = a.ReportSets[i]
		}
		switch {
		case sent == nil:
		case sent.number == 0:
			s.reportSets[i] = reportSet{number, sent.at, sent.reports, a.Full}
		case sent.number == number:
			for k := range sent.reports {
				grants = append(grants, Grant{Report: &sent.reports[k], Full: slices.Contains(sent.full, sent.reports[k].Target.Chain())})
			}
		case s.reportSets[i].number == sent.number:
			s.reportSets[i], again = reportSet{}, true
		}
	}
	return append(grants, grantsFor(b.Request.Reports, a)...), again || len(a.Chains) > 0
}

// grantsFor returns the grants for the reports that were sent.
func grantsFor(reports []topology.Report, a *wire.HeartbeatResponse) (grants []Grant) {
	if len(reports) == 0 {
		return nil
	}
	same, news := make(map[topology.TargetID]bool, len(a.Unchanged)), make(map[topology.TargetID]*topology.Chain, len(a.Chains))
	for _, t := range a.Unchanged {
		same[t] = true
	}
	for i := range min(len(a.Chains), len(a.For)) {
		news[a.For[i]] = &a.Chains[i]
	}
	for i := range reports {
		if t := reports[i].Target; same[t] || news[t] != nil {
			grants = append(grants, Grant{&reports[i], news[t], slices.Contains(a.Full, t.Chain()), slices.Contains(a.Discard, t)})
		}
	}
	return grants
}
