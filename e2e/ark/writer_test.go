package ark

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"

	"gopherwood/ark"
)

// writer changes the names of one directory.
type writer struct {
	*load
	ctx  context.Context
	c    *ark.Client
	dir  *dir
	rand *rand.Rand
	buf  []byte // for data: a client needs them only while it is asked
}

func (w *writer) step() {
	n := w.dir.names[w.rand.IntN(len(w.dir.names))]
	if n.isUnsure() {
		return
	}
	f, size, chance := n.now(), draw(w.rand, pieceBytes), w.rand.IntN(100)
	if w.dir == w.dirs[0] && !w.light { // only one: who has a little to write shall wait for servers, not behind others' data
		size = w.rand.Int64N(maxFile)
	}
	fixed := f != nil && !f.isUnsure() && f.patches() < maxPatches
	switch {
	case fixed && (chance < 50 || !w.space.room(size, w.now())):
		w.rewrite(n, f)
	case f != nil && chance < 57:
		w.rename(n, w.dir.names[w.rand.IntN(len(w.dir.names))])
	case f != nil && chance < 65 || !w.space.room(size, w.now()):
		w.remove(n)
	case chance < 90:
		w.replace(n, size)
	default:
		w.pieces(n, size)
	}
}

// data makes those of a new write.
func (w *writer) data(n int, off int64) (version uint64, p []byte) {
	version, p = w.version.Add(1), w.buf[:n]
	fill(p, w.seed, version, off)
	return version, p
}

// becomes has a name changed by do. What it led to before takes no space after a while.
func (w *writer) becomes(n *name, f *file, what string, bytes int64, do func() error) bool {
	old := n.now()
	done := n.becomes(f, w.now())
	_, to, err := w.timed(writes, what+" "+n.path, bytes, do)
	if err != nil {
		n.giveUp()
		return false
	}
	done(to)
	if old != nil {
		w.space.give(old.size(), to)
	}
	return true
}

// replace writes a whole file, in place of what has its name.
func (w *writer) replace(n *name, size int64) {
	version, p := w.data(int(size), 0)
	w.space.take(size)
	what, do := "WriteFile", func() error { return w.c.WriteFile(w.ctx, n.path, p) }
	if w.rand.IntN(3) == 0 {
		what, do = "Put", func() error {
			got, err := w.c.Put(w.ctx, n.path, bytes.NewReader(p))
			if err == nil && got != size {
				err = fmt.Errorf("%d bytes were put", got)
			}
			return err
		}
	}
	w.becomes(n, wholeFile(version, len(p)), what, size, do)
}

func (w *writer) remove(n *name) {
	if n.now() != nil {
		w.becomes(n, nil, "Remove", 0, func() error { return w.c.Remove(w.ctx, n.path) })
	}
}

func (w *writer) rename(from, to *name) {
	if from == to || to.isUnsure() {
		return
	}
	f := from.now()
	left := from.becomes(nil, w.now())
	if w.becomes(to, f, "Rename "+from.path+" to", 0, func() error { return w.c.Rename(w.ctx, from.path, to.path) }) {
		left(w.now())
	} else {
		from.giveUp()
	}
}

// edit opens a file that is there.
func (w *writer) edit(n *name, f *file) *editor {
	var o *ark.File
	if _, _, err := w.timed(writes, "Edit "+n.path, 0, func() (err error) { o, err = w.c.Edit(w.ctx, n.path); return err }); err != nil {
		n.giveUp()
		return nil
	}
	w.dir.open.Store(n)
	return &editor{writer: w, f: f, o: o, end: f.size()}
}

// rewrite changes parts of a file, and sometimes makes it longer.
func (w *writer) rewrite(n *name, f *file) {
	e := w.edit(n, f)
	if e == nil {
		return
	}
	for range 1 + w.rand.IntN(maxBatch) {
		if w.rand.IntN(4) == 0 {
			e.batch()
		} else {
			e.writeAt(draw(w.rand, pieceBytes), e.place())
		}
	}
	e.close()
}

// pieces writes a file bit by bit. It has its name from the beginning.
func (w *writer) pieces(n *name, size int64) {
	f := newFile()
	var o *ark.File
	if !w.becomes(n, f, "Create", 0, func() (err error) { o, err = w.c.Create(w.ctx, n.path, 0o644); return err }) {
		return
	}
	w.space.take(size)
	e := &editor{writer: w, f: f, o: o, streams: true}
	for e.at < size && !f.isUnsure() {
		e.write(min(size-e.at, 1+draw(w.rand, size/2+1)))
		switch w.rand.IntN(8) {
		case 0:
			e.sync("Sync", o.Sync)
		case 1:
			e.writeAt(draw(w.rand, pieceBytes), e.place())
		case 2:
			e.back()
		}
	}
	e.close()
}

// change writes a small file, and then to the same place of it, again and again.
func (w *writer) change() {
	n := w.dir.names[0]
	if n.isUnsure() {
		w.stop.Store(true)
		return
	}
	w.replace(n, smallFile)
	if e := w.edit(n, n.now()); e != nil {
		for i := 0; i < maxPatches && !w.stop.Load(); i++ {
			e.writeAt(smallFile, 0)
		}
		e.close()
	}
}

// editor is a file that is open for writing.
type editor struct {
	*writer
	f       *file
	o       *ark.File
	at, end int64          // of Write, and of all
	gather  []func(moment) // of what was given to Write, and not synced yet
	streams bool           // it uses Write, so the lengths after its calls of WriteAt may be reported before a sync
}

// place is where the next WriteAt begins: now and then behind the end.
func (e *editor) place() int64 {
	if e.rand.IntN(10) == 0 {
		return min(e.end+draw(e.rand, chunkBytes), maxFile-pieceBytes)
	}
	return min(e.rand.Int64N(e.end+1), maxFile-pieceBytes)
}

// acked notes what came of a write.
func (e *editor) acked(done []func(moment), at moment, err error) {
	if err != nil {
		e.f.giveUp()
		return
	}
	for _, d := range done {
		d(at)
	}
}

func (e *editor) writeAt(size, off int64) {
	version, p := e.data(int(size), off)
	done := e.f.writes(version, off, len(p), e.now())
	if e.streams {
		e.f.grows(e.end, e.now())
		for at := off; at < off+size; {
			at = min(off+size, (at/chunkBytes+1)*chunkBytes)
			e.f.grows(at, e.now())
		}
	}
	_, to, err := e.timed(writes, "WriteAt "+e.o.Name(), size, func() error {
		n, err := e.o.WriteAt(p, off)
		if err == nil && n != len(p) {
			err = io.ErrShortWrite
		}
		return err
	})
	e.acked([]func(moment){done}, to, err)
	e.reach(off, size)
}

func (e *editor) reach(off, size int64) {
	if size > 0 && off+size > e.end {
		e.space.take(off + size - e.end)
		e.end = off + size
	}
}

// batch writes several ranges at a time, one after the other in the file.
func (e *editor) batch() {
	var ranges []ark.Range
	var done []func(moment)
	all, off, used := int64(0), e.place(), 0
	began := e.now()
	for range 2 + e.rand.IntN(maxBatch) {
		n := int(draw(e.rand, pieceBytes/8))
		version, p := e.version.Add(1), e.buf[used:used+n]
		fill(p, e.seed, version, off)
		ranges, done = append(ranges, ark.Range{Offset: off, Data: p}), append(done, e.f.writes(version, off, n, began))
		used, all = used+n, all+int64(n)
		e.reach(off, int64(n))
		off += int64(n) + draw(e.rand, pieceBytes/8)
		if off > maxFile-pieceBytes {
			break
		}
	}
	_, to, err := e.measured(writes, call{what: "WriteRanges " + e.o.Name(), bytes: all, parts: len(ranges)}, func(*call) error { return e.o.WriteRanges(e.ctx, ranges) })
	e.acked(done, to, err)
}

// write goes on where the last one ended. The data are on the disks after the next sync.
func (e *editor) write(size int64) {
	version, p := e.data(int(size), e.at)
	e.gather = append(e.gather, e.f.writes(version, e.at, len(p), e.now()))
	what, do := "Write ", func() error { _, err := e.o.Write(p); return err }
	if e.rand.IntN(3) == 0 {
		what, do = "ReadFrom ", func() error { _, err := e.o.ReadFrom(bytes.NewReader(p)); return err }
	}
	if _, _, err := e.timed(writes, what+e.o.Name(), size, do); err != nil {
		e.f.giveUp()
	}
	e.at += size
	e.end = max(e.end, e.at)
}

// back has the next write begin where something has been written.
func (e *editor) back() {
	at := e.at - draw(e.rand, min(e.at, pieceBytes))
	if _, err := e.o.Seek(at, io.SeekStart); err != nil {
		e.fault(fmt.Sprintf("Seek %s to %d: %v", e.o.Name(), at, err))
	}
	e.at = at
}

func (e *editor) sync(what string, do func() error) {
	done := append(e.gather, e.f.grows(e.end, e.now()))
	e.gather = nil
	_, to, err := e.timed(writes, what+" "+e.o.Name(), 0, do)
	e.acked(done, to, err)
}

func (e *editor) close() { e.sync("Close", e.o.Close) }
