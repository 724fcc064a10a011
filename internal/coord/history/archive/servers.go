package archive

import (
	"errors"
	"io"
	"slices"
	"strings"

	"gopherwood/internal/platform/vfs"
)

// A clone that was made from the archive's end looks like a successor, except that it is somewhere else. So the archive notes
// where its servers were.

// readSources returns none if no archiver has noted any.
func (s *store) readSources() []string {
	text, _ := vfs.ReadFile(s.fs, s.path(sourcesFile), maxSourcesBytes) // what can't be read is not compared
	return strings.Fields(string(text))
}

func (s *store) writeSources(all []string) error {
	f, err := s.fs.Create(s.path(sourcesFile))
	if err != nil {
		return err
	}
	_, err = io.WriteString(f, strings.Join(all, "\n")+"\n")
	return errors.Join(err, f.Sync(), f.Close(), s.fs.SyncDir(s.dir))
}

// hasMoved reports whether none of the servers is where the archived ones were.
func (a *Archiver) hasMoved() bool {
	return len(a.sources) > 0 && len(a.o.Sources) > 0 && !slices.ContainsFunc(a.o.Sources, func(s string) bool { return slices.Contains(a.sources, s) })
}

// noteSources is for servers that were admitted.
func (a *Archiver) noteSources() error {
	if len(a.o.Sources) == 0 || slices.Equal(a.sources, a.o.Sources) {
		return nil
	}
	err := a.store.writeSources(a.o.Sources)
	if err == nil {
		a.sources = a.o.Sources
	}
	return err
}
