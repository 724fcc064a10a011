package namespace

import "slices"

// Inline keeps the data of small files in the tree. A file has either inline data or chunks, so no writer may change the chunks
// of a file with Attr.Inline:
//
//   - Only an empty file becomes inline, and only at the request of its sole writer. Later writers learn it when they open the
//     file.
//   - The data go to the first chunk in two steps. [Inline.BeginMove] freezes them, the caller writes the chunk, and
//     [Inline.FinishMove] drops them. They are readable throughout.
//
// Inline data begin at offset 0, and are never empty. The rest of the file is a hole.
type Inline struct{ c Contents }

// Inline returns the inline data of the files.
func (c Contents) Inline() Inline { return Inline{c} }

// InlineLimit returns the offset at which a file's inline data must end.
func (a *Attr) InlineLimit() int64 { return min(MaxInline, int64(a.Layout.ChunkBytes)) }

// MayWriteInline reports whether a writer can add inline data, as far as the attributes tell.
func (a *Attr) MayWriteInline() bool {
	return a.Moving == 0 && !a.Shared && !a.Unsettled() && !a.Excess && (a.Inline || a.Length == 0 && a.Writers() == 1)
}

// Bytes returns the total size of all inline data.
func (in Inline) Bytes() int64 { return in.c.Tree.totals.InlineBytes }

// Read returns the inline data with an Attr.DataID, which must not be changed.
func (in Inline) Read(id Inode) []byte {
	data, _ := in.c.Tree.store.Get(key(inlineTable, id))
	return data
}

// Write puts consecutive parts of data at ranges of a file that a session has open. The ranges are sorted, and together as long as
// the data.
func (in Inline) Write(s Session, id Inode, truncations uint64, ranges []Range, data []byte) error {
	c, t, end := in.c, in.c.Tree, ranges[len(ranges)-1].End
	a, err := c.file(id, 0)
	if err != nil {
		return err
	}
	if a.Truncations != truncations {
		return Behind
	}
	if _, open := t.opened.Get(Opened{Session: s, ID: id}); !open || !a.MayWriteInline() || end > a.InlineLimit() || !a.Inline && c.restored(&a) {
		return NotInline
	}
	var old []byte
	if a.Inline {
		old = in.Read(a.DataID())
	}
	next := make([]byte, max(int64(len(old)), end))
	copy(next, old)
	for _, r := range ranges {
		data = data[copy(next[r.Start:r.End], data):]
	}
	in.set(a.DataID(), old, next)
	t.edit(id, func(a *Attr) { a.Inline = true })
	return c.Report(id, truncations, end, []Range{{End: int64(len(next))}})
}

// truncate drops the data of an inline file beyond a length.
func (in Inline) truncate(a *Attr, length int64) {
	if old := in.Read(a.DataID()); length < int64(len(old)) {
		in.set(a.DataID(), old, slices.Clone(old[:length]))
		in.c.Tree.edit(a.ID, func(a *Attr) { a.Inline = length > 0 })
	}
}

// BeginMove freezes a file's inline data, if it has any. A move that has begun keeps its identity, unless that is failed. A new
// identity is a cluster time that is at least after.
func (in Inline) BeginMove(id Inode, failed, after uint64) (Attr, error) {
	if a, _ := in.c.file(id, 0); a.Inline && a.Shared {
		_ = in.c.Shares().Unshare(id, 0, 0, 0) // it has just been found
	}
	a, err := in.c.file(id, 0)
	if err == nil && a.Inline && (a.Moving == 0 || a.Moving == failed) {
		a.Moving = max(in.c.next(a.Edits), after)
		a.Edits = a.Moving
		in.c.Tree.edit(id, func(stored *Attr) { *stored = a })
	}
	return a, err
}

// FinishMove drops a file's inline data, if move is still the one in progress.
func (in Inline) FinishMove(id Inode, move uint64) {
	t := in.c.Tree
	if a, err := t.file(id); err == nil && a.Moving == move && move != 0 {
		in.drop(a.DataID())
		t.edit(id, func(a *Attr) { a.Inline, a.Moving, a.Edits = false, 0, in.c.next(a.Edits) })
	}
}

// drop deletes a file's inline data.
func (in Inline) drop(id Inode) { in.set(id, in.Read(id), nil) }

// set replaces a file's inline data, and keeps next. Either may be empty.
func (in Inline) set(id Inode, old, next []byte) {
	t := in.c.Tree
	t.totals.InlineBytes += int64(len(next) - len(old))
	switch k := key(inlineTable, id); {
	case len(next) == 0:
		t.store.Delete(k)
	case len(old) == 0:
		t.store.Insert(k, next)
	default:
		t.store.Set(k, next)
	}
}
