package replica

import (
	"context"
	"errors"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/platform/vfs"
)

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
}

// LogCommand is a command as it was proposed. Whether it was applied, or is a repeat that was ignored, depends on what
// was before.
type LogCommand struct {
	Origin uint64 // who proposed it; see Command
	Number uint64 // in that stream
	Data   []byte
	ID     CommandID `json:",omitzero"`
}

// Log is a part of the log.
type Log struct {
	First, Last uint64 // indexes of what this member's log holds
	Entries     []LogEntry
}

// Log reads up to MaxLogEntries entries of this member's log from index on, or from the first one that there is.
func (r *Replica) Log(ctx context.Context, index uint64, limit int) (Log, error) {
	type answer struct {
		log Log
		err error
	}
	limit = max(1, min(limit, MaxLogEntries))
	a, err := ask(ctx, r, func() (a answer) {
		if r.node == nil {
			a.err = errNotFormed
			return a
		}
		entries, first, last, err := r.node.Log(index, limit)
		a.log, a.err = Log{first, last, entriesOf(entries, r.dir.id.ClusterID)}, err
		return a
	})
	if err != nil {
		return Log{}, err
	}
	return a.log, a.err
}

// ReadLog is Replica.Log for a data directory. Its server need not run, and nothing is changed.
func ReadLog(dir string, index uint64, limit int) (_ Log, err error) {
	s, err := peekSource(vfs.OS(), dir)
	if err != nil {
		return Log{}, err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	entries, first, last, err := node.ReadLog(s.log, index, max(1, min(limit, MaxLogEntries)))
	return Log{first, last, entriesOf(entries, s.cluster)}, err
}

func entriesOf(entries []node.Entry, ensemble uint64) (all []LogEntry) {
	for _, e := range entries {
		x := LogEntry{Index: e.Index, Term: e.Term, Kind: string(e.Kind), TimeMs: e.TimeMs}
		x.Bytes, x.Members = e.Bytes, e.Members
		for _, c := range e.Commands {
			id := idOf(&node.Command{Index: e.Index, Origin: c.Origin, Number: c.Number}, ensemble)
			x.Commands = append(x.Commands, LogCommand{uint64(c.Origin), c.Number, c.Data, id})
		}
		all = append(all, x)
	}
	return all
}
