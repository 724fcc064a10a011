//go:build unix

package raftlog

import (
	"encoding/binary"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"gopherwood/internal/platform/vfs"
)

// Inspect opens the log in dir for reading, whoever owns it, and changes no file. Unlike Open it accepts a log that is
// corrupt after its snapshot: the log then ends before the corruption, which Recovered reports. The error matches
// fs.ErrNotExist if there is no log. parents are as for Locate.
func Inspect(fsys vfs.FS, dir string, parents ...string) (*Log, Identity, error) {
	id, err := Owner(fsys, dir, parents...)
	if err != nil {
		return nil, id, err
	}
	l, err := Open(vfs.ReadOnly(fsys), dir, Options{Identity: id, salvage: true, parents: parents})
	return l, id, err
}

// Owner returns the identity in the segment headers of the log in dir.
func Owner(fsys vfs.FS, dir string, parents ...string) (Identity, error) {
	names, err := fsys.List(dir)
	if slices.Contains(names, locationName) {
		if dir, err = Locate(fsys, dir, parents...); err != nil {
			return Identity{}, err
		}
		names, err = fsys.List(dir)
	}
	if err != nil {
		return Identity{}, fmt.Errorf("raftlog: list files: %w", err)
	}
	err = fmt.Errorf("raftlog: no segment in %s: %w", dir, fs.ErrNotExist)
	for _, name := range names {
		if _, ok := parseName(name, logSuffix); !ok {
			continue
		}
		var header []byte
		if header, err = vfs.ReadFile(vfs.ReadOnly(fsys), path.Join(dir, name), blockSize); err != nil {
			continue
		}
		if id, _, ok := parseSegmentHeader(header); ok {
			return id, nil
		}
		err = &CorruptError{File: path.Join(dir, name), Reason: "no segment header"}
	}
	return Identity{}, err
}

// IsSnapshot reports whether a file that begins with these bytes is a snapshot file.
func IsSnapshot(head []byte) bool {
	return len(head) >= 4 && binary.LittleEndian.Uint32(head) == snapMagic
}
