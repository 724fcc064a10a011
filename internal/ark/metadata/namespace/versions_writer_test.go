package namespace

import "slices"

// The sessions of a versionRun.
const (
	copySession Session = iota + 1
	readSession
	firstWriteSession
)

// versionWriter is an open file. Like a client, it learns only when it opens the file that this is shared.
type versionWriter struct {
	session Session
	file    Inode
	shared  bool
	temp    Inode  // has a copy of the chunks; 0: there is none
	edits   uint64 // of the file when that copy was made
}

func (v *versionRun) open() {
	file := v.descend().ID
	if w := anyOf(v.r, v.writers); w != nil && v.oneIn(4) {
		file = w.file
	}
	if len(v.writers) >= 3 {
		return
	}
	s := firstWriteSession + Session(v.now)
	if a, err := PinsOf(v.tree).Open(s, file); v.did(err, "open", file) {
		v.writers = append(v.writers, &versionWriter{session: s, file: file, shared: a.Shared})
	}
}

func (v *versionRun) close() {
	w := anyOf(v.r, v.writers)
	if w == nil {
		return
	}
	v.writers = slices.DeleteFunc(v.writers, func(o *versionWriter) bool { return o == w })
	c := v.contents()
	if v.oneIn(8) {
		c.AbandonAll(w.session, 2)
	}
	c.CloseSession(w.session, 2)
	a := stat(v.T, v.tree, w.file)
	v.must(c.RecoverLength(a.ID, a.Truncations, a.Recover, nil), "close", a.ID)
}

func (v *versionRun) pin() {
	if v.oneIn(2) {
		PinsOf(v.tree).CloseSession(readSession, 2)
	} else {
		PinsOf(v.tree).Pin(readSession, v.descend().ID)
	}
}

// unshare takes one step towards data of the file's own, and reports whether it has them.
func (v *versionRun) unshare(w *versionWriter) bool {
	if !w.shared {
		return true
	}
	unshare := func() error { return v.contents().Shares().Unshare(w.file, w.session, w.temp, w.edits) }
	v.must(v.retryIfBusy(unshare), "unshare", w.file, w.temp)
	if w.temp != 0 {
		v.must(v.tree.Close(w.session, w.temp), "close a copy of chunks", w.temp)
	}
	a := stat(v.T, v.tree, w.file)
	w.shared, w.temp, w.edits = a.Shared, 0, a.Edits
	if w.shared {
		w.temp = id(v.tree.CreateTemp(v.now, w.session, Attr{Layout: a.Layout}))
		v.chunks[w.temp] = v.chunks[a.DataID()]
	}
	return !w.shared
}

// retryIfBusy repeats a change once readers have had time to learn that the file is shared.
func (v *versionRun) retryIfBusy(change func() error) error {
	if err := change(); err != Busy {
		return err
	}
	v.now += 2 * UnsharedMs
	return change()
}

// withLength cuts data, or pads them with zeros.
func withLength(data string, length int64) string {
	padded := make([]byte, length)
	copy(padded, data)
	return string(padded)
}

func withBytesAt(data, part string, at int64) string {
	changed := []byte(withLength(data, max(int64(len(data)), at+int64(len(part)))))
	copy(changed[at:], part)
	return string(changed)
}

func (v *versionRun) write() {
	w := anyOf(v.r, v.writers)
	if w == nil || !v.unshare(w) {
		return
	}
	c, a, part, at := v.contents(), stat(v.T, v.tree, w.file), v.anyName()+v.anyName(), v.r.Int64N(10)
	written := []Range{{Start: at, End: at + 2}}
	v.want[a.ID] = withBytesAt(v.want[a.ID], part, at)
	if a.MayWriteInline() && !v.oneIn(3) {
		v.must(c.Inline().Write(w.session, a.ID, a.Truncations, written, []byte(part)), "write inline", a.ID)
		return
	}
	if a.Inline {
		moving, err := c.Inline().BeginMove(a.ID, 0, 0)
		v.must(err, "move", a.ID)
		v.chunks[a.DataID()] = string(c.Inline().Read(a.DataID()))
		c.Inline().FinishMove(a.ID, moving.Moving)
	}
	v.chunks[a.DataID()] = withBytesAt(v.chunks[a.DataID()], part, at)
	v.must(c.Report(a.ID, a.Truncations, at+2, written), "write", a.ID)
}

func (v *versionRun) truncate() {
	w, length := anyOf(v.r, v.writers), max(0, v.r.Int64N(16)-4)
	if w == nil {
		return
	}
	err := v.retryIfBusy(func() error { return v.contents().Truncate(w.file, length, 0, 1) })
	if err == StillShared && w.shared {
		v.unshare(w)
		return
	}
	v.must(err, "truncate", w.file, length)
	v.want[w.file] = withLength(v.want[w.file], length)
	if a := stat(v.T, v.tree, w.file); a.TrimTo != 0 {
		v.chunks[a.DataID()] = withLength(v.chunks[a.DataID()], length)
		v.must(v.contents().FinishTruncate(a.ID, a.Truncations), "trim", a.ID)
	}
}
