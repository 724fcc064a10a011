package storage

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"sync"
	"sync/atomic"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/platform/vfs"
)

// AccessKeeper merges the access settings of a server's disks with those of the metadata, which may be older after a
// restore. The zero value is ready, and it is safe for concurrent use.
type AccessKeeper struct {
	// Enforce, if not nil, is called with the keeper locked whenever the merged settings may have changed.
	Enforce func(topology.Access)

	kept   atomic.Pointer[accessFile] // what the disks are to have; nil: nothing
	behind atomic.Bool                // the metadata lacks a part of that

	mu      sync.Mutex                 // guards the fields below
	cluster topology.Cluster           // the latest
	stored  map[uint64]topology.Access // by file system
}

// accessFile is the content of chunkstore.AccessFile.
type accessFile struct {
	Format     int    `json:"format"`
	FileSystem uint64 `json:"file_system"`
	topology.Access
}

// Note takes a topology. It ignores one that is older than the last.
func (k *AccessKeeper) Note(f topology.Cluster) {
	k.mu.Lock()
	defer k.mu.Unlock()
	old := k.cluster
	if f.Rev <= old.Rev {
		return
	}
	k.cluster = f
	sameList := f.Denied == old.Denied || f.Denied != nil && old.Denied != nil && f.Denied.Rev == old.Denied.Rev
	if !sameList || f.ID != old.ID || f.Level != old.Level || f.Policy != old.Policy {
		k.updateLocked()
	}
}

func (k *AccessKeeper) add(file accessFile) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.storeLocked(file.FileSystem, file.Access)
	k.updateLocked()
}

func (k *AccessKeeper) storeLocked(fileSystem uint64, a topology.Access) {
	if k.stored == nil {
		k.stored = make(map[uint64]topology.Access)
	}
	k.stored[fileSystem] = k.stored[fileSystem].Merge(a)
}

func (k *AccessKeeper) updateLocked() {
	f := &k.cluster
	all := f.Access()
	if f.Level >= topology.LevelLeases { // below it, a cancellation leaves no record
		k.storeLocked(f.ID, all)
	}
	own := k.stored[f.ID]
	var kept topology.Access
	if file := k.kept.Load(); file != nil {
		kept = file.Access
	}
	if !kept.Includes(own) {
		k.kept.Store(&accessFile{accessFormat, f.ID, own})
	}
	k.behind.Store(!all.Includes(own))
	for fileSystem, a := range k.stored {
		if fileSystem == f.ID || f.ID == 0 { // until the file system is known, any disk may be its own
			all = all.Merge(a)
		}
	}
	if k.Enforce != nil {
		k.Enforce(all)
	}
}

// report returns wire.Heartbeat.Access.
func (k *AccessKeeper) report() *topology.Access {
	if file := k.kept.Load(); file != nil {
		return &file.Access
	}
	return nil
}

// loadAccess gives the disk's access settings to the keeper.
func loadAccess(d *disk) error {
	b, err := vfs.ReadFile(d.fs, path.Join(d.dir, chunkstore.AccessFile), maxAccessBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	var file accessFile
	if err := json.Unmarshal(b, &file); err != nil {
		return err
	}
	if file.Format != accessFormat {
		return fmt.Errorf("it has format %d, and this version reads %d", file.Format, accessFormat)
	}
	d.s.cfg.Access.add(file)
	return nil
}

// saveAccess writes the access settings to the disk, if they have changed.
func (w *reconciler) saveAccess() error {
	file := w.d.s.cfg.Access.kept.Load()
	if file == w.savedAccess {
		return nil
	}
	b, _ := json.Marshal(file) // it has only strings, integers and booleans
	if err := vfs.WriteFile(w.d.fs, path.Join(w.d.dir, chunkstore.AccessFile), append(b, '\n')); err != nil {
		return fmt.Errorf("write %s: %w", chunkstore.AccessFile, err)
	}
	w.savedAccess = file
	return nil
}
