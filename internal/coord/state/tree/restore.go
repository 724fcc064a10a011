package tree

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
)

// The frame of a snapshot, and the flags of its nodes (docs/format/tree-snapshot.md).
const (
	snapshotMagic   = "gwtree\r\n"
	snapshotEnd     = "gwtreend"
	snapshotVersion = 1
	snapshotStaged  = 2 // with what stage.go keeps
	snapshotLevel   = 3 // with the level and what piece.go keeps
	snapshotFollow  = 4 // with what follow.go and standby.go keep

	kindMask    = 7
	hasMzxid    = 1 << 3
	hasMtime    = 1 << 4
	hasPzxid    = 1 << 5
	hasVersion  = 1 << 6
	hasCversion = 1 << 7
	hasAversion = 1 << 8
	hasChildren = 1 << 9
	hasACL      = 1 << 10
	knownFlags  = 1<<11 - 1
)

// IsSnapshot says whether what comes from r begins as a snapshot of a tree does.
func IsSnapshot(r *bufio.Reader) bool {
	b, err := r.Peek(len(snapshotMagic))
	return err == nil && string(b) == snapshotMagic
}

// CorruptError is a snapshot stream that cannot be one. The tree is as new after it.
type CorruptError struct {
	Offset int64 // bytes read before what is wrong
	Reason string
}

// Error is the place and the reason.
func (e *CorruptError) Error() string {
	return fmt.Sprintf("tree: corrupt snapshot at byte %d: %s", e.Offset, e.Reason)
}

// Restore replaces the tree by the snapshot in r, which it reads to its end. The old state is given up first, so that the two
// are never in memory together; after an error, a *CorruptError or what r said, the tree is as new. Nobody may read
// meanwhile. Views taken before stay good. r may be a Prefaulter.
func (t *Tree) Restore(r io.Reader) error { return t.restore(&loader{in: input{r: r}}) }

func (t *Tree) restore(d *loader) error {
	t.clear()
	d.t, d.in.buf = t, make([]byte, 0, inputSize)
	d.prefaulter, _ = d.in.r.(Prefaulter)
	if err := d.load(); err != nil {
		t.reset()
		return err
	}
	t.acls.loaded = t.LastZxid() > 0
	return nil
}

// loader builds a tree from a stream.
type loader struct {
	t     *Tree
	in    input
	nodes uint64 // still to come
	acls  []uint32
	path  []byte  // of the node just read
	stack []level // nodes whose children are being read
	large []byte  // scratch for a blob that is not in the buffer at once

	entries   indexBuilder
	unordered []uint32 // nodes whose children are not in the order that page.go needs, as after an import

	prefaulter Prefaulter // nil: none
	blobBytes  int64      // of the tree at the last step of prefault.go

	anyDigest bool // for tests
}

// level is a node with children to come.
type level struct {
	id, last uint32  // the node, its child read last
	link     *uint32 // where the next child is entered. No View shares the records, so they stay in place
	czxid    int64   // of the last child
	left     uint32  // children to come
	pathLen  int     // of its path in loader.path; 0 of the root

	unordered bool // it is in loader.unordered
}

func (d *loader) load() error {
	sessions, err := d.header()
	if err != nil {
		return err
	}
	for ; sessions > 0; sessions-- {
		if err := d.session(); err != nil {
			return err
		}
	}
	if err := d.node(nil); err != nil {
		return err
	}
	for len(d.stack) > 0 {
		top := &d.stack[len(d.stack)-1]
		if top.left == 0 {
			d.stack = d.stack[:len(d.stack)-1]
			continue
		}
		top.left--
		if err := d.node(top); err != nil {
			return err
		}
	}
	if d.nodes != 0 {
		return d.in.corrupt("%d nodes missing", d.nodes)
	}
	if id := d.entries.build(&d.t.index, d.isTwin); id != 0 {
		return d.in.corrupt("duplicate node %q", d.t.appendPath(nil, id))
	}
	for _, id := range d.unordered {
		orderSiblings(&d.t.nodes, id)
	}
	d.t.findQuotas()
	return d.trailer()
}

func (d *loader) header() (sessions uint64, err error) {
	b := d.in.field(8 + 4 + 8 + 8 + 8)
	if string(b[:8]) != snapshotMagic {
		return 0, d.in.corrupt("not a tree snapshot")
	}
	version := binary.LittleEndian.Uint32(b[8:])
	if version < snapshotVersion || version > snapshotFollow {
		return 0, d.in.corrupt("format version %d, this version supports %d to %d", version, snapshotVersion, snapshotFollow)
	}
	d.t.zxid = int64(binary.LittleEndian.Uint64(b[12:]))
	sessions = binary.LittleEndian.Uint64(b[20:])
	d.nodes = binary.LittleEndian.Uint64(b[28:])
	if d.t.zxid < 0 || sessions > MaxSessions || d.nodes == 0 || d.nodes > math.MaxInt32 {
		return 0, d.in.corrupt("counts out of range")
	}
	d.entries = newIndexBuilder(d.nodes - 1)
	if version >= snapshotStaged {
		err = d.staged(version)
	}
	if version >= snapshotLevel && err == nil {
		err = d.pieces()
	}
	if version >= snapshotFollow && err == nil {
		err = d.foreign()
	}
	return sessions, err
}

// pieces reads what a snapshot has from version 3 on.
func (d *loader) pieces() error {
	level, n := d.in.uint32(), d.in.uint32()
	switch {
	case d.in.err != nil:
		return d.in.err
	case level > MaxLevel:
		return fmt.Errorf("tree: a snapshot of level %d, this version supports %d: %w", level, MaxLevel, ErrTooNew)
	case level == 0 || n > maxServers:
		return d.in.corrupt("level %d with pieces of %d writes", level, n)
	}
	d.t.level = int(level)
	for last := uint64(0); n > 0; n-- {
		g, err := d.gathering()
		if err != nil {
			return err
		}
		if i := len(d.t.gathering); i > 0 && serverOf(g.origin) <= last {
			return d.in.corrupt("pieces of server %d after those of %d", serverOf(g.origin), last)
		}
		last = serverOf(g.origin)
		d.t.gathering = append(d.t.gathering, g)
	}
	if !lacksClock(int(level)) {
		d.t.clock = clock{latestMs: d.in.int64(), steppedMs: d.in.int64()}
	}
	return d.in.err
}

// gathering reads a write of which some pieces have come.
func (d *loader) gathering() (*gathering, error) {
	origin, session, timeMs := d.in.uint64(), d.in.int64(), d.in.int64()
	size, have, local := d.in.uint32(), d.in.uint32(), d.in.byte()
	if size > MaxPiecesBytes || have == 0 || have >= size || local > 1 {
		return nil, d.in.corrupt("%d of %d bytes of a write", have, size)
	}
	g := newGathering(origin, session, int(size))
	g.timeMs, g.local = timeMs, local == 1
	for left := int(have); left > 0 && d.in.err == nil; left -= inputSize {
		g.add(d.in.field(min(left, inputSize)))
	}
	return g, d.in.err
}

// staged reads what a snapshot has from version 2 on.
func (d *loader) staged(version uint32) error {
	replaced := d.in.int64()
	s, size := newStaged(d.in.uint64(), d.in.int64()), d.in.int64()
	if replaced < 0 || replaced > d.t.zxid || size < 0 || size > MaxStagedBytes || s.id == 0 && (s.timeMs != 0 || size != 0) || s.id == 0 && replaced == 0 && version == snapshotStaged {
		return d.in.corrupt("an invalid staged snapshot of %d bytes, or an invalid restore at zxid 0x%x", size, replaced)
	}
	for s.size < size && d.in.err == nil {
		s.add(bytes.Clone(d.in.field(int(min(size-s.size, inputSize)))))
	}
	if s.id != 0 {
		d.t.staged = s
	}
	d.t.replaced = replaced
	return d.in.err
}

func (d *loader) session() error {
	b := d.in.field(8 + 8 + 4 + 16)
	s := session{
		id:        int64(binary.LittleEndian.Uint64(b)),
		owner:     binary.LittleEndian.Uint64(b[8:]),
		timeoutMs: int32(binary.LittleEndian.Uint32(b[16:])),
	}
	copy(s.passwd[:], b[20:])
	if s.id == 0 || d.t.sessions.byID[s.id] != 0 {
		return d.in.corrupt("session 0x%x is zero or duplicated", s.id)
	}
	d.t.addSession(s)
	return nil
}

func (d *loader) trailer() error {
	b := d.in.field(8 + len(snapshotEnd))
	if string(b[8:]) != snapshotEnd {
		return d.in.corrupt("no end mark")
	}
	if want, got := binary.LittleEndian.Uint64(b), d.t.Digest(); want != got && !d.anyDigest {
		return d.in.corrupt("digest 0x%x, the nodes give 0x%x", want, got)
	}
	if _, err := d.in.next(1); err == nil {
		return d.in.corrupt("trailing bytes")
	} else if c := (*CorruptError)(nil); !errors.As(err, &c) {
		return err
	}
	return nil
}
