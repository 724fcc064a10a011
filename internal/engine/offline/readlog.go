package offline

import (
	"errors"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/platform/vfs"
)

// Log is a part of an ensemble's log.
type Log struct {
	Ensemble    uint64
	Commit      uint64 // the index up to which entries are known to be committed
	First, Last uint64 // indexes of what the member's log holds
	Entries     []node.Entry
}

// IDOf names a command of the entry at an index.
func (l *Log) IDOf(index uint64, c node.EntryCommand) fsm.CommandID {
	return fsm.IDOf(&node.Command{Index: index, Origin: c.Origin, Number: c.Number}, l.Ensemble)
}

// ReadLog is Replica.Log for a data directory. Its server need not run, and nothing is changed.
func ReadLog(dir string, index uint64, limit int) (_ Log, err error) {
	s, err := datadir.PeekSource(vfs.OS(), dir)
	if err != nil {
		return Log{}, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	hard, _, err := s.Log.InitialState()
	if err != nil {
		return Log{}, err
	}
	entries, first, last, err := node.ReadLog(s.Log, index, max(1, min(limit, MaxLogEntries)))
	return Log{s.Cluster, hard.GetCommit(), first, last, entries}, err
}
