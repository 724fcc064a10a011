package replica

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"time"

	"gopherwood/internal/engine/admission"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
)

// directory is a server's data directory, and what this process has of it open:
//
//	LOCK        from take to release, nobody else uses the directory
//	identity    who the server is: id, as it was last saved
//	local       what it remembers of its configuration: local
//	log/        its log and its snapshots: log. The segments may be elsewhere: logDisk
//
// The identity decides what the rest is worth. A log counts only once the identity names an ensemble, so a new log is
// written first and the identity after it; if the process dies in between, the next one removes that log. A log holds
// all that the server has acknowledged as id.RaftID; a server whose log is gone or damaged goes on as another
// incarnation (renew). So, after open and between any two calls:
//
//	id.formed() == (log != nil)
//
// It belongs to whoever drives the replica: Start, and then the loop goroutine. Once there is a node, other goroutines
// use log as far as a raftlog.Log allows, and read id.RaftID and id.ClusterID, which are constant by then.
type directory struct {
	// Constant.
	fs           vfs.FS
	path         string
	server       uint16   // that it belongs to
	alone        bool     // no other server has what is in it
	joinable     bool     // it is the first, and others may join it
	buffered     bool     // Config.BufferedLog
	segmentBytes int64    // of the log; 0: the default
	retain       int      // Config.RetainSnapshots
	machine      string   // Go type of the state machine
	durable      bool     // it is Durable
	interfaces   []string // its other optional ones
	name         string   // Config.Name
	dryRun       bool     // RestoreConfig.DryRun
	logger       *slog.Logger

	lock        io.Closer // nil: not taken
	id          identity
	local       localState
	localWriter localWriter
	logDisk     logDisk
	log         *raftlog.Log
	previous    member.ID // the origin of the start before this one
	findings    findings  // of this start
}

// lockName is the file in the directory that says who uses it.
const lockName = "LOCK"

// take makes the directory if there is none, and locks it for this process, which owner names to others who want it.
func (d *directory) take(owner string) (err error) {
	d.logDisk.d = d
	if err := d.fs.MkdirAll(d.path); err != nil {
		return fmt.Errorf("replica: data directory: %w", err)
	}
	d.lock, err = d.fs.Lock(filepath.Join(d.path, lockName), owner)
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("replica: data directory %s is in use: %w", d.path, err)
	case err != nil:
		return fmt.Errorf("replica: data directory %s: %w", d.path, err)
	}
	return nil
}

// identify reads who the server is, or makes it up, and names the stream of this start. voters is how many servers are
// to form the ensemble.
func (d *directory) identify(voters int) error {
	f := &d.findings
	switch {
	case d.alone:
		f.List = admission.ListAlone
	case d.joinable:
		f.List = admission.ListJoinable
	case voters == 1:
		f.List = admission.ListObservers
	}
	var err error
	if f.Marker, f.marker, err = d.readMarker(); err != nil {
		return err
	}
	for _, gather := range []func() error{d.loadIdentity, d.loadLocal, d.logDisk.attach} {
		err := gather()
		if err = cmp.Or(d.check(), err); err != nil { // a marker also explains files that can't be read
			return err
		}
	}
	d.previous = d.id.Origin
	d.id.newOrigin(time.Now().UnixMilli())
	return d.save()
}

// loadIdentity reads the identity, or makes one up.
func (d *directory) loadIdentity() error {
	id, err := readIdentity(d.fs, d.path)
	if err != nil {
		return err
	}
	if id == nil {
		if _, err := d.fs.List(d.logPath()); err == nil && !isLogDir(d.fs, d.logPath()) {
			d.findings.Identity = admission.IdentityMissing
			return nil
		}
		if id, err = newIdentity(d.server); err != nil {
			return err
		}
	}
	if len(id.Bootstrap) == 1 && d.joinable {
		id.Restored = true // it was alone, and now others may join it
	}
	d.id, d.findings.Identity = *id, id.kind(d.server)
	return nil
}

// save writes the identity down.
func (d *directory) save() error {
	d.findings.Identity = d.id.kind(d.server)
	if err := d.saveLocal(); err != nil { // first: see localState.Origin
		return err
	}
	return d.id.write(d.fs, d.path)
}

func (d *directory) logPath() string { return filepath.Join(d.path, "log") }

// open opens the log of a server that belongs to an ensemble; another has none. With an empty log a server never goes
// on under its old id: a founder's log begins before its identity says so, and whoever was let in and lost its log
// would not know what it had acknowledged.
func (d *directory) open() error {
	if !d.id.formed() {
		return nil
	}
	f, err := &d.findings, d.openLog()
	switch damage, corrupt := errors.AsType[*raftlog.CorruptError](err); {
	case corrupt:
		f.Log, f.log = admission.LogCorrupt, damage
	case err != nil:
		return err
	case d.log.Empty():
		f.Log = admission.LogEmpty
	}
	f.Repeated = len(d.namesIn(d.path, "log"+staleSuffix, "log"+damagedSuffix)) >= maxLogsAside
	v, err := d.decide()
	if v.Action == admission.Rejoin {
		return d.rejoin(v.Reason)
	}
	return err
}

// openLog opens the log of a member.
func (d *directory) openLog() error {
	o := raftlog.Options{NoDirect: d.buffered, RetainSnapshots: d.retain, SegmentBytes: d.segmentBytes}
	binary.LittleEndian.PutUint64(o.Identity[:], d.id.ClusterID)
	binary.LittleEndian.PutUint64(o.Identity[8:], uint64(d.id.RaftID))
	l, err := raftlog.Open(d.fs, d.logPath(), o)
	if _, corrupt := errors.AsType[*raftlog.CorruptError](err); corrupt {
		return errCorruptLog(err)
	}
	if err != nil {
		return fmt.Errorf("replica: %w", err)
	}
	if kept := l.Recovered().FellBack; kept != "" {
		d.logger.Error("the newest snapshot is unreadable; trying the previous one and the log; check the disk", "snapshot", kept)
	}
	if cut := l.Recovered().Cut; cut > 0 {
		d.logger.Warn("discarded the Raft log's incomplete tail, which is expected after a crash", "batches", cut)
	}
	d.log = l
	return nil
}

// splitOwner takes apart the identity that openLog gives a log.
func splitOwner(id raftlog.Identity) (cluster uint64, server uint16) {
	return binary.LittleEndian.Uint64(id[:]), member.ID(binary.LittleEndian.Uint64(id[8:])).Server()
}

// freshLog opens an empty log. Files of an earlier try, which never counted, are removed.
func (d *directory) freshLog() error {
	if err := d.clearLog(); err != nil {
		return fmt.Errorf("replica: remove an incomplete log: %w", err)
	}
	if err := d.openLog(); err != nil {
		return err
	}
	return d.logDisk.moveNew()
}

// clearLog removes all files of a log.
func (d *directory) clearLog() error { return raftlog.Clear(d.fs, d.logPath(), notOurs...) }

// closeLog closes the log if it is open.
func (d *directory) closeLog() error {
	if d.log == nil {
		return nil
	}
	return d.log.Close()
}

// release lets others have the directory.
func (d *directory) release() error {
	if d.lock == nil {
		return nil
	}
	return errors.Join(d.logDisk.release(), d.lock.Close())
}
