package fusefs

import (
	"math"
	"sync"

	"gopherwood/internal/ark/metadata/namespace"
)

// nodes has a record for each inode that the kernel has, until the kernel forgets it.
//
// A node ID is the inode's number, except for a directory that another host has moved to another parent. The kernel
// allows one entry for a directory. It would have to move that during the lookup, which fails with ESTALE while a
// rename holds the locks. So a directory gets an alias for each further parent under which the kernel finds it.
type nodes struct {
	mu         sync.Mutex
	all        map[uint64]kernelNode // without pointers, so that the garbage collector skips it
	dirs       map[uint64]dirPlace
	byPlace    map[dirPlace]uint64
	aliases    uint64 // that have been made
	generation uint64 // see wire.QueryResult
}

type kernelNode struct {
	lookups uint64
	pages   uint64 // the Attr.Edits for which the kernel's pages and length are valid, or unknownPages
}

// dirPlace is a directory under the node of a parent.
type dirPlace struct {
	parent uint64
	id     namespace.Inode
}

const (
	unknownPages = math.MaxUint64
	// firstAlias is above all inode numbers.
	firstAlias = math.MaxUint64 - 1<<48
)

func (ns *nodes) init() {
	ns.all, ns.dirs, ns.byPlace = make(map[uint64]kernelNode), make(map[uint64]dirPlace), make(map[dirPlace]uint64)
}

// add counts a reply that gives the kernel an entry of a parent node, and returns the entry's node ID.
func (ns *nodes) add(parent uint64, a *namespace.Attr) uint64 {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	id := uint64(a.ID)
	if a.Kind == namespace.Dir {
		id = ns.placeLocked(dirPlace{parent, a.ID})
	}
	n, known := ns.all[id]
	if !known {
		n.pages = a.Edits
	}
	n.lookups++
	ns.all[id] = n
	return id
}

func (ns *nodes) placeLocked(place dirPlace) uint64 {
	if id, known := ns.byPlace[place]; known {
		return id
	}
	id := uint64(place.id)
	if _, elsewhere := ns.dirs[id]; elsewhere {
		id = firstAlias + ns.aliases
		ns.aliases++
	}
	ns.dirs[id], ns.byPlace[place] = place, id
	return id
}

// move follows a rename by this mount, after which the kernel moves its entry. It ignores inodes of other kinds.
func (ns *nodes) move(dir namespace.Inode, from, to uint64) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if id, known := ns.byPlace[dirPlace{from, dir}]; known {
		delete(ns.byPlace, dirPlace{from, dir})
		ns.dirs[id], ns.byPlace[dirPlace{to, dir}] = dirPlace{to, dir}, id
	}
}

// forget undoes some calls of add.
func (ns *nodes) forget(id, lookups uint64) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if n := ns.all[id]; n.lookups > lookups {
		ns.all[id] = kernelNode{n.lookups - lookups, n.pages}
		return
	}
	if place := ns.dirs[id]; ns.byPlace[place] == id {
		delete(ns.byPlace, place)
	}
	delete(ns.dirs, id)
	delete(ns.all, id)
}

// inode returns the inode of a node other than the root.
func (ns *nodes) inode(id uint64) namespace.Inode {
	if id < firstAlias {
		return namespace.Inode(id)
	}
	ns.mu.Lock()
	defer ns.mu.Unlock()
	return ns.dirs[id].id
}

// pages returns kernelNode.pages of a file.
func (ns *nodes) pages(id namespace.Inode) uint64 {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if n, known := ns.all[uint64(id)]; known {
		return n.pages
	}
	return unknownPages
}

// advancePages sets kernelNode.pages of a file, unless that has changed since it was read.
func (ns *nodes) advancePages(id namespace.Inode, from, to uint64) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if n, known := ns.all[uint64(id)]; known && n.pages == from {
		ns.all[uint64(id)] = kernelNode{n.lookups, to}
	}
}

// noteGeneration distrusts all pages when the cluster's generation has advanced.
func (ns *nodes) noteGeneration(generation uint64) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if generation <= ns.generation {
		return
	}
	ns.generation = generation
	for id, n := range ns.all {
		ns.all[id] = kernelNode{n.lookups, unknownPages}
	}
}

// bytes estimates the memory of the records.
func (ns *nodes) bytes() int64 {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	return int64(len(ns.all)+2*len(ns.dirs)) * nodeBytes
}

// Forget implements fuse.RawFileSystem.
func (fs *FS) Forget(id, lookups uint64) { fs.m.nodes.forget(id, lookups) }

// KernelCacheBytes estimates the memory that follows the kernel's inode cache, and is not part of Config.Memory.
func (fs *FS) KernelCacheBytes() int64 { return fs.m.nodes.bytes() }
