package replica

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"path/filepath"
	"sync"
	"sync/atomic"

	"gopherwood/internal/engine/membership"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
)

// localState is what a server remembers of its own configuration: the file "local" (docs/format/identity.md). It is
// apart from the identity, whose unknown fields older versions refuse. Losing it only makes an edit count as none.
type localState struct {
	Format int `json:"format"`
	// Origin is at least the identity's. If it is less, a version that does not keep this file has run since.
	Origin     member.ID             `json:"origin"`
	Machine    string                `json:"machine"`              // Go type of the state machine
	Durable    bool                  `json:"durable,omitempty"`    // it is Durable
	Name       string                `json:"name,omitempty"`       // Config.Name
	Interfaces []string              `json:"interfaces,omitempty"` // the other optional ones of the state machine
	Checked    bool                  `json:"checked,omitempty"`    // see fencing.checkFirstStart
	Servers    membership.Tracker    `json:"servers"`
	Ancestors  string                `json:"ancestors,omitempty"` // this and the next: see descent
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

// readLocal returns the zero value for a file that is missing, corrupt, or of another format.
func readLocal(fsys vfs.FS, dir string) (l localState, err error) {
	b, err := vfs.ReadFile(fsys, filepath.Join(dir, localFile), maxLocalBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return l, fmt.Errorf("replica: data directory: %w", err)
	}
	if json.Unmarshal(b, &l) != nil || l.Format != localFormat {
		return localState{}, nil
	}
	return l, nil
}

// loadLocal reads what the last start has left.
func (d *directory) loadLocal() (err error) {
	if d.local, err = readLocal(d.fs, d.path); !d.id.formed() {
		d.local = localState{}
	} else if d.local.Origin < d.id.Origin {
		d.local.Servers = membership.Tracker{}
	}
	d.findings.Owner = d.compareOwner()
	return err
}

// saveLocal writes the file if anything has changed.
func (d *directory) saveLocal() error {
	d.stageLocal()
	return d.flushLocal()
}

// stageLocal encodes the state for flushLocal.
func (d *directory) stageLocal() (changed bool) {
	l := &d.local
	l.Format, l.Origin, l.Machine, l.Durable = localFormat, d.id.Origin, d.machine, d.durable
	l.Name, l.Interfaces = d.name, d.interfaces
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

// flushLocal writes what was staged last. Any goroutine may call it.
func (d *directory) flushLocal() error {
	w := &d.localWriter
	w.mu.Lock()
	defer w.mu.Unlock()
	if b := w.staged.Load(); b != w.saved {
		if err := vfs.WriteFile(d.fs, filepath.Join(d.path, localFile), *b); err != nil {
			return fmt.Errorf("replica: write %s: %w", localFile, err)
		}
		w.saved = b
	}
	return nil
}
