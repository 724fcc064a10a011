package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/admission"
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/engine/raftlog"
)

// Durable may be implemented by a state machine that keeps its state in a database. It implies Config.AsyncApply.
//
// The database stores a mark, an opaque position in the log, in the same transaction as each batch of commands. A start
// resumes from the mark: nothing is restored, and each command takes effect once, also after a power loss has undone the
// last commits. No periodic snapshots are written; the log is compacted after Flush. View is called only for a backup, or
// for a member that is new or far behind, and its output is staged in Config.Dir until it is sent.
//
// A batch is BeginBatch, Apply for each command, Commit, the waiters, and EndBatch. Unlike those of other state machines,
// the waiters are told after Commit, so results must stay valid until then. A batch that only releases barriers has no
// Commit. Digest is called only when there are no uncommitted changes.
//
// Restore discards the state that the database held, and leaves the stored mark as it is. It need not be atomic. Before it,
// a mark that stands for "incomplete" is committed and flushed, and after it the real one; until then each start repeats it.
// If Restore deletes the mark instead, Open has to clear a database that has none. Readers may see an empty, old or partial
// state until the first Sync after a start has returned, and during a Restore.
//
// The database and Config.Dir belong together. If the database is lost, is an old copy, or is another ensemble's, the member
// waits until the others have a leader, moves its log aside, and rejoins as a new member, whose state Restore replaces. A
// member without others fails to start with ErrDatabaseMismatch.
type Durable interface {
	// Open returns the mark of the last commit that the database has kept, or nil if it is empty. Start calls it once, before
	// any other method.
	Open() (mark []byte, err error)
	// Commit stores the changes of the current batch and mark atomically, and makes them visible to readers. It need not
	// sync, but a crash must leave the database as it was after some Commit. If an Apply of the batch met an I/O error, Commit
	// stores nothing and returns that error. An error stops this member, and the batch is applied again at its next start.
	// mark must not be modified.
	Commit(mark []byte) error
	// Flush makes all commits durable. Nothing is applied meanwhile. An error stops this member.
	Flush() error
}

// ErrDatabaseMismatch says that a Durable state machine's database and the data directory don't belong together, and that
// no other member can supply the state. Neither of them was changed.
var ErrDatabaseMismatch = errors.New("the state machine's database does not match the data directory")

// databaseHint ends messages about a database that may hold the last copy of the state.
const databaseHint = `start with the database and the data directory that belong together; if other members have the state, start with an empty data directory; ` +
	`otherwise use "gopherwood cluster restore", or, ` +
	"if only the database is left, pass its View to replica.Seed"

// database brings a Durable state machine and the log together at a start. It belongs to whoever drives the replica.
type database struct {
	r    *Replica
	mark []byte // that Open has returned

	receiving sync.Mutex // held from the naming of a received file to the decision about it; another may have the same name
}

// open reads the mark. It runs before the directory gets an identity, so that a refusal leaves that empty.
func (db *database) open() (err error) {
	r := db.r
	if b := r.cfg.background; b != nil {
		b.AwaitLog = db.awaitLog
	}
	if db.mark, err = r.machine.Open(); db.hasState() {
		r.dir.findings.Database = admission.DatabaseHasState
	}
	return err
}

// hasState reports whether there is a database, and it was not empty at the start.
func (db *database) hasState() bool { return db != nil && len(db.mark) > 0 }

// stored collects what the start has found. There is a log.
func (db *database) stored() (*node.Stored, error) {
	d := &db.r.dir
	s := &node.Stored{Mark: db.mark, Ensemble: d.id.ClusterID, Unread: d.log.Recovered().Unread}
	var err error
	if s.Base, err = newestState(d.log); err == nil {
		s.Predecessors, err = d.predecessors()
	}
	return s, err
}

// compare finds out whether the database and the log belong together.
func (db *database) compare() error {
	d := &db.r.dir
	if d.log == nil || d.findings.Marker == admission.MarkerStale {
		return nil
	}
	s, err := db.stored()
	if err != nil {
		return err
	}
	if s.NeedsInstall() {
		return db.compareWithRestored(s)
	}
	_, err = s.Resume(d.log)
	if mismatch, ok := errors.AsType[*node.MarkError](err); ok {
		d.findings.Database, d.findings.database = admission.DatabaseMismatch, mismatch.Reason
		return nil
	}
	return err
}

// compareWithRestored finds out whether the first start of a restored or recovered directory would overwrite a database
// that has more: it may be the last copy. A seeded directory has no past to compare with.
func (db *database) compareWithRestored(s *node.Stored) error {
	d := &db.r.dir
	if !d.id.first() || !lineage.IsRebuilt(d.id.ClusterID) {
		return nil
	}
	m, err := s.Foreign()
	if m == nil {
		return err
	}
	snapshot, err := d.log.Snapshot()
	if err != nil {
		return fmt.Errorf("replica: %w", err)
	}
	var reason string
	switch {
	case !lineage.Replaces(d.id.ClusterID, m.Ensemble()):
		reason = fmt.Sprintf("it belongs to ensemble %016x, which this directory does not replace", m.Ensemble())
	case m.Index() > snapshot.GetMetadata().GetIndex():
		reason = fmt.Sprintf("it is at index %d, and may hold writes that the restored state lacks", m.Index())
	default:
		return nil
	}
	d.findings.Database, d.findings.database = admission.DatabaseNewer, reason
	return nil
}

// load makes the state machine ready for the node. It returns the mark to resume from, or else the state of the snapshot that it has installed.
func (db *database) load(newest uint64) (mark *node.Mark, state *node.State, err error) {
	r := db.r
	s, err := db.stored()
	if err != nil {
		return nil, nil, err
	}
	if s.NeedsInstall() {
		r.log.Info("the newest snapshot holds a full state; it replaces the database's", "index", newest)
		state, _, err = r.loadSnapshot(newest)
		return nil, state, err
	}
	if mark, err = s.Resume(r.dir.log); err != nil {
		return nil, nil, fmt.Errorf("replica: %w; %s", err, databaseHint)
	}
	if mark != nil {
		r.log.Info("the state machine resumes from its database", "index", mark.Index())
	}
	return mark, nil, nil
}

// received offers a complete file to the node, and removes it if that is no longer interested: it is as large as the
// database, and no later snapshot would take its place. It runs on a goroutine of the transport.
func (db *database) received(file *raftlog.RawSnapshotWriter, h peer.SnapshotHeader) error {
	r := db.r
	db.receiving.Lock()
	defer db.receiving.Unlock()
	if err := file.Commit(); err != nil {
		return err
	}
	r.log.Info("snapshot received", "index", h.Index, "bytes", h.Size, "from", h.From.Number())
	discarding, err := ask(r.ctx, r, func() error {
		if r.node.SnapshotReceived(h.Raft) {
			return r.dir.log.DiscardSnapshot(h.Index)
		}
		return nil
	})
	return errors.Join(err, discarding)
}

// install restores a snapshot into the database, and replaces its file by a checkpoint. No job runs meanwhile.
func (db *database) install(snapshot io.Reader, meta *pb.SnapshotMetadata) (state *node.State, err error) {
	r := db.r
	defer r.machine.guard(&err)
	state, checkpoint, err := node.Install(snapshot, meta, r.dir.id.ClusterID, r.machine, r.machine)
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
	for {
		logged, err := ask(ctx, r, func() bool {
			if r.node == nil {
				return true
			}
			if applied == 0 {
				applied, _ = r.node.Applied()
			}
			return r.node.Logged() >= applied
		})
		if logged || err != nil {
			return err
		}
		time.Sleep(r.cfg.Tick)
	}
}
