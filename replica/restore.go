package replica

import (
	"io"
	"log/slog"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/offline"
)

// RestoreConfig says where Restore, Recover or Seed makes a data directory. Dir and ServerID are required.
type RestoreConfig struct {
	Dir      string       // an empty directory, or one that is not there
	ServerID uint16       // of the server that will use it
	Keep     []string     // names of files that may be in Dir, and stay
	Logger   *slog.Logger // default slog.Default()

	// LogDirs are where Recover and Survey look first for a survivor's Raft log, if it had a Config.LogDir that is now
	// mounted elsewhere. The new directory's log is in Dir until its first start.
	LogDirs []string

	// Name is the Config.Name that the new directory belongs to, for a deliberate copy under another name. Default:
	// that of the source. A server with a different name refuses the directory.
	Name string
	// TermFloor is below every Term.Number of the new ensemble, up to MaxTermFloor. For Seed, set it to the highest
	// fencing token that the service has used so far. Terms are also above the milliseconds since the Unix epoch, and
	// above those of the source.
	TermFloor uint64
	// Skip are commands that Recover leaves out, because the state machine panics or hangs on them. That needs
	// AllowDataLoss: later commands may get other results than their clients were told.
	Skip []CommandID

	// Change, if not nil, reads the state in the backup, as the state machine's View wrote it, and writes the state that
	// takes its place: with what your clients have to find changed after a step back in time.
	Change func(backup BackupInfo, state io.Reader, changed io.Writer) error
	// DryRun checks the source, and Dir if there is one, and writes nothing.
	DryRun bool
	// AllowDataLoss lets Recover use a survivor that is known to lack acknowledged writes (Survivor.Loss). It also
	// accepts the loss of all that the source lacks: of newer or unrelated data that was set aside in Dir, or that other
	// servers hold.
	AllowDataLoss bool
}

func (c *RestoreConfig) internal() offline.RestoreConfig {
	return offline.RestoreConfig{
		Dir: c.Dir, ServerID: c.ServerID, Keep: c.Keep, Logger: c.Logger, LogDirs: c.LogDirs, Name: c.Name,
		TermFloor: c.TermFloor, DryRun: c.DryRun, AllowDataLoss: c.AllowDataLoss, Skip: c.Skip, Change: c.Change,
	}
}

// Restore makes a data directory out of a backup, for a server that is not running. Started with it, the server is the
// only member of a new ensemble that has the old state.
//
// To restore an ensemble of several: stop all of its servers and put their directories aside; Restore to one server;
// start all, the others with empty directories, configured as ever. The others join the restored one, get the state,
// and become voters as soon as all of them are there.
//
// Put a Durable state machine's database aside too, on every server. The restored server fails to start with
// ErrDatabaseMismatch if its database is newer than the backup, or another ensemble's. Those of the others are overwritten.
//
// Indexes and time stamps go on from those of the backup, so indexes repeat. Terms continue above all that the former
// ensemble can have reached, provided that this machine's clock is right. Servers of the former ensemble hold a history
// that this one left: they stop with ErrFenced when they reach it. So does the restored server, at its first start, if
// the former ensemble still has a quorum, or a server holds newer data. Such data in a subdirectory of c.Dir whose name
// begins with "old" is ErrDataLoss. An interrupted Restore leaves a directory that Start refuses and Restore accepts.
func Restore(c RestoreConfig, backup io.Reader) (BackupInfo, error) {
	return offline.Restore(c.internal(), backup)
}

// RestoreFile is Restore from a backup file, or from a snapshot file that a server has retained (Config.RetainSnapshots).
// Leave a snapshot file in its log directory: that says which ensemble is to be fenced.
func RestoreFile(c RestoreConfig, name string) (BackupInfo, error) {
	return offline.RestoreFile(c.internal(), name)
}

// Seed makes a data directory whose state machine begins with a state of your own, for a server that is not running:
// one that has moved here from another service, say. state writes what the state machine's Restore will read. Seed one
// server, and start the others with empty directories. If the service hands out fencing tokens, set c.TermFloor.
//
// If Config.Peers names other voters, the server applies no command and reports no leader until a majority of the
// configured voters has joined it; Status.Forming says what it waits for. So if several servers were seeded, at most one of
// the states is ever changed.
func Seed(c RestoreConfig, state func(io.Writer) error) error {
	return offline.Seed(c.internal(), state)
}

// Recover builds a new ensemble from one stopped server of an ensemble that has lost its quorum for good. from is that
// server's data directory, or a log directory in it, and stays unchanged. The rest is as after Restore.
//
// The new state has the survivor's whole log, including entries that it did not know to be committed: any of them may
// have been acknowledged. Writes that reached only the lost servers are gone.
//
// With c.Skip it leaves out commands that the state machine cannot apply. A Durable one's database must not have
// applied them.
//
// sm is an empty state machine, which replays the log. With nil the log is copied, and the first start replays it;
// c.Change can't be used then.
//
// The log of a Durable state machine is always copied, and the recovered server is started with the survivor's database, or
// a copy of it. If sm is not nil, it has that database, and Recover only checks that the two belong together.
func Recover(from string, c RestoreConfig, sm StateMachine) error {
	return offline.Recover(from, c.internal(), adapt(sm, false))
}

// Survivor describes the log of a stopped server. In JSON the names of its fields are in lower case:
//
//	Dir       string
//	Server    uint16
//	Ensemble  string
//	Name      string    // the Config.Name of its last start
//	Machine   string    // Go type of the state machine; versions up to 0.2.0 don't record it
//	Index     uint64    // of the last entry
//	Term      uint64    // of the last entry
//	Commit    uint64    // on this disk; later entries may be acknowledged all the same
//	Time      time.Time // of the last command
//	Durable   bool      // the state is in a database beside the log, which the recovered server needs
//	Loss      string    // the evidence that this log lacks acknowledged writes; "" if there is none
//	Running   bool      // its server was running, so the log may have grown; only in a dry run without a target
//	Ancestors string    // as in BackupInfo
//
// Its method Compare(other Survivor) int orders the survivors of one ensemble as a Raft election does. The greatest has
// every acknowledged write that any of them has, even if another log is longer.
type Survivor = datadir.Survivor

// Survey describes what Recover would find in from, to choose among several survivors. It changes nothing, and c may be
// empty.
func Survey(from string, c RestoreConfig) (Survivor, error) {
	return offline.Survey(from, c.internal())
}
