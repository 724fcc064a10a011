package ark

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"os"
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
// A process sees what its user has removed, and what that user owns or had in a directory of their own. Root sees all, and so does a
// certificate with the role admin.
type Trash struct {
	c   *Client
	uid uint32
}

// Trash returns the file system's trash.
func (c *Client) Trash() Trash { return Trash{c, uint32(max(0, os.Geteuid()))} }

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

// Removal sums up the entries that one process has removed.
type Removal struct {
	ID    string    `json:"id"`
	Path  string    `json:"path"` // the deepest that has all of them
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
	Origin
	Files    int64 `json:"files"`
	Bytes    int64 `json:"bytes"`
	Counting bool  `json:"counting,omitempty"`
}

// Walk calls visit for each entry, oldest first, until that fails. It returns the number of entries at or below the path that belong
// to other users.
func (t Trash) Walk(ctx context.Context, f TrashFilter, visit func(TrashEntry) error) (hidden int64, err error) {
	return t.scan(ctx, clean(f.Path), func(e *namespace.TrashEntry) error {
		if !f.selects(e) {
			return nil
		}
		return visit(entryOf(e))
	})
}

// Removals groups the entries by the process that has removed them, oldest first. hidden is as for Walk.
func (t Trash) Removals(ctx context.Context, f TrashFilter) (all []Removal, hidden int64, err error) {
	var groups removals
	hidden, err = t.Walk(ctx, f, func(e TrashEntry) error {
		groups.add(e)
		return nil
	})
	return groups.all, hidden, err
}

// Empty deletes entries for good, and returns how many files they had. Their space is free 30 seconds later. hidden is as for Walk.
func (t Trash) Empty(ctx context.Context, f TrashFilter) (files, hidden int64, err error) {
	top, b := clean(f.Path), trashBatch{t: t, op: wire.OpDropTrash}
	if err := t.splitAbove(ctx, top); err != nil {
		return 0, 0, err
	}
	hidden, err = t.scan(ctx, top, func(e *namespace.TrashEntry) error {
		if !f.selects(e) {
			return nil
		}
		return b.add(ctx, wire.TrashItem{ID: e.ID}, func(namespace.Restored) { files += e.Size.Files })
	})
	if err == nil {
		err = b.flush(ctx)
	}
	return files, hidden, err
}

func (t Trash) request(top string) *wire.TrashRequest {
	return &wire.TrashRequest{FileSystem: t.c.core.Cluster().ID, Path: top, UID: t.uid}
}

// scan visits the entries at or below a path, and the directories above it.
func (t Trash) scan(ctx context.Context, top string, visit func(*namespace.TrashEntry) error) (hidden int64, err error) {
	q := t.request(top)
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

// selects also accepts a tree that was removed whole, and may contain the path.
func (f *TrashFilter) selects(e *namespace.TrashEntry) bool {
	return (e.Tree || namespace.IsWithin(e.Path, clean(f.Path))) && (f.Removal == "" || f.Removal == removalID(&e.By)) && !time.UnixMilli(e.By.At).Before(f.Since)
}

// splitAbove splits the trees that may contain a path, until that has entries of its own.
func (t Trash) splitAbove(ctx context.Context, top string) error {
	for more := top != "/"; more; {
		b := trashBatch{t: t, op: wire.OpRestore}
		more = false
		_, err := t.scan(ctx, top, func(e *namespace.TrashEntry) error {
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

func removalID(by *namespace.Remover) string {
	b := binary.BigEndian.AppendUint64(nil, uint64(by.Session))
	if by.Process != nil {
		b = binary.BigEndian.AppendUint64(b, uint64(by.Process.UID)<<32|uint64(by.Process.PID))
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:6])
}

func entryOf(e *namespace.TrashEntry) TrashEntry {
	return TrashEntry{
		Path: e.Path, Time: time.UnixMilli(e.By.At), Removal: removalID(&e.By), Origin: Origin{uint64(e.By.Session), e.By.Client, (*Process)(e.By.Process)},
		Dir: e.Kind == namespace.Dir, Files: e.Size.Files, Bytes: e.Size.Bytes, Counting: e.Counting,
	}
}

// removals groups entries.
type removals struct {
	all   []Removal
	index map[string]int
}

func (g *removals) add(e TrashEntry) {
	i, known := g.index[e.Removal]
	if !known {
		if g.index == nil {
			g.index = make(map[string]int)
		}
		i, g.all = len(g.all), append(g.all, Removal{ID: e.Removal, Path: e.Path, First: e.Time, Origin: e.Origin})
		g.index[e.Removal] = i
	}
	r := &g.all[i]
	for !namespace.IsWithin(e.Path, r.Path) {
		r.Path = path.Dir(r.Path)
	}
	r.Last, r.Files, r.Bytes, r.Counting = e.Time, r.Files+e.Files, r.Bytes+e.Bytes, r.Counting || e.Counting
}

// trashBatch sends items in order, in as few commands as possible.
type trashBatch struct {
	t     Trash
	op    wire.Op
	items []wire.TrashItem
	done  []func(namespace.Restored)
	bytes int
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
		d, err := b.t.c.core.Do(ctx, &wire.Command{Op: b.op, Level: topology.LevelSharing, Items: items})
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
