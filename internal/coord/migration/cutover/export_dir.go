package cutover

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/vfs"
)

// manifestName is the file that marks a directory as the output of BackByFiles. It is written before all others, and
// again when they are complete.
const manifestName = ".gopherwood-export.json"

type manifest struct {
	Format string            `json:"format"`
	Zxid   int64             `json:"zxid,omitempty"`
	Files  *migrate.Exported `json:"files,omitempty"` // with relative Dirs; nil while they are incomplete
}

// ExportDir is the directory of a rollback by files.
type ExportDir struct {
	FS       vfs.FS          // that has Dir
	Dir      string          // empty, absent, or the output of an earlier attempt
	Version  migrate.Version // of the ZooKeeper that will start on the files
	NoDigest bool            // for a ZooKeeper with digest.enabled=false
}

// format tells the exports of one state apart.
func (d ExportDir) format() string { return fmt.Sprintf("%v, digest %v", d.Version, !d.NoDigest) }

// inspect returns the complete export that the directory has, or nil if one can be written there.
func (d ExportDir) inspect() (*migrate.Exported, error) {
	names, err := withoutManifest{d.FS}.List(d.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, usagef("--by-files: %w", err)
	}
	if len(slices.DeleteFunc(names, func(name string) bool { return name == "lost+found" })) == 0 {
		return nil, nil
	}
	var m manifest
	data, err := vfs.ReadFile(d.FS, filepath.Join(d.Dir, manifestName), maxManifestBytes)
	switch {
	case err != nil || json.Unmarshal(data, &m) != nil:
	case m.Files == nil:
		if _, err := d.leftovers(d.Dir); err == nil {
			return nil, nil
		}
	case m.Format == d.format() && d.resolve(&m):
		return m.Files, nil
	}
	return nil, usagef("--by-files %q is not empty; specify an empty or new directory", d.Dir)
}

// resolve completes m.Files, and reports whether their snapshots are still there.
func (d ExportDir) resolve(m *manifest) bool {
	m.Files.Zxid = m.Zxid
	for i, name := range m.Files.Dirs {
		m.Files.Dirs[i] = filepath.Join(d.Dir, name)
		if _, err := d.FS.Stat(filepath.Join(m.Files.Dirs[i], "version-2", fmt.Sprintf("snapshot.%x", m.Zxid))); err != nil {
			return false
		}
	}
	return true
}

// What migrate.Write creates.
var (
	exportedDir  = regexp.MustCompile(`^(server\.\d+|version-2(\.unfinished)?)$`)
	exportedFile = regexp.MustCompile(`^(myid(\.unfinished)?|snapshot\.[0-9a-f]+|currentEpoch|acceptedEpoch)$`)
)

// leftovers are the paths of an incomplete export, each before its directory. It fails if there is anything else, such
// as the log of a ZooKeeper that has been started there.
func (d ExportDir) leftovers(dir string) (paths []string, err error) {
	names, err := withoutManifest{d.FS}.List(dir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		path := filepath.Join(dir, name)
		switch {
		case name == "lost+found":
			continue
		case exportedDir.MatchString(name):
			inner, err := d.leftovers(path)
			if err != nil {
				return nil, err
			}
			paths = append(paths, inner...)
		case !exportedFile.MatchString(name):
			return nil, fmt.Errorf("%s is not part of an export", path)
		}
		paths = append(paths, path)
	}
	return paths, nil
}

// nearest is the directory, or its closest ancestor that exists.
func (d ExportDir) nearest() string {
	for dir := filepath.Clean(d.Dir); ; dir = filepath.Dir(dir) {
		if _, err := d.FS.List(dir); !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			return dir
		}
	}
}

// checkWritable leaves nothing behind.
func checkWritable(fsys vfs.FS, dir string) error {
	name := filepath.Join(dir, manifestName+".probe")
	f, err := fsys.Create(name)
	if err != nil {
		return err
	}
	_, err = f.Write([]byte{0})
	return errors.Join(err, f.Close(), fsys.Remove(name))
}

// checkSpace refuses a file system that is known to have less than size bytes free.
func (d ExportDir) checkSpace(size int64) error {
	if free, err := d.FS.Free(d.nearest()); err == nil && free < uint64(size) {
		return refusef("--by-files %s has %d bytes free, and the files need about %d; specify another directory", d.Dir, free, size)
	}
	return nil
}

// write replaces an incomplete export, if there is one, by that of t.
func (d ExportDir) write(t *tree.Tree) (*migrate.Exported, error) {
	if err := d.prepare(); err != nil {
		return nil, err
	}
	done, err := migrate.Write(withoutManifest{d.FS}, t, d.Version, d.Dir, d.NoDigest)
	if err != nil {
		return nil, err
	}
	relative := *done
	relative.Dirs = nil
	for _, dir := range done.Dirs {
		name, _ := filepath.Rel(d.Dir, dir) // it is inside
		relative.Dirs = append(relative.Dirs, name)
	}
	return done, d.writeManifest(manifest{d.format(), done.Zxid, &relative})
}

func (d ExportDir) prepare() error {
	if err := d.FS.MkdirAll(d.Dir); err != nil {
		return err
	}
	if _, err := d.inspect(); err != nil { // somebody may have put files there meanwhile
		return err
	}
	if err := d.writeManifest(manifest{Format: d.format()}); err != nil {
		return err
	}
	paths, err := d.leftovers(d.Dir)
	for _, path := range paths {
		err = errors.Join(err, d.FS.Remove(path))
	}
	return err
}

func (d ExportDir) writeManifest(m manifest) error {
	data, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return vfs.WriteFile(d.FS, filepath.Join(d.Dir, manifestName), data)
}

// withoutManifest hides the manifest and its temporary files, so that a directory with nothing else counts as empty.
type withoutManifest struct{ vfs.FS }

func (w withoutManifest) List(dir string) ([]string, error) {
	names, err := w.FS.List(dir)
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, manifestName) }), err
}
