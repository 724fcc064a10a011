// Package trash is the client's side of the trash, under ark.Trash. It lists the entries that a caller may see, groups
// them into removals, and plans and carries out restores.
package trash

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

type entry = namespace.TrashEntry

// ErrNotFound is ark.ErrNotFound.
var ErrNotFound = fmt.Errorf("the trash has no such entries: see gopherwood ark trash list%.0w", fs.ErrNotExist)

// Filter is ark.Filter, with a clean path.
type Filter struct {
	Path    string
	Removal string
	Since   time.Time
}

// Walk calls visit for each entry and the ID of its removal, oldest first, until that fails.
func Walk(
	ctx context.Context, who *access.Caller, f Filter, visit func(*namespace.TrashEntry, string) error,
) (hidden int64, err error) {
	l, err := load(ctx, who, f)
	if err != nil {
		return 0, err
	}
	ids := make(map[uint64]string) // by sequence number
	for _, b := range removalsOf(f.Path, l.entries) {
		for _, e := range b.entries {
			ids[e.ID.Seq] = b.ID
		}
	}
	slices.SortFunc(l.entries, func(a, b *entry) int { return a.ID.Compare(b.ID) })
	for _, e := range l.entries {
		if e.Fate == namespace.FateKept && err == nil {
			err = visit(e, ids[e.ID.Seq])
		}
	}
	return l.hidden, err
}

// Removals groups the entries into removals, oldest first.
func Removals(ctx context.Context, who *access.Caller, f Filter) (all []*Removal, hidden int64, err error) {
	l, err := load(ctx, who, f)
	return removalsOf(f.Path, l.entries), l.hidden, err
}

// CheckEmpty returns the error with which modes and owners would refuse Empty. It changes nothing.
func CheckEmpty(ctx context.Context, who *access.Caller, f Filter) error {
	if who.Privileged() {
		return nil
	}
	rules := who.Trash()
	_, err := scan(ctx, who, f, func(e *entry) error {
		if e.Fate != namespace.FateKept || !namespace.IsWithin(e.Path, f.Path) {
			return nil
		}
		if err := rules.CheckDeletion(e); err != nil {
			return &fs.PathError{Op: "delete", Path: e.Path, Err: err}
		}
		return nil
	})
	return err
}

// Empty deletes entries for good, and returns how many files they had. It deletes none if the caller could not have
// removed one of them.
func Empty(ctx context.Context, who *access.Caller, f Filter) (files, hidden int64, err error) {
	if err := splitAbove(ctx, who, f.Path); err != nil {
		return 0, 0, err
	}
	if err := CheckEmpty(ctx, who, f); err != nil {
		return 0, 0, err
	}
	b := newBatch(who, wire.OpDropTrash)
	l, err := scan(ctx, who, f, func(e *entry) error {
		switch e.Fate {
		case namespace.FateKept:
			return b.add(ctx, wire.TrashItem{ID: e.ID}, func(namespace.Restored) { files += e.Size.Files })
		case namespace.FateEarly: // it is no longer listed then
			return b.add(ctx, wire.TrashItem{ID: e.ID}, nil)
		}
		return nil
	})
	if err == nil {
		err = b.flush(ctx)
	}
	return files, l.hidden, err
}

// listing is what a caller learns of the trash at a path.
type listing struct {
	entries  []*entry // that a filter has selected, newest first; a tree that was split comes before its parts
	above    []*entry // the other directories above the path
	hidden   int64    // entries of other users
	withheld []*entry // those, and the ones that have left the trash unrestored
}

func load(ctx context.Context, who *access.Caller, f Filter) (l listing, err error) {
	var all []*entry
	l, err = scan(ctx, who, f, func(e *entry) error {
		all = append(all, e)
		return nil
	})
	l.entries = slices.SortedFunc(slices.Values(all), func(a, b *entry) int {
		return cmp.Or(cmp.Compare(b.ID.Seq, a.ID.Seq), cmp.Compare(a.ID.Part, b.ID.Part))
	})
	return l, err
}

// scan is load that visits the entries, oldest first, instead of keeping them. They include records, and the trees
// that may contain the path.
func scan(ctx context.Context, who *access.Caller, f Filter, visit func(*entry) error) (l listing, err error) {
	top, selects, rules := f.Path, f.selector(), who.Trash()
	if f.Removal != "" && parseSpan(f.Removal).key == "" {
		return l, fmt.Errorf("%q is not the ID of a removal: %w", f.Removal, ErrNotFound)
	}
	if !who.Privileged() {
		if err := read(ctx, who, top, rules.Note); err != nil {
			return l, err
		}
	}
	err = read(ctx, who, top, func(e *entry) error {
		shown, err := rules.Shows(ctx, e)
		switch isAbove := !namespace.IsWithin(e.Path, top) && (!e.Tree || e.Fate != namespace.FateKept); {
		case shown && isAbove:
			l.above = append(l.above, e)
		case shown && selects(e):
			return visit(e)
		case !shown && !isAbove && e.Fate != namespace.FateRestored:
			l.withheld = append(l.withheld, e)
			if e.Fate == namespace.FateKept {
				l.hidden++
			}
		}
		return err
	})
	return l, err
}

// read visits the entries of all users.
func read(ctx context.Context, who *access.Caller, top string, visit func(*entry) error) error {
	q := &wire.TrashRequest{FileSystem: who.Client.Cluster().ID, Path: top, Records: true}
	for {
		var page wire.TrashPage
		if err := who.Client.Read(ctx, wire.KindTrash, q, &page); err != nil {
			return err
		}
		for _, e := range page.Entries {
			if err := visit(&e); err != nil {
				return err
			}
		}
		if page.Next == nil {
			return nil
		}
		q.After = *page.Next
	}
}

// selector returns a test of entries for all but the path.
func (f *Filter) selector() func(*entry) bool {
	s := parseSpan(f.Removal)
	return func(e *entry) bool {
		return (f.Removal == "" || s.has(e)) && !time.UnixMilli(e.By.At).Before(f.Since)
	}
}

// splitAbove splits the trees that may contain a path, until that has entries of its own.
func splitAbove(ctx context.Context, who *access.Caller, top string) (err error) {
	for more := top != "/"; more && err == nil; {
		b := newBatch(who, wire.OpRestore)
		more = false
		_, err = scan(ctx, who, Filter{Path: top}, func(e *entry) error {
			if namespace.IsWithin(e.Path, top) {
				return nil
			}
			more = true
			return b.add(ctx, wire.TrashItem{ID: e.ID}, nil)
		})
		err = cmp.Or(err, b.flush(ctx))
	}
	return err
}

// batch sends items in order, in as few commands as possible.
type batch struct {
	core  *client.Client
	cmd   wire.Command // without the items
	items []wire.TrashItem
	done  []func(namespace.Restored) // of each item; may be nil
	bytes int
}

func newBatch(who *access.Caller, op wire.Op) *batch {
	return &batch{core: who.Client, cmd: wire.Command{Op: op}}
}

func (b *batch) add(ctx context.Context, item wire.TrashItem, done func(namespace.Restored)) (err error) {
	if len(b.items) == wire.MaxItems || b.bytes+len(item.To) > wire.MaxCommandBytes {
		err = b.flush(ctx)
	}
	b.items, b.done, b.bytes = append(b.items, item), append(b.done, done), b.bytes+len(item.To)
	return err
}

// flush sends the items, and repeats those that need more than one command.
func (b *batch) flush(ctx context.Context) error {
	for b.bytes = 0; len(b.items) > 0; {
		items, done := b.items, b.done
		b.items, b.done = nil, nil
		cmd := b.cmd
		cmd.Items = items
		d, err := b.core.Do(ctx, &cmd)
		if err != nil {
			return err
		}
		for i, outcome := range slices.Concat(d.Restored, make([]namespace.Restored, len(items)))[:len(items)] {
			if outcome == namespace.RestoredAgain {
				b.items, b.done = append(b.items, items[i]), append(b.done, done[i])
			} else if done[i] != nil {
				done[i](outcome)
			}
		}
	}
	return nil
}
