package ark

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

type trashEntry = namespace.TrashEntry

// Trash has what was removed or replaced, for the time that [Change.Trash] sets.
//
// A process sees what its user has removed, owns, or had in a directory of their own, unless the modes of the
// directories above it hide it from that user. Root sees all, and so does a certificate with the role admin.
type Trash struct{ c *Client }

// Trash returns the file system's trash.
func (c *Client) Trash() Trash { return Trash{c} }

// TrashFilter selects entries of the trash. The zero value selects all.
type TrashFilter struct {
	Path    string    // at or below this path
	Removal string    // see [Removal.ID]
	Since   time.Time // removed at or after this time
}

// Origin says who has removed something.
type Origin struct {
	Session uint64   `json:"session"`
	Client  string   `json:"client"`            // its certificate, host and address
	Process *Process `json:"process,omitempty"` // nil for a client before version 0.4.0
}

// TrashEntry is a name that was removed or replaced.
type TrashEntry struct {
	Path    string    `json:"path"`
	Time    time.Time `json:"time"`
	Removal string    `json:"removal"`
	Origin
	Dir      bool  `json:"dir,omitempty"`
	Files    int64 `json:"files"`              // 1, and more for a directory that was removed with its contents
	Bytes    int64 `json:"bytes"`              // the lengths of those
	Counting bool  `json:"counting,omitempty"` // Files and Bytes are still incomplete
}

// Walk calls visit for each entry, oldest first, until that fails. It returns the number of entries at or below the path that belong
// to other users.
func (t Trash) Walk(ctx context.Context, f TrashFilter, visit func(TrashEntry) error) (hidden int64, err error) {
	l, err := t.load(ctx, f)
	if err != nil {
		return 0, err
	}
	ids := make(map[uint64]string) // by sequence number
	for _, b := range removalsOf(clean(f.Path), l.entries) {
		for _, e := range b.entries {
			ids[e.ID.Seq] = b.ID
		}
	}
	slices.SortFunc(l.entries, func(a, b *trashEntry) int { return a.ID.Compare(b.ID) })
	for _, e := range l.entries {
		if e.Fate == namespace.FateKept && err == nil {
			err = visit(TrashEntry{
				Path: e.Path, Time: time.UnixMilli(e.By.At), Removal: ids[e.ID.Seq], Origin: originOf(e),
				Dir: e.Kind == namespace.Dir, Files: e.Size.Files, Bytes: e.Size.Bytes, Counting: e.Counting,
			})
		}
	}
	return l.hidden, err
}

// Removals groups the entries into removals, oldest first. hidden is as for Walk.
func (t Trash) Removals(ctx context.Context, f TrashFilter) (all []Removal, hidden int64, err error) {
	l, err := t.load(ctx, f)
	return summaries(removalsOf(clean(f.Path), l.entries)), l.hidden, err
}

// SetKept says whether what is removed in a directory, and below it, goes to the trash. It sets the extended attribute
// user.ark.trash to "off", or removes it. It fails if kept can have no effect, because of a directory above.
func (t Trash) SetKept(ctx context.Context, dir string, kept bool) error {
	info, err := t.c.Stat(ctx, dir)
	if err != nil {
		return err
	}
	if err = t.c.core.Require(ctx, topology.LevelLeases); err == nil && !info.IsDir() {
		err = syscall.ENOTDIR
	}
	if err != nil {
		return pathError("setxattr", dir, err)
	}
	if !kept {
		return t.c.Setxattr(ctx, dir, namespace.TrashXattr, []byte("off"), 0)
	}
	for _, above := range namespace.Above(clean(dir)) {
		if _, err := t.c.Getxattr(ctx, above, namespace.TrashXattr); err == nil {
			return pathError("removexattr", dir, fmt.Errorf("the trash is off in all of %s: %w", above, syscall.EINVAL))
		}
	}
	if err := t.c.Removexattr(ctx, dir, namespace.TrashXattr); !errors.Is(err, ErrNoAttribute) {
		return err
	}
	return nil
}

// CheckEmpty returns the error with which modes and owners would refuse [Trash.Empty]. It changes nothing.
func (t Trash) CheckEmpty(ctx context.Context, f TrashFilter) error {
	if t.c.user().Privileged() {
		return nil
	}
	rules := t.c.user().Trash()
	_, err := t.scan(ctx, f, func(e *trashEntry) error {
		if e.Fate != namespace.FateKept || !namespace.IsWithin(e.Path, clean(f.Path)) {
			return nil
		}
		return pathError("delete", e.Path, rules.CheckDeletion(e))
	})
	return err
}

// Empty deletes entries for good, and returns how many files they had. It deletes none if the caller could not have
// removed one of them. hidden is as for Walk.
func (t Trash) Empty(ctx context.Context, f TrashFilter) (files, hidden int64, err error) {
	if err := t.splitAbove(ctx, clean(f.Path)); err != nil {
		return 0, 0, err
	}
	if err := t.CheckEmpty(ctx, f); err != nil {
		return 0, 0, err
	}
	b := t.batch(wire.OpDropTrash)
	l, err := t.scan(ctx, f, func(e *trashEntry) error {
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
	entries  []*trashEntry // that a filter has selected, newest first; a tree that was split comes before its parts
	above    []*trashEntry // the other directories above the path
	hidden   int64         // entries of other users
	withheld []*trashEntry // those, and the ones that have left the trash unrestored
}

func (t Trash) load(ctx context.Context, f TrashFilter) (l listing, err error) {
	var all []*trashEntry
	l, err = t.scan(ctx, f, func(e *trashEntry) error {
		all = append(all, e)
		return nil
	})
	l.entries = slices.SortedFunc(slices.Values(all), func(a, b *trashEntry) int {
		return cmp.Or(cmp.Compare(b.ID.Seq, a.ID.Seq), cmp.Compare(a.ID.Part, b.ID.Part))
	})
	return l, err
}

// scan is load that visits the entries, oldest first, instead of keeping them. They include records, and the trees
// that may contain the path.
func (t Trash) scan(ctx context.Context, f TrashFilter, visit func(*trashEntry) error) (l listing, err error) {
	top, selects, rules := clean(f.Path), f.selector(), t.c.user().Trash()
	if f.Removal != "" && parseSpan(f.Removal).key == "" {
		return l, fmt.Errorf("%q is not the ID of a removal: %w", f.Removal, ErrNotInTrash)
	}
	if !t.c.user().Privileged() {
		if err := t.read(ctx, top, rules.Note); err != nil {
			return l, err
		}
	}
	err = t.read(ctx, top, func(e *trashEntry) error {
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
func (t Trash) read(ctx context.Context, top string, visit func(*trashEntry) error) error {
	q := &wire.TrashRequest{FileSystem: t.c.core.Cluster().ID, Path: top, Records: true}
	for {
		var page wire.TrashPage
		if err := t.c.core.Read(ctx, wire.KindTrash, q, &page); err != nil {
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
func (f *TrashFilter) selector() func(*trashEntry) bool {
	s := parseSpan(f.Removal)
	return func(e *trashEntry) bool {
		return (f.Removal == "" || s.has(e)) && !time.UnixMilli(e.By.At).Before(f.Since)
	}
}

// splitAbove splits the trees that may contain a path, until that has entries of its own.
func (t Trash) splitAbove(ctx context.Context, top string) (err error) {
	for more := top != "/"; more && err == nil; {
		b := t.batch(wire.OpRestore)
		more = false
		_, err = t.scan(ctx, TrashFilter{Path: top}, func(e *trashEntry) error {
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

func originOf(e *trashEntry) Origin {
	return Origin{uint64(e.By.Session), e.By.Client, (*Process)(e.By.Process)}
}

// trashBatch sends items in order, in as few commands as possible.
type trashBatch struct {
	t     Trash
	cmd   wire.Command // without the items
	items []wire.TrashItem
	done  []func(namespace.Restored) // of each item; may be nil
	bytes int
}

func (t Trash) batch(op wire.Op) *trashBatch {
	return &trashBatch{t: t, cmd: wire.Command{Op: op}}
}

func (b *trashBatch) add(ctx context.Context, item wire.TrashItem, done func(namespace.Restored)) (err error) {
	if len(b.items) == wire.MaxItems || b.bytes+len(item.To) > wire.MaxCommandBytes {
		err = b.flush(ctx)
	}
	b.items, b.done, b.bytes = append(b.items, item), append(b.done, done), b.bytes+len(item.To)
	return err
}

// flush sends the items, and repeats those that need more than one command.
func (b *trashBatch) flush(ctx context.Context) error {
	for b.bytes = 0; len(b.items) > 0; {
		items, done := b.items, b.done
		b.items, b.done = nil, nil
		cmd := b.cmd
		cmd.Items = items
		d, err := b.t.c.core.Do(ctx, &cmd)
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
