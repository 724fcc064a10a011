package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/raftlog"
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
	dir     string
	lineage lineage.Lineage // nil if it can't be read
	err     error           // why not
	corrupt bool            // lineage ends before the damage
}

// logsSetAside reads the logs in the subdirectories that asidePrefix names.
func (d *directory) logsSetAside() (all []asideLog) {
	if d.path == "" {
		return nil
	}
	for _, top := range d.asideIn(d.path, maxAsideDepth) {
		for _, dir := range append([]string{top}, d.namesIn(top, "log"+staleSuffix, "log"+damagedSuffix)...) {
			if !d.looksLikeData(dir) {
				continue
			}
			switch s, err := peekSource(d.fs, dir); {
			case err == nil:
				corrupt := s.log.Recovered().Corrupt != nil && dir == top // the server has got the others again from its peers
				all = append(all, asideLog{dir: dir, lineage: s.written(), corrupt: corrupt})
				_ = s.close() // it was only read
			case !errors.Is(err, errNoData):
				all = append(all, asideLog{dir: dir, err: err})
			}
		}
	}
	return all
}

// asideIn also looks inside those directories: renaming old/ to a name that exists moves it there.
func (d *directory) asideIn(dir string, depth int) (all []string) {
	for _, sub := range d.namesIn(dir, asidePrefix) {
		if all = append(all, sub); depth > 1 {
			all = append(all, d.asideIn(sub, depth-1)...)
		}
	}
	return all
}

// namesIn returns the paths of the entries that begin with one of the prefixes.
func (d *directory) namesIn(dir string, prefixes ...string) (paths []string) {
	names, _ := d.fs.List(dir) // it may be a file, or gone
	for _, name := range names {
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths
}

// looksLikeData reports whether dir is a log directory or has one, or may.
func (d *directory) looksLikeData(dir string) bool {
	names, err := d.fs.List(dir)
	if err != nil {
		return errors.Is(err, fs.ErrPermission)
	}
	_, err = raftlog.Owner(d.fs, dir)
	return slices.Contains(names, "log") || !errors.Is(err, fs.ErrNotExist)
}

// beyond says what the log holds that ours lacks; false if there is nothing.
func (a asideLog) beyond(fsys vfs.FS, ours lineage.Lineage) (left LeftBehind, v lineage.Verdict, found bool) {
	if missing, ok := errors.AsType[*raftlog.MissingError](a.err); ok {
		return LeftBehind{Dir: a.dir, Amount: "the snapshots of a log that is missing from " + missing.Segments + ", and can be read only with that disk"},
			lineage.Verdict{Relation: lineage.Unknown}, true
	}
	if a.err != nil {
		return LeftBehind{Dir: a.dir, Amount: "a log that can't be read, and may be newer"}, lineage.Verdict{Relation: lineage.Unknown}, true
	}
	switch v = lineage.Compare(ours, a.lineage); {
	case a.corrupt && v.Relation != lineage.Foreign:
		amount := fmt.Sprintf("a corrupt log of ensemble %016x, perhaps with newer writes beyond the damage", v.Theirs.Ensemble)
		return LeftBehind{Dir: a.dir, Amount: amount, Unexpected: v.Relation == lineage.Newer && !v.Consent}, v, true
	case v.Relation == lineage.Contained:
		return left, v, false
	}
	writes := 0
	if v.Relation == lineage.Newer {
		if s, err := peekSource(fsys, a.dir); err == nil { // else the amount is less exact
			writes = writesAfter(s.log, v.Fork)
			_ = s.close()
		}
	}
	return LeftBehind{Dir: a.dir, Amount: v.Amount(writes), Unexpected: v.Relation == lineage.Newer && !v.Consent}, v, true
}

// precedesRejoin reports whether the server in dataDir has since joined the log's own ensemble as a new member. A
// quorum with all committed writes has admitted it then, so nothing is lost even if the log can't be read.
func (a asideLog) precedesRejoin(fsys vfs.FS, dataDir string) bool {
	was, _ := readIdentity(fsys, a.dir) // without both identities, the log is reported
	is, _ := readIdentity(fsys, dataDir)
	return was != nil && is != nil && is.formed() && was.ClusterID == is.ClusterID && was.RaftID != is.RaftID
}

// checkSetAside refuses to rebuild an ensemble from source beside data that source lacks, unless its loss is accepted.
func (c *RestoreConfig) checkSetAside(source lineage.Lineage) error {
	d := directory{fs: c.disk(), path: c.Dir}
	var refusals []string
	for _, a := range d.logsSetAside() {
		left, v, found := a.beyond(d.fs, source)
		if left.ServerID = c.ServerID; found && c.LeftBehind != nil {
			c.LeftBehind(left)
		}
		if found && a.err == nil && !v.Consent && !c.AllowDataLoss && (!c.rollsBack || v.Relation == lineage.Foreign) {
			refusals = append(refusals, a.dir+" holds "+left.Amount)
		}
	}
	if refusals == nil {
		return nil
	}
	return fmt.Errorf(`%w: %s. To continue from that data, use "gopherwood cluster recover" with that directory; to leave it behind, add --allow-data-loss`,
		ErrDataLoss, strings.Join(refusals, "; "))
}
