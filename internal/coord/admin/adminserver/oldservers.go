package adminserver

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"time"

	"gopherwood/internal/platform/vfs"
)

// OldServersFile is the file in the data directory by which a server remembers ZooKeeper's servers beyond "migrate finish",
// which removes them from the replicated state (docs/format/identity.md).
const OldServersFile = "old-servers"

// oldServersNote is that file's content.
type oldServersNote struct {
	Format   int       `json:"format"`
	Servers  string    `json:"servers"`           // as the state had them
	Finished time.Time `json:"finished,omitzero"` // when this server saw that it has them no more
}

// oldServersRecord keeps the file. It is read each time, so that an operator can end the watch by deleting it.
type oldServersRecord struct {
	fs  vfs.FS // constant
	dir string // constant; "": in memory only

	mu   sync.Mutex
	kept oldServersNote // guarded by mu
}

// update notes the servers that the state has, "" for none.
func (r *oldServersRecord) update(servers string, now time.Time) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	was := r.load()
	r.kept = was
	switch {
	case servers != "":
		r.kept = oldServersNote{Format: 1, Servers: servers}
	case was.Servers == "":
	case was.Finished.IsZero():
		r.kept.Finished = now
	case now.Sub(was.Finished) > rivalWatch:
		r.kept = oldServersNote{}
	}
	if r.kept == was || r.dir == "" {
		return nil
	}
	name := filepath.Join(r.dir, OldServersFile)
	if r.kept.Servers == "" {
		return r.fs.Remove(name)
	}
	b, err := json.Marshal(r.kept)
	return errors.Join(err, vfs.WriteFile(r.fs, name, b))
}

// load takes a file that is missing, corrupt or of another format for empty.
func (r *oldServersRecord) load() (o oldServersNote) {
	if r.dir == "" {
		return r.kept
	}
	b, err := vfs.ReadFile(r.fs, filepath.Join(r.dir, OldServersFile), maxOldServersBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return r.kept
	}
	if json.Unmarshal(b, &o) != nil || o.Format != 1 {
		return oldServersNote{}
	}
	return o
}

// servers are those that are remembered.
func (r *oldServersRecord) servers() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.kept.Servers
}
