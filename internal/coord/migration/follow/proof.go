package follow

import (
	"errors"
	"fmt"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/state/tree"
)

// After a rollback this ensemble may have the only complete copy of the data, so it follows a ZooKeeper only on proof
// that it has all of them. A DIFF is proof: ZooKeeper sends one only if the observer's last transaction is in its own
// history. A snapshot has to contain the marker that ended this ensemble's history (tree.RollbackMarker).

// ErrStale is wrapped by errors that explain why a ZooKeeper leader is not followed.
var ErrStale = errors.New("not following ZooKeeper; this ensemble keeps its data")

// verifySnapshot returns nil if ZooKeeper's snapshot may replace the state.
func (s *position) verifySnapshot(snapshot *tree.Tree) error {
	theirs := tree.RollbackMarker(snapshot)
	switch {
	case s.follows.Pending && !s.follows.Marked:
		return fmt.Errorf("%w: its snapshot can't prove that it has transaction 0x%x, because a new server was down or ran an older version during the rollback",
			ErrStale, s.follows.Handed)
	case theirs < s.marker, s.follows.Pending && theirs != s.marker:
		return fmt.Errorf("%w: it lacks writes up to transaction 0x%x, as after a start on old files, or with syncEnabled=false", ErrStale, s.marker)
	}
	return nil
}

// explain adds ErrStale to the refusal of a leader that has never been in this ensemble's epoch.
func (s *position) explain(err error) error {
	if s.follows.Pending && errors.Is(err, zab.ErrOldEpoch) {
		return fmt.Errorf("%w: it has started on data from before the cutover (%w)", ErrStale, err)
	}
	return err
}
