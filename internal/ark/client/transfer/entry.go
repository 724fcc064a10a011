package transfer

import (
	"crypto/rand"
	"io/fs"
	"path"
	"strings"
	"time"
)

// metadata describe a file at either end.
type metadata struct {
	id           fileID
	mode         fs.FileMode
	size         int64 // of a regular file; otherwise 0
	modified     time.Time
	uid, gid     uint32
	links        uint64
	target       string      // of a symbolic link
	major, minor uint32      // of a device
	hasXattrs    bool        // it has extended attributes that a copy must keep or name
	info         fs.FileInfo // from Ark; nil for a local file
}

// fileID is the same for all hard links to a file.
type fileID struct{ device, inode uint64 }

// entry is one file to copy.
type entry struct {
	metadata // of the source
	from     string
	to       location
	followed bool // from may be a symbolic link, and the metadata are its target's
	stream   bool // from is a pipe or a device whose data are copied
	copied   bool // set by the goroutine that copies it
}

// with returns the entry with newer metadata.
func (e *entry) with(m metadata) *entry { return &entry{metadata: m, from: e.from, to: e.to} }

// location is a path at the destination.
type location struct {
	root string // derived from the caller's arguments; if it ends with "/.", a link to a directory is followed
	rel  string // below root, through no symbolic link; empty for root itself
}

func (l location) child(name string) location { return location{l.root, join(l.rel, name)} }

func (l location) path() string {
	if l.rel != "" && strings.HasSuffix(l.root, "/.") {
		return strings.TrimSuffix(l.root, ".") + l.rel
	}
	return join(l.root, l.rel)
}

// join does not clean the result: on a local file system, "link/.." is not ".".
func join(dir, name string) string {
	if dir == "" || name == "" || strings.HasSuffix(dir, "/") {
		return dir + name
	}
	return dir + "/" + name
}

// isStream reports whether a file of this mode is a pipe or a device.
func isStream(m fs.FileMode) bool { return m&(fs.ModeNamedPipe|fs.ModeDevice) != 0 }

// isSameFile reports whether a local file and one in Ark are one file, seen through a mount. Other file systems have
// the same inode numbers, so the name or the time must match too.
func isSameFile(a, b *entry) bool {
	sameName := path.Base(path.Clean(a.from)) == path.Base(path.Clean(b.from))
	return a.id.inode == b.id.inode && a.mode.Type() == b.mode.Type() && (sameName || a.modified.Equal(b.modified))
}

func tempName() string { return ".ark-" + rand.Text() + ".part" }

func isTempName(name string) bool {
	return strings.HasPrefix(name, ".ark-") && strings.HasSuffix(name, ".part")
}
