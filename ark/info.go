package ark

import (
	"io/fs"
	"time"

	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/metadata/namespace"
)

// Inode holds a file's Unix metadata. The Sys method of this package's fs.FileInfo values returns an *Inode.
type Inode struct {
	Number       uint64 // the same for all hard links to a file
	Links        uint32 // the number of hard links
	UID, GID     uint32 // of the owner
	Target       string // of a symbolic link
	Major, Minor uint32 // of a device
	Xattrs       uint32 // the number of extended attributes
}

// fileTypes has the type bits of each kind of inode.
var fileTypes = [...]fs.FileMode{
	namespace.File:        0,
	namespace.Dir:         fs.ModeDir,
	namespace.Link:        fs.ModeSymlink,
	namespace.FIFO:        fs.ModeNamedPipe,
	namespace.Socket:      fs.ModeSocket,
	namespace.CharDevice:  fs.ModeDevice | fs.ModeCharDevice,
	namespace.BlockDevice: fs.ModeDevice,
}

func fileType(k namespace.Kind) fs.FileMode {
	if int(k) >= len(fileTypes) {
		return fs.ModeIrregular
	}
	return fileTypes[k]
}

// info is an fs.FileInfo and an fs.DirEntry.
type info struct {
	name string
	attr namespace.Attr
}

func (i info) Name() string               { return i.name }
func (i info) IsDir() bool                { return i.attr.Kind == namespace.Dir }
func (i info) Type() fs.FileMode          { return fileType(i.attr.Kind) }
func (i info) Mode() fs.FileMode          { return i.Type() | unixmode.FromBits(i.attr.Mode) }
func (i info) Info() (fs.FileInfo, error) { return i, nil }

func (i info) Size() int64 {
	if i.attr.Kind == namespace.Link {
		return int64(len(i.attr.Target))
	}
	return i.attr.Length
}

func (i info) ModTime() time.Time {
	return time.UnixMilli(i.attr.Modified).Add(time.Duration(i.attr.ModifiedNs))
}

func (i info) Sys() any {
	a := i.attr
	return &Inode{
		Number: uint64(a.ID), Links: a.Nlink, UID: a.UID, GID: a.GID, Target: a.Target, Major: a.Major, Minor: a.Minor,
		Xattrs: a.Xattrs,
	}
}
