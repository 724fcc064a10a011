package arkfs

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"gopherwood/internal/ark/metadata/namespace"
)

// fileEdit is one change in place.
type fileEdit struct {
	flag     int    // with which the file is opened
	off      int    // of a write, or the length after a truncation
	data     []byte // nil: it is a truncation
	uncached bool   // it bypasses the cache of the mount
}

func (v *versioner) anyEdit() fileEdit {
	e := fileEdit{flag: os.O_WRONLY, off: v.anyLength(), uncached: v.OneIn(4)}
	switch v.Rand.IntN(6) {
	case 0:
		e.off = 0
	case 1:
	case 2:
		e.flag |= os.O_APPEND
		fallthrough
	default:
		e.data = v.fill(1 + v.anyLength()/2)
	}
	return e
}

// String is for the trace.
func (e fileEdit) String() string {
	return fmt.Sprintf("%d bytes at %d, flags %#x, uncached %v", len(e.data), e.off, e.flag, e.uncached)
}

func (e fileEdit) open(p *peer, name string) (handle, error) {
	if !e.uncached {
		return p.openCached(name, e.flag)
	}
	f, err := p.OpenFile(p.ctx, name, e.flag, 0)
	return directFile{f}, err
}

// finish makes the change, and closes the file.
func (e fileEdit) finish(f handle) (err error) {
	switch {
	case e.data == nil:
		err = f.Truncate(int64(e.off))
	case e.flag&os.O_APPEND != 0:
		_, err = f.Write(e.data)
	default:
		_, err = f.WriteAt(e.data, int64(e.off))
	}
	return errors.Join(err, f.Close())
}

// applied returns the contents of a file after the change.
func (e fileEdit) applied(data []byte) []byte {
	switch {
	case e.data == nil:
		return resized(data, e.off)
	case e.flag&os.O_APPEND != 0:
		return overwritten(data, e.data, len(data))
	}
	return overwritten(data, e.data, e.off)
}

func (v *versioner) beginEdit(p *peer, name string, e fileEdit) handle {
	f, err := e.open(p, name)
	v.did(err, "%s opens %s for %v", p.name, name, e)
	return f
}

func (v *versioner) finishEdit(f handle, name string, e fileEdit) {
	v.did(e.finish(f), "edit %s: %v", name, e)
	v.tree[name].data = e.applied(v.tree[name].data)
	v.noteContents()
}

func (v *versioner) edit() {
	name, e := v.anyFile(), v.anyEdit()
	if v.stat(name).Shared {
		v.CountSilently("client: first write")
	}
	v.finishEdit(v.beginEdit(v.anyPeer(), name, e), name, e)
	v.verifyFile(name)
}

// editTogether opens a file on both mounts. They change it in turn, or at once if the order makes no difference.
func (v *versioner) editTogether() {
	name, edits := v.anyFile(), []fileEdit{v.anyEdit(), v.anyEdit()}
	var files []handle
	for i, e := range edits {
		files = append(files, v.beginEdit(v.peers[i], name, e))
	}
	old := v.tree[name].data
	want := edits[1].applied(edits[0].applied(old))
	appends := (edits[0].flag|edits[1].flag)&os.O_APPEND != 0
	if !appends && sameBytes(edits[0].applied(edits[1].applied(old)), want) == nil {
		v.CountSilently("client: concurrent edits")
		v.each(len(edits), func(s *scene, i int) { s.did(edits[i].finish(files[i]), "edit %s: %v", name, edits[i]) })
		v.tree[name].data = want
	} else {
		v.finishEdit(files[0], name, edits[0])
		v.finishEdit(files[1], name, edits[1])
	}
	v.verifyFile(name)
}

// snapshotOpenFile changes a file that was opened before a snapshot was made, and perhaps before others were deleted.
func (v *versioner) snapshotOpenFile() {
	name, e := v.anyFile(), v.anyEdit()
	f := v.beginEdit(v.anyPeer(), name, e)
	if v.OneIn(3) {
		v.deleteSnapshot()
		v.awaitCollector()
	} else if a := v.stat(name); a.Inline || a.Length == 0 || a.Shared && v.inSnapshot(a.Content) {
		v.CountSilently("check: snapshot of an open file")
		v.snapshotOf(topOf(name))
	}
	v.finishEdit(f, name, e)
	v.verifyFile(name)
}

// inSnapshot reports whether a snapshot has these data, so that they stay shared.
func (v *versioner) inSnapshot(data namespace.Inode) bool {
	files := v.tree.paths(func(n *versionNode) bool { return n.readOnly && n.kind == 0 })
	return slices.ContainsFunc(files, func(name string) bool { return v.stat(name).Content == data })
}
