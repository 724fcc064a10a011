package chunkstore

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"syscall"

	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/storage/backup"
	"gopherwood/internal/platform/vfs"
)

// Identity identifies a disk and its owner.
type Identity struct {
	FileSystem uint64 `json:"file_system"` // 0: none yet
	Disk       uint64 `json:"disk"`        // the number that the metadata servers assigned
	Server     uint16 `json:"server"`
	Place      int    `json:"place"` // among the server's disks

	// The last change of the replication factor; see topology.Policy.
	Copies     int   `json:"copies,omitempty"`
	CopiesAtMs int64 `json:"copies_at_ms,omitempty"`
	// PlainChains lets restored metadata recreate its chain tables; see topology.Cluster.PlainChains.
	PlainChains int `json:"plain_chains,omitempty"`
}

// identityFile is disk.json.
type identityFile struct {
	Format int `json:"format"`
	Identity
	Features int `json:"features,omitempty"` // the highest earlier format whose records the table may have
}

// ScrubFile is the file in a disk's directory that holds the scrub's position.
const ScrubFile = "scrub.json"

// AccessFile is the file in a disk's directory that holds a topology.Access.
const AccessFile = "access.json"

const (
	identityName     = "disk.json"
	tableDir         = "table"
	maxIdentityBytes = 4096
	format           = 5 // has the table in a database
	features         = 4
)

// VitalFiles returns the files in a disk's directory that are unused while it is open, but are needed to open it.
func VitalFiles(dir string) []string {
	return []string{IdentityFile(dir), ReplicaIdentity(path.Join(dir, tableDir)), path.Join(dir, tableDir, database.DirName)}
}

// CheckRoom is database.CheckRoom for a disk's directory.
func CheckRoom(fsys vfs.FS, dir string) error {
	return database.CheckRoom(fsys, path.Join(dir, tableDir))
}

// IdentityFile is the file that makes a directory a disk.
func IdentityFile(dir string) string { return path.Join(dir, identityName) }

// PeekIdentity returns the identity of a disk that need not be open; zero if it has none that can be read.
func PeekIdentity(fsys vfs.FS, dir string) Identity {
	var file identityFile
	b, err := vfs.ReadFile(vfs.ReadOnly(fsys), IdentityFile(dir), maxIdentityBytes)
	if err != nil || json.Unmarshal(b, &file) != nil {
		return Identity{}
	}
	return file.Identity
}

// CheckStopped returns a vfs.ErrLocked if a server has the disk in a directory open.
func CheckStopped(fsys vfs.FS, dir string) error {
	lock, err := vfs.ReadOnly(fsys).Lock(path.Join(dir, tableDir, "LOCK"), "")
	if err == nil {
		return lock.Close()
	} else if errors.Is(err, vfs.ErrLocked) {
		return err
	}
	return nil // it may never have been opened
}

// ReplicaIdentity is the file that every data directory of package replica has (docs/format/identity.md).
func ReplicaIdentity(dir string) string { return path.Join(dir, "identity") }

// ConfigError reports that a directory can't be used because of the server's configuration, not because a disk has
// failed.
type ConfigError struct{ error }

// identityStore is a disk's disk.json.
type identityStore struct {
	fs   vfs.FS
	dir  string
	file identityFile // zero if there is none
}

// read reads disk.json. A directory that has other files instead is refused: they may be a user's.
func (s *identityStore) read() error {
	if err := s.fs.MkdirAll(s.dir); err != nil {
		return fmt.Errorf("open a disk: %w", err)
	}
	name := path.Join(s.dir, identityName)
	b, err := vfs.ReadFile(s.fs, name, maxIdentityBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return s.checkEmpty()
	}
	if err != nil {
		return fmt.Errorf("open a disk: %w", err)
	}
	if err := json.Unmarshal(b, &s.file); err != nil {
		return fmt.Errorf("%s can't be read (%w); if the disk is new, remove it, and if it has data, restore the file from a copy", name, err)
	}
	if s.file.Format < 1 || s.file.Format > format {
		return ConfigError{fmt.Errorf("%s has format %d, and this version reads up to %d: "+
			"use the version that wrote it, or a later one", name, s.file.Format, format)}
	}
	return nil
}

// noteConverted makes earlier versions refuse the disk, whose table they can't read any more.
func (s *identityStore) noteConverted() error {
	if s.file.Format == 0 {
		return nil
	}
	if err := s.write(s.file.Identity); !errors.Is(err, syscall.ENOSPC) { // a full disk gets another chance
		return err
	}
	return nil
}

// checkEmpty refuses a directory that has anything but the leftovers of an interrupted first start.
func (s *identityStore) checkEmpty() error {
	names, err := s.fs.List(s.dir)
	if err != nil {
		return err
	}
	for _, n := range names {
		own := []string{tableDir, "blocks", backup.DirName, identityName + ".new", identityName + ".tmp", "lost+found"}
		if !slices.Contains(own, n) && !isSetAside(n) && !strings.HasPrefix(n, ScrubFile) &&
			!strings.HasPrefix(n, AccessFile) {
			return ConfigError{fmt.Errorf("%s contains %q and is not an Ark disk: specify an empty directory", s.dir, n)}
		}
	}
	return nil
}

func isSetAside(name string) bool {
	return strings.HasPrefix(name, tableDir) && strings.HasSuffix(name, database.AsideSuffix)
}

// Identity returns the disk's identity.
func (d *Disk) Identity() Identity { return d.identity.file.Identity }

// SetIdentity stores the disk's identity. It must be called before other goroutines use the disk.
func (d *Disk) SetIdentity(id Identity) error {
	old := d.Identity()
	id.Copies, id.CopiesAtMs, id.PlainChains = old.Copies, old.CopiesAtMs, old.PlainChains
	return d.identity.write(id)
}

// NoteTopology records what older metadata must not undo after a restore. It must be called after SetIdentity, by
// one goroutine at a time.
func (d *Disk) NoteTopology(f *topology.Cluster) error {
	id := d.Identity()
	if f.Policy.CopiesAtMs > id.CopiesAtMs {
		id.Copies, id.CopiesAtMs = f.Policy.Copies, f.Policy.CopiesAtMs
	}
	id.PlainChains = cmp.Or(id.PlainChains, f.PlainChains())
	return d.identity.write(id)
}

func (s *identityStore) write(id Identity) error {
	file := identityFile{format, id, features}
	if file == s.file {
		return nil
	}
	b, _ := json.Marshal(file) // it has only integers
	name := path.Join(s.dir, identityName)
	if err := vfs.WriteFile(s.fs, name, append(b, '\n')); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	s.file = file
	return nil
}
