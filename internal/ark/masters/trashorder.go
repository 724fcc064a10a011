package masters

import (
	"iter"
	"math/bits"
	"strconv"
	"strings"

	"gopherwood/internal/ark/namespace"
)

// removed is how much has been removed in a directory, or by a user. The children of the root are the users, and theirs
// are the top-level directories. What was removed directly in a directory is its child "".
type removed struct {
	bytes    int64
	most     int64 // of a child
	children map[string]*removed
}

// weigh sums up the entries of the trash, with those that have given way already.
func weigh(trash namespace.Trash) *removed {
	root, nodes := &removed{}, 0
	for e := range trash.After(namespace.TrashID{}) {
		if e.Fate != namespace.FateKept && e.Fate != namespace.FateEarly {
			continue
		}
		at, bytes := root, e.Size.Bytes+recordBytes*e.Size.Files
		root.bytes += bytes
		for name := range groupsOf(&e) {
			child := at.children[name]
			if child == nil && nodes >= maxWeighed && at != root {
				break
			} else if child == nil {
				if at.children == nil {
					at.children = make(map[string]*removed)
				}
				child, nodes = &removed{}, nodes+1
				at.children[name] = child
			}
			child.bytes += bytes
			at.most, at = max(at.most, child.bytes), child
		}
	}
	return root
}

// rank says when an entry gives way: 0 is first. It counts how often its user and each of its directories have removed
// only half as much as the heaviest one beside them. Where none stands out, as among a cache's shards, all are equal.
func (at *removed) rank(e *namespace.TrashEntry) (rank int) {
	for name := range groupsOf(e) {
		child := at.children[name]
		if child == nil {
			break
		}
		if at.most > at.bytes/standOutShare {
			rank += bits.Len64(uint64(at.most/max(child.bytes, 1))) - 1
		}
		at = child
	}
	return rank
}

// groupsOf yields an entry's user, and then the names of its directories.
func groupsOf(e *namespace.TrashEntry) iter.Seq[string] {
	return func(yield func(string) bool) {
		var uid uint32
		if e.By.Process != nil {
			uid = e.By.Process.UID
		}
		names := strings.SplitN(e.Path, "/", maxWeighedDepth+2)
		if names[0] = strconv.Itoa(int(uid)); e.Kind != namespace.Dir || len(names) > maxWeighedDepth+1 {
			names = names[:len(names)-1]
		}
		for _, name := range append(names, "") {
			if !yield(name) {
				return
			}
		}
	}
}
