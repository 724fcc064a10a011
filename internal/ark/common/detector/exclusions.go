package detector

import (
	"cmp"
	"maps"
	"slices"

	"gopherwood/internal/ark/common/topology"
)

// exclusion is the present or the last exclusion of a server.
type exclusion struct {
	topology.Exclusion
	fault   Fault
	backoff *backoff
	began   int64
	// confirmed is when servers last complained, or else when it began. Where a chain can do without only one of two
	// servers, the later evidence wins: clients give way to servers, and a backoff to any new fault.
	confirmed int64
	ended     bool
}

func (d *Detector) isExcluded(id uint16) bool {
	return d.exclusions[id] != nil && !d.exclusions[id].ended
}

func (d *Detector) checkLinks(now int64, v View, verdict *Verdict) {
	suspects := d.suspects(now, v)
	d.begin(now, v, suspects)
	for _, e := range slices.SortedFunc(maps.Values(d.exclusions), func(a, b *exclusion) int {
		return cmp.Or(cmp.Compare(b.confirmed, a.confirmed), cmp.Compare(a.began, b.began),
			cmp.Compare(a.Server, b.Server))
	}) {
		if !e.ended {
			d.review(now, v, e, suspects)
		}
		if !e.ended {
			verdict.Exclusions, verdict.Faults = append(verdict.Exclusions, e.Exclusion), append(verdict.Faults, e.fault)
		}
		// The grace period of self-healing must not start again with each attempt to readmit a server.
		onTrial := e.backoff.repeats > 1 && now-e.backoff.ended < 2*d.times.HoldOff
		if e.Peer == 0 && (!e.ended || onTrial) {
			verdict.Down = append(verdict.Down, e.Exclusion)
		}
	}
	for _, s := range suspects {
		if s.id == d.self && s.weight() > 1 && (s.unreachable || s.byClients) {
			verdict.StepDown = true
		}
		switch {
		case d.isExcluded(s.id):
		case s.present():
			verdict.Faults = append(verdict.Faults, s.fault())
			if !slices.Contains(v.Servers, s.id) {
				verdict.Down = append(verdict.Down, topology.Exclusion{Server: s.id, Disk: topology.AllDisks})
			}
		case len(s.clients) > 0:
			f := Fault{Kind: Unreachable, Server: s.id, Disk: topology.AllDisks, Clients: s.clients}
			verdict.Faults = append(verdict.Faults, f)
		}
	}
	for i, f := range verdict.Faults {
		verdict.Faults[i].Blocking = f.Blocking || len(d.blockedHosts(f.Server)) > 0
	}
}

// begin excludes the faulty servers that have replicas. If many servers have trouble with each other, the cause is
// probably an overload or the network, and no exclusion helps.
func (d *Detector) begin(now int64, v View, suspects []suspect) {
	faulty, live := 0, len(d.live(now, v))
	for _, s := range suspects {
		if (s.unreachable || s.stalled) && d.isLive(now, s.id) { // a silent server counts as a dead one
			faulty++
		}
	}
	for _, s := range suspects {
		switch e := s.exclusion(); {
		case !s.present() || d.isExcluded(s.id) || !slices.Contains(v.Servers, s.id) || !d.isLive(now, s.id):
		case faulty > 1 && (2*faulty > live || (2*faulty == live && !s.unreachable)):
		case e.Peer != 0 && !s.stalled: // one server's complaint counts only if it holds up writes
		default:
			backoff := d.beginBackoff(now, backoffKey{kind: Unreachable, server: s.id}, d.times.HoldOff)
			d.exclusions[s.id] = &exclusion{Exclusion: e, backoff: backoff, began: now, confirmed: now}
		}
	}
}

// review adapts an exclusion to the evidence, or ends it. Stalls end with the exclusion even if their cause remains, so
// only the backoff can end that. Probes that keep failing show the cause itself, and so also its end.
func (d *Detector) review(now int64, v View, e *exclusion, suspects []suspect) {
	var s suspect
	if i := slices.IndexFunc(suspects, func(s suspect) bool { return s.id == e.Server }); i >= 0 {
		s = suspects[i]
	}
	e.backoff.ended, e.Unreachable, e.fault.Blocking = now, s.unreachable, false
	if s.unreachable || s.stalled {
		e.confirmed = now
	}
	if s.present() {
		next, probed := s.exclusion(), s.unreachable || s.byClients
		if !probed && next.Disk != e.Disk {
			next.Disk = topology.AllDisks
		}
		if !probed && next.Peer != e.Peer {
			next.Peer = 0
		}
		if probed && now-e.began >= returnGrace*d.times.Settle {
			e.backoff.until = now
		}
		e.Exclusion, e.fault = next, s.fault()
		e.fault.Excluded, e.fault.Disk = true, e.Disk
	}
	down := now-d.lastHeard(e.Server) > d.times.MaxPatience
	e.ended = down || !slices.Contains(v.Servers, e.Server) || (!s.present() && now >= e.backoff.until)
}

// blockedHosts returns the client hosts whose writes wait for a server.
func (d *Detector) blockedHosts(id uint16) (hosts []string) {
	_, hosts = d.accusers(id, func(c lasting) bool { return !c.Harmless })
	return hosts
}
