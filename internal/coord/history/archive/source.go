package archive

import (
	"context"
	"errors"
	"iter"
	"slices"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/platform/vfs"
)

// Source reads the history in an archive, unredacted. It is safe for concurrent use.
type Source struct {
	fs  vfs.FS
	dir string
}

var _ history.Source = (*Source)(nil)

// OpenSource returns the history in the archive in dir. It holds no resources.
func OpenSource(dir string) (*Source, error) {
	if _, err := readCatalog(nil, dir); err != nil {
		return nil, err
	}
	return &Source{dir: dir}, nil
}

// Resolve implements history.Source.
func (s *Source) Resolve(ctx context.Context, m change.Moment) (int64, error) {
	c, err := readCatalog(s.fs, s.dir)
	if err != nil {
		return 0, err
	}
	if !m.IsTime {
		if c.runFrom(m.Zxid) == nil {
			return 0, c.gap(change.GapError{After: m.Zxid})
		}
		return m.Zxid, nil
	}
	if ch, zxid, err := c.resolve(ctx, m.Time); ch != nil || err != nil {
		return zxid, err
	}
	return 0, c.gap(change.GapError{TimeMs: m.Time.UnixMilli()})
}

// errStopped says that the consumer of Pages wants no more.
var errStopped = errors.New("stopped")

// Pages implements history.Source.
func (s *Source) Pages(ctx context.Context, f change.Filter, after, until int64) iter.Seq2[change.Page, error] {
	return func(yield func(change.Page, error) bool) {
		c, err := readCatalog(s.fs, s.dir)
		if err == nil {
			err = c.pages(ctx, f, after, until, func(p change.Page) bool { return yield(p, nil) })
		}
		if err != nil && !errors.Is(err, errStopped) {
			yield(change.Page{}, err)
		}
	}
}

func (c *catalog) pages(ctx context.Context, f change.Filter, after, until int64, yield func(change.Page) bool) error {
	r := c.runFrom(after)
	if r == nil {
		return c.gap(change.GapError{After: after})
	}
	end := r.end()
	if last := c.intactEnd(); until == history.Latest && last != nil && r[len(r)-1] == last.segments[len(last.segments)-1] {
		until = end.through
	}
	page := change.Page{Ensemble: ensembleName(end.ensemble), After: after, Last: end.through}
	w := walk{to: max(after, min(until, end.through)), zxid: after}
	w.record = func(r changelog.Record) error {
		tx, err := r.Decode(f.Matches)
		if len(tx.Changes) > 0 {
			page.Transactions = append(page.Transactions, tx)
		}
		return err
	}
	flush := func(zxid int64) error {
		if page.Through = zxid; !yield(page) {
			return errStopped
		}
		page.After, page.Transactions = zxid, nil
		return nil
	}
	w.advanced = func(zxid int64) error {
		if len(page.Transactions) == 0 {
			return nil
		}
		return flush(zxid)
	}
	if err := w.run(ctx, c, r); err != nil && !errors.Is(err, errBroken) {
		return err
	}
	if w.zxid > page.After || after >= until {
		if err := flush(w.zxid); err != nil {
			return err
		}
	}
	if w.zxid < until {
		return c.gap(change.GapError{After: w.zxid})
	}
	return nil
}

// runFrom returns the newest run that holds the changes right after zxid; nil if there is none.
func (c *catalog) runFrom(zxid int64) run {
	for _, ch := range slices.Backward(c.chains) {
		if r := ch.runFrom(zxid); r != nil {
			return r
		}
	}
	return nil
}

// gap completes a GapError with what the archive has, and with the damage that may be the reason.
func (c *catalog) gap(e change.GapError) error {
	for _, r := range c.ranges() {
		if r.Until != 0 {
			e.Intervals = append(e.Intervals, change.Interval{After: int64(r.FromZxid), Through: int64(r.ThroughZxid), FromMs: int64(r.From), UntilMs: int64(r.Until)})
		}
	}
	return errors.Join(append([]error{&e}, c.problems()...)...)
}
