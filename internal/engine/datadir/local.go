package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"gopherwood/internal/engine/membership"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
)

// LocalState is what a server remembers of its own configuration: the file "local" (docs/format/identity.md). It is
// apart from the identity, whose unknown fields older versions refuse. Losing it only makes an edit count as none.
type LocalState struct {
	Format int `json:"format"`
	// Origin is at least the identity's. If it is less, a version that does not keep this file has run since.
	Origin     member.ID             `json:"origin"`
	Machine    string                `json:"machine"`              // Go type of the state machine
	Durable    bool                  `json:"durable,omitempty"`    // it is Durable
	Name       string                `json:"name,omitempty"`       // Config.Name
	Interfaces []string              `json:"interfaces,omitempty"` // the other optional ones of the state machine
	Checked    bool                  `json:"checked,omitempty"`    // see the runtime's checkFirstStart
	Servers    membership.Tracker    `json:"servers"`
	Ancestors  string                `json:"ancestors,omitempty"` // this and the next: see LineageTracker
	Fenced     map[uint16]string     `json:"fenced,omitempty"`
	LastIPs    map[uint16]netip.Addr `json:"last_ips,omitempty"` // see peer.Config.LastIPs
}

// localWriter writes the latest content of the file, so that the loop goroutine need not wait for the disk.
type localWriter struct {
	staged atomic.Pointer[[]byte]
	mu     sync.Mutex // held while writing
	saved  *[]byte
}

const (
	localFormat = 1
	localFile   = "local"
)

// ReadLocal returns the zero value for a file that is missing, corrupt, or of another format.
func ReadLocal(fsys vfs.FS, dir string) (l LocalState, err error) {
	b, err := vfs.ReadFile(fsys, filepath.Join(dir, localFile), MaxLocalBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return l, fmt.Errorf("replica: data directory: %w", err)
	}
	if json.Unmarshal(b, &l) != nil || l.Format != localFormat {
		return LocalState{}, nil
	}
	return l, nil
}

// loadLocal reads what the last start has left.
func (d *Dir) loadLocal() (err error) {
	d.Local, err = ReadLocal(d.FS, d.Path)
	if !d.ID.Formed() {
		d.Local = LocalState{}
	} else if d.Local.Origin < d.ID.Origin {
		d.Local.Servers = membership.Tracker{}
	}
	d.Findings.Owner = d.compareOwner()
	return err
}

// SaveLocal writes the file if anything has changed.
func (d *Dir) SaveLocal() error {
	d.StageLocal()
	return d.FlushLocal()
}

// StageLocal encodes the state for FlushLocal.
func (d *Dir) StageLocal() (changed bool) {
	l := &d.Local
	l.Format, l.Origin, l.Machine, l.Durable = localFormat, d.ID.Origin, d.Machine, d.Durable
	l.Name, l.Interfaces = d.Name, d.Interfaces
	b, err := json.Marshal(l)
	if err != nil {
		panic(fmt.Sprintf("replica: encode %s: %v", localFile, err))
	}
	if was := d.localWriter.staged.Load(); was != nil && bytes.Equal(b, *was) {
		return false
	}
	d.localWriter.staged.Store(&b)
	return true
}

// FlushLocal writes what was staged last. Any goroutine may call it.
func (d *Dir) FlushLocal() error {
	w := &d.localWriter
	w.mu.Lock()
	defer w.mu.Unlock()
	if b := w.staged.Load(); b != w.saved {
		if err := vfs.WriteFile(d.FS, filepath.Join(d.Path, localFile), *b); err != nil {
			return fmt.Errorf("replica: write %s: %w", localFile, err)
		}
		w.saved = b
	}
	return nil
}

// compareOwner compares this start with what the last one has recorded, before anything is overwritten.
func (d *Dir) compareOwner() Owner {
	was := &d.Local
	if was.Name != "" && d.Name != "" && was.Name != d.Name {
		return OwnerOtherName
	}
	if was.Name != "" && d.Name == "" {
		d.Logger.Warn("this server was started without the name that its data directory had; any service can now use the directory, and join it", "was", was.Name, "machine", d.Machine)
	}
	if was.Durable && !d.Durable {
		return OwnerWasDurable
	}
	if gone := slices.DeleteFunc(slices.Clone(was.Interfaces), func(name string) bool { return slices.Contains(d.Interfaces, name) }); len(gone) > 0 {
		d.Logger.Error("the state machine no longer implements interfaces that it had at the last start, so their methods are not called; "+
			"unless that is intended, forward them through every wrapper", "machine", d.Machine, "was", was.Machine, "interfaces", gone)
	}
	return 0
}
