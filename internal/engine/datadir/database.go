package datadir

import (
	"errors"
	"fmt"

	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/node"
)

// ErrDatabaseMismatch says that a Durable state machine's database and the data directory don't belong together, and that
// no other member can supply the state. Neither of them was changed.
var ErrDatabaseMismatch = errors.New("the state machine's database does not match the data directory")

// DatabaseHint ends messages about a database that may hold the last copy of the state.
const DatabaseHint = `start with the database and the data directory that belong together; if other members have the state, start with an empty data directory; ` +
	`otherwise use "gopherwood cluster restore", or, ` +
	"if only the database is left, pass its View to replica.Seed"

// Stored collects what a database with this mark resumes from. There is a log.
func (d *Dir) Stored(mark []byte) (*node.Stored, error) {
	s := &node.Stored{Mark: mark, Ensemble: d.ID.ClusterID, Unread: d.Log.Recovered().Unread}
	var err error
	if s.Base, err = newestState(d.Log); err == nil {
		s.Predecessors, err = d.predecessors()
	}
	return s, err
}

// CompareDatabase finds out whether the database and the log belong together.
func (d *Dir) CompareDatabase(mark []byte) error {
	if d.Log == nil || d.Findings.Marker == MarkerStale {
		return nil
	}
	s, err := d.Stored(mark)
	if err != nil {
		return err
	}
	if s.NeedsInstall() {
		return d.compareWithRestored(s)
	}
	_, err = s.Resume(d.Log)
	if mismatch, ok := errors.AsType[*node.MarkError](err); ok {
		d.Findings.Database, d.Findings.database = DatabaseMismatch, mismatch.Reason
		return nil
	}
	return err
}

// compareWithRestored finds out whether the first start of a restored or recovered directory would overwrite a database
// that has more: it may be the last copy. A seeded directory has no past to compare with.
func (d *Dir) compareWithRestored(s *node.Stored) error {
	if !d.ID.IsSoleFirst() || !lineage.IsRebuilt(d.ID.ClusterID) {
		return nil
	}
	m, err := s.Foreign()
	if m == nil {
		return err
	}
	var reason string
	switch {
	case !lineage.Replaces(d.ID.ClusterID, m.Ensemble()):
		reason = fmt.Sprintf("it belongs to ensemble %016x, which this directory does not replace", m.Ensemble())
	case m.Index() > d.Log.SnapshotIndex():
		reason = fmt.Sprintf("it is at index %d, and may hold writes that the restored state lacks", m.Index())
	default:
		return nil
	}
	d.Findings.Database, d.Findings.database = DatabaseNewer, reason
	return nil
}
