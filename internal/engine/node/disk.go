package node

// disk measures this member's log writes. A write begins when its first record is handed to an idle writer, or when
// the write before it ends.
type disk struct {
	records   int    // handed to Host.Append, and not yet durable
	beganMs   int64  // of the write in flight, on the monotonic clock
	beganTick uint64 // likewise

	// The longest write of the present window of diskWindowTicks, and of the one before.
	peakMs, earlierPeakMs int64

	lastMs, endedMs int64 // duration and end of the last write
}

func (d *disk) writeQueued(now instant) {
	if d.records++; d.records == 1 {
		d.beganMs, d.beganTick = now.monoMs, now.tick
	}
}

func (d *disk) writeEnded(now instant) {
	if now.monoMs != d.endedMs { // else it is another record of the same write
		d.lastMs, d.endedMs = d.writeAgeMs(now), now.monoMs
		d.peakMs = max(d.peakMs, d.lastMs)
	}
	d.records--
	d.beganMs, d.beganTick = now.monoMs, now.tick
}

// tick begins a new window when one is over.
func (d *disk) tick(now instant) {
	if now.tick%diskWindowTicks == 0 {
		d.peakMs, d.earlierPeakMs = 0, d.peakMs
	}
}

// writeAgeMs is how long the write in flight has taken; 0 without one. Ticks bound it, so that a pause of the whole
// process is not blamed on the disk.
func (d *disk) writeAgeMs(now instant) int64 {
	if d.records == 0 {
		return 0
	}
	return min(now.monoMs-d.beganMs, now.msOf(now.tick-d.beganTick+1))
}

// latencyMs is the longest recent write, including the one in flight.
func (d *disk) latencyMs(now instant) int64 { return max(d.peakMs, d.earlierPeakMs, d.writeAgeMs(now)) }

// nextWriteMs is how long the next write is expected to take. Unlike latencyMs it forgets a stall that is over.
func (d *disk) nextWriteMs(now instant) int64 {
	return min(max(d.lastMs, d.writeAgeMs(now)), d.latencyMs(now))
}
