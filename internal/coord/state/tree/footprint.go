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
	// endingOverhead is the memory that the end of a session needs for each of its znodes, besides the path: two events,
	// and a place in the order of deletion.
	endingOverhead = int64(2*unsafe.Sizeof(Event{}) + unsafe.Sizeof(doomed{}))
)

// NodeFootprint is about what a znode with that much data adds to the Footprint, without its ACL.
func NodeFootprint(path string, dataBytes int) int64 {
	_, name, _ := split(path)
	return nodeOverhead + int64(len(name)+dataBytes)
}

// EphemeralFootprint is what a znode adds to the Footprint by being ephemeral. The end of a session cannot be refused,
// and needs the whole paths of all its znodes at once, so that memory is counted from their creation on.
func EphemeralFootprint(path string) int64 { return endingOverhead + int64(len(path)) }

func (s *totals) countEphemeral(path string, sign int) {
	s.ephemerals += sign
	s.ending += int64(sign) * EphemeralFootprint(path)
}

// ExpansionFootprint is at most what the "auth" entries of an ACL add to the Footprint, as each stands for all
// identities.
func ExpansionFootprint(acl []zk.ACL, auth []zk.ID) (bytes int64) {
	for i := range acl {
		if acl[i].ID.Scheme == schemeAuth {
			for _, id := range auth {
				bytes += entryFootprint(id)
			}
		}
	}
	return bytes
}

// entryFootprint is the memory of an ACL's entry, in the list and in its key.
func entryFootprint(id zk.ID) int64 { return int64(aclEntryOverhead + 2*(len(id.Scheme)+len(id.ID))) }

// ACLFootprint is what an ACL adds to the Footprint, however many znodes have it.
func ACLFootprint(acl []zk.ACL) int64 {
	if len(acl) == 0 || isOpen(acl) {
		return 0
	}
	n := int64(aclOverhead)
	for i := range acl {
		n += entryFootprint(acl[i].ID)
	}
	return n
}

// Footprint is the memory that the znodes need, in bytes. It depends only on them, so it is the same on all servers and after
// a restart, and falls as soon as some are deleted.
func Footprint(t *Tree) int64 {
	return t.blobs.used - t.blobs.retired + int64(t.sum.count)*nodeOverhead + t.acls.bytes + t.sum.ending
}

// Trim frees the memory that the tree keeps for reuse, or would free bit by bit. Only the writer may call it.
func Trim(t *Tree) {
	for len(t.reclaim) > 0 {
		t.drain()
	}
	t.blobs.kept = nil
}
