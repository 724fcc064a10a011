package arkfs

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"gopherwood/internal/ark/metadata/namespace"
)

// versionNode is a file, a directory or a symbolic link of a versionTree. Hard links have the same one.
type versionNode struct {
	kind     fs.FileMode
	data     []byte // it is replaced, and never changed
	readOnly bool
	snapshot bool // it is the top of one
}

// versionTree is what keepVersions expects to find, by path.
type versionTree map[string]*versionNode

// paths returns those of the nodes that match, in order.
func (t versionTree) paths(match func(*versionNode) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t)), func(p string) bool { return !match(t[p]) })
}

func (t versionTree) snapshots() []string {
	return t.paths(func(n *versionNode) bool { return n.snapshot })
}

func (t versionTree) writable(kind fs.FileMode) []string {
	return t.paths(func(n *versionNode) bool { return n.kind == kind && !n.readOnly })
}

// copied returns a copy of what is at or below a path, as if that were another path.
func (t versionTree) copied(from, to string) versionTree {
	all, copies := versionTree{}, map[*versionNode]*versionNode{}
	for p, n := range t {
		if !namespace.IsWithin(p, from) {
			continue
		}
		if copies[n] == nil {
			copies[n] = new(*n)
		}
		all[to+strings.TrimPrefix(p, from)] = copies[n]
	}
	return all
}

// cut removes and returns what is at or below a path.
func (t versionTree) cut(top string) versionTree {
	removed := versionTree{}
	for p, n := range t {
		if namespace.IsWithin(p, top) {
			removed[p] = n
			delete(t, p)
		}
	}
	return removed
}

// partlyWritten returns the tree in the middle of the write that has led to it, if got shows that. A mount writes back
// each chunk on its own, and a snapshot does not wait for the writer of a file that has only the first one, inline.
func (t versionTree) partlyWritten(before, got versionTree, chunkBytes int) versionTree {
	partial := t.copied(sharedDir, sharedDir)
	for p, n := range partial {
		if before[p] == nil || got[p] == nil || len(got[p].data) != chunkBytes || len(before[p].data) > chunkBytes {
			continue
		}
		if len(t[p].data) > chunkBytes {
			n.data = t[p].data[:chunkBytes]
		}
	}
	return partial
}

// compare returns the first difference between two trees.
func (t versionTree) compare(want versionTree) error {
	names := slices.Sorted(maps.Keys(want))
	if got := slices.Sorted(maps.Keys(t)); !slices.Equal(got, names) {
		return fmt.Errorf("the paths are %v, want %v", got, names)
	}
	firstName, wantFirstName := map[*versionNode]string{}, map[*versionNode]string{}
	for _, p := range names {
		if t[p].kind != want[p].kind || firstName[t[p]] != wantFirstName[want[p]] {
			return fmt.Errorf("%s is a %v and a link of %q, want a %v and a link of %q",
				p, t[p].kind, firstName[t[p]], want[p].kind, wantFirstName[want[p]])
		}
		if err := sameBytes(t[p].data, want[p].data); err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
		firstName[t[p]], wantFirstName[want[p]] = p, p
	}
	return nil
}

// read reads a file through any client, with or without the cache of a mount.
func (v *versioner) read(p *peer, name string, cached bool) ([]byte, error) {
	if !cached {
		return p.ReadFile(v.ctx, name)
	}
	f, err := p.openCached(name, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	data := make([]byte, f.length())
	if len(data) > 0 {
		_, err = f.ReadAt(data, 0)
	}
	return data, errors.Join(err, f.Close())
}

// observe returns what the file system has at and below a directory.
func (v *versioner) observe(top string) versionTree {
	got, nodes := versionTree{}, map[namespace.Inode]*versionNode{}
	var files []string
	for dirs := []string{top}; len(dirs) > 0; dirs = dirs[1:] {
		got[dirs[0]] = &versionNode{kind: fs.ModeDir}
		entries, err := v.anyPeer().ReadDir(v.ctx, dirs[0])
		v.Must(err, "list "+dirs[0])
		for _, e := range entries {
			switch name := dirs[0] + "/" + e.Name(); e.Type() {
			case fs.ModeDir:
				dirs = append(dirs, name)
			case 0:
				files = append(files, name)
			default:
				got[name] = &versionNode{kind: e.Type()}
			}
		}
	}
	ids, contents := make([]namespace.Inode, len(files)), make([][]byte, len(files))
	v.each(len(files), func(s *scene, i int) {
		var err error
		ids[i] = s.stat(files[i]).ID
		contents[i], err = v.read(s.anyPeer(), files[i], s.OneIn(2))
		s.Must(err, "read the version "+files[i])
	})
	for i, name := range files {
		if nodes[ids[i]] == nil {
			nodes[ids[i]] = &versionNode{data: contents[i]}
		}
		v.Must(sameBytes(contents[i], nodes[ids[i]].data), "wrong version of the hard link "+name)
		got[name] = nodes[ids[i]]
	}
	return got
}

func (v *versioner) verify(top string) {
	v.Must(v.observe(top).compare(v.tree.copied(top, top)), "wrong version")
	v.CountSilently("check: version")
}

func (v *versioner) verifyAll() { v.verify(sharedDir) }
