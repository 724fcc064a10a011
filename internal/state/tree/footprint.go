package tree

import (
	"unsafe"

	"gopherwood/zk"
)

const (
	recordBytes = int64(unsafe.Sizeof(record{}))
	// nodeOverhead is the memory of a znode besides its name and data: its record, and its share of the index.
	nodeOverhead = recordBytes + 16
	// aclOverhead and aclEntryOverhead are the memory of an ACL and of each entry, besides their strings.
	aclOverhead, aclEntryOverhead = 112, 56
)

// NodeFootprint is about what a znode with that much data adds to the Footprint, without its ACL.
func NodeFootprint(path string, dataBytes int) int64 {
	_, name, _ := split(path)
	return nodeOverhead + int64(len(name)+dataBytes)
}

// ACLFootprint is what an ACL adds to the Footprint, however many znodes have it.
func ACLFootprint(acl []zk.ACL) int64 {
	if len(acl) == 0 || isOpen(acl) {
		return 0
	}
	n := aclOverhead
	for i := range acl {
		n += aclEntryOverhead + 2*(len(acl[i].ID.Scheme)+len(acl[i].ID.ID)) // in the list and in its key
	}
	return int64(n)
}

// Footprint is the memory that the znodes need, in bytes. It depends only on them, so it is the same on all servers and after
// a restart, and falls as soon as some are deleted.
func Footprint(t *Tree) int64 {
	return t.blobs.used - t.blobs.retired + int64(t.sum.count)*nodeOverhead + t.acls.bytes
}

// Trim frees the memory that the tree keeps for reuse, or would free bit by bit. Only the writer may call it.
func Trim(t *Tree) {
	for len(t.reclaim) > 0 {
		t.drain()
	}
	t.blobs.kept = nil
}
