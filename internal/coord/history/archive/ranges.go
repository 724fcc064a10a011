package archive

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/platform/lists"
)

// Range is a stretch in which every point can be restored. Its bounds are included. One without times can be restored
// only by zxid.
type Range struct {
	Ensemble    string        `json:"ensemble"`
	FromZxid    change.Hex    `json:"from_zxid"`
	ThroughZxid change.Hex    `json:"through_zxid"`
	From        change.Millis `json:"from,omitzero"`
	Until       change.Millis `json:"until,omitzero"`
}

// String gives the times and the zxids, in forms that --at accepts.
func (r Range) String() string {
	zxids := fmt.Sprintf("zxids %v to %v", r.FromZxid, r.ThroughZxid)
	if r.Until == 0 {
		return zxids
	}
	return fmt.Sprintf("%s to %s (%s)", stamp(int64(r.From)), stamp(int64(r.Until)), zxids)
}

func (r Range) covers(zxid int64) bool {
	return int64(r.FromZxid) <= zxid && zxid <= int64(r.ThroughZxid)
}

func stamp(ms int64) string { return change.Millis(ms).String() }

func ensembleName(id uint64) string { return fmt.Sprintf("%016x", id) }

// reach is what can be restored from one backup.
func (ch *chain) reach(b *backup) Range {
	r := Range{Ensemble: ensembleName(ch.end().ensemble), FromZxid: change.Hex(b.zxid), ThroughZxid: change.Hex(b.zxid)}
	if changes := ch.runFrom(b.zxid); changes != nil {
		end := changes.end()
		if r.ThroughZxid = change.Hex(end.through); end.untilMs >= b.timeMs {
			r.From, r.Until = change.Millis(b.timeMs), change.Millis(end.untilMs)
		}
	}
	return r
}

// ranges returns what can be restored as far as is known, oldest first.
func (c *catalog) ranges() []Range {
	all := []Range{}
	for _, ch := range c.chains {
		first := len(all)
		for _, b := range ch.backups {
			if b.damage != nil {
				continue
			}
			if r := ch.reach(b); len(all) == first || r.ThroughZxid > all[len(all)-1].ThroughZxid || r.Until > all[len(all)-1].Until {
				all = append(all, r)
			}
		}
	}
	return all
}

// base returns the newest backup from which a zxid can be reached as far as is known; nil if there is none.
func base(chains []*chain, zxid int64) (*chain, *backup) {
	for _, ch := range slices.Backward(chains) {
		for _, b := range slices.Backward(ch.backups) {
			if b.damage == nil && ch.reach(b).covers(zxid) {
				return ch, b
			}
		}
	}
	return nil, nil
}

// UncoveredError says that an archive cannot restore a point.
type UncoveredError struct{ error }

// uncovered names the point, the damage that may be the reason, and the alternatives.
func (c *catalog) uncovered(point string) error {
	text := "the archive cannot restore " + point
	for _, d := range append(c.problems(), c.futureEnds()...) {
		text += "; " + d.Error()
	}
	ranges := lists.Map(c.ranges(), Range.String)
	remedy := "it has no usable backup"
	if len(ranges) > 0 {
		remedy = "pass --at with a point in one of these ranges: " + strings.Join(ranges, ", ")
	}
	return &UncoveredError{errors.New(text + "; " + remedy)}
}

// futureEnds names the chains whose end has a time in the future.
func (c *catalog) futureEnds() (all []error) {
	for _, ch := range c.chains {
		if end := ch.end(); isFuture(end.untilMs, time.Now().UnixMilli()) {
			all = append(all, fmt.Errorf("a clock was wrong: the changes up to zxid %#x end at %s, which is in the future; restore the last of them by zxid",
				end.through, stamp(end.untilMs)))
		}
	}
	return all
}

func describe(m change.Moment) string {
	if m.IsTime {
		return stamp(m.Time.UnixMilli())
	}
	return "zxid " + m.String()
}
