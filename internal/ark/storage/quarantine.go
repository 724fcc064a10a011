package storage

import (
	"time"

	"gopherwood/internal/ark/metadata/state"
)

// expire deletes the chunks whose quarantine has ended. Those that are certainly garbage go sooner; see package fsck.
func (d *disk) expire() {
	var clock state.Clock
	clock.Set(time.Now().Round(0))
	for d.s.sleep(min(max(d.s.cfg.Quarantine/4, time.Second), expireEvery)) && d.Err() == nil {
		clock.Set(time.Now().Round(0))
		d.expireBy(&clock)
	}
}

func (d *disk) expireBy(clock *state.Clock) {
	deleted := 0
	for _, t := range d.targets() {
		q := d.Quarantine(t.id)
		for page := q.List("", "", listChunks); len(page) > 0; page = q.List(after(page[len(page)-1].Chunk), "", listChunks) {
			for _, l := range page {
				if clock.HasPassed(time.UnixMicro(l.Quarantined), d.s.cfg.Quarantine) {
					q.Delete(l)
					deleted++
				}
			}
		}
	}
	if deleted > 0 {
		d.log.Info("chunks were deleted at the end of their quarantine", "chunks", deleted)
	}
}
