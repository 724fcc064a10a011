package archive

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"syscall"

	"gopherwood/internal/platform/vfs"
)

// neededFile is a finished file without which the live chain's end can't be restored.
type neededFile struct {
	name   string
	size   int64
	number int // of a file of changes; 0 for a backup
}

// need adds a file with the size that it has now. One that is gone already fails the next check.
func (s *store) need(name string, number int) {
	size, _ := s.fs.Stat(s.path(name))
	s.needed = append(s.needed, neededFile{name, size, number})
}

// needFrom adds a backup, and the finished files of changes after it.
func (s *store) needFrom(ch *chain, b *backup) {
	s.need(b.name(), 0)
	for _, g := range ch.segments[:len(ch.segments)-1] {
		if g.end.through >= b.zxid {
			s.need(g.name(), g.number)
		}
	}
}

// checkFiles looks for the needed files by name, because appending to an open file succeeds even after it was deleted. It
// returns what was lost, and then ends the chain.
func (s *store) checkFiles() (loss error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.head.live {
		return nil
	}
	newest := neededFile{name: segmentID{s.head.chain, s.head.number}.name(), size: s.size}
	for _, f := range append(slices.Clip(s.needed), newest) {
		size, err := s.fs.Stat(s.path(f.name))
		if err == nil && size < f.size {
			err = fmt.Errorf("it has %d of its %d bytes", size, f.size)
		} else if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ESTALE) {
			continue // an error of the storage also fails the next append
		}
		s.head.live, s.lost = false, true
		return damaged(f.name, err)
	}
	return nil
}

// reopenIfLost goes on with whatever the directory holds now, in a new chain. If it holds nothing, the archive still belongs
// to its ensemble.
func (s *store) reopenIfLost() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.lost {
		return nil
	}
	_ = s.release() // the files are of no use any more
	s.head, s.needed = head{position: s.head.position}, nil
	if _, err := s.open(); err != nil {
		return err
	}
	s.head.live, s.lost = false, false
	return nil
}

// restorableUntil is the latest time that can be restored from an archive, as far as its names and ends tell; 0: none.
func restorableUntil(fsys vfs.FS, dir string) (untilMs int64) {
	c, err := readCatalog(fsys, dir)
	if err != nil {
		return 0
	}
	for _, ch := range slices.Backward(c.chains) {
		for _, b := range slices.Backward(ch.backups) {
			// A backup's own time is that of its end, and it may lack the writes just before.
			if size, err := fsys.Stat(filepath.Join(dir, b.name())); err == nil && size > 0 && ch.reach(b).Until != 0 {
				return int64(ch.reach(b).Until)
			}
		}
	}
	return 0
}
