package archive

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"

	"gopherwood/internal/platform/vfs"
)

// segment is what is known of a file of changes. Until it has been scanned, its end is taken from the next file's start.
type segment struct {
	segmentID
	start, end position
	readable   bool  // its first block is valid, so start and end are known
	closed     bool  // the archiver has finished with it, so an incomplete block is damage
	size       int64 // of its valid blocks, once scanned
	sealed     bool
	torn       bool       // it ends with an incomplete block
	noted      []backupID // the backups that it names
	damage     error      // why it cannot be read beyond end
}

var errMissing = errors.New("the file is missing")

// damaged says that a file of an archive is corrupt, missing, or contradicts the others.
func damaged(name string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		err = errMissing
	}
	return fmt.Errorf("%s: %w", name, err)
}

// peek reads the first block, which has no payload.
func (s *segment) peek(fsys vfs.FS, dir string) {
	data, err := vfs.ReadFile(fsys, filepath.Join(dir, s.name()), headerBytes)
	if b, ok := decodeBlock(data); ok && err == nil {
		s.start, s.end, s.readable = b.position, b.position, true
	}
}

// scan reads the whole file and corrects what is known of it. Meanwhile it passes the valid blocks to visit, which may be
// nil, until that returns false.
func (s *segment) scan(fsys vfs.FS, dir string, visit func(*block) bool) {
	data, err := vfs.ReadFile(fsys, filepath.Join(dir, s.name()), math.MaxInt64)
	*s = segment{segmentID: s.segmentID, start: s.start, end: s.start, readable: s.readable, closed: s.closed}
	for err == nil && s.size < int64(len(data)) {
		b, ok := decodeBlock(data[s.size:])
		if s.torn = !ok && !s.sealed && !s.closed && s.size > 0 && isTorn(data[s.size:]); s.torn {
			return
		}
		if !ok || s.sealed || b.after != s.end.through || b.through < b.after || b.ensemble != s.end.ensemble {
			err = fmt.Errorf("the block at byte %d is corrupt", s.size)
			break
		}
		s.add(&b)
		if visit != nil && !visit(&b) {
			visit = nil
		}
	}
	if err == nil && s.size == 0 {
		err = errors.New("the file is empty")
	}
	if err != nil {
		s.damage = damaged(s.name(), err)
	}
}

func (s *segment) add(b *block) {
	s.end, s.sealed = b.position, b.kind == kindSeal
	s.size += int64(headerBytes + len(b.payload))
	if b.kind == kindBackup {
		if id, ok := parseBackupName(string(b.payload)); ok {
			s.noted = append(s.noted, id)
		}
	}
}
