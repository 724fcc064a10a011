package detector

import "slices"

// Vitals are what a heartbeat tells the detector.
type Vitals struct {
	Process uint64 `cbor:"1,keyasint,omitempty"` // changes with each start; 0: unknown
	// Received and Sent are the file data that it has recently transferred, in bytes per second.
	Received int64 `cbor:"2,keyasint,omitempty"`
	Sent     int64 `cbor:"3,keyasint,omitempty"`
	// UploadRate is the bytes per second of its fastest link to another server, and UploadMs the duration of the last
	// transfer on it; 0 if they are unknown. UploadMs is also 0 if it has used only one link.
	UploadRate  int64 `cbor:"4,keyasint,omitempty"`
	UploadMs    int64 `cbor:"6,keyasint,omitempty"`
	UploadAgeMs int64 `cbor:"7,keyasint,omitempty"` // of that transfer
	// SyncMs is, by disk, the duration of a typical sync; negative for a disk that is out of service.
	SyncMs []int64 `cbor:"5,keyasint,omitempty"`
	// DelayMs is the latency of its fastest recent heartbeats. The leader copies it from the heartbeat.
	DelayMs int64 `cbor:"-"`
}

// server is what is known of a server that has sent a heartbeat.
type server struct {
	Vitals
	heard    int64
	returned int64 // when it was last heard after a restart or a long silence

	window           int64 // of gapMemory
	gap, previousGap int64 // the longest between two heartbeats in that window, and in the one before
}

// Heard records a heartbeat.
func (d *Detector) Heard(now int64, id uint16, v Vitals) {
	s := d.servers[id]
	if s == nil {
		s = &server{Vitals: v, heard: d.began, returned: d.began - returnGrace*d.times.Settle}
		d.servers[id] = s
	}
	gap := now - s.heard
	if s.Process != v.Process {
		d.reset(id)
	}
	if s.Process != v.Process || gap > d.times.Settle {
		s.returned = now
	}
	if s.age(now); s.Process == v.Process && v.Process != 0 && gap <= d.times.MaxPatience { // it was late, not down
		s.gap = max(s.gap, gap)
	}
	s.Vitals, s.heard = v, now
}

func (s *server) age(now int64) {
	switch window := now / gapMemory; {
	case window == s.window+1:
		s.window, s.gap, s.previousGap = window, 0, s.gap
	case window > s.window:
		s.window, s.gap, s.previousGap = window, 0, 0
	}
}

// Patience returns for how long a server may be silent, if leases do not require more. It is a multiple of the longest
// recent gap in the heartbeats of the leader's own server, or of most others; a present silence counts as a gap.
// While several servers run but can't reach the leader, it is long enough for a handover.
func (d *Detector) Patience(now int64, v View) int64 {
	cutOff := 0
	for _, id := range sortedSet(slices.Concat(v.Servers, v.Followers)) { // a follower may have no replicas
		if d.missesLeader(now, id, v) {
			cutOff++
		}
	}
	if cutOff >= 2 {
		return 2 * d.times.MaxPatience
	}
	return d.usualSilence(now, v)
}

// missesLeader reports whether a server runs but can't reach the leader. Its complaint may take longer than
// MaxPatience, because a server that is sending data waits longer for a response. A follower needs no complaint: its
// Raft connection shows that it runs. It counts only shortly before MaxPatience, when a dead one has left the view.
func (d *Detector) missesLeader(now int64, id uint16, v View) bool {
	if o := d.observers[Observer{Server: id}]; o != nil && slices.ContainsFunc(o.complaints, d.isAboutLeader) {
		return true
	}
	gap := now - d.lastHeard(id)
	return slices.Contains(v.Followers, id) && gap > d.times.MaxPatience-d.times.Settle && gap <= 2*d.times.MaxPatience
}

func (d *Detector) isAboutLeader(c lasting) bool { return c.Kind == Unreachable && c.Server == d.self }

// usualSilence is Patience without regard to complaints.
func (d *Detector) usualSilence(now int64, v View) int64 {
	var gaps []int64
	var usual int64
	for _, id := range v.Servers {
		s, gap := d.servers[id], now-d.lastHeard(id)
		if gap > d.times.MaxPatience {
			continue // it is down
		}
		if s != nil {
			s.age(now)
			gap = max(gap, s.gap, s.previousGap)
		}
		if id != d.self {
			gaps = append(gaps, gap)
		} else if s != nil {
			usual = gap
		}
	}
	if len(gaps) >= 2 {
		usual = max(usual, Median(gaps))
	}
	return min(gapFactor*usual, d.times.MaxPatience)
}

// isLive reports whether a server's heartbeats arrive.
func (d *Detector) isLive(now int64, id uint16) bool {
	s := d.servers[id]
	return s != nil && now-s.heard <= d.times.Settle
}

// isSteady reports whether a server is live, and had been so for long enough at the time of an observation for that to
// be about its present state. An observer that has exited since can't withdraw its complaints.
func (d *Detector) isSteady(now, observed int64, id uint16) bool {
	return d.isLive(now, id) && observed-d.servers[id].returned >= returnGrace*d.times.Settle
}

// live returns the servers of a view whose heartbeats arrive.
func (d *Detector) live(now int64, v View) []uint16 {
	return slices.DeleteFunc(slices.Clone(v.Servers), func(id uint16) bool { return !d.isLive(now, id) })
}

// StillComplains reports whether a server's complaints have kept arriving, by way of others, since its last heartbeat.
func (d *Detector) StillComplains(now int64, id uint16) bool {
	o := d.observers[Observer{Server: id}]
	return o != nil && o.at-d.lastHeard(id) > d.times.Settle && now-o.at <= ObservationLife/2
}

// missesItself reports whether the heartbeats of the leader's own server have stopped, while most others arrive.
func (d *Detector) missesItself(now int64, v View) bool {
	return now-d.lastHeard(d.self) > max(returnGrace*d.times.Settle, d.settleUnderLoad(now, v)) &&
		slices.Contains(v.Servers, d.self) && 2*len(d.live(now, v)) > len(v.Servers)
}

// isMissedByBoth reports whether a server and a client can't reach the leader. If the other servers are down, no more
// evidence will come.
func (d *Detector) isMissedByBoth(now int64) bool {
	servers, hosts := d.accusers(d.self, func(c lasting) bool { return now-c.since >= d.times.Settle })
	return len(servers) > 0 && len(hosts) > 0
}

// lastHeard returns the time of a server's last heartbeat, or else the beginning of the term.
func (d *Detector) lastHeard(id uint16) int64 {
	if s := d.servers[id]; s != nil {
		return s.heard
	}
	return d.began
}
