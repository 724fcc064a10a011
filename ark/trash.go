package ark

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"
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
	groups, _, err := t.group(ctx, f)
	if err != nil {
		return 0, err
	}
	selects := f.selector()
	return t.scan(ctx, t.request(clean(f.Path)), func(e *namespace.TrashEntry) error {
		if r := groups.of(e); r != nil && selects(e) { // or it was removed since
			return visit(entryOf(e, r.id()))
		}
		return nil
	})
}

// Removals groups the entries into removals, oldest first. hidden is as for Walk.
func (t Trash) Removals(ctx context.Context, f TrashFilter) (all []Removal, hidden int64, err error) {
	groups, hidden, err := t.group(ctx, f)
	return summaries(groups.all), hidden, err
}

func (t Trash) group(ctx context.Context, f TrashFilter) (groups *removals, hidden int64, err error) {
	groups, selects := &removals{}, f.selector()
	hidden, err = t.scan(ctx, t.withRecords(clean(f.Path)), func(e *namespace.TrashEntry) error {
		if selects(e) {
			groups.add(e)
		}
		return nil
	})
	return groups, hidden, err
}

// CheckEmpty returns the error with which modes and owners would refuse [Trash.Empty]. It changes nothing.
func (t Trash) CheckEmpty(ctx context.Context, f TrashFilter) error {
	who := t.c.user()
	if who.Privileged() {
		return nil
	}
	rules, selects := who.Trash(), f.selector()
	_, err := t.scan(ctx, t.request(clean(f.Path)), func(e *namespace.TrashEntry) error {
		if !selects(e) || !namespace.IsWithin(e.Path, clean(f.Path)) {
			return nil
		}
		return pathError("delete", e.Path, rules.CheckDeletion(e))
	})
	return err
}

// Empty deletes entries for good, and returns how many files they had. It deletes none if the caller could not have
// removed one of them. Their space is free 30 seconds later. hidden is as for Walk.
func (t Trash) Empty(ctx context.Context, f TrashFilter) (files, hidden int64, err error) {
	top, b := clean(f.Path), t.batch(wire.OpDropTrash)
	if err := t.splitAbove(ctx, top); err != nil {
		return 0, 0, err
	}
	if err := t.CheckEmpty(ctx, f); err != nil {
		return 0, 0, err
	}
	selects := f.selector()
	hidden, err = t.scan(ctx, t.withRecords(top), func(e *namespace.TrashEntry) error {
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
	return files, hidden, err
}

func (t Trash) request(top string) *wire.TrashRequest {
	return &wire.TrashRequest{FileSystem: t.c.core.Cluster().ID, Path: top, UID: t.c.user().UID}
}

// withRecords is a request that also asks for what has left the trash.
func (t Trash) withRecords(top string) *wire.TrashRequest {
	q := t.request(top)
	q.Records = true
	return q
}

// scan visits the entries at or below a path, and the directories above it, that the caller may know.
func (t Trash) scan(
	ctx context.Context, q *wire.TrashRequest, visit func(*namespace.TrashEntry) error,
) (hidden int64, err error) {
	who := t.c.user()
	if who.Privileged() {
		return t.read(ctx, q, visit)
	}
	rules, ofAllUsers := who.Trash(), t.withRecords(q.Path)
	ofAllUsers.UID = 0
	if _, err := t.read(ctx, ofAllUsers, func(e *namespace.TrashEntry) error {
		rules.Note(e)
		return nil
	}); err != nil {
		return 0, err
	}
	ofOthers, err := t.read(ctx, q, func(e *namespace.TrashEntry) error {
		shown, err := rules.Shows(ctx, e)
		if shown {
			return visit(e)
		}
		if e.Fate == namespace.FateKept && (e.Tree || namespace.IsWithin(e.Path, q.Path)) {
			hidden++
		}
		return err
	})
	return hidden + ofOthers, err
}

// read visits the entries that the servers return.
func (t Trash) read(
	ctx context.Context, q *wire.TrashRequest, visit func(*namespace.TrashEntry) error,
) (hidden int64, err error) {
	for {
		var page wire.TrashPage
		if err := t.c.core.Read(ctx, wire.KindTrash, q, &page); err != nil {
			return hidden, err
		}
		hidden += page.Hidden
		for _, e := range page.Entries {
			if err := visit(&e); err != nil {
				return hidden, err
			}
		}
		if page.Next == nil {
			return hidden, nil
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
		_, err := t.scan(ctx, t.request(top), func(e *namespace.TrashEntry) error {
			if !e.Tree || namespace.IsWithin(e.Path, top) {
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
