package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
)

// Read returns the selected transactions after a zxid, up to until unless that is 0. The page ends early at a gap, a
// reset, or a bound of its size, and the next Read continues or fails there. A cursor that the journal has not reached
// gives an empty page. Missing history is a *change.GapError or a *change.ResetError.
func (j *Journal) Read(ctx context.Context, after, until int64, f change.Filter) (change.Page, error) {
	until = cmp.Or(until, math.MaxInt64)
	var s scan
	err := j.inspect(func(v *view, r *blockReader) (*block, error) {
		s = scan{opts: &j.opts, filter: f, until: until, page: change.Page{After: after, Through: after}}
		return s.run(ctx, v, r)
	})
	if err != nil {
		return change.Page{}, err
	}
	j.held.mu.Lock()
	defer j.held.mu.Unlock()
	s.page.Ensemble = j.held.ensemble
	return s.page, nil
}

// Scan calls yield for each record in (after, through], without decoding it or reading its values. A record is valid
// only during the call. Scan ends and fails where a Read with that filter does, but has no bound other than that of the
// bytes examined. If it fails, it has yielded nothing.
func (j *Journal) Scan(
	ctx context.Context, after int64, needed change.Filter, yield func(changelog.Record),
) (through int64, err error) {
	s := scan{opts: &j.opts, filter: needed, until: math.MaxInt64, yield: yield, page: change.Page{Through: after}}
	err = j.inspect(func(v *view, r *blockReader) (*block, error) {
		s.page.After = s.page.Through
		return s.run(ctx, v, r)
	})
	if s.selected > 0 {
		return s.page.Through, nil // the next call meets the error, if any
	}
	return s.page.Through, err
}

// inspect calls read with a view. If read returns a stored block as damaged, it is called again without that block.
// Retention may have deleted the block's file in the meantime, which is not damage, but has the same remedy.
func (j *Journal) inspect(read func(*view, *blockReader) (*block, error)) error {
	r, _ := j.readers.Get().(*blockReader)
	if r == nil {
		r = &blockReader{fs: j.opts.FS, dir: j.opts.Dir}
	}
	defer j.readers.Put(r)
	defer r.close()
	for {
		v := j.held.view()
		b, err := read(v, r)
		v.release()
		if errors.Is(err, errUnread) {
			j.held.countError()
		}
		if b == nil || b.segment == nil || !errors.Is(err, errDamaged) {
			return err
		}
		j.writer.dropDamaged(b, err)
	}
}

// scan is one Read or Scan.
type scan struct {
	opts   *Options
	filter change.Filter
	until  int64
	yield  func(changelog.Record) // for Scan, instead of the filter

	page              change.Page
	selected, scanned int // bytes
	full              bool
}

// run fills the page. With an error, it returns the block that caused it, if any.
func (s *scan) run(ctx context.Context, v *view, r *blockReader) (*block, error) {
	p := &s.page
	v.narrow(s.filter, p.After)
	i := v.search(p.After)
	if v.len() == 0 || i < v.len() && !continues(v.at(i), p.After) && s.until > p.After {
		v.narrow(s.filter, 0)
		return nil, &change.GapError{After: p.After, Intervals: v.intervals()}
	}
	p.Last = v.at(v.len() - 1).through
	for ; i < v.len() && continues(v.at(i), p.Through) && p.Through < s.until && !s.full && s.scanned < s.opts.ScanBytes; i++ {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		b := v.at(i)
		end := min(b.through, s.until)
		reset := b.firstReset(p.After, end)
		if reset != nil {
			end = reset.zxid - 1
		}
		if err := s.add(r, b, end); err != nil {
			return b, fmt.Errorf("journal: read after zxid %#x: %w", b.after, err)
		}
		if reset != nil && s.selected == 0 {
			return nil, &change.ResetError{Zxid: reset.zxid, TimeMs: reset.timeMs}
		}
		s.full = s.full || reset != nil
	}
	return nil, nil
}

// continues reports whether no gap lies between a cursor and a block that ends after it.
func continues(b *block, cursor int64) bool {
	return b.after <= cursor
}

// firstReset returns the first with a zxid in (after, through], or nil.
func (b *block) firstReset(after, through int64) *reset {
	for i, r := range b.resets {
		if r.zxid > after && r.zxid <= through {
			return &b.resets[i]
		}
	}
	return nil
}

// add advances the page through a block, up to the zxid end.
func (s *scan) add(r *blockReader, b *block, end int64) error {
	var records []byte
	if s.yield != nil || b.filter.mayMatch(s.filter) {
		var err error
		if records, err = r.records(b); err != nil {
			return err
		}
	}
	s.scanned += len(records)
	var matched bool
	match := func(op change.Op, path string) bool {
		matched = s.filter.Matches(op, path)
		return !matched
	}
	for len(records) > 0 {
		record, rest, err := changelog.Next(records)
		if err != nil {
			return errors.Join(errDamaged, err)
		}
		if record.Zxid() > end {
			break
		}
		if records, matched = rest, false; record.Zxid() <= s.page.After {
			continue
		}
		if s.yield != nil {
			s.yield(record)
			s.page.Through, s.selected = record.Zxid(), s.selected+len(record)
			continue
		}
		if err := record.Paths(match); err != nil {
			return errors.Join(errDamaged, err)
		}
		if !matched {
			continue
		}
		_, valueBytes := b.valuesOf(record.Zxid())
		size := len(record) + valueBytes
		if s.selected > 0 && s.selected+size > s.opts.PageBytes {
			end, s.full = record.Zxid()-1, true
			break
		}
		t, err := r.decode(b, record, s.filter)
		if err != nil {
			return err
		}
		s.page.Transactions, s.selected = append(s.page.Transactions, t), s.selected+size
	}
	s.page.Through = end
	return nil
}

// Intervals returns what is held of the changes that a filter selects, oldest first. The last one also covers the time
// from its UntilMs to now. For the zero Filter, they include the times from which subtrees were evicted.
func (j *Journal) Intervals(f change.Filter) []change.Interval {
	v := j.held.view()
	defer v.release()
	v.narrow(f, 0)
	return v.intervals()
}
