package replica

import (
	"context"
	"io"

	"gopherwood/internal/engine/offline"
)

// BackupInfo says what a backup holds. In JSON the names of its fields are in lower case:
//
//	Index     uint64    // of the log, up to which it holds everything
//	Term      uint64
//	Ensemble  string    // whose it is
//	Server    uint16    // who made it
//	Name      string    // that server's Config.Name; backups of versions up to 0.4.0 have none
//	Machine   string    // Go type of the state machine
//	Began     time.Time // when it was asked for; backups of versions up to 0.4.0 do not say
//	Time      time.Time // when its state had been written; it may lack the commands in between
//	Size      int64     // of the snapshot file in it, bytes
//	Complete  bool
//	Stale     bool
//	Ancestors string
//
// Complete says that it holds every command that was acknowledged before it began, and Stale that it is from
// BackupStale and may not. Snapshot files, and backups of versions up to 0.2.0, have neither.
//
// Ancestors are the ensembles that its own was rebuilt from, in the form of docs/format/lineage.md.
type BackupInfo = offline.BackupInfo

// Backup writes a backup to w that holds every command acknowledged anywhere before the call. Any member can make one,
// preferably a follower: it writes a snapshot, as it does now and then anyway, and copies the file; for a Durable state
// machine that file is temporary. Commands do not wait for it. After some seconds without a leader it fails with ErrNoQuorum; see Recover and BackupStale.
func (r *Replica) Backup(ctx context.Context, w io.Writer) (BackupInfo, error) {
	return r.runtime().Backup(ctx, w)
}

// BackupStale is Backup without a quorum. It holds what this member has applied, which may lack acknowledged commands,
// even some that are in its own log.
func (r *Replica) BackupStale(ctx context.Context, w io.Writer) (BackupInfo, error) {
	return r.runtime().BackupStale(ctx, w)
}

// Snapshot makes a snapshot of the present state, or of a later one, and waits until it is written. A Durable state
// machine is flushed instead, so that the log can be compacted.
func (r *Replica) Snapshot(ctx context.Context) error { return r.runtime().Snapshot(ctx) }

// VerifyBackup reads a backup to its end and says what it holds. Every byte of the state in it is verified.
func VerifyBackup(backup io.Reader) (BackupInfo, error) {
	return offline.VerifyBackup(backup)
}

// ReadBackup brings a state machine to the state that is in a backup. A Durable one must have an empty database; it
// commits and flushes the state, with a mark that belongs to no ensemble.
func ReadBackup(backup io.Reader, sm StateMachine) (BackupInfo, error) {
	return offline.ReadBackup(backup, adapt(sm, false))
}

// Read brings a state machine to the state that is in a data directory, and returns the index of the log that it is at. It
// is for tools: the server that the directory belongs to must not run, and finds it again as it left it.
//
// One member alone doesn't know what its ensemble has committed last. The state has all that this member's disk has, and
// lacks what others have and it had not got yet.
//
// The state of a Durable state machine is in its database, not in dir: open the database itself, or use ReadBackup.
func Read(dir string, sm StateMachine) (index uint64, err error) {
	return offline.Read(dir, adapt(sm, false))
}
