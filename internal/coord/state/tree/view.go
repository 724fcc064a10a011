package tree

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"io"
	"slices"
)

// View is the tree at one moment. The writer takes it, changes the tree, and closes it; meanwhile one goroutine may call WriteTo.
// The tree then copies a page on the first write to it, and keeps the memory of nodes that the View shows.
type View struct {
	tree  *Tree
	epoch uint64
	state Tree // has only what a snapshot needs, and shares the pages and blobs of tree
}

// View takes a View. It costs one pointer for every 64 nodes. Only the writer may call it, between two Applies.
func (t *Tree) View() *View {
	v := &View{tree: t, epoch: t.cow.epoch}
	s := &v.state
	s.zxid, s.sum, s.replaced, s.level, s.clock, s.standby = t.zxid, t.sum, t.replaced, t.level, t.clock, t.standby
	s.nodes, s.sessions.arena, s.reap.arena = t.nodes.freeze(), t.sessions.freeze(), t.reap.freeze()
	s.blobs.chunks, s.acls.lists = slices.Clone(t.blobs.chunks), slices.Clone(t.acls.lists)
	for _, g := range t.gathering {
		s.gathering = append(s.gathering, new(*g))
	}
	if t.staged != nil {
		s.staged = new(*t.staged)
	}
	if t.follows != nil {
		f := *t.follows
		f.asks, f.proposed, f.promised = slices.Clone(f.asks), slices.Clone(f.proposed), slices.Clone(f.promised)
		s.follows = &f
	}
	t.cow.shared = t.cow.epoch
	t.cow.epoch++
	t.views = append(t.views, v)
	return v
}

// Close ends the View; WriteTo must have returned. Only the writer may call it. A second Close does nothing.
func (v *View) Close() {
	t := v.tree
	if t == nil {
		return
	}
	i := slices.Index(t.views, v)
	if i < 0 {
		return // the tree was restored since
	}
	t.views = slices.Delete(t.views, i, i+1)
	t.cow.shared = 0
	for _, o := range t.views {
		t.cow.shared = max(t.cow.shared, o.epoch)
	}
	t.reclaim = append(t.reclaim, t.kept...)
	t.kept = nil
	*v = View{}
}

// Unstage takes out of the View what is under way, and the level, for a snapshot that is to be restored elsewhere. The writer may go on meanwhile.
func (v *View) Unstage() {
	s := &v.state
	s.staged, s.gathering, s.level, s.follows, s.standby, s.sum.foreign = nil, nil, 0, nil, nil, 0
}

// Digest is the tree's digest at that moment.
func (v *View) Digest() uint64 { return v.state.Digest() }

// Zxid is the last zxid of the View.
func (v *View) Zxid() int64 { return v.state.zxid }

// shows says whether record id has its blob at p in the View.
func (v *View) shows(id uint32, p place) bool {
	return id < v.state.nodes.next && v.state.nodes.at(id).blob() == p
}

// drain gives back some of the blobs that closed Views have shown.
func (t *Tree) drain() {
	for n := min(len(t.reclaim), maxReclaim); n > 0; n-- {
		last := len(t.reclaim) - 1
		k := t.reclaim[last]
		t.reclaim = t.reclaim[:last]
		t.blobs.retired -= t.blobs.cost(k.place)
		t.releaseBlob(k.id, k.place)
	}
	if len(t.reclaim) == 0 {
		t.reclaim = nil
	}
}

// WriteTo writes the View in the format of docs/format/tree-snapshot.md, in pieces of 64 KiB. The same history gives the same
// bytes on every server. It may run on any one goroutine while the writer goes on.
func (v *View) WriteTo(w io.Writer) (int64, error) {
	t, c := &v.state, counter{w: w}
	e := encoder{w: bufio.NewWriterSize(&c, 64<<10), t: t, acls: make([]uint32, len(t.acls.lists))}
	sessions := t.sessions.sorted()
	e.header(len(sessions))
	for _, s := range sessions {
		e.session(s)
	}
	for id := uint32(root); id != 0; id = t.after(id, root) {
		e.node(t.nodes.at(id))
	}
	e.put(t.Digest(), []byte(snapshotEnd))
	err := e.w.Flush()
	return c.n, err
}

// counter counts what it passes on.
type counter struct {
	w io.Writer
	n int64
}

func (c *counter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.n += int64(n)
	return n, err
}

// encoder writes a snapshot. Errors of w stick in it.
type encoder struct {
	w       *bufio.Writer
	t       *Tree
	b       []byte
	acls    []uint32 // number in the stream of each list, by id; 0: not written yet
	numbers uint32   // lists written
}

// put writes values as they are: numbers, booleans and bytes.
func (e *encoder) put(values ...any) {
	for _, v := range values {
		_ = binary.Write(e.w, binary.LittleEndian, v) // the error sticks
	}
}

// sized writes the length of b, and b.
func (e *encoder) sized(b []byte) { e.put(uint32(len(b)), b) }

func (e *encoder) header(sessions int) {
	t, version := e.t, uint32(snapshotVersion)
	switch {
	case t.keepsForeign():
		version = snapshotFollow
	case t.level != 0:
		version = snapshotLevel
	case t.replaced != 0 || t.staged != nil:
		version = snapshotStaged
	}
	e.put([]byte(snapshotMagic), version, t.zxid, uint64(sessions), uint64(t.sum.count))
	if version >= snapshotStaged {
		s := cmp.Or(t.staged, &staged{})
		e.put(t.replaced, s.id, s.timeMs, s.size)
		for _, chunk := range s.chunks {
			e.w.Write(chunk)
		}
	}
	if version >= snapshotLevel {
		e.pieces()
	}
	if version >= snapshotFollow {
		e.foreign(t.follows, t.standby)
	}
}

// pieces writes what only a snapshot of version 3 has.
func (e *encoder) pieces() {
	e.put(uint32(e.t.level), uint32(len(e.t.gathering)))
	for _, g := range e.t.gathering {
		e.put(g.origin, g.session, g.timeMs, uint32(g.size), uint32(len(g.data)), g.local, g.data)
	}
	if !lacksClock(e.t.level) {
		e.put(e.t.clock.latestMs, e.t.clock.steppedMs)
	}
}

// sorted returns the sessions in the order of their ids: their places depend on restarts.
func (st *sessionTable) sorted() (all []*session) {
	for slot := uint32(1); slot < st.next; slot++ {
		if s := st.at(slot); s.id != 0 {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b *session) int { return cmp.Compare(a.id, b.id) })
	return all
}

func (e *encoder) session(s *session) {
	b := binary.LittleEndian.AppendUint64(e.b[:0], uint64(s.id))
	b = binary.LittleEndian.AppendUint64(b, s.owner)
	b = binary.LittleEndian.AppendUint32(b, uint32(s.timeoutMs))
	e.b = append(b, s.passwd[:]...)
	e.w.Write(e.b)
}

func (e *encoder) node(r *record) {
	b := e.b[:0]
	flags := uint16(r.kind())
	put := func(flag uint16, present bool, v uint64) {
		if present {
			flags |= flag
			b = binary.LittleEndian.AppendUint64(b, v)
		}
	}
	put32 := func(flag uint16, v uint32) {
		if v != 0 {
			flags |= flag
			b = binary.LittleEndian.AppendUint32(b, v)
		}
	}
	b = append(b, 0, 0)
	b = binary.LittleEndian.AppendUint16(b, r.nameLen)
	b = binary.LittleEndian.AppendUint32(b, uint32(r.dataLen))
	b = binary.LittleEndian.AppendUint64(b, uint64(r.czxid))
	b = binary.LittleEndian.AppendUint64(b, uint64(r.ctime))
	put(hasMzxid, r.mzxid != r.czxid, uint64(r.mzxid))
	put(hasMtime, r.mtime != r.ctime, uint64(r.mtime))
	put(hasPzxid, r.pzxid != r.czxid, uint64(r.pzxid))
	if k := r.kind(); k == ephemeral || k == ttl {
		b = binary.LittleEndian.AppendUint64(b, uint64(e.t.ownerValue(r)))
	}
	put32(hasVersion, uint32(r.version))
	put32(hasCversion, uint32(r.cversion))
	put32(hasAversion, uint32(r.aversion))
	put32(hasChildren, uint32(r.numChildren()))
	if r.acl != openID {
		flags |= hasACL
		b = e.acl(b, r.acl)
	}
	binary.LittleEndian.PutUint16(b, flags)
	e.b = b
	e.w.Write(b)
	e.w.Write(e.t.blobs.at(r.blob(), r.blobLen()))
}

// acl writes the number of a list, and the list itself at its first use: numbers follow from the nodes, ids do not.
func (e *encoder) acl(b []byte, id uint32) []byte {
	if no := e.acls[id]; no != 0 {
		return binary.LittleEndian.AppendUint32(b, no)
	}
	e.numbers++
	e.acls[id] = e.numbers
	list := e.t.acls.at(id).list
	b = binary.LittleEndian.AppendUint32(b, e.numbers)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(list)))
	for i := range list {
		b = binary.LittleEndian.AppendUint32(b, uint32(list[i].Perms))
		b = binary.LittleEndian.AppendUint32(b, uint32(len(list[i].ID.Scheme)))
		b = append(b, list[i].ID.Scheme...)
		b = binary.LittleEndian.AppendUint32(b, uint32(len(list[i].ID.ID)))
		b = append(b, list[i].ID.ID...)
	}
	return b
}
