package detector

import (
	"cmp"
	"math"
	"slices"
)

// SpeedTest asks the servers around some servers to measure their links. A single slow link does not show which end is
// at fault, and an avoided server gets no transfers that would show its recovery.
type SpeedTest struct {
	Servers []uint16 `cbor:"1,keyasint"`
	Bytes   int64    `cbor:"2,keyasint"` // of each transfer
}

// Covers reports whether a server is being tested.
func (t *SpeedTest) Covers(id uint16) bool { return slices.Contains(t.Servers, id) }

// planTest returns the test of the slowest link, if that is much slower than the usual one; otherwise that of the
// servers with unusually late heartbeats, or nil. Those may be the tails of their chains, and have no link to measure.
func (d *Detector) planTest(now int64, live []uint16) *SpeedTest {
	usual := d.usualVitals(live, math.MaxInt64)
	var slowest []uint16
	var rate int64
	consider := func(its int64, ends ...uint16) {
		if slowest == nil || its < rate {
			slowest, rate = slices.DeleteFunc(ends, func(id uint16) bool { return id == 0 }), its
		}
	}
	d.eachObserver(func(o Observer, complaints []lasting) {
		for _, one := range complaints {
			c := one.Complaint
			c.Usual = cmp.Or(c.Usual, usual.UploadRate)
			if (c.Kind == SlowUpload || c.Kind == SlowDownload) && d.isLive(now, c.Server) &&
				d.servers[c.Server].confirms(c, usual) {
				consider(c.Rate, c.Server, o.Server)
			}
		}
	})
	for _, id := range live {
		if s := d.servers[id]; s.sendsSlowly(usual) {
			consider(s.UploadRate, id)
		}
	}
	if slowest == nil {
		slowest = d.lateServers(live)
	}
	if slowest != nil {
		d.test, d.testUntil = SpeedTest{slowest, min(max(rate/1000*testMs, minTestBytes), MaxTestBytes)}, now+testFor
	}
	if now >= d.testUntil {
		return nil
	}
	return new(d.test)
}

// lateServers returns the servers whose heartbeats take much longer than those of the others.
func (d *Detector) lateServers(live []uint16) (ids []uint16) {
	delays := make(map[uint16]int64)
	for _, id := range live {
		delays[id] = d.servers[id].DelayMs
	}
	for _, c := range SlowRoundTrips(SlowResponse, delays) {
		ids = append(ids, c.Server)
	}
	return ids
}
