package namespace

import "iter"

// Garbage is the inodes that are not linked, open or in the trash. For a file, the caller deletes the chunks and then calls
// [Tree.DeleteInode]; for a directory, it calls [Tree.PurgeDir].
type Garbage struct{ t *Tree }

// GarbageOf returns the garbage of a tree.
func GarbageOf(t *Tree) Garbage { return Garbage{t} }

// Len returns the number of inodes. It does not count what is in removed directories.
func (g Garbage) Len() int { return g.t.totals.Garbage }

// All returns up to limit inodes, starting at from.
func (g Garbage) All(from Inode, limit int) []Inode {
	return first(limit, g.t.indexed(garbageTable, g.t.totals.Garbage, from))
}

// Dirs is like All, for the directories.
func (g Garbage) Dirs(from Inode, limit int) []Inode {
	return first(limit, g.t.indexed(garbageDirsTable, g.t.totals.GarbageDirs, from))
}

// Expired is like All, for the files that have left the trash too late for a reader to pin them.
func (g Garbage) Expired(from Inode, limit int) []Inode {
	return first(limit, g.t.indexed(expiredTable, g.t.totals.Expired, from))
}

// Stat returns the attributes of an inode, if it is garbage.
func (g Garbage) Stat(id Inode) (Attr, bool) {
	n, _ := g.t.get(id)
	return n.Attr, n.isGarbage()
}

func first[T any](limit int, all iter.Seq[T]) (some []T) {
	for one := range all {
		if len(some) >= limit {
			break
		}
		some = append(some, one)
	}
	return some
}
