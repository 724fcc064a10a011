package chunkstore

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"gopherwood/internal/ark/backup"
	"gopherwood/internal/ark/database"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/vfs"
)

// Identity identifies a disk and its owner.
type Identity struct {
	Format     int    `json:"format"`      // up to FormatPOSIX; see identityFile
	FileSystem uint64 `json:"file_system"` // 0: none yet
	Disk       uint64 `json:"disk"`        // the number that the metadata servers assigned
	Server     uint16 `json:"server"`
	Place      int    `json:"place"` // among the server's disks

	// In format 3: the last change of the replication factor; see topology.Policy.
	Copies     int   `json:"copies,omitempty"`
	CopiesAtMs int64 `json:"copies_at_ms,omitempty"`
	// PlainChains lets restored metadata recreate its chain tables; see topology.Cluster.PlainChains.
	PlainChains int `json:"plain_chains,omitempty"`
}

// identityFile is disk.json. A disk is converted to format 5 by itself, but gets the features of formats 2 to 4 only when its
// cluster supports them. Features says how far that is, and is Identity.Format.
type identityFile struct {
	Identity
	Features int `json:"features,omitempty"`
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
)

// FormatElastic is the format that records deleted targets; see [Disk.Delete].
const FormatElastic = 3

// FormatPOSIX is the format that logs small overwrites as patches.
const FormatPOSIX = 4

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
	fs       vfs.FS
	dir      string
	id       Identity
	format   int         // of the file; 0 if there is none
	canPatch atomic.Bool // the file has FormatPOSIX
}

// read reads disk.json. A directory that has other files instead is refused: they may be a user's.
func (s *identityStore) read() error {
	if err := s.fs.MkdirAll(s.dir); err != nil {
		return fmt.Errorf("open a disk: %w", err)
	}
	name := path.Join(s.dir, identityName)
	f, err := s.fs.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return s.checkEmpty()
	}
	if err != nil {
		return fmt.Errorf("open a disk: %w", err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return err
	}
	b := make([]byte, min(size, maxIdentityBytes))
	if _, err := f.ReadAt(b, 0); err != nil && size > 0 {
		return fmt.Errorf("open a disk: %w", err)
	}
	var file identityFile
	if err := json.Unmarshal(b, &file); err != nil {
		return fmt.Errorf("%s can't be read (%w); if the disk is new, remove it, and if it has data, restore the file from a copy", name, err)
	}
	if s.id, s.format = file.Identity, file.Format; s.id.Format < 1 || s.id.Format > format {
		return ConfigError{fmt.Errorf("%s has format %d, and this version reads up to %d: "+
			"use the version that wrote it, or a later one", name, s.id.Format, format)}
	}
	if file.Format == format {
		s.id.Format = min(max(file.Features, 1), FormatPOSIX)
	}
	s.canPatch.Store(s.id.Format >= FormatPOSIX)
	return nil
}

// noteConverted makes earlier versions refuse the disk, whose table they can't read any more.
func (s *identityStore) noteConverted() error {
	if s.format == 0 {
		return nil
	}
	if err := s.write(s.id); !errors.Is(err, syscall.ENOSPC) { // a full disk gets another chance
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
func (d *Disk) Identity() Identity { return d.identity.id }

// SetIdentity stores the disk's identity. It must be called before other goroutines use the disk.
func (d *Disk) SetIdentity(id Identity) error {
	id.Format, id.Copies, id.CopiesAtMs = max(d.identity.id.Format, 1), d.identity.id.Copies, d.identity.id.CopiesAtMs
	id.PlainChains = d.identity.id.PlainChains
	return d.identity.write(id)
}

// NoteTopology records what older metadata must not undo after a restore. It is called like [Disk.Upgrade].
func (d *Disk) NoteTopology(f *topology.Cluster) error {
	id := d.identity.id
	if f.Policy.CopiesAtMs > id.CopiesAtMs {
		id.Copies, id.CopiesAtMs = f.Policy.Copies, f.Policy.CopiesAtMs
	}
	if id.PlainChains == 0 {
		id.PlainChains = f.PlainChains()
	}
	return d.identity.write(id)
}

// Upgrade gives the disk the features of format 2, 3 or 4, unless it has more. It must be called
// after SetIdentity, by one goroutine at a time.
func (d *Disk) Upgrade(to int) error {
	id := d.identity.id
	id.Format = max(id.Format, to)
	if err := d.identity.write(id); err != nil || d.Summary().Upgraded {
		return err
	}
	d.log.order.Lock()
	defer d.log.order.Unlock()
	d.log.add(&change{Kind: upgrade}, nil)
	return nil
}

func (s *identityStore) write(id Identity) error {
	if id == s.id && s.format == format {
		return nil
	}
	file := identityFile{id, id.Format}
	file.Format = format
	b, err := json.Marshal(file)
	if err != nil {
		return err
	}
	name := path.Join(s.dir, identityName)
	if err := vfs.WriteFile(s.fs, name, append(b, '\n')); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	s.id, s.format = id, format
	s.canPatch.Store(id.Format >= FormatPOSIX)
	return nil
}
