package raftlog

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gopherwood/internal/platform/vfs"
)

// The segments and the watermark may be on a disk of their own. The log's directory then keeps the snapshots, and a file
// that names the segment directory. That name is random, so no other log, nor an earlier copy, can be taken for this one.
// The file travels with the directory, so a log that was renamed or set aside still finds its segments.
const (
	locationName   = "location"
	locationFormat = 1
	placePrefix    = "raft-"
)

// placement is that file (docs/format/log.md). A log without one has the zero value.
type placement struct {
	Format  int    `json:"format"`
	Home    string `json:"home"`              // the log's directory when the file was written
	Current *place `json:"current,omitempty"` // nil: the segments are in the log's directory
	Discard *place `json:"discard,omitempty"` // a copy that is incomplete or superseded
	// Batch was durable when the log was last opened or closed. Segments that end before it are an old copy.
	Batch uint64 `json:"batch,omitempty"`
}

// place is a segment directory.
type place struct {
	Name     string `json:"name"`
	Parent   string `json:"parent"`   // absolute
	Relative string `json:"relative"` // Parent, from Home; for disks that are mounted or copied elsewhere together
}

// MissingError says that the segments of a log are not where it has left them.
type MissingError struct {
	Log      string // the log's directory
	Segments string // where they were
}

// Error implements error.
func (e *MissingError) Error() string {
	return fmt.Sprintf("raftlog: the segments of the log in %s are missing from %s", e.Log, e.Segments)
}

// Locate returns the directory with the segments of the log in dir, which may be dir itself. It looks in parents first, then
// where the log has left them.
func Locate(fsys vfs.FS, dir string, parents ...string) (string, error) {
	loc, err := readLocation(fsys, dir)
	if err != nil {
		return "", err
	}
	return loc.find(fsys, dir, parents)
}

// Others lists the segment directories in parent that are not those of the log in dir.
func Others(fsys vfs.FS, dir, parent string) (dirs []string) {
	loc, _ := readLocation(fsys, dir) // then all of them are listed
	names, _ := fsys.List(parent)     // it may not exist yet
	for _, name := range names {
		own := loc.Current != nil && loc.Current.Name == name || loc.Discard != nil && loc.Discard.Name == name
		if IsSegmentDir(name) && !own {
			dirs = append(dirs, filepath.Join(parent, name))
		}
	}
	return dirs
}

// IsSegmentDir reports whether a segment directory may have that name.
func IsSegmentDir(name string) bool {
	digits, ok := strings.CutPrefix(name, placePrefix)
	_, isNumber := parseName(digits, "")
	return ok && isNumber
}

func readLocation(fsys vfs.FS, dir string) (loc placement, err error) {
	name := filepath.Join(dir, locationName)
	var b []byte
	if _, err = fsys.Stat(name); errors.Is(err, fs.ErrNotExist) {
		return loc, nil
	} else if err == nil {
		b, err = vfs.ReadFile(vfs.ReadOnly(fsys), name, maxLocationBytes)
	}
	if err != nil {
		return loc, fmt.Errorf("raftlog: read the log's location: %w", err)
	}
	if json.Unmarshal(b, &loc) != nil || loc.Format != locationFormat || !loc.Current.valid() || !loc.Discard.valid() {
		return placement{}, fmt.Errorf("raftlog: %s is corrupt, or from a newer version; restore that file", name)
	}
	return loc, nil
}

// write replaces the file durably, or removes it if there is nothing to say.
func (loc placement) write(fsys vfs.FS, dir string) (err error) {
	if loc.Current == nil && loc.Discard == nil {
		return removeDurably(fsys, dir, locationName)
	}
	if loc.Home, err = filepath.Abs(dir); err != nil {
		return err
	}
	loc.Format = locationFormat
	b, err := json.MarshalIndent(loc, "", "  ")
	if err != nil {
		return err
	}
	return vfs.WriteFile(fsys, filepath.Join(dir, locationName), append(b, '\n'))
}

// checkAge detects segments that are older than the log's directory, as after a restore of the log disk alone.
func (r *recovery) checkAge() error {
	l := r.l
	if l.segs.dir == l.snaps.dir {
		return nil
	}
	loc, err := readLocation(l.segs.fs, l.snaps.dir)
	if err != nil || loc.Current == nil || r.last.seq >= loc.Batch {
		return err
	}
	err = r.corrupt(watermarkName, 0, fmt.Sprintf("the log disk is an old copy, which ends at batch %d of at least %d; mount the current one if it exists", r.last.seq, loc.Batch))
	if l.o.salvage {
		l.report.Corrupt = cmp.Or(l.report.Corrupt, err)
		return nil
	}
	return err
}

// noteBatch records a durable batch for checkAge.
func (l *Log) noteBatch(seq uint64) {
	if l.segs.dir == l.snaps.dir || l.o.salvage {
		return
	}
	if loc, err := readLocation(l.segs.fs, l.snaps.dir); err == nil && loc.Current != nil && seq > loc.Batch {
		loc.Batch = seq
		_ = loc.write(l.segs.fs, l.snaps.dir) // the earlier number stays true, and a full data disk must not stop the log
	}
}

func (loc placement) find(fsys vfs.FS, dir string, parents []string) (string, error) {
	if loc.Current == nil {
		return dir, nil
	}
	for _, candidate := range loc.Current.candidates(dir, parents) {
		switch names, err := fsys.List(candidate); {
		case slices.ContainsFunc(names, isSegmentFile):
			return candidate, nil
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return "", fmt.Errorf("raftlog: list the segments: %w", err)
		}
	}
	return "", &MissingError{Log: dir, Segments: loc.Current.path()}
}

func newPlace(dir, parent, name string) (*place, error) {
	home, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	p := &place{Name: name}
	if p.Parent, err = filepath.Abs(parent); err == nil {
		p.Relative, err = filepath.Rel(home, p.Parent)
	}
	return p, err
}

func (p *place) valid() bool { return p == nil || IsSegmentDir(p.Name) && filepath.IsAbs(p.Parent) }

func (p *place) path() string { return filepath.Join(p.Parent, p.Name) }

// candidates are the paths that the place may have now, the preferred one first.
func (p *place) candidates(dir string, parents []string) (paths []string) {
	for _, parent := range slices.Concat(parents, []string{filepath.Join(dir, p.Relative), p.Parent}) {
		if parent != "" {
			paths = append(paths, filepath.Join(parent, p.Name))
		}
	}
	return paths
}

// isSegmentFile reports whether a file belongs in the segment directory.
func isSegmentFile(name string) bool {
	_, isLog := parseName(name, logSuffix)
	_, isSpare := parseName(name, spareSuffix)
	return isLog || isSpare || name == watermarkName
}

func removeDurably(fsys vfs.FS, dir string, names ...string) error {
	for _, name := range names {
		if err := fsys.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return fsys.SyncDir(dir)
}
