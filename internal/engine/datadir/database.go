package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/platform/vfs"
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
	if s.Base, err = NewestState(d.Log); err == nil {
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

// predecessorsFile lists the ensembles whose log a recovery has copied into a directory (docs/format/mark.md). A Durable
// state machine's database is not copied, and still has a mark of one of them when the recovered server first starts.
const predecessorsFile = "predecessors"

type predecessorList struct {
	Format       int                `json:"format"`
	Predecessors []node.Predecessor `json:"predecessors"`
}

const predecessorsFormat = 1

// predecessors reads the file; there is none unless the directory was recovered.
func (d *Dir) predecessors() ([]node.Predecessor, error) {
	name := filepath.Join(d.Path, predecessorsFile)
	b, err := vfs.ReadFile(d.FS, name, maxIdentity)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("replica: data directory: %w", err)
	}
	var list predecessorList
	if json.Unmarshal(b, &list) != nil || list.Format != predecessorsFormat {
		d.Logger.Warn("ignoring a file that is corrupt or of an unknown format; only the first start after a recovery needs it", "file", name)
		return nil, nil
	}
	return list.Predecessors, nil
}

// savePredecessors writes the file, with the newest of them if there are too many.
func (d *Dir) savePredecessors(all []node.Predecessor) error {
	b, err := json.Marshal(predecessorList{predecessorsFormat, all[max(0, len(all)-maxPredecessors):]})
	if err == nil {
		err = vfs.WriteFile(d.FS, filepath.Join(d.Path, predecessorsFile), append(b, '\n'))
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", predecessorsFile, err)
	}
	return nil
}
