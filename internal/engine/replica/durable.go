package replica

import (
	"context"
	"fmt"
	"io"
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/node"
)

// database brings a Durable state machine and the log together at a start. It belongs to whoever drives the replica.
type database struct {
	r    *Replica
	mark []byte // that Open has returned

	receiving sync.Mutex // held from the naming of a received file to the decision about it; another may have the same name
}

// open reads the mark. It runs before the directory gets an identity, so that a refusal leaves that empty.
func (db *database) open() (err error) {
	r := db.r
	if b := r.cfg.Background; b != nil {
		b.AwaitLog = db.awaitLog
	}
	db.mark, err = r.machine.Open()
	if db.hasState() {
		r.dir.Findings.Database = datadir.DatabaseHasState
	}
	return err
}

// hasState reports whether there is a database, and it was not empty at the start.
func (db *database) hasState() bool { return db != nil && len(db.mark) > 0 }

// load makes the state machine ready for the node. It returns the mark to resume from, or else the state of the snapshot that it has installed.
func (db *database) load(newest uint64) (mark *node.Mark, state *node.State, err error) {
	r := db.r
	s, err := r.dir.Stored(db.mark)
	if err != nil {
		return nil, nil, err
	}
	if s.NeedsInstall() {
		r.log.Info("the newest snapshot holds a full state; it replaces the database's", "index", newest)
		state, _, err = r.loadSnapshot(newest)
		return nil, state, err
	}
	if mark, err = s.Resume(r.dir.Log); err != nil {
		return nil, nil, fmt.Errorf("replica: %w; %s", err, datadir.DatabaseHint)
	}
	if mark != nil {
		r.log.Info("the state machine resumes from its database", "index", mark.Index())
	}
	return mark, nil, nil
}

// install restores a snapshot into the database, and replaces its file by a checkpoint. No job runs meanwhile.
func (db *database) install(snapshot io.Reader, meta *pb.SnapshotMetadata) (state *node.State, err error) {
	r := db.r
	defer r.machine.guard(&err)
	state, checkpoint, err := node.Install(snapshot, meta, r.dir.ID.ClusterID, r.machine, r.machine)
	if err != nil {
		return nil, err
	}
	if _, err := r.writeSnapshot(checkpoint, r.snapshotWriter()); err != nil {
		r.log.Warn("failed to replace the snapshot by a checkpoint; a restart before the next checkpoint restores it again", "error", err)
	}
	return state, nil
}

// awaitLog is background.Flusher.AwaitLog.
func (db *database) awaitLog(ctx context.Context) error {
	r := db.r
	var applied uint64 // when the loop was first asked
	return r.poll(ctx, func() error {
		if r.node == nil {
			return nil
		}
		if applied == 0 {
			applied, _ = r.node.Applied()
		}
		if r.node.Logged() < applied {
			return errNotYet
		}
		return nil
	})
}
