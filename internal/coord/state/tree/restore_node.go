package tree

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"

	"gopherwood/zk"
)

// node reads one node, a child of parent, or the root.
func (d *loader) node(parent *level) error {
	if d.nodes == 0 {
		return d.in.corrupt("more nodes than announced")
	}
	if d.isStep() {
		d.allocateAhead()
	}
	d.nodes--
	t := d.t
	id := t.nodes.grow()
	r := t.nodes.edit(id)
	value, err := d.record(r)
	if err != nil {
		return err
	}
	name, data, err := d.blob(r)
	if err != nil {
		return err
	}
	if parent == nil {
		if len(name) != 0 || r.kind() != persistent {
			return d.in.corrupt("the first node is not the root")
		}
		d.path = append(d.path, '/')
	} else if err = d.enter(parent, id, r, name); err != nil {
		return err
	}
	if len(name)+len(data) > maxSlotted {
		t.putBlob(r, alias(name), data) // large: name and data are a copy
	}
	if r.kind() != persistent {
		if err := d.register(id, value); err != nil {
			return err
		}
	}
	if r.cversion != 0 {
		t.counters.raise(id, r.cversion)
	}
	sum := pathDigest(alias(d.path))
	t.sum.digest += bodyDigest(sum, r, value, data) + tailDigest(sum, r) + t.nodeGuard(sum, r)
	t.sum.count++
	t.sum.size += int64(len(d.path) + len(data))
	if n := r.numChildren(); n > 0 {
		l := level{id: id, link: &r.child, czxid: math.MaxInt64, left: uint32(n), pathLen: len(d.path)}
		if parent == nil {
			l.pathLen = 0
		}
		d.stack = append(d.stack, l)
	}
	return nil
}

// record reads the fixed fields of a node into r, which is zero. value is the session of an ephemeral node or the TTL of a TTL node.
func (d *loader) record(r *record) (value int64, err error) {
	const fixed = 2 + 2 + 4 + 8 + 8
	b, err := d.in.next(fixed)
	if err != nil {
		return 0, err
	}
	flags := binary.LittleEndian.Uint16(b)
	r.nameLen, r.dataLen = binary.LittleEndian.Uint16(b[2:]), int32(binary.LittleEndian.Uint32(b[4:]))
	r.czxid, r.ctime = int64(binary.LittleEndian.Uint64(b[8:])), int64(binary.LittleEndian.Uint64(b[16:]))
	r.mzxid, r.pzxid, r.mtime = r.czxid, r.czxid, r.ctime
	k := kind(flags & kindMask)
	if k > ttl || flags&^knownFlags != 0 || r.dataLen < -1 || r.dataLen > MaxDataBytes {
		return 0, d.in.corrupt("bad node")
	}
	if r.setKind(k); flags != 0 {
		value, err = d.optional(r, flags)
	}
	d.t.acls.hold(r.acl)
	return value, err
}

// optional reads the fields that flags announce.
func (d *loader) optional(r *record, flags uint16) (value int64, err error) {
	b, err := d.in.next(optionalSize(flags))
	if err != nil {
		return 0, err
	}
	k := r.kind()
	word := func() uint64 {
		v := binary.LittleEndian.Uint64(b)
		b = b[8:]
		return v
	}
	half := func() uint32 {
		v := binary.LittleEndian.Uint32(b)
		b = b[4:]
		return v
	}
	if flags&hasMzxid != 0 {
		r.mzxid = int64(word())
	}
	if flags&hasMtime != 0 {
		r.mtime = int64(word())
	}
	if flags&hasPzxid != 0 {
		r.pzxid = int64(word())
	}
	if k == ephemeral || k == ttl {
		value = int64(word())
	}
	if flags&hasVersion != 0 {
		r.version = int32(half())
	}
	if flags&hasCversion != 0 {
		r.cversion = int32(half())
	}
	if flags&hasAversion != 0 {
		r.aversion = int32(half())
	}
	if flags&hasChildren != 0 {
		r.children = half()
		if uint64(r.children) > d.nodes || k == ephemeral {
			return 0, d.in.corrupt("%d children", r.children)
		}
	}
	if flags&hasACL != 0 {
		r.acl, err = d.acl(half())
	}
	return value, err
}

// optionalSize is the bytes of the fields that flags announce, up to the number of the ACL.
func optionalSize(flags uint16) int {
	n := 8*bits.OnesCount16(flags&(hasMzxid|hasMtime|hasPzxid)) +
		4*bits.OnesCount16(flags&(hasVersion|hasCversion|hasAversion|hasChildren|hasACL))
	if k := kind(flags & kindMask); k == ephemeral || k == ttl {
		n += 8
	}
	return n
}

// acl is the list with a number, which follows if it is new.
func (d *loader) acl(no uint32) (uint32, error) {
	if no > 0 && uint64(no) <= uint64(len(d.acls)) {
		return d.acls[no-1], nil
	}
	if no != uint32(len(d.acls))+1 {
		return 0, d.in.corrupt("ACL %d out of order", no)
	}
	n := d.in.uint32()
	if n > MaxACLEntries {
		return 0, d.in.corrupt("ACL of %d entries", n)
	}
	var list []zk.ACL
	for range n {
		perms := zk.Perms(d.in.uint32())
		list = append(list, zk.ACL{Perms: perms, ID: zk.ID{Scheme: d.in.string(), ID: d.in.string()}})
	}
	id := d.t.acls.intern(list)
	d.acls = append(d.acls, id)
	return id, d.in.err
}

// blob reads the name and the data of r and, if they fit a slot, puts them in their place. They last until the next read.
func (d *loader) blob(r *record) (name, data []byte, err error) {
	n := r.blobLen()
	var b []byte
	if n <= maxSlotted {
		if b, err = d.in.next(n); err != nil {
			return nil, nil, err
		}
		p, place := d.t.blobs.alloc(n)
		copy(place, b)
		r.setBlob(p)
	} else {
		d.large = d.in.large(d.large[:0], n)
		if d.in.err != nil {
			return nil, nil, d.in.err
		}
		b = d.large
	}
	if r.dataLen < 0 {
		return b[:r.nameLen], nil, nil
	}
	return b[:r.nameLen], b[r.nameLen:], nil
}

// enter makes the node the last child of parent and d.path its path.
func (d *loader) enter(parent *level, id uint32, r *record, name []byte) error {
	t := d.t
	d.path = append(append(d.path[:parent.pathLen], '/'), name...)
	if len(name) == 0 || bytes.IndexByte(name, '/') >= 0 || len(d.path) > MaxPathBytes || len(d.stack) > MaxDepth {
		return d.in.corrupt("bad name %q", name)
	}
	d.entries.add(t.hash.tag(alias(d.path)), id)
	r.parent, r.prev = parent.id, parent.last
	if parent.czxid < r.czxid && !parent.unordered {
		parent.unordered, d.unordered = true, append(d.unordered, parent.id)
	}
	*parent.link = id
	parent.last, parent.link, parent.czxid = id, &r.next, r.czxid
	return nil
}

// isTwin says whether two siblings have one name.
func (d *loader) isTwin(a, b uint32) bool {
	x, y := d.t.nodes.at(a), d.t.nodes.at(b)
	return x.parent == y.parent && bytes.Equal(d.t.name(x), d.t.name(y))
}

// register checks the session or the TTL of a node, and enlists it.
func (d *loader) register(id uint32, value int64) error {
	switch k := d.t.nodes.at(id).kind(); {
	case k == ephemeral && d.t.sessions.byID[value] == 0:
		return d.in.corrupt("%q belongs to no session", d.path)
	case k == ttl && (value <= 0 || value > zk.MaxTTL):
		return d.in.corrupt("%q has a TTL of %d ms", d.path, value)
	}
	enlist(d.t, id, alias(d.path), value, value)
	return nil
}
