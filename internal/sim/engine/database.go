package engine

import (
	"bytes"
	"errors"
	"io"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/node"
)

// EnsembleID is in the marks of the simulated ensemble.
const EnsembleID = 0x5eed

var (
	errDatabase = errors.New("sim: I/O error of the database")
	errCrashed  = errors.New("sim: the process has crashed")
)

// database holds the state of a durable state machine. It outlives processes: a crash keeps all commits, and a power loss
// takes any suffix of those that are not flushed.
type database struct {
	srv     *Server
	rand    Random
	images  []image // the first is durable, the last is current
	old     []image // some earlier ones, as an operator might put back
	failIn  int     // the Commit or Flush that fails, counted from 1; 0: none
	swapped bool    // it was lost or replaced, and no process has started with it yet
}

// image is the content of a database at one time.
type image struct {
	mark     []byte
	state    []byte // an auditor's snapshot; nil: empty
	commands int
	torn     bool // a Restore has changed the state, and not the mark
}

func newDatabase(v *Server) *database {
	return &database{srv: v, rand: newRandom(v.sim.script.seed, streamDatabase, uint64(v.ID)), images: []image{{}}}
}

func (db *database) current() image { return db.images[len(db.images)-1] }

// replace makes an image the only one.
func (db *database) replace(i image) { db.images = []image{i} }

func (db *database) losePower() {
	kept := 0
	if db.rand.Chance(0.5) {
		kept = db.rand.IntN(len(db.images))
	}
	db.srv.sim.Stats.Apply.LostCommits += len(db.images) - 1 - kept
	db.replace(db.images[kept])
}

// loseDisk is called when the server's log is gone. The database is on the same disk in half of the cases.
func (db *database) loseDisk() {
	if db.losePower(); db.rand.Chance(0.5) {
		db.replace(image{})
	}
}

// mayFail is the I/O error of a Commit or Flush.
func (db *database) mayFail() error {
	if db.failIn == 0 || db.srv.sim.Calm {
		return nil
	}
	if db.failIn--; db.failIn > 0 {
		return nil
	}
	db.srv.sim.Stats.Apply.DatabaseErrors++
	return errDatabase
}

// store is a process's use of the database: its node.Durable, and what package replica does at a start and an install.
type store struct {
	p          *Process
	db         *database
	installing bool
	dirty      bool // commands were applied since the last Commit
}

// Commit implements node.Durable.
func (st *store) Commit(mark []byte) error {
	p, db := st.p, st.db
	switch {
	case !p.inBatch:
		p.sim.Fail("server %d: Commit outside of a batch", p.Server.ID)
	case !st.installing && !st.dirty && bytes.Equal(mark, db.current().mark):
		p.sim.Fail("server %d: Commit of a batch that has changed neither the state nor the position", p.Server.ID)
	}
	st.dirty = false
	if err := st.step(); err != nil {
		return err
	}
	next := image{mark: bytes.Clone(mark), state: db.current().state, commands: p.audit.count}
	if st.installing || next.commands != db.current().commands {
		next.state = p.audit.encode()
	}
	db.images = append(db.images, next)
	if p.sim.Stats.Apply.Commits++; db.rand.Chance(0.05) {
		db.old = append(db.old, next)
	}
	return nil
}

// Flush implements node.Durable.
func (st *store) Flush() error {
	if err := st.step(); err != nil {
		return err
	}
	st.db.replace(st.db.current())
	return nil
}

// step precedes a change of the database.
func (st *store) step() error {
	if err := st.mayCrash(); err != nil {
		return err
	}
	return st.db.mayFail()
}

// mayCrash ends the process between two steps of an install, now and then.
func (st *store) mayCrash() error {
	s, v := st.p.sim, st.p.Server
	if !st.installing || s.Calm || !st.db.rand.Chance(s.Params.InstallCrash) {
		return nil
	}
	s.Stats.Apply.InstallCrashes++
	if st.db.rand.Chance(0.5) {
		v.LosePower()
	} else {
		v.Kill()
	}
	v.RestartIn(v.downtime())
	return errCrashed
}

// restoring is called by Restore, which is not atomic: the old mark, or none, stays beside a part of the new state.
func (st *store) restoring() error {
	torn := image{torn: true}
	if st.db.rand.Chance(0.7) {
		torn.mark = st.db.current().mark
	}
	if st.db.images = append(st.db.images, torn); st.db.rand.Chance(0.5) {
		st.db.replace(torn) // the database has synced by itself
	}
	return st.mayCrash()
}

// install restores a snapshot into the database, and replaces its file by a checkpoint.
func (st *store) install(r io.Reader, meta *pb.SnapshotMetadata) (*node.State, error) {
	p := st.p
	st.installing = true
	defer func() { st.installing = false }()
	state, checkpoint, err := node.Install(r, meta, EnsembleID, p.audit, st)
	if err == nil {
		err = st.mayCrash()
	}
	if err != nil {
		return nil, err
	}
	w, err := p.writeSnapshot(checkpoint)
	if err == nil {
		err = w.Commit()
	}
	if err != nil && !p.fileRefused(err) {
		return nil, err
	}
	return state, st.mayCrash()
}

// load brings the state machine to the state that the node begins with. It returns the mark to resume from, or else the
// state of the snapshot that it has installed. newest is the index of the log's snapshot.
func (st *store) load(newest uint64) (mark *node.Mark, state *node.State, err error) {
	p, found := st.p, st.db.current()
	stored := node.Stored{Mark: found.mark, Ensemble: EnsembleID, Unread: p.log.Recovered().Unread}
	if newest > node.BootstrapIndex {
		f, err := p.log.OpenSnapshot(newest)
		if err != nil {
			return nil, nil, err
		}
		defer f.Close()
		if stored.Base, err = node.ReadState(f); err != nil {
			return nil, nil, err
		}
	}
	if stored.NeedsInstall() {
		state, err = p.load(newest)
		return nil, state, err
	}
	if mark, err = stored.Resume(p.log); err != nil {
		return nil, nil, err
	}
	if found.torn && newest > 0 {
		p.sim.Fail("server %d starts from a database whose Restore was interrupted", p.Server.ID)
	}
	if mark != nil {
		p.sim.Stats.Apply.Resumes++
		p.sim.Log(p.Server.ID, "resumes from its database at %d", mark.Index(), 0, 0)
	}
	if found.state != nil {
		err = p.audit.decode(bytes.NewReader(found.state))
	}
	return mark, nil, err
}
