package namespace

import "iter"

// Pin records that a session reads a file, which therefore survives unlinking.
type Pin struct {
	Session Session `cbor:"1,keyasint"`
	ID      Inode   `cbor:"2,keyasint"`
}

func pinKey(p Pin) []byte { return key(pinTable, uint64(p.Session), uint64(p.ID)) }

func pinLess(a, b Pin) bool { return a.Session < b.Session || a.Session == b.Session && a.ID < b.ID }

// Pins are the readers' leases. A reader need not pin a file at once: a removed file can be pinned until it is marked
// for GC.
type Pins struct{ t *Tree }

// PinsOf returns the pins of a tree.
func PinsOf(t *Tree) Pins { return Pins{t} }

// Stat is [Tree.Stat] for a client that has the inode's number. It returns Stale once the inode is being collected.
func (p Pins) Stat(id Inode) (Attr, error) {
	n, found := p.t.get(id)
	if !found || n.removed && (n.Kind == Dir || n.markedForGC) {
		return Attr{}, Stale
	}
	return n.Attr, nil
}

// Of yields the files that a session has pinned.
func (p Pins) Of(s Session) iter.Seq[Inode] {
	return func(yield func(Inode) bool) {
		p.t.pins.Ascend(Pin{Session: s}, func(o Pin) bool { return o.Session == s && yield(o.ID) })
	}
}

// WrittenBy yields the files that a session has open for writing.
func (p Pins) WrittenBy(s Session) iter.Seq[Inode] {
	return func(yield func(Inode) bool) {
		p.t.opened.Ascend(Opened{Session: s}, func(o Opened) bool { return o.Session == s && yield(o.ID) })
	}
}

// Pin pins a file, unless it is pinned by the session already, or stale.
func (p Pins) Pin(s Session, id Inode) {
	if a, err := p.Stat(id); err != nil || a.Kind != File {
		return
	}
	if had := p.t.pins.Set(Pin{s, id}); !had {
		p.t.edit(id, func(a *Attr) { a.Open, a.Readers = a.Open+1, a.Readers+1 })
	}
}

// Unpin releases a pin, if there is one.
func (p Pins) Unpin(s Session, id Inode) {
	if had := p.t.pins.Delete(Pin{s, id}); had {
		p.t.edit(id, func(a *Attr) { a.Open, a.Readers = a.Open-1, a.Readers-1 })
	}
}

// CloseSession releases up to limit pins of a session, and reports whether there are more.
func (p Pins) CloseSession(s Session, limit int) (more bool) {
	all, more := p.t.pins.upTo(limit, Pin{Session: s}, func(o Pin) bool { return o.Session == s })
	for _, o := range all {
		p.Unpin(s, o.ID)
	}
	return more
}

// Open is [Tree.Open] for any file that can be pinned.
func (p Pins) Open(s Session, id Inode) (Attr, error) {
	if _, err := (Contents{Tree: p.t}).writable(id, 0); err != nil {
		return Attr{}, err
	}
	p.t.open(s, id)
	return p.t.Stat(id)
}

// MarkForGC marks a removed inode for garbage collection. It returns false if the inode is open or not removed. It
// deletes a file at once whose data another file has, and returns false then too.
func (p Pins) MarkForGC(id Inode) bool {
	n, _ := p.t.get(id)
	if !n.isGarbage() {
		return false
	}
	if (Contents{Tree: p.t}).Shares().Outlive(&n.Attr) {
		p.t.deleteInode(id)
		return false
	}
	p.t.update(id, func(n *inode) { n.markedForGC = true })
	return true
}
