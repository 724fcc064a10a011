package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"gopherwood/history/change"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/treerecovery"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/timetext"
)

// Restored says what Restore has done.
type Restored struct {
	Ensemble     string        `json:"ensemble"` // whose state it is
	Zxid         change.Hex    `json:"zxid"`     // the last one that the state includes
	Time         change.Millis `json:"time,omitzero"`
	LastChange   change.Millis `json:"last_change,omitzero"` // the timestamp of the last transaction applied
	Backup       string        `json:"backup"`
	Transactions int           `json:"transactions"` // applied to the backup
	Znodes       int           `json:"znodes"`
	Excluded     []string      `json:"excluded"` // znodes that have no data, because history did not record it
	Warnings     []string      `json:"warnings"`
	LeftBehind   []string      `json:"left_behind,omitempty"` // as in recovery.Summary
	Dir          string        `json:"data_dir,omitempty"`
	Server       *uint64       `json:"server,omitempty"`
	DryRun       bool          `json:"dry_run"`

	backupTime change.Millis
}

// Target is the data directory that Restore makes.
type Target struct {
	recovery.Options
	Tree tree.Options
}

// Restore makes a data directory with the state at a point of the archive in dir, which is on o.FS too. A nil point is the
// latest. A point that cannot be restored exactly is an *UncoveredError or a *change.ClockError, and
// leaves the target untouched.
func Restore(ctx context.Context, o Target, dir string, at *change.Moment) (*Restored, error) {
	for try := 1; ; try++ {
		c, err := readCatalog(o.FS, dir)
		if err != nil {
			return nil, err
		}
		r, err := c.restore(ctx, o, at)
		if !errors.Is(err, errExpired) || try == maxRelistings {
			return r, err
		}
	}
}

// errExpired says that the archiver has removed a file while it was needed.
var errExpired = errors.New("the archive has changed during the restore; try again")

func (c *catalog) restore(ctx context.Context, o Target, at *change.Moment) (*Restored, error) {
	r := &Restored{Excluded: []string{}, Warnings: []string{}, Dir: o.Dir, DryRun: o.DryRun}
	if o.ServerID != 0 {
		r.Server = new(member.Number(o.ServerID))
	}
	to, chains, point := int64(0), c.chains, "its latest state"
	if at != nil {
		if to, point = at.Zxid, describe(*at); at.IsTime {
			ch, zxid, err := c.resolve(ctx, at.Time)
			if err != nil {
				return nil, fmt.Errorf("the archive cannot restore %s: %w", point, err)
			}
			if to, chains, r.Time = zxid, nil, change.Millis(at.Time.UnixMilli()); ch != nil {
				chains = []*chain{ch}
			}
		}
	} else if last := c.intactEnd(); last != nil {
		to, chains = last.end().through, []*chain{last}
		tail := last.segments[len(last.segments)-1]
		if tail.end.through == to && !isFuture(tail.end.untilMs, time.Now().UnixMilli()) {
			r.Time = change.Millis(tail.end.untilMs)
		}
		if tail.torn {
			r.Warnings = append(r.Warnings, tornNote(tail))
		}
	} else {
		return nil, c.uncovered(point)
	}
	ch, b, s, err := c.stateAt(ctx, o, chains, to)
	if err != nil {
		return nil, err
	}
	if s == nil && c.outdated() && slices.ContainsFunc(c.problems(), func(err error) bool { return errors.Is(err, errMissing) }) {
		return nil, errExpired
	}
	if s == nil {
		return nil, c.uncovered(point)
	}
	r.describe(c, ch, b, s)
	f, err := c.fs.Open(filepath.Join(c.dir, b.name()))
	if err != nil {
		return nil, errors.Join(errExpired, err)
	}
	defer f.Close()
	o.RollsBack = at != nil // whoever names a point means to lose what follows it
	// Old servers are compared by the timestamp of their last write. The chain may lack a write that has an earlier
	// timestamp than its end, and was acknowledged after it.
	completeMs := min(int64(r.Time), ch.end().untilMs-commitSlack.Milliseconds())
	summary, err := treerecovery.RestoreTree(o.Options, f, s.tree, max(completeMs, int64(r.LastChange)), c.marks())
	if err != nil {
		return nil, err
	}
	r.Znodes, r.LeftBehind = s.tree.NodeCount(), summary.LeftBehind
	return r, nil
}

// intactEnd returns the last chain, unless damage hides where the archive ends.
func (c *catalog) intactEnd() *chain {
	last := c.lastChain()
	if last == nil || len(last.segments) == 0 || last.segments[len(last.segments)-1].damage != nil {
		return nil
	}
	for i, s := range c.segments {
		if s.number >= last.segments[len(last.segments)-1].number && c.checkSuccessor(i) != nil {
			return nil
		}
	}
	return last
}

// stateAt rolls the newest usable backup forward. It returns a nil state if none leads to the zxid.
func (c *catalog) stateAt(ctx context.Context, o Target, chains []*chain, to int64) (*chain, *backup, *state, error) {
	for {
		ch, b := base(chains, to)
		if b == nil {
			return nil, nil, nil, nil
		}
		s, err := c.load(o.Tree, b)
		if err != nil {
			continue
		}
		if err = c.rollForward(ctx, ch, s, to); errors.Is(err, errBroken) { // older backups need the same changes
			return nil, nil, nil, nil
		}
		return ch, b, s, err
	}
}

// marks are the highest zxids of all chains.
func (c *catalog) marks() (marks []treerecovery.Mark) {
	for _, ch := range c.chains {
		if end := ch.end(); end.untilMs != 0 {
			marks = append(marks, treerecovery.Mark{Zxid: end.through, Time: time.UnixMilli(end.untilMs)})
		}
	}
	return marks
}

func (r *Restored) describe(c *catalog, ch *chain, b *backup, s *state) {
	r.Ensemble, r.Zxid, r.Backup = ch.reach(b).Ensemble, change.Hex(s.tree.LastZxid()), b.name()
	r.Transactions, r.LastChange, r.backupTime = s.transactions, change.Millis(s.lastChangeMs), change.Millis(b.timeMs)
	if r.Time < r.LastChange { // the archive ends with that change, not at a known time
		r.Time = 0
	}
	r.Excluded = append(r.Excluded, s.forward.Excluded()...)
	r.Warnings = append(r.Warnings, c.overlaps()...)
	for _, err := range c.problems() {
		r.Warnings = append(r.Warnings, "the archive is damaged, which does not affect this state: "+err.Error())
	}
}

func tornNote(s *segment) string {
	return fmt.Sprintf("%s ends with an incomplete block after zxid %#x; the archiver was interrupted, or is writing it now", s.name(), s.end.through)
}

// String is the report for people, without the next steps.
func (r *Restored) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "Source: %s, ensemble %s, rolled forward by %d %s", r.Backup, r.Ensemble, r.Transactions,
		english.PluralWord(int(r.Transactions), "transaction", ""))
	if r.LastChange != 0 {
		fmt.Fprintf(&b, ", the last one at %s", stamp(int64(r.LastChange)))
	}
	point := "zxid " + r.Zxid.String()
	if at := cmp.Or(r.Time, r.LastChange, r.backupTime); at != 0 {
		point += ", " + timetext.Both(time.UnixMilli(int64(at)))
	}
	fmt.Fprintf(&b, ".\nState: %d znodes. All sessions end, and their ephemeral nodes are deleted.\nMissing: all writes after %s.\n", r.Znodes, point)
	b.WriteString(recovery.DescribeLeftBehind(r.LeftBehind))
	for _, w := range r.Warnings {
		fmt.Fprintf(&b, "warning: %s\n", w)
	}
	if n := len(r.Excluded); n > 0 {
		fmt.Fprintf(&b, "warning: these znodes (%d) have no data, because it was written after the backup and is excluded from history; set it again:\n", n)
		for _, path := range r.Excluded[:min(n, maxExcludedShown)] {
			fmt.Fprintf(&b, "  %q\n", path)
		}
		if n > maxExcludedShown {
			fmt.Fprintf(&b, "  and %d more, which --json lists\n", n-maxExcludedShown)
		}
	}
	return b.String()
}
