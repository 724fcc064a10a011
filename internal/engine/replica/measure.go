package replica

import (
	"time"

	"gopherwood/internal/engine/meter"
)

// Meters returns the member's measurements, and its staleness without making it ask the leader more often.
func (r *Replica) Meters() (_ *meter.Recorders, staleness time.Duration) {
	return &r.meters, r.freshness.staleness(r.published.now())
}

// Times returns the times of the entry with that index. It may be called on the loop goroutine alone, and is empty
// without Config.Observer or with AsyncApply. Taken is of the command of this server's whose Waiter is being told, and means nothing
// elsewhere.
func (r *Replica) Times(index uint64) meter.Times {
	if r.cfg.Observer == nil || r.cfg.AsyncApply || r.node == nil {
		return meter.Times{}
	}
	at := r.timing.Times(index)
	if c := r.node.OldestChunk(); c != nil {
		at.Taken = r.published.base.Add(time.Duration(c.TakenNs))
	}
	return at
}

// Progress says how far the start of this member has come. It never blocks.
func (r *Replica) Progress() meter.Progress { return r.progress.Progress() }

// beginReplay begins the phase that ends at an index. Loop goroutine.
func (r *Replica) beginReplay(to uint64) {
	index, _ := r.node.Applied()
	r.progress.Begin(meter.Replaying, int64(index), int64(max(index, to)))
	r.noteReplayed()
}

// noteReplayed notes, at the end of a batch, how far the replay is. Loop goroutine.
func (r *Replica) noteReplayed() {
	if !r.progress.Replaying() || r.node == nil {
		return
	}
	index := r.node.Finished()
	if took, complete := r.progress.Advance(index, func() uint64 { return r.node.Status().Commands }); complete {
		r.log.Info("log replay complete", "index", index, "took", took.Round(time.Millisecond))
	}
}
