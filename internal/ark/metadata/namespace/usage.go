package namespace

import (
	"encoding/binary"

	"gopherwood/internal/ark/common/kv"
)

// Usage is what is below a directory: its entries of any kind, and the lengths of its regular files. A file counts once for each
// of its names.
type Usage struct {
	Bytes int64 `cbor:"1,keyasint,omitempty"`
	Files int64 `cbor:"2,keyasint,omitempty"`

	Shared int64 `cbor:"3,keyasint,omitempty"` // the part of Bytes that is in files with Attr.Shared
}

func (u Usage) plus(o Usage) Usage {
	return Usage{u.Bytes + o.Bytes, u.Files + o.Files, u.Shared + o.Shared}
}

func (u Usage) minus(o Usage) Usage { return u.plus(o.times(-1)) }

func (u Usage) times(n int64) Usage { return Usage{n * u.Bytes, n * u.Files, n * u.Shared} }

// counting is what an inode's record has for Counts.
type counting struct {
	countedIn Inode  // the directory of one counted entry; 0: none
	moreLinks uint64 // further counted entries, in linkTable

	// These are of a directory.

	used     Usage
	tracked  bool // its new entries are counted
	complete bool // all its entries are counted, and its subdirectories are complete
}

func (n *inode) isCounted() bool { return n.countedIn != 0 || n.moreLinks > 0 }

// size is the weight of an inode without what is below it.
func (n *inode) size() Usage { return Usage{n.Length, 1, n.Length * int64(bit(n.Shared))} }

// weight is what one entry of the inode adds to its directory.
func (n *inode) weight() Usage { return n.size().plus(n.used) }

// needsCount reports whether the weight is unknown.
func (n *inode) needsCount() bool { return n.Kind == Dir && !n.complete && n.entries > 0 }

// Counts maintains the usage of the subtrees that somebody has asked about. Other directories cost nothing.
//
// A directory's usage is the sum of the weights of its counted entries. An inode knows the directories of those, so a change of
// its weight reaches all directories above it, and a rename moves a whole subtree's usage at once.
type Counts struct{ t *Tree }

// CountsOf returns the counts of a tree.
func CountsOf(t *Tree) Counts { return Counts{t} }

// Step counts about limit more entries below a directory, depth first, and reports whether it is complete.
func (c Counts) Step(dir Inode, limit int) (complete bool) {
	stack := []Inode{dir}
	for len(stack) > 0 && limit > 0 {
		top := stack[len(stack)-1]
		if n, _ := c.t.get(top); n.complete || n.Kind != Dir {
			stack = stack[:len(stack)-1]
			continue
		}
		counted, below := c.countPage(top)
		if limit -= counted; below != 0 {
			stack = append(stack, below)
		}
	}
	n, _ := c.t.get(dir)
	return n.complete || n.Kind != Dir
}

// countPage continues in a directory. It stops at a subdirectory that has to be counted first, and returns that.
func (c Counts) countPage(dir Inode) (work int, below Inode) {
	t := c.t
	after, _ := t.store.Get(key(cursorTable, dir))
	page := t.entriesAfter(dir, string(after), countPage)
	t.update(dir, func(n *inode) { n.tracked = true })
	for i, e := range page {
		if n, _ := t.get(e.ID); n.needsCount() {
			if i > 0 {
				t.store.Set(key(cursorTable, dir), []byte(page[i-1].Name))
			}
			return i, e.ID
		}
		if !e.counted {
			c.add(e)
		}
	}
	if len(page) == countPage {
		t.store.Set(key(cursorTable, dir), []byte(page[countPage-1].Name))
	} else {
		c.dropCursor(dir)
		t.update(dir, func(n *inode) { n.complete = true })
	}
	return len(page) + 1, 0
}

func (c Counts) dropCursor(dir Inode) {
	if _, found := c.t.store.Get(key(cursorTable, dir)); found {
		c.t.store.Delete(key(cursorTable, dir))
	}
}

// linked follows a new entry in a tracked directory. If its weight is unknown, the directories above it have to be counted again.
func (c Counts) linked(e Entry) {
	if n, _ := c.t.get(e.ID); !n.needsCount() {
		c.add(e)
		return
	}
	for d, _ := c.t.get(e.Dir); d.tracked; d, _ = c.t.get(d.Parent) {
		c.dropCursor(d.ID)
		c.t.update(d.ID, func(n *inode) { n.complete = false })
	}
}

// add counts an entry whose weight is known.
func (c Counts) add(e Entry) {
	var weight Usage
	e.counted = true
	c.t.store.Set(nameKey(entryTable, e.Dir, e.Name), e.encode())
	c.t.update(e.ID, func(n *inode) {
		if weight = n.weight(); n.Kind == Dir {
			n.tracked, n.complete = true, true
		}
		if n.countedIn == 0 {
			n.countedIn = e.Dir
		} else {
			c.addLinks(e, 1)
			n.moreLinks++
		}
	})
	c.charge(e.Dir, weight)
}

// unlinking precedes the deletion of an entry.
func (c Counts) unlinking(e Entry) {
	if stored, _ := c.t.entry(e.Dir, e.Name); !stored.counted {
		return
	}
	var weight Usage
	c.t.update(e.ID, func(n *inode) {
		if weight = n.weight(); n.countedIn == e.Dir {
			n.countedIn = 0
		} else {
			c.addLinks(e, -1)
			n.moreLinks--
		}
	})
	c.charge(e.Dir, Usage{}.minus(weight))
}

func (c Counts) addLinks(e Entry, by int) {
	k := key(linkTable, e.ID, e.Dir)
	value, _ := c.t.store.Get(k)
	n, _ := binary.Uvarint(value)
	if n += uint64(by); n == 0 {
		c.t.store.Delete(k)
	} else {
		c.t.store.Set(k, binary.AppendUvarint(nil, n))
	}
}

// link is a number of counted entries of one inode in a directory.
type link struct {
	dir   Inode
	count int64
}

func (c Counts) linksOf(n *inode) (all []link) {
	if n.countedIn != 0 {
		all = append(all, link{n.countedIn, 1})
	}
	if n.moreLinks == 0 {
		return all
	}
	for k, value := range c.t.store.Scan(kv.Prefix(key(linkTable, n.ID))) {
		count, _ := binary.Uvarint(value)
		all = append(all, link{Inode(binary.BigEndian.Uint64(k[numberKeyBytes:])), int64(count)})
	}
	return all
}

// resized follows a change of a counted file's size.
func (c Counts) resized(n *inode, by Usage) {
	for _, l := range c.linksOf(n) {
		c.charge(l.dir, by.times(l.count))
	}
}

// charge adds to the usage of a directory, and of those above it that count it.
func (c Counts) charge(dir Inode, by Usage) {
	for dir != 0 {
		id := dir
		dir = 0
		c.t.update(id, func(n *inode) { n.used, dir = n.used.plus(by), n.countedIn })
	}
}
