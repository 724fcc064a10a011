package metarecovery

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/ark/storage/backup"
	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/cluster/machine"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/vfs"
)

// Source is a copy of Ark's metadata.
type Source struct {
	Path   string    `json:"path"`
	Backup bool      `json:"backup"` // or else the directory of a metadata server
	Time   time.Time `json:"time,omitzero"`
	Index  uint64    `json:"index,omitempty"`
	// Problem says why it can't be used. A backup without one has been verified.
	Problem string `json:"problem,omitempty"`

	named      bool // it is in one of Options.Sources
	harmless   bool // it holds nothing that the problem loses
	server     uint16
	members    []uint16 // the metadata servers that a backup names
	fileSystem uint64   // of a backup
	lineage    lineage.Lineage
}

func (s *Source) isNamedBackup() bool { return s.named && s.Backup && s.Problem == "" }

// search finds the copies of the metadata.
type search struct {
	o     *Options
	found []*Source
	seen  map[string]bool
}

// in searches a file, or a directory to some depth.
func (s *search) in(path string, named bool, depth int) error {
	info, err := os.Stat(path)
	real, _ := filepath.EvalSymlinks(vfs.Absolute(path))
	switch {
	case err != nil:
		return err
	case s.seen[real]:
		return nil
	}
	s.seen[real] = true
	_, noLog := os.Stat(filepath.Join(path, "log"))
	isMetadata := database.HasRecords(vfs.OS(), filepath.Join(path, database.DirName))
	if _, err := os.Stat(chunkstore.ReplicaIdentity(path)); err == nil && noLog == nil {
		isMetadata = true
	}
	switch {
	case !info.IsDir():
		s.found = append(s.found, readBackup(path, named))
		return nil
	case isMetadata && !vfs.SameDir(path, s.o.DataDir):
		one, err := s.readDirectory(path, named)
		s.found = append(s.found, one)
		return err
	}
	entries, err := os.ReadDir(path)
	for _, e := range entries {
		skipped := slices.Contains([]string{"blocks", "log", "lost+found", database.DirName, newMasterDir}, e.Name()) ||
			strings.HasPrefix(e.Name(), "table")
		if err == nil && (strings.HasSuffix(e.Name(), backup.Suffix) || (isDir(path, e) && depth > 0 && !skipped)) {
			if err = s.in(filepath.Join(path, e.Name()), named, depth-1); errors.Is(err, fs.ErrNotExist) {
				err = nil // a running server has just deleted it
			}
		}
	}
	return err
}

func isDir(parent string, e fs.DirEntry) bool {
	info, err := os.Stat(filepath.Join(parent, e.Name())) // it may be a link
	return err == nil && info.IsDir()
}

func readBackup(path string, named bool) *Source {
	one := &Source{Path: path, Backup: true, named: named}
	c := (&recovery.Options{DryRun: true}).Config()
	c.NoteMember = func(server uint16) { one.members = append(one.members, server) }
	c.Change = func(info offline.BackupInfo, snapshot io.Reader, _ io.Writer) (err error) {
		one.Time, one.Index = cmp.Or(info.Began, info.Time), info.Index
		if info.Machine != "" && info.Machine != machine.Ark {
			return fmt.Errorf("it is a backup of %s", machine.Title(info.Machine))
		}
		one.lineage = recovery.LineageOf(info)
		one.fileSystem, err = state.FileSystemOf(snapshot)
		return err
	}
	if _, err := offline.RestoreFile(c, path); err != nil {
		one.Problem = strings.TrimPrefix(strings.TrimPrefix(err.Error(), "replica: "), "restore: ")
	}
	return one
}

// readDirectory fails only if its server is running.
func (s *search) readDirectory(path string, named bool) (*Source, error) {
	one := &Source{Path: path, named: named}
	found, err := offline.Survey(path, (&recovery.Options{DryRun: s.o.DryRun}).Config())
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return one, err
	case err != nil:
		one.Problem = strings.TrimPrefix(err.Error(), "replica: ")
		one.harmless = !database.HasRecords(vfs.OS(), filepath.Join(path, database.DirName))
	case found.Machine != "" && found.Machine != machine.Ark:
		one.Problem, one.harmless = "it holds the data of "+machine.Title(found.Machine), true
	default:
		ensemble, _ := strconv.ParseUint(found.Ensemble, 16, 64)
		end := lineage.Point{Term: found.Term, Index: found.Index, TimeMs: max(0, found.Time.UnixMilli())}
		one.Time, one.Index, one.server = found.Time, found.Index, found.Server
		one.lineage = lineage.Of(found.Ancestors, ensemble, end)
	}
	return one, nil
}

// keepOneFileSystem marks the sources of other file systems than the one to recover. That is the one of the named
// sources, or else that of the disks, which is 0 if they are empty.
func keepOneFileSystem(all []*Source, ofDisks uint64) error {
	usable := slices.DeleteFunc(slices.Clone(all), func(s *Source) bool { return s.Problem != "" })
	if len(usable) == 0 {
		return nil
	}
	matchesDisks := func(s *Source) bool { return ofDisks != 0 && s.fileSystem == ofDisks }
	i := slices.IndexFunc(usable, func(s *Source) bool { return s.named })
	if i < 0 {
		i = slices.IndexFunc(usable, matchesDisks)
	}
	wanted := usable[max(i, 0)]
	for _, s := range usable {
		foreign := lineage.Compare(wanted.lineage, s.lineage).Relation == lineage.Foreign
		if s.Backup && wanted.Backup {
			foreign = s.fileSystem != wanted.fileSystem
		}
		switch {
		case s.Backup && ofDisks != 0 && foreign == matchesDisks(s):
			return fmt.Errorf("this server's disks belong to another file system than %s; check both, and "+
				"if that is the one to recover, move the contents of the disks elsewhere", wanted.Path)
		case foreign && (i < 0 || s.named):
			return fmt.Errorf("%s and %s belong to different file systems; give only the one to recover as SOURCE",
				wanted.Path, s.Path)
		case foreign:
			s.Problem, s.harmless = "it belongs to another file system", true
		}
	}
	return nil
}

// newestFirst orders sources. Of two histories that a restore has separated, the one that was in use last comes first.
func newestFirst(a, b *Source) int {
	if a.lineage == nil || b.lineage == nil { // it may be the newest
		return cmp.Compare(len(a.lineage), len(b.lineage))
	}
	aHasAll := lineage.Compare(a.lineage, b.lineage).Relation == lineage.Contained
	bHasAll := lineage.Compare(b.lineage, a.lineage).Relation == lineage.Contained
	switch {
	case aHasAll && bHasAll && a.Backup != b.Backup:
		aHasAll = b.Backup
	case aHasAll == bHasAll:
		return b.Time.Compare(a.Time)
	}
	if aHasAll {
		return -1
	}
	return 1
}
