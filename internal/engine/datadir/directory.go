package datadir

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
)

// Dir is a server's data directory, and what this process has of it open:
//
//	LOCK        from Lock to Unlock, nobody else uses the directory
//	identity    who the server is: ID, as it was last saved
//	local       what it remembers of its configuration: Local
//	log/        its log and its snapshots: Log. The segments may be in Config.LogDir
//
// The identity decides what the rest is worth. A log counts only once the identity names an ensemble, so a new log is
// written first and the identity after it; if the process dies in between, the next one removes that log. A log holds
// all that the server has acknowledged as ID.RaftID; a server whose log is gone or damaged goes on as another
// incarnation (Rejoin). So, after Open and between any two calls:
//
//	ID.Formed() == (Log != nil)
//
// It belongs to whoever drives the replica: Start, and then the loop goroutine. Once there is a node, other goroutines
// use Log as far as a raftlog.Log allows, and read ID.RaftID and ID.ClusterID, which are constant by then.
type Dir struct {
	Config

	logLock        io.Closer // of LogDir; nil: not taken
	lock           io.Closer // nil: not taken
	ID             identity
	Local          LocalState
	localWriter    localWriter
	Log            *raftlog.Log
	PreviousOrigin member.ID // the origin of the start before this one
	Findings       findings  // of this start
}

// Config says where a directory is, and who wants to use it.
type Config struct {
	FS         vfs.FS
	Path       string
	LogDir     string // for the log's segments; "": they are in Path
	LogOptions raftlog.Options
	Server     uint16
	Name       string // of the service
	Alone      bool   // no other server has what is in it
	Joinable   bool   // it is the first, and others may join it
	Machine    string // the state machine's name
	Durable    bool   // the state machine has a database
	Interfaces []string
	DryRun     bool         // Initialize writes nothing
	Logger     *slog.Logger // nil: none
}

// New returns a directory that is not locked yet.
func New(c Config) *Dir {
	d := &Dir{Config: c}
	d.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if vfs.SameDir(c.LogDir, c.Path) || vfs.SameDir(c.LogDir, d.logPath()) {
		d.LogDir = ""
	}
	return d
}

// OpenStopped locks the directory of a server that does not run, and opens its log, for a state machine without a
// database. The caller closes the log and releases the directory.
func OpenStopped(dir, machine string) (*Dir, error) {
	d := New(Config{FS: vfs.OS(), Path: dir, Alone: true})
	id, err := readIdentity(d.FS, dir)
	if err != nil {
		return nil, err
	}
	if id == nil || !id.Formed() {
		return nil, fmt.Errorf("replica: %s is not an initialized data directory", dir)
	}
	local, err := ReadLocal(d.FS, dir)
	if err != nil {
		return nil, err
	}
	if local.Durable {
		return nil, ErrDurableHidden(dir, local.Machine, machine)
	}
	d.ID, d.Server = *id, id.RaftID.Server()
	if err := d.Lock(fmt.Sprintf("read, process %d", os.Getpid())); err != nil {
		return nil, err
	}
	if err := d.openLog(); err != nil {
		return nil, errors.Join(err, d.Unlock())
	}
	return d, nil
}

// lockName is the file in the directory that says who uses it.
const lockName = "LOCK"

// Lock makes the directory if there is none, and locks it for this process, which owner names to others who want it.
func (d *Dir) Lock(owner string) (err error) {
	if err := d.FS.MkdirAll(d.Path); err != nil {
		return fmt.Errorf("replica: data directory: %w", err)
	}
	d.lock, err = d.FS.Lock(filepath.Join(d.Path, lockName), owner)
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("replica: data directory %s is in use: %w", d.Path, err)
	case err != nil:
		return fmt.Errorf("replica: data directory %s: %w", d.Path, err)
	}
	return nil
}

// Identify reads who the server is, or makes it up, and names the stream of this start. voters is how many servers are
// to form the ensemble.
func (d *Dir) Identify(voters int) error {
	f := &d.Findings
	switch {
	case d.Alone:
		f.List = ListAlone
	case d.Joinable:
		f.List = ListJoinable
	case voters == 1:
		f.List = ListObservers
	}
	var err error
	if f.Marker, f.marker, err = d.readMarker(); err != nil {
		return err
	}
	for _, gather := range []func() error{d.loadIdentity, d.loadLocal, d.attachLog} {
		err := gather()
		if err = cmp.Or(d.Check(), err); err != nil { // a marker also explains files that can't be read
			return err
		}
	}
	d.PreviousOrigin = d.ID.Origin
	d.ID.newOrigin(time.Now().UnixMilli())
	return d.Save()
}

// loadIdentity reads the identity, or makes one up.
func (d *Dir) loadIdentity() error {
	id, err := readIdentity(d.FS, d.Path)
	if err != nil {
		return err
	}
	if id == nil {
		if _, err := d.FS.List(d.logPath()); err == nil && !isLogDir(d.FS, d.logPath()) {
			d.Findings.Identity = IdentityMissing
			return nil
		}
		id = new(newIdentity(d.Server))
	}
	if len(id.Bootstrap) == 1 && d.Joinable {
		id.Restored = true // it was alone, and now others may join it
	}
	d.ID, d.Findings.Identity = *id, id.kind(d.Server)
	return nil
}

// Save writes the identity down.
func (d *Dir) Save() error {
	d.Findings.Identity = d.ID.kind(d.Server)
	if err := d.SaveLocal(); err != nil { // first: see LocalState.Origin
		return err
	}
	return d.ID.write(d.FS, d.Path)
}

// Place tells this directory from a copy of it.
func (d *Dir) Place() string { return vfs.PlaceOf(d.lock) }

func (d *Dir) logPath() string { return filepath.Join(d.Path, "log") }

// Open opens the log of a server that belongs to an ensemble; another has none. With an empty log a server never goes
// on under its old id: a founder's log begins before its identity says so, and whoever was let in and lost its log
// would not know what it had acknowledged.
func (d *Dir) Open() error {
	if !d.ID.Formed() {
		return nil
	}
	f, err := &d.Findings, d.openLog()
	switch damage, corrupt := errors.AsType[*raftlog.CorruptError](err); {
	case corrupt:
		f.Log, f.log = LogCorrupt, damage
	case err != nil:
		return err
	case d.Log.Empty():
		f.Log = LogEmpty
	}
	f.Repeated = len(namesIn(d.FS, d.Path, "log"+staleSuffix, "log"+damagedSuffix)) >= maxLogsAside
	v, err := d.Decide()
	if v.Action == Rejoin {
		return d.Rejoin(v.Reason)
	}
	return err
}

// openLog opens the log of a member.
func (d *Dir) openLog() error {
	o := d.LogOptions
	binary.LittleEndian.PutUint64(o.Identity[:], d.ID.ClusterID)
	binary.LittleEndian.PutUint64(o.Identity[8:], uint64(d.ID.RaftID))
	l, err := raftlog.Open(d.FS, d.logPath(), o)
	if _, corrupt := errors.AsType[*raftlog.CorruptError](err); corrupt {
		return errCorruptLog(err)
	}
	if err != nil {
		return fmt.Errorf("replica: %w", err)
	}
	if kept := l.Recovered().FellBack; kept != "" {
		d.Logger.Error("the newest snapshot is unreadable; trying the previous one and the log; check the disk", "snapshot", kept)
	}
	if cut := l.Recovered().Cut; cut > 0 {
		d.Logger.Warn("discarded the Raft log's incomplete tail, which is expected after a crash", "batches", cut)
	}
	d.Log = l
	return nil
}

// SplitOwner takes apart the identity that openLog gives a log.
func SplitOwner(id raftlog.Identity) (cluster uint64, server uint16) {
	return binary.LittleEndian.Uint64(id[:]), member.ID(binary.LittleEndian.Uint64(id[8:])).Server()
}

// freshLog opens an empty log. Files of an earlier try, which never counted, are removed.
func (d *Dir) freshLog() error {
	if err := d.clearLog(); err != nil {
		return fmt.Errorf("replica: remove an incomplete log: %w", err)
	}
	if err := d.openLog(); err != nil {
		return err
	}
	return d.moveNewLog()
}

// clearLog removes all files of a log.
func (d *Dir) clearLog() error { return raftlog.Clear(d.FS, d.logPath(), notOurs...) }

// CloseLog closes the log if it is open.
func (d *Dir) CloseLog() error {
	if d.Log == nil {
		return nil
	}
	return d.Log.Close()
}

// Unlock lets others have the directory.
func (d *Dir) Unlock() (err error) {
	for _, lock := range []io.Closer{d.logLock, d.lock} {
		if lock != nil {
			err = errors.Join(err, lock.Close())
		}
	}
	return err
}
