package journal

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"time"

	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/coord/history/timeline"
)

// retire drops the oldest segments while they exceed a bound. The next sweep deletes their files.
func (w *writer) retire() {
	nowMs := w.opts.Now().UnixMilli()
	cutoffMs := w.expiry.cutoffMs(w.opts, nowMs)
	noteFutureStamps(w.segments, nowMs)
	if w.problem != "" {
		w.held.dropQueued(func(b *block) bool { return b.hasBefore(cutoffMs) })
	}
	missing := w.missingBytes()
	if missing <= 0 && w.sizeBytes() > w.opts.MaxBytes && !w.held.agenda().unswept {
		if err := w.evict(); err != nil {
			w.held.countError()
			w.opts.Log.Warn("cannot evict the largest writers from the history, so deleting its oldest part", "error", err)
		}
	}
	excess := w.sizeBytes() - w.opts.MaxBytes
	for i, s := range w.segments {
		last := i == len(w.segments)-1
		if missing <= 0 && excess <= 0 && cmp.Or(s.boundMs, s.untilMs) >= cutoffMs || last && !s.hasRecords {
			break
		}
		if last {
			w.keepPosition()
		}
		freed := w.bytesOf(w.segments[i:]) - w.bytesOf(w.segments[i+1:])
		if missing > 0 {
			w.shortage.unseen += freed
			w.opts.Log.Warn("disk space is low; deleting the oldest history early", "file", w.path(s.name))
		}
		w.held.dropSegment(s)
		missing, excess = missing-freed, excess-freed
		if last {
			break
		}
	}
	w.low = missing > 0
}

// keepPosition starts a segment with only the position of the last one, so that a replay of the Raft log does not record
// again what is about to be deleted. If that fails, deleting matters more.
func (w *writer) keepPosition() {
	w.finishActive()
	a := w.held.agenda()
	if len(a.stored) == 0 {
		return
	}
	b := a.stored[len(a.stored)-1].successor()
	if err := w.write(&b); err != nil {
		w.held.countError()
		return
	}
	w.held.store(&b, nil, a.epoch)
	w.syncActive()
}

// missingBytes is how much has to be deleted to leave enough of the disk free.
func (w *writer) missingBytes() int64 {
	if w.opts.MinFree < 0 {
		return 0
	}
	minFree := uint64(w.opts.MinFree)
	if minFree == 0 {
		capacity, err := w.opts.FS.Capacity(w.opts.Dir) // volumes grow
		if err != nil || capacity == 0 {
			return 0
		}
		minFree = min(DefaultMinFree, capacity/minFreeShare)
	}
	free, err := w.opts.FS.Free(w.opts.Dir)
	if err != nil {
		return 0
	}
	return w.shortage.missing(int64(minFree), int64(min(free, math.MaxInt64)))
}

// shortage keeps one lack of space from being paid for again in every round. A file system may report freed space late,
// or never if one of its snapshots holds the files.
type shortage struct {
	free   int64 // bytes, at the last look
	unseen int64 // bytes that were deleted for this shortage, and have not shown up as free
}

// missing counts the unseen bytes as free. Other files may have taken them instead, so it does that only while half of
// the reserve is left for the Raft log.
func (s *shortage) missing(reserve, free int64) int64 {
	s.unseen, s.free = max(0, s.unseen-max(0, free-s.free)), free
	if free >= reserve || free < reserve/2 {
		s.unseen = 0
	}
	return reserve - free - s.unseen
}

// purge removes the records up to a zxid.
func (w *writer) purge(through int64) error {
	if w.sync() != nil {
		w.held.dropQueued(func(b *block) bool { return b.rawBytes > 0 && b.after < through })
	}
	w.held.dropSpares()
	w.packer = packer{}
	if err := w.dropStored(through); err != nil {
		return err
	}
	// The position must be durable as well, or a replay of the Raft log could bring the records back.
	if err := w.sync(); err != nil && (!errors.Is(err, errLowDisk) || w.held.agenda().queued > 0) {
		return err
	}
	if len(w.segments) > 0 {
		w.keepPosition() // in a segment that stays without values, which a downgrade does not delete
		w.finishActive()
	}
	return nil
}

// dropStored drops the blocks with the records up to a zxid, and keeps the rest of the last one.
func (w *writer) dropStored(through int64) error {
	stored := w.held.agenda().stored
	for i, b := range slices.Backward(stored) {
		if b.rawBytes == 0 || b.after >= through {
			continue
		}
		r := blockReader{fs: w.opts.FS, dir: w.opts.Dir}
		records, err := r.records(b)
		r.close()
		if err != nil && !errors.Is(err, errDamaged) {
			return err
		}
		with := map[*block]*block{b: b.since(through, records)}
		for _, older := range stored[:i] {
			with[older] = nil
		}
		b.segment.hasJunk = true
		w.held.replace(with)
		break
	}
	w.releaseValueFiles()
	w.held.setUnswept(true)
	return nil
}

// releaseValueFiles has the segments rewritten that would keep a file with purged records.
func (w *writer) releaseValueFiles() {
	stored := w.held.agenda().stored
	if len(stored) == 0 {
		return
	}
	for _, s := range w.segments {
		for file := range s.refersTo {
			s.hasJunk = s.hasJunk || (file != s.name && file.number <= stored[0].segment.name.number)
		}
	}
}

// since returns the part of b that follows its records up to a zxid. Without records, that is nothing.
func (b *block) since(through int64, records []byte) *block {
	part := b.successor()
	part.segment, part.evicted = b.segment, b.evicted
	for r := range changelog.All(records) {
		records = records[len(r):]
		if r.Zxid() <= through {
			part.after, part.fromMs, part.records = r.Zxid(), r.TimeMs(), records
		}
	}
	part.records = slices.Clone(part.records)
	part.values = b.valuesAfter(part.after)
	part.note(part.records)
	return &part
}

// expiry decides what is too old. It does not believe a clock that has jumped far ahead until the clock has stayed there
// for a while, because deleting cannot be undone.
type expiry struct {
	seenMs  int64         // the clock at the last look; at first the newest stamp, if there is one
	seenAt  time.Duration // Options.Uptime then
	resumes time.Duration // the uptime from which the clock is believed again
}

// cutoffMs returns the time before which history is too old.
func (e *expiry) cutoffMs(o *Options, nowMs int64) int64 {
	uptime, patience := o.Uptime(), o.MaxAge/minSegments
	if jumpMs := nowMs - e.seenMs - (uptime - e.seenAt).Milliseconds(); jumpMs > max(patience, minJump).Milliseconds() {
		e.resumes = uptime + patience
		o.Log.Info("the clock is far ahead of the history's last time; old history is kept for a while, in case the clock is wrong", "for", patience)
	}
	if e.seenMs, e.seenAt = nowMs, uptime; uptime < e.resumes {
		return math.MinInt64
	}
	return nowMs - o.MaxAge.Milliseconds()
}

// noteFutureStamps bounds the time of the segments whose stamps are in the future: each is older than the next one, and
// than the moment at which it was seen.
func noteFutureStamps(segments []*segment, nowMs int64) {
	boundMs := nowMs
	for _, s := range slices.Backward(segments) {
		switch {
		case !timeline.StepsBack(s.untilMs, nowMs):
			s.boundMs, boundMs = 0, s.untilMs
		case s.boundMs == 0 || boundMs < s.boundMs:
			s.boundMs = boundMs
		}
	}
}
