package ark

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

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
	all, others, err := t.load(ctx, f)
	if err != nil {
		return 0, err
	}
	ids := make(map[*namespace.TrashEntry]string)
	for _, b := range removalsOf(all) {
		id := b.id()
		for _, e := range b.entries {
			ids[e] = id
		}
	}
	slices.SortFunc(all, func(a, b *namespace.TrashEntry) int { return a.ID.Compare(b.ID) })
	for _, e := range all {
		if e.Fate == namespace.FateKept && err == nil {
			err = visit(entryOf(e, ids[e]))
		}
	}
	return others.kept, err
}

// Removals groups the entries into removals, oldest first. hidden is as for Walk.
func (t Trash) Removals(ctx context.Context, f TrashFilter) (all []Removal, hidden int64, err error) {
	entries, others, err := t.load(ctx, f)
	return summaries(removalsOf(entries)), others.kept, err
}

// load returns the selected entries and records, newest first, and those of other users.
func (t Trash) load(ctx context.Context, f TrashFilter) (all []*namespace.TrashEntry, hidden unseen, err error) {
	selects := f.selector()
	hidden, err = t.scan(ctx, clean(f.Path), func(e *namespace.TrashEntry) error {
		if selects(e) && (e.Fate == namespace.FateKept || namespace.IsWithin(e.Path, clean(f.Path))) {
			all = append(all, e)
		}
		return nil
	})
	slices.SortFunc(all, newestFirst)
	return all, hidden, err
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
	for above := clean(dir); above != "/"; {
		above = path.Dir(above)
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
	who := t.c.user()
	if who.Privileged() {
		return nil
	}
	rules, selects := who.Trash(), f.selector()
	_, err := t.scan(ctx, clean(f.Path), func(e *namespace.TrashEntry) error {
		if e.Fate != namespace.FateKept || !selects(e) || !namespace.IsWithin(e.Path, clean(f.Path)) {
			return nil
		}
		return pathError("delete", e.Path, rules.CheckDeletion(e))
	})
	return err
}

// Empty deletes entries for good, and returns how many files they had. It deletes none if the caller could not have
// removed one of them. hidden is as for Walk.
func (t Trash) Empty(ctx context.Context, f TrashFilter) (files, hidden int64, err error) {
	top, b := clean(f.Path), t.batch(wire.OpDropTrash)
	if err := t.splitAbove(ctx, top); err != nil {
		return 0, 0, err
	}
	if err := t.CheckEmpty(ctx, f); err != nil {
		return 0, 0, err
	}
	selects := f.selector()
	others, err := t.scan(ctx, top, func(e *namespace.TrashEntry) error {
		switch {
		case !selects(e):
		case e.Fate == namespace.FateKept:
			return b.add(ctx, wire.TrashItem{ID: e.ID}, func(namespace.Restored) { files += e.Size.Files })
		case e.Fate == namespace.FateEarly && namespace.IsWithin(e.Path, top): // it is no longer listed then
			return b.add(ctx, wire.TrashItem{ID: e.ID}, func(namespace.Restored) {})
		}
		return nil
	})
	if err == nil {
		err = b.flush(ctx)
	}
	return files, others.kept, err
}

// unseen describes the entries and records that the caller may not know.
type unseen struct {
	kept    int64
	removed []time.Time // of all that have not been restored
}

// scan visits the entries and records at or below a path, and the directories above it, that the caller may know.
func (t Trash) scan(ctx context.Context, top string, visit func(*namespace.TrashEntry) error,
) (hidden unseen, err error) {
	who := t.c.user()
	if who.Privileged() {
		return hidden, t.read(ctx, top, visit)
	}
	rules := who.Trash()
	if err := t.read(ctx, top, func(e *namespace.TrashEntry) error {
		rules.Note(e)
		return nil
	}); err != nil {
		return hidden, err
	}
	err = t.read(ctx, top, func(e *namespace.TrashEntry) error {
		shown, err := rules.Shows(ctx, e)
		if shown {
			return visit(e)
		}
		if e.Fate == namespace.FateKept && (e.Tree || namespace.IsWithin(e.Path, top)) {
			hidden.kept++
		}
		if e.Fate != namespace.FateRestored && (e.Tree || namespace.IsWithin(e.Path, top)) {
			hidden.removed = append(hidden.removed, time.UnixMilli(e.By.At))
		}
		return err
	})
	return hidden, err
}

// read visits the entries of all users.
func (t Trash) read(ctx context.Context, top string, visit func(*namespace.TrashEntry) error) error {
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

// selector returns a test of entries, which also accepts a tree that was removed whole and may contain the path.
func (f *TrashFilter) selector() func(*namespace.TrashEntry) bool {
	top, span := clean(f.Path), parseSpan(f.Removal)
	return func(e *namespace.TrashEntry) bool {
		return (e.Tree || namespace.IsWithin(e.Path, top)) && (f.Removal == "" || span.has(e)) &&
			!time.UnixMilli(e.By.At).Before(f.Since)
	}
}

// splitAbove splits the trees that may contain a path, until that has entries of its own.
func (t Trash) splitAbove(ctx context.Context, top string) error {
	for more := top != "/"; more; {
		b := t.batch(wire.OpRestore)
		more = false
		_, err := t.scan(ctx, top, func(e *namespace.TrashEntry) error {
			if !e.Tree || e.Fate != namespace.FateKept || namespace.IsWithin(e.Path, top) {
				return nil
			}
			more = true
			return b.add(ctx, wire.TrashItem{ID: e.ID}, func(namespace.Restored) {})
		})
		if err = cmp.Or(err, b.flush(ctx)); err != nil {
			return err
		}
	}
	return nil
}

func entryOf(e *namespace.TrashEntry, removal string) TrashEntry {
	return TrashEntry{
		Path: e.Path, Time: time.UnixMilli(e.By.At), Removal: removal, Origin: originOf(e),
		Dir: e.Kind == namespace.Dir, Files: e.Size.Files, Bytes: e.Size.Bytes, Counting: e.Counting,
	}
}

func originOf(e *namespace.TrashEntry) Origin {
	return Origin{uint64(e.By.Session), e.By.Client, (*Process)(e.By.Process)}
}

// trashBatch sends items in order, in as few commands as possible.
type trashBatch struct {
	t     Trash
	cmd   wire.Command // without the items
	items []wire.TrashItem
	done  []func(namespace.Restored)
	bytes int
}

func (t Trash) batch(op wire.Op) *trashBatch {
	return &trashBatch{t: t, cmd: wire.Command{Op: op, Level: topology.LevelSharing}}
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
			} else {
				done[i](outcome)
			}
		}
	}
	return nil
}

// rebase returns a path at or below one directory as if it were in another.
func rebase(p, from, to string) string { return path.Join(to, strings.TrimPrefix(p, from)) }
