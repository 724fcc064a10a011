package offline

import (
	"errors"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/platform/vfs"
)

// LogEntry is the public replica.LogEntry.
type LogEntry struct {
	Index, Term uint64
	Kind        string
	TimeMs      int64
	Bytes       int
	Members     string
	Commands    []LogCommand
}

// LogCommand is the public replica.LogCommand.
type LogCommand struct {
	Origin uint64
	Number uint64
	Data   []byte
	ID     fsm.CommandID `json:",omitzero"`
}

// Log is the public replica.Log.
type Log struct {
	First, Last uint64
	Entries     []LogEntry
}

// ReadLog is Replica.Log for a data directory. Its server need not run, and nothing is changed.
func ReadLog(dir string, index uint64, limit int) (_ Log, err error) {
	s, err := datadir.PeekSource(vfs.OS(), dir)
	if err != nil {
		return Log{}, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	entries, first, last, err := node.ReadLog(s.Log, index, max(1, min(limit, MaxLogEntries)))
	return Log{first, last, EntriesOf(entries, s.Cluster)}, err
}

func EntriesOf(entries []node.Entry, ensemble uint64) (all []LogEntry) {
	for _, e := range entries {
		x := LogEntry{Index: e.Index, Term: e.Term, Kind: string(e.Kind), TimeMs: e.TimeMs}
		x.Bytes, x.Members = e.Bytes, e.Members
		for _, c := range e.Commands {
			id := fsm.IDOf(&node.Command{Index: e.Index, Origin: c.Origin, Number: c.Number}, ensemble)
			x.Commands = append(x.Commands, LogCommand{uint64(c.Origin), c.Number, c.Data, id})
		}
		all = append(all, x)
	}
	return all
}
