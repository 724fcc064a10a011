package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/coord/history/timeline"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/vfs"
)

// Report is the result of Verify.
type Report struct {
	Ranges   []Range  `json:"ranges"` // oldest first; what lies between them cannot be restored
	Backups  int      `json:"backups"`
	Compared int      `json:"compared"` // backups that equal the one before, rolled forward
	Damage   []string `json:"damage"`
	Notes    []string `json:"notes"`
}

// Verify reads a whole archive, and rolls each backup forward to the next one or to the end of its chain. It holds up to
// two trees in memory. Damage is in the report, and is no error.
func Verify(ctx context.Context, fsys vfs.FS, dir string, o tree.Options) (*Report, error) {
	for try := 1; ; try++ {
		c, err := readCatalog(fsys, dir)
		if err != nil {
			return nil, err
		}
		r := c.verify(ctx, o)
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if len(r.Damage) == 0 || try == maxRelistings || !c.outdated() {
			return r, nil
		}
	}
}

func (c *catalog) verify(ctx context.Context, o tree.Options) *Report {
	r := &Report{Damage: []string{}, Notes: []string{}}
	for _, s := range c.segments {
		if s.scan(c.fs, c.dir, nil); s.torn {
			r.Notes = append(r.Notes, tornNote(s))
		}
		if ctx.Err() != nil {
			return r
		}
	}
	r.Notes = slices.Concat(r.Notes, c.clockNotes(ctx), c.overlaps())
	var contradictions []error
	for _, ch := range c.chains {
		contradictions = append(contradictions, c.verifyChain(ctx, o, ch, r)...)
	}
	for _, err := range append(c.problems(), contradictions...) {
		r.Damage = append(r.Damage, err.Error())
	}
	if r.Ranges = c.ranges(); c.lastChain() == nil {
		r.Damage = append(r.Damage, "the archive has no backup yet")
	}
	return r
}

// clockNotes says where a clock was wrong.
func (c *catalog) clockNotes(ctx context.Context) (notes []string) {
	var previousMs int64
	_ = c.readStamps(ctx, c.segments, func() {}, func(zxid, stampMs int64) { // the rest of Verify reports damage
		if timeline.StepsBack(previousMs, stampMs) && len(notes) < maxStepsShown {
			notes = append(notes, fmt.Sprintf("a clock was wrong: at zxid %#x the time steps back from %s to %s; restore points near it by zxid",
				zxid, stamp(previousMs), stamp(stampMs)))
		}
		previousMs = stampMs
	})
	if isFuture(previousMs, time.Now().UnixMilli()) {
		notes = append(notes, fmt.Sprintf("a clock was wrong: the last change has the time %s, which is in the future; restore recent points by zxid", stamp(previousMs)))
	}
	for _, err := range c.futureEnds() {
		notes = append(notes, err.Error())
	}
	return notes
}

// verifyChain returns what does not fit together, although the files are intact.
func (c *catalog) verifyChain(ctx context.Context, o tree.Options, ch *chain, r *Report) (errs []error) {
	var previous *state
	var reach Range
	for _, b := range ch.backups {
		r.Backups++
		s, err := c.load(o, b)
		if err != nil || ctx.Err() != nil {
			continue
		}
		if previous != nil && int64(reach.ThroughZxid) >= b.zxid {
			if err = c.compare(ctx, ch, previous, b, s); err == nil {
				r.Compared++
			}
		} else if previous != nil {
			err = c.rollForward(ctx, ch, previous, int64(reach.ThroughZxid))
		}
		errs = append(errs, err)
		previous, reach = s, ch.reach(b)
	}
	if previous != nil {
		errs = append(errs, c.rollForward(ctx, ch, previous, int64(reach.ThroughZxid)))
	}
	return slices.DeleteFunc(errs, func(err error) bool { return err == nil || errors.Is(err, errBroken) })
}

// compare rolls previous forward to the zxid of b, whose state is s, and checks that both are equal.
func (c *catalog) compare(ctx context.Context, ch *chain, previous *state, b *backup, s *state) error {
	if err := c.rollForward(ctx, ch, previous, b.zxid); err != nil {
		return err
	}
	if err := previous.forward.Compare(s.tree); err != nil {
		return damaged(b.name(), fmt.Errorf("it is not what the backup and the changes before it give: %w", err))
	}
	return nil
}

// verifyBackup compares a backup with the one before it. It reports false if there is none that leads to it.
func (c *catalog) verifyBackup(ctx context.Context, o tree.Options, id backupID) (compared bool, err error) {
	for _, ch := range c.chains {
		i := slices.IndexFunc(ch.backups, func(b *backup) bool { return b.backupID == id })
		if i < 1 || int64(ch.reach(ch.backups[i-1]).ThroughZxid) < id.zxid {
			continue
		}
		previous, previousErr := c.load(o, ch.backups[i-1])
		s, err := c.load(o, ch.backups[i])
		if err = errors.Join(previousErr, err); err == nil {
			err = c.compare(ctx, ch, previous, ch.backups[i], s)
		}
		if errors.Is(err, errBroken) {
			err = errors.Join(append(c.problems(), err)...)
		}
		return true, err
	}
	return false, nil
}

// String is the report for people.
func (r *Report) String() string {
	var b strings.Builder
	for i, in := range r.Ranges {
		if i > 0 {
			fmt.Fprintf(&b, "gap         %s\n", describeGap(r.Ranges[i-1], in))
		}
		fmt.Fprintf(&b, "restorable  %v, ensemble %s\n", in, in.Ensemble)
	}
	for _, note := range r.Notes {
		fmt.Fprintf(&b, "note        %s\n", note)
	}
	for _, d := range r.Damage {
		fmt.Fprintf(&b, "damaged     %s\n", d)
	}
	if len(r.Damage) == 0 {
		fmt.Fprintf(&b, "The archive is intact. Backups: %d; compared with the previous one, rolled forward: %d.\n", r.Backups, r.Compared)
	}
	return b.String()
}

func describeGap(before, after Range) string {
	text := fmt.Sprintf("between zxids %v and %v", before.ThroughZxid, after.FromZxid)
	if before.Until != 0 && after.From > before.Until {
		text = fmt.Sprintf("%s to %s (%s)", stamp(int64(before.Until)), stamp(int64(after.From)), text)
	}
	if before.Ensemble != after.Ensemble {
		text += "; the ensemble was rebuilt"
	}
	return text
}
