package archive

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/coord/history/timeline"
)

// errNewDamage says that reading has found damage, which changes the runs of a chain.
var errNewDamage = errors.New("a file of changes is damaged")

// resolver turns a time into a zxid of an archive.
type resolver struct {
	*catalog
	timeMs, nowMs int64
}

// resolve returns the chain and the zxid of a time, or a *change.ClockError. The chain is nil if none covers the time.
func (c *catalog) resolve(ctx context.Context, at time.Time) (*chain, int64, error) {
	for {
		ch, zxid, err := resolver{c, at.UnixMilli(), time.Now().UnixMilli()}.inChains(ctx)
		if !errors.Is(err, errNewDamage) {
			return ch, zxid, err
		}
	}
}

func (v resolver) inChains(ctx context.Context) (found *chain, zxid int64, refusal error) {
	for _, ch := range slices.Backward(v.chains) {
		for _, r := range slices.Backward(ch.runs()) {
			other, ok, err := v.inRun(ctx, ch, r)
			_, isClock := errors.AsType[*change.ClockError](err)
			switch {
			case isClock: // another chain may know better
				refusal = cmp.Or(refusal, err)
			case err != nil:
				return nil, 0, err
			case ok && found == nil:
				found, zxid = ch, other
			case ok && other != zxid && timeline.StepsBack(r.end().untilMs, v.timeMs): // chains overlap only by a wrong clock
				return nil, 0, &change.ClockError{TimeMs: v.timeMs, After: min(other, zxid), Through: max(other, zxid)}
			}
		}
	}
	if found != nil {
		return found, zxid, nil
	}
	return nil, 0, refusal
}

// inRun reports false if the run does not cover the time, or no backup leads there.
func (v resolver) inRun(ctx context.Context, ch *chain, r run) (zxid int64, ok bool, err error) {
	part := v.relevant(ch, r)
	if len(part) == 0 {
		return 0, false, nil
	}
	line, start, endMs := timeline.New(v.timeMs), part.start(), part.end().untilMs
	if start.untilMs != 0 {
		line.Add(start.through, start.untilMs-commitSlack.Milliseconds())
	}
	if err := v.readStamps(ctx, part, line.BeginBlock, line.Add); err != nil {
		return 0, false, err
	}
	p, err := line.Resolve(min(endMs, v.nowMs))
	switch {
	case err != nil && v.timeMs <= endMs:
		return 0, false, err
	case err != nil, p.Next == 0 && (v.timeMs > endMs || isFuture(endMs, v.nowMs)):
		return 0, false, nil
	}
	isKnown := p.Last > start.through || p.Last != 0 && start.untilMs <= v.timeMs
	for _, b := range ch.backups {
		isCurrent := b.timeMs <= v.timeMs && b.zxid >= p.Last && (p.Next == 0 || b.zxid < p.Next)
		if b.damage == nil && r.holds(b.zxid) && (isKnown && b.zxid <= p.Last || isCurrent) {
			zxid, ok = max(p.Last, b.zxid), true
		}
	}
	return zxid, ok, nil
}

func isFuture(timeMs, nowMs int64) bool { return timeline.StepsBack(timeMs, nowMs) }

// relevant returns the files from the first to the last that is near the time, or in which the clock may have jumped.
func (v resolver) relevant(ch *chain, r run) run {
	first, last, ageMs := len(r), -1, segmentAge.Milliseconds()
	for i, s := range r {
		fromMs, untilMs := s.start.untilMs, s.end.untilMs
		if fromMs == 0 && len(ch.backups) > 0 {
			fromMs = ch.backups[0].timeMs
		}
		isRegular := !timeline.StepsBack(fromMs, untilMs) && untilMs-fromMs <= 2*ageMs && !isFuture(untilMs, v.nowMs)
		if !isRegular || fromMs-ageMs <= v.timeMs && v.timeMs <= untilMs+ageMs {
			first, last = min(first, i), i
		}
	}
	return r[first:max(first, last+1)]
}

// readStamps calls begin for each block of some files, and add for each of its records.
func (c *catalog) readStamps(ctx context.Context, files []*segment, begin func(), add func(zxid, stampMs int64)) (err error) {
	for _, s := range files {
		wasIntact := s.damage == nil
		s.scan(c.fs, c.dir, func(b *block) bool {
			var records []byte
			records, err = b.records()
			for begin(); err == nil && len(records) > 0; {
				var r changelog.Record
				if r, records, err = changelog.Next(records); err == nil {
					add(r.Zxid(), r.TimeMs())
				}
			}
			return err == nil
		})
		switch {
		case err != nil:
			return damaged(s.name(), err)
		case ctx.Err() != nil:
			return ctx.Err()
		case wasIntact && s.damage != nil:
			return errNewDamage
		}
	}
	return nil
}
