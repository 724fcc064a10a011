package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/errclass"
	"gopherwood/internal/platform/vfs"
)

// asidePrefix begins the names of subdirectories in which an operator has set old data aside (docs/operations/backup-restore.md).
const asidePrefix = "old"

// LeftBehind is data that an ensemble lacks, or may lack.
type LeftBehind struct {
	ServerID uint16 // that has it
	Dir      string // where it was set aside there; "" for the data directory of a server that was fenced
	Amount   string // whose data it is, and how much, for people
	// Unexpected says that it is known to be newer than the ensemble's source, and that nobody has accepted its loss.
	Unexpected bool
}

// asideLog is a log that was set aside.
type asideLog struct {
	Dir     string
	lineage lineage.Lineage // nil if it can't be read
	Err     error           // why not
	corrupt bool            // lineage ends before the damage
}

// LogsSetAside reads the logs in the subdirectories that asidePrefix names.
func LogsSetAside(fsys vfs.FS, path string) (all []asideLog) {
	if path == "" {
		return nil
	}
	for _, top := range asideIn(fsys, path, maxAsideDepth) {
		for _, dir := range append([]string{top}, namesIn(fsys, top, "log"+staleSuffix, "log"+damagedSuffix)...) {
			if !looksLikeData(fsys, dir) {
				continue
			}
			switch s, err := PeekSource(fsys, dir); {
			case err == nil:
				corrupt := s.Log.Recovered().Corrupt != nil && dir == top // the server has got the others again from its peers
				all = append(all, asideLog{Dir: dir, lineage: s.writtenLineage(), corrupt: corrupt})
				_ = s.Close() // it was only read
			case !errors.Is(err, errNoData):
				all = append(all, asideLog{Dir: dir, Err: err})
			}
		}
	}
	return all
}

// asideIn also looks inside those directories: renaming old/ to a name that exists moves it there.
func asideIn(fsys vfs.FS, dir string, depth int) (all []string) {
	for _, sub := range namesIn(fsys, dir, asidePrefix) {
		all = append(all, sub)
		if depth > 1 {
			all = append(all, asideIn(fsys, sub, depth-1)...)
		}
	}
	return all
}

// namesIn returns the paths of the entries that begin with one of the prefixes.
func namesIn(fsys vfs.FS, dir string, prefixes ...string) (paths []string) {
	names, _ := fsys.List(dir) // it may be a file, or gone
	for _, name := range names {
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths
}

// looksLikeData reports whether dir is a log directory or has one, or may.
func looksLikeData(fsys vfs.FS, dir string) bool {
	names, err := fsys.List(dir)
	if err != nil {
		return errors.Is(err, fs.ErrPermission)
	}
	_, err = raftlog.Owner(fsys, dir)
	return slices.Contains(names, "log") || !errors.Is(err, fs.ErrNotExist)
}

// Surplus says what the log holds that ours lacks; false if there is nothing.
func (a asideLog) Surplus(fsys vfs.FS, ours lineage.Lineage) (left LeftBehind, v lineage.Verdict, found bool) {
	if missing, ok := errors.AsType[*raftlog.MissingError](a.Err); ok {
		return LeftBehind{Dir: a.Dir, Amount: "the snapshots of a log that is missing from " + missing.Segments + ", and can be read only with that disk"},
			lineage.Verdict{Relation: lineage.Unknown}, true
	}
	if a.Err != nil {
		return LeftBehind{Dir: a.Dir, Amount: "a log that can't be read, and may be newer"}, lineage.Verdict{Relation: lineage.Unknown}, true
	}
	switch v = lineage.Compare(ours, a.lineage); {
	case a.corrupt && v.Relation != lineage.Foreign:
		amount := fmt.Sprintf("a corrupt log of ensemble %016x, perhaps with newer writes beyond the damage", v.Theirs.Ensemble)
		return LeftBehind{Dir: a.Dir, Amount: amount, Unexpected: v.Relation == lineage.Newer && !v.Consent}, v, true
	case v.Relation == lineage.Contained:
		return left, v, false
	}
	writes := 0
	if v.Relation == lineage.Newer {
		if s, err := PeekSource(fsys, a.Dir); err == nil { // else the amount is less exact
			writes = WritesAfter(s.Log, v.Fork)
			_ = s.Close()
		}
	}
	return LeftBehind{Dir: a.Dir, Amount: v.Amount(writes), Unexpected: v.Relation == lineage.Newer && !v.Consent}, v, true
}

// precedesRejoin reports whether the server in dataDir has since joined the log's own ensemble as a new member. A
// quorum with all committed writes has admitted it then, so nothing is lost even if the log can't be read.
func (a asideLog) precedesRejoin(fsys vfs.FS, dataDir string) bool {
	was, _ := readIdentity(fsys, a.Dir) // without both identities, the log is reported
	is, _ := readIdentity(fsys, dataDir)
	return was != nil && is != nil && is.Formed() && was.ClusterID == is.ClusterID && was.RaftID != is.RaftID
}

// Copies returns the paths of all logs in the data directory and the log directory, other than the current one.
func (d *Dir) Copies() []string {
	copies := namesIn(d.FS, d.Path, "log"+staleSuffix, "log"+damagedSuffix)
	for _, a := range LogsSetAside(d.FS, d.Path) {
		copies = append(copies, a.Dir)
	}
	return append(copies, d.otherLogs()...)
}

// LockOwnFiles locks the data directory of a stopped server, and returns the names that make up its data.
func LockOwnFiles(fsys vfs.FS, dir string) (own []string, lock io.Closer, err error) {
	names, err := fsys.List(dir)
	if err != nil {
		return nil, nil, err
	}
	marks := []string{IdentityFile, localFile, incompleteFile, "myid", "old-partial"}
	isServers := slices.ContainsFunc(names, func(name string) bool { return slices.Contains(marks, name) })
	own = slices.DeleteFunc(names, func(name string) bool { return name == "myid" || isNoData(fsys, dir, name) })
	if len(own) > 0 && !isServers {
		return nil, nil, fmt.Errorf("%s is not a server's data directory: it has no file %q", dir, IdentityFile)
	}
	if lock, err = fsys.Lock(filepath.Join(dir, lockName), "set-aside"); errors.Is(err, vfs.ErrLocked) {
		err = errclass.Refused.New(err.Error() + "; stop that server first")
	}
	return own, lock, err
}

// isNoData reports whether an entry of a data directory is compatible with a new log there.
func isNoData(fsys vfs.FS, dir, name string) bool {
	return name == lockName || name == "lost+found" || strings.HasPrefix(name, asidePrefix) ||
		isLogDir(fsys, filepath.Join(dir, name))
}

// HasServed reports whether a member of an ensemble has been started with a data directory.
func HasServed(fsys vfs.FS, dir string) bool {
	id, _ := readIdentity(fsys, dir) // no server starts with one that can't be read
	return id != nil && id.Formed() && id.Origin != 0
}
