package zkmodel

import (
	"context"
	"io"
	"net"
	"sync"

	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// Ensemble is what the servers of one simulation share. Its callbacks must not call back into the model.
type Ensemble struct {
	Logf  func(server uint64, format string, args ...any)
	Failf func(format string, args ...any) // a peer has broken the protocol, or data differs
	// Elected is called when a leader has a quorum for its epoch and begins to serve.
	Elected func(server uint64, data Data)
	// Proposed is called when a leader proposes to create a znode.
	Proposed func(server uint64, path string)

	mu sync.Mutex
}

// Data looks up a znode.
type Data func(path string) (stat zk.Stat, exists bool)

// Sockets are those of one process.
type Sockets interface {
	Dial(ctx context.Context, addr string) (net.Conn, error)
	Listen(port int) net.Listener
	// Close closes all connections and listeners.
	Close()
}

// Settings are what a server reads when it starts, besides its members.
type Settings struct {
	Version         string // "3.8.0" or "3.9.5"
	ReconfigEnabled bool
	SyncEnabled     bool // false: an observer writes no log
}

// Host is a machine with a ZooKeeper server.
type Host struct {
	ensemble *Ensemble
	id       uint64

	settings  Settings
	diffLimit int     // how many transactions a learner may lack and still get a DIFF
	members   config  // zoo.cfg, or its dynamic file
	next      *config // zoo.cfg.dynamic.next
	disk      disk
	process   *process // the last one
}

// disk is a data directory.
type disk struct {
	snapshot      *database
	log           []txn // after the snapshot
	acceptedEpoch int64
	currentEpoch  int64
}

// NewHost returns a machine with an empty data directory.
func (e *Ensemble) NewHost(id uint64, s Settings, members member.Lines, diffLimit int) *Host {
	return &Host{ensemble: e, id: id, settings: s, diffLimit: diffLimit, members: config{lines: members}, disk: disk{snapshot: newDatabase()}}
}

func (h *Host) locked(do func()) {
	h.ensemble.mu.Lock()
	defer h.ensemble.mu.Unlock()
	do()
}

func (h *Host) running() bool { return h.process != nil && !h.process.dead }

// Start starts the server, unless it runs.
func (h *Host) Start(open func() Sockets) {
	h.locked(func() {
		if !h.running() {
			h.process = startProcess(h, open())
		}
	})
}

// Stop kills the server, if it runs. ZooKeeper does nothing on SIGTERM that its peers could tell from SIGKILL.
func (h *Host) Stop() {
	h.locked(func() {
		if h.running() {
			h.process.kill()
		}
	})
}

// Running reports whether the server's process exists.
func (h *Host) Running() (running bool) {
	h.locked(func() { running = h.running() })
	return running
}

// Mode is "leader", "follower" or "observer" while the server serves clients, and otherwise empty.
func (h *Host) Mode() (mode string) {
	h.locked(func() {
		if h.running() {
			mode = h.process.mode()
		}
	})
	return mode
}

// Lookup is the Data in the memory of the last process.
func (h *Host) Lookup(path string) (stat zk.Stat, exists bool) {
	h.locked(func() { stat, exists = h.process.db.lookup(path) })
	return stat, exists
}

// Members are the server.N lines in the configuration file.
func (h *Host) Members() (lines member.Lines) {
	h.locked(func() { lines = h.members.lines })
	return lines
}

// WriteMembers replaces the configuration file and deletes the dynamic files. The next process reads it.
func (h *Host) WriteMembers(lines member.Lines) {
	h.locked(func() { h.members, h.next = config{lines: lines}, nil })
}

// Settings are those of the next process.
func (h *Host) Settings() (s Settings) {
	h.locked(func() { s = h.settings })
	return s
}

// WriteSettings changes them.
func (h *Host) WriteSettings(s Settings) { h.locked(func() { h.settings = s }) }

// SetDiffLimit says how many transactions a learner may lack and still get a DIFF (snapshotSizeFactor).
func (h *Host) SetDiffLimit(n int) { h.locked(func() { h.diffLimit = n }) }

// Wipe empties the data directory of a stopped server.
func (h *Host) Wipe() { h.locked(func() { h.disk = disk{snapshot: newDatabase()} }) }

// Install replaces the data directory of a stopped server with a snapshot file and its epoch.
func (h *Host) Install(snapshot io.Reader, zxid, epoch int64) error {
	db := emptyDatabase(zxid)
	if _, err := zkdata.ReadSnapshot(snapshot, "snapshot", db); err != nil {
		return err
	}
	h.locked(func() { h.disk = disk{snapshot: db, acceptedEpoch: epoch, currentEpoch: epoch} })
	return nil
}
