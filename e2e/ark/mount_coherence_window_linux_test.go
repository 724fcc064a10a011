package ark

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// stateWindow is the states that existed during a call. Each element of a path, each attribute and each byte may be
// from any of them, and from no other.
type stateWindow []*treeSnapshot

// pathEnd is where a path leads: to an inode, or to an error.
type pathEnd struct {
	inode uint64
	errno unix.Errno
}

func (e pathEnd) String() string {
	if e.errno != 0 {
		return unix.ErrnoName(e.errno)
	}
	return fmt.Sprintf("#%d", e.inode)
}

// versions returns an inode in each state that has it, and whether it was removed in the end.
func (w stateWindow) versions(inode uint64) (all []*treeNode, removed bool) {
	for _, s := range w {
		if n := s.nodes[inode]; n != nil {
			all = append(all, n)
		}
	}
	return all, w[len(w)-1].nodes[inode] == nil
}

// resolve returns everywhere that a path may lead, with symbolic links followed.
func (w stateWindow) resolve(path string) []pathEnd {
	r := pathResolver{window: w, known: map[pathStep]map[pathEnd]bool{}}
	return slices.Collect(maps.Keys(r.walk(w[0].root, path, 0)))
}

// pathResolver remembers its steps, whose number would otherwise be exponential in loops of symbolic links.
type pathResolver struct {
	window stateWindow
	known  map[pathStep]map[pathEnd]bool
}

type pathStep struct {
	dir   uint64
	name  string
	depth int // of symbolic links
}

func (r pathResolver) walk(dir uint64, path string, depth int) map[pathEnd]bool {
	ends := map[pathEnd]bool{{inode: dir}: true}
	for name := range strings.SplitSeq(path, "/") {
		next := map[pathEnd]bool{}
		for end := range ends {
			if end.errno != 0 {
				next[end] = true
				continue
			}
			maps.Copy(next, r.lookUp(pathStep{end.inode, name, depth}))
		}
		ends = next
	}
	return ends
}

func (r pathResolver) lookUp(at pathStep) map[pathEnd]bool {
	if ends, ok := r.known[at]; ok {
		return ends
	}
	dirs, removed := r.window.versions(at.dir)
	if dirs[0].format != unix.S_IFDIR {
		return map[pathEnd]bool{{errno: unix.ENOTDIR}: true}
	}
	children := map[uint64]bool{} // 0 is a missing name
	if removed {
		children[0] = true
	}
	for _, dir := range dirs {
		children[dir.entries[at.name]] = true
	}
	ends := map[pathEnd]bool{}
	for child := range children {
		nodes, _ := r.window.versions(child)
		switch {
		case child == 0:
			ends[pathEnd{errno: unix.ENOENT}] = true
		case nodes[0].format != unix.S_IFLNK:
			ends[pathEnd{inode: child}] = true
		case at.depth == maxSymlinks:
			ends[pathEnd{errno: unix.ELOOP}] = true
		default:
			maps.Copy(ends, r.walk(at.dir, nodes[0].data, at.depth+1))
		}
	}
	r.known[at] = ends
	return ends
}

// checkAttributes judges the result of stat.
func (w stateWindow) checkAttributes(inode uint64, got callResult) error {
	nodes, removed := w.versions(inode)
	mode := slices.ContainsFunc(nodes, func(n *treeNode) bool { return n.format == got.format && n.mode == got.mode })
	owner := slices.ContainsFunc(nodes, func(n *treeNode) bool { return n.owner == got.owner })
	links := slices.ContainsFunc(nodes, func(n *treeNode) bool { return n.links == got.links })
	if !mode || !owner || !links && !(removed && got.links == 0) {
		return fmt.Errorf("no state has these attributes; the last has %v", nodes[len(nodes)-1].callResult)
	}
	return checkLength(nodes, got.size)
}

// checkContent judges the result of contentResult.
func (w stateWindow) checkContent(inode uint64, got callResult) error {
	nodes, _ := w.versions(inode)
	switch {
	case got.format != nodes[0].format:
		return fmt.Errorf("got the type %o, want %o", got.format, nodes[0].format)
	case got.format == unix.S_IFDIR:
		return w.checkNames(inode, strings.Fields(got.data))
	}
	read := int64(len(got.data))
	return errors.Join(checkLength(nodes, got.size), checkLength(nodes, read), checkData(nodes, got.data))
}

// checkNames requires that a listing has no entry that never existed, and each name that always did.
func (w stateWindow) checkNames(inode uint64, got []string) error {
	existed, statesWith := map[string]bool{}, map[string]int{}
	dirs, removed := w.versions(inode)
	for _, s := range w {
		if dir := s.nodes[inode]; dir != nil {
			for name, child := range dir.entries {
				existed[listedName(name, s.nodes[child].format)] = true
				statesWith[name]++
			}
		}
	}
	for _, entry := range got {
		if !existed[entry] {
			return fmt.Errorf("no state has the entry %s", entry)
		}
		delete(statesWith, strings.TrimRight(entry, "/@"))
	}
	for name, states := range statesWith {
		if states == len(dirs) && !removed {
			return fmt.Errorf("every state has the entry %s", name)
		}
	}
	return nil
}

// lengthRange returns the least and the greatest length. A write in progress passes through those between.
func lengthRange(nodes []*treeNode) (least, greatest int64) {
	least = nodes[0].size
	for _, n := range nodes {
		least, greatest = min(least, n.size), max(greatest, n.size)
	}
	return least, greatest
}

func checkLength(nodes []*treeNode, got int64) error {
	if least, greatest := lengthRange(nodes); got < least || got > greatest {
		return fmt.Errorf("got a length of %d, want %d to %d", got, least, greatest)
	}
	return nil
}

// checkData requires that each byte is from some state. Where a state has none, a read that races with the change of
// length may get zero, as on a local file system.
func checkData(nodes []*treeNode, got string) error {
	var contents []string
	for _, n := range nodes {
		contents = append(contents, n.data)
	}
	contents = slices.Compact(contents)
	if slices.Contains(contents, got) {
		return nil
	}
	for i := range len(got) {
		explains := func(data string) bool {
			return i < len(data) && data[i] == got[i] || i >= len(data) && got[i] == 0
		}
		if !slices.ContainsFunc(contents, explains) {
			return fmt.Errorf("no state has the data %x at offset %d", got[i:min(i+8, len(got))], i)
		}
	}
	return nil
}
