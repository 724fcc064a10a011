package namespace

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"gopherwood/internal/ark/common/kv"
)

// Xattr is an extended attribute.
type Xattr struct {
	ID    Inode  `cbor:"1,keyasint"`
	Name  string `cbor:"2,keyasint"`
	Value string `cbor:"3,keyasint,omitempty"`
}

func (x *Xattr) bytes() int { return len(x.Name) + len(x.Value) }

func (x *Xattr) key() []byte { return nameKey(xattrTable, x.ID, x.Name) }

// Xattrs are the extended attributes of a tree's inodes.
type Xattrs struct{ t *Tree }

// XattrsOf returns the extended attributes of a tree.
func XattrsOf(t *Tree) Xattrs { return Xattrs{t} }

// Get returns an attribute's value.
func (x Xattrs) Get(id Inode, name string) (string, error) {
	value, found := x.t.store.Get(nameKey(xattrTable, id, name))
	if !found {
		return "", NoAttribute
	}
	return string(value), nil
}

// All returns an inode's attributes, sorted by name.
func (x Xattrs) All(id Inode) []Xattr {
	return slices.Collect(x.in(kv.Prefix(key(xattrTable, id))))
}

func (x Xattrs) in(r kv.Range) iter.Seq[Xattr] {
	return func(yield func(Xattr) bool) {
		for k, value := range x.t.store.Scan(r) {
			if !yield(Xattr{inodeIn(k), string(k[numberKeyBytes:]), string(value)}) {
				return
			}
		}
	}
}

// CheckXattr validates an attribute's name and the size of its value.
func CheckXattr(name string, valueBytes int) error {
	switch {
	case len(name) > MaxXattrName:
		return TooLong
	case name == "" || strings.Contains(name, "\x00"):
		return Invalid
	case valueBytes > MaxXattrValue:
		return TooLarge
	}
	return nil
}

// Set adds or replaces an attribute. The inode must exist.
func (x Xattrs) Set(now int64, one Xattr) error {
	a, _ := x.t.Stat(one.ID)
	if err := cmp.Or(a.checkWritable(), CheckXattr(one.Name, len(one.Value))); err != nil {
		return err
	}
	count, bytes := uint32(1), one.bytes()
	for _, o := range x.All(one.ID) {
		if o.Name != one.Name {
			count, bytes = count+1, bytes+o.bytes()
		}
	}
	if count > MaxXattrs || bytes > MaxXattrBytes {
		return TooMany
	}
	x.t.store.Set(one.key(), []byte(one.Value))
	x.t.edit(one.ID, func(a *Attr) { a.Xattrs, a.Changed = count, now })
	return nil
}

// Remove removes an attribute.
func (x Xattrs) Remove(now int64, id Inode, name string) error {
	if _, err := x.Get(id, name); err != nil {
		return err
	}
	if a, _ := x.t.Stat(id); a.ReadOnly {
		return ReadOnly
	}
	x.t.store.Delete(nameKey(xattrTable, id, name))
	x.t.edit(id, func(a *Attr) { a.Xattrs, a.Changed = a.Xattrs-1, now })
	return nil
}

func (x Xattrs) deleteAll(id Inode) {
	for _, o := range x.All(id) {
		x.t.store.Delete(o.key())
	}
}
