package replica

import (
	"context"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/vfs"
)

// Log is a part of the log.
type Log struct {
	First, Last uint64 // indexes of what this member's log holds
	Entries     []LogEntry
}

// LogEntry is an entry of the log, taken apart for people.
type LogEntry struct {
	Index, Term uint64
	// Kind is "batch"; "empty", raft's own at the beginning of a term; "members", a change of them; or "check", a
	// comparison of digests.
	Kind   string
	TimeMs int64 // that a batch is stamped with
	Bytes  int
	// Members is what a change of members changes.
	Members  string
	Commands []LogCommand
	// Uncommitted says that this member does not know the entry to be committed. Another may then take its index.
	Uncommitted bool `json:",omitempty"`
}

// LogCommand is a command as it was proposed. Whether it was applied, or is a repeat that was ignored, depends on what
// was before.
type LogCommand struct {
	Origin uint64 // who proposed it; see Command
	Number uint64 // in that stream
	Data   []byte
	ID     CommandID `json:",omitzero"`
}

// CommandID names a command in the log. It is the same on all members, and says nothing of the command's contents:
//
//	Index  uint64 // of its entry
//	Server uint16 // that has proposed it
//	Number uint64 // among the commands of that server since its start
//	Tag    uint16 // of the ensemble. A recovery can renumber commands, so it refuses the IDs from before another one
//
// Its methods String, MarshalText and UnmarshalText use the form INDEX:SERVER:NUMBER:TAG.
type CommandID = fsm.CommandID

// Log reads up to MaxLogEntries entries of this member's log from index on, or from the first one that there is. It
// is for diagnosis, and includes uncommitted and repeated commands. Package service has a feed of committed changes.
func (r *Replica) Log(ctx context.Context, index uint64, limit int) (Log, error) {
	return logOf(r.runtime().Log(ctx, index, limit))
}

// ReadLog is Replica.Log for a data directory. Its server need not run, and nothing is changed.
func ReadLog(dir string, index uint64, limit int) (Log, error) {
	return logOf(offline.ReadLog(dir, index, limit))
}

func logOf(l offline.Log, err error) (Log, error) {
	log := Log{First: l.First, Last: l.Last}
	for _, e := range l.Entries {
		var commands []LogCommand
		for _, c := range e.Commands {
			commands = append(commands, LogCommand{uint64(c.Origin), c.Number, c.Data, l.IDOf(e.Index, c)})
		}
		entry := LogEntry{e.Index, e.Term, string(e.Kind), e.TimeMs, e.Bytes, e.Members, commands, e.Index > l.Commit}
		log.Entries = append(log.Entries, entry)
	}
	return log, err
}

// PurgeLog removes from this member's log and snapshots all that was overwritten or deleted before the call, as for a leaked
// secret. It writes a snapshot, and deletes the log before it and the older snapshots, whatever Config.RetainSnapshots says.
// The member keeps serving; others that lag may then need a snapshot. It needs a quorum.
//
// Files are deleted, not overwritten. A Durable state machine's database is not touched, and neither are logs that were set aside
// in the data directory: those are ErrCopiesLeft.
func (r *Replica) PurgeLog(ctx context.Context) error { return r.runtime().PurgeLog(ctx) }

// MoveLog moves the Raft log of the stopped server with the data directory c.Dir to c.LogDir, or back into c.Dir if
// c.LogDir is empty. Other fields are ignored. After an error or a crash the log is whole in one of the two places, and
// MoveLog can be called again with either.
func MoveLog(c Config) error { return datadir.MoveLog(vfs.OS(), c.Dir, c.LogDir) }
