package storage

import (
	"errors"
	"math"
	"path/filepath"
	"sync"

	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/platform/vfs"
)

// vitals returns what the failure detector learns from a heartbeat.
func (h *heartbeater) vitals() detector.Vitals {
	v := detector.Vitals{Process: h.process}
	var received, sent int64
	for _, d := range h.s.disks {
		received, sent = received+d.counters.written.Load(), sent+d.counters.read.Load()+d.counters.moved.Load()
		v.SyncMs = append(v.SyncMs, d.typicalSyncMs())
	}
	v.Received, v.Sent = h.traffic.rates(h.s.now(), received, sent)
	v.UploadRate, v.UploadMs, v.UploadAgeMs = h.s.cfg.Router.Uploads.Rate()
	return v
}

// traffic turns two counters of bytes into moving averages of their rates.
type traffic struct {
	mu             sync.Mutex
	at             int64
	totals         [2]int64
	bytesPerSecond [2]float64
}

func (t *traffic) rates(now, received, sent int64) (receivedRate, sentRate int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if elapsed := float64(now - t.at); elapsed > 0 {
		kept := math.Exp(-elapsed / trafficMemory)
		for i, total := range [2]int64{received, sent} {
			t.bytesPerSecond[i] = kept*t.bytesPerSecond[i] + (1-kept)*float64(max(0, total-t.totals[i]))*1000/elapsed
			t.totals[i] = total
		}
		t.at = now
	}
	return int64(t.bytesPerSecond[0]), int64(t.bytesPerSecond[1])
}

// typicalSyncMs returns the disk's entry of detector.Vitals.SyncMs.
func (d *disk) typicalSyncMs() int64 {
	if d.unavailable() != nil {
		return -1
	}
	typical, _ := d.fs.TypicalSync()
	return typical.Milliseconds()
}

// remeasure syncs a disk that was slow and is now idle. New files avoid it, so nothing else would show its recovery.
func (d *disk) remeasure() {
	typical, idle := d.fs.TypicalSync()
	if typical.Milliseconds() >= detector.SlowSync && idle >= remeasureAfter && d.fs.Stalled() == 0 {
		d.probe(d.writeProbe)
	}
}

// probeFile exists only during a probe.
const probeFile = "probe"

// writeProbe makes a page durable. Some file systems don't reach the disk for a sync without a change.
func (d *disk) writeProbe() error {
	name := filepath.Join(d.dir, probeFile)
	f, err := d.fs.Create(name)
	if err != nil {
		return err
	}
	_, err = f.Write(make([]byte, vfs.SectorSize))
	return errors.Join(err, f.Sync(), f.Close(), d.fs.Remove(name))
}
