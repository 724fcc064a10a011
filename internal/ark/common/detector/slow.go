package detector

import (
	"cmp"
	"maps"
	"slices"

	"gopherwood/internal/ark/common/topology"
)

// slowness is a server or a disk that seems slow, or that is avoided because it was.
type slowness struct {
	fault   Fault
	since   int64    // the evidence has lasted
	backoff *backoff // nil until it has lasted for long enough
}

func (d *Detector) checkSpeed(now int64, v View, verdict *Verdict) {
	live := d.live(now, v)
	verdict.SpeedTest = d.planTest(now, live)
	evidence := make(map[backoffKey]bool)
	for _, f := range slices.Concat(d.slowDisks(live), d.slowServers(v, live)) {
		k := backoffKey{f.Kind, f.Server, f.Disk}
		if f.Kind == SlowDownload { // one backoff for both directions
			k.kind = SlowUpload
		}
		if evidence[k] {
			continue
		}
		s := cmp.Or(d.slow[k], &slowness{since: now})
		if s.fault, d.slow[k], evidence[k] = f, s, true; s.backoff == nil && d.hasLasted(f, now-s.since) {
			s.backoff = d.beginBackoff(now, k, slowHold)
		}
	}
	for _, k := range slices.SortedFunc(maps.Keys(d.slow), func(a, b backoffKey) int {
		return cmp.Or(cmp.Compare(a.server, b.server), cmp.Compare(a.disk, b.disk), cmp.Compare(a.kind, b.kind))
	}) {
		// An avoided server gets few requests, so the complaints end although it may still be slow.
		switch s := d.slow[k]; {
		case !evidence[k] && (s.backoff == nil || now >= s.backoff.until):
			delete(d.slow, k)
		case s.backoff != nil:
			s.backoff.ended = now
			verdict.Faults = append(verdict.Faults, s.fault)
			verdict.StepDown = verdict.StepDown || (k.server == d.self && k.kind != SlowDisk)
		}
	}
}

// hasLasted reports whether evidence of a fault for so many milliseconds suffices. If that is only a server's own
// upload, it must have been repeated: the whole network may have recovered since.
func (d *Detector) hasLasted(f Fault, ms int64) bool {
	s, fromUpload := d.servers[f.Server], f.Kind == SlowDownload && len(f.Servers)+len(f.Clients) == 0
	return ms >= slowAfter && (!fromUpload || s.UploadAgeMs+s.UploadMs <= ms)
}

// slowDisks returns the disks whose syncs take much longer than those of most disks.
func (d *Detector) slowDisks(live []uint16) (faults []Fault) {
	var all []int64
	for _, id := range live {
		all = append(all, d.servers[id].SyncMs...)
	}
	limit := max(SlowSync, slowRatio*Median(slices.DeleteFunc(all, func(ms int64) bool { return ms < 0 })))
	for _, id := range live {
		for disk, ms := range d.servers[id].SyncMs {
			if ms >= limit {
				faults = append(faults, Fault{Kind: SlowDisk, Server: id, Disk: disk, Ms: ms, Avoid: true})
			}
		}
	}
	return faults
}

// slowServers returns the servers whose links are slow, unless those are half of all.
func (d *Detector) slowServers(v View, live []uint16) (faults []Fault) {
	// Earlier rates may be from before the whole network became slow. They are only a reason for a speed test.
	usual := d.usualVitals(live, sameRound)
	votes := make(map[Complaint]*Fault)
	d.eachObserver(func(w Observer, complaints []lasting) {
		for _, c := range complaints {
			if _, isLive := slices.BinarySearch(live, c.Server); !isLive ||
				!d.servers[c.Server].confirms(c.Complaint, usual) {
				continue
			}
			k := Complaint{Kind: c.Kind, Server: c.Server}
			f := cmp.Or(votes[k],
				&Fault{Kind: c.Kind, Server: c.Server, Disk: topology.AllDisks, Avoid: c.Kind != SlowRaft})
			if votes[k] = f; w.Server != 0 {
				f.Servers = append(f.Servers, w.Server)
			} else {
				f.Clients = append(f.Clients, w.Host)
			}
		}
	})
	slow := 0
	for _, id := range live {
		before := len(faults)
		for kind := SlowUpload; kind <= SlowRaft; kind++ {
			f := votes[Complaint{Kind: kind, Server: id}]
			if f == nil {
				continue
			}
			needed := 2
			if kind == SlowUpload { // which many servers can see
				needed = min(max(2, len(live)/3), maxSlowVotes)
			}
			if f.Clients = sortedSet(f.Clients); len(f.Servers) >= needed || v.mostClients(f.Clients) {
				faults = append(faults, *f)
			}
		}
		if d.servers[id].sendsSlowly(usual) {
			faults = append(faults, Fault{Kind: SlowDownload, Server: id, Disk: topology.AllDisks, Avoid: true})
		}
		if len(faults) > before {
			slow++
		}
	}
	if 2*slow >= len(live) {
		return nil
	}
	return faults
}

// usualVitals returns the medians of the servers' rates, without older uploads than maxAge.
func (d *Detector) usualVitals(live []uint16, maxAge int64) Vitals {
	var received, sent, uploads []int64
	for _, id := range live {
		s := d.servers[id]
		received, sent = append(received, s.Received), append(sent, s.Sent)
		if s.UploadRate > 0 && s.UploadAgeMs <= maxAge {
			uploads = append(uploads, s.UploadRate)
		}
	}
	usual := Vitals{Received: Median(received), Sent: Median(sent)}
	if slices.Sort(uploads); len(uploads) > 0 { // the upper median, as both ends of a slow link may be among few
		usual.UploadRate = uploads[len(uploads)/2]
	}
	return usual
}

// sendsSlowly reports whether all of a server's links to other servers are slow, although it is not busy.
func (s *server) sendsSlowly(usual Vitals) bool {
	return s.UploadMs >= SlowRequest && slowRatio*s.UploadRate <= usual.UploadRate &&
		busyRatio*(s.Sent+s.Received) < usual.UploadRate
}

// confirms reports whether a server's own traffic supports a complaint. Requests also wait for the busiest of equally
// fast servers, but that one transfers no less than the others can.
func (s *server) confirms(c Complaint, usual Vitals) bool {
	lags := func(own, others int64) bool {
		return c.Usual > 0 && ((c.Usual/slowRatio >= c.Rate && busyRatio*own < c.Usual) || idleRatio*own < others)
	}
	switch c.Kind {
	case SlowUpload:
		return lags(s.Received, usual.Received)
	case SlowDownload:
		return lags(s.Sent, usual.Sent)
	case SlowResponse:
		return s.Received+s.Sent < busyRate
	}
	return c.Kind == SlowRaft
}

// SlowRoundTrips returns complaints of a kind about the servers whose round trip is much longer than that of the
// others.
func SlowRoundTrips(kind Kind, ms map[uint16]int64) (all []Complaint) {
	limit := max(SlowRequest, slowRatio*Median(slices.Collect(maps.Values(ms))))
	for _, id := range slices.Sorted(maps.Keys(ms)) {
		if ms[id] >= limit {
			all = append(all, Complaint{Kind: kind, Server: id})
		}
	}
	return all
}
