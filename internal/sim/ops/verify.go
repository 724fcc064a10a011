package ops

import (
	"bytes"
	"fmt"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
	"gopherwood/zk"
)

// verify checks that every member holds every acknowledged write, and that every client's watch works.
func (op *operator) verify() {
	required, via := op.ledger.required(op.ensemble), bubble.Pick(op.Rand, op.members.ids())
	var zxid int64
	op.until(func() bool { zxid, _ = op.probe(via); return zxid != 0 }, "a write through server %d succeeds", via)
	for _, id := range op.members.ids() {
		var err error
		op.until(func() (current bool) {
			if p := op.hosts[id].process; p != nil {
				p.Read(func(t *tree.Tree) { current, err = t.LastZxid() >= zxid, holdsAll(t, required) })
			}
			return current
		}, "server %d has zxid %#x", id, zxid)
		op.Must(err, fmt.Sprintf("server %d", id))
	}
	for _, a := range op.clients {
		op.until(func() bool { return a.cached.Load() >= zxid }, "the watch of client %s shows zxid %#x", a.name, zxid)
	}
	op.Trace.Printf("verified %d writes", len(required))
}

func missingFrom(t *tree.Tree, paths []string) (lost []string) {
	for _, path := range paths {
		if data, _, code := t.Get(path, nil); code != zk.OK || string(data) != payload {
			lost = append(lost, path)
		}
	}
	return lost
}

func holdsAll(t *tree.Tree, paths []string) error {
	if lost := missingFrom(t, paths); len(lost) > 0 {
		return fmt.Errorf("%d of %d acknowledged writes are lost or corrupt, the first is %s", len(lost), len(paths), lost[0])
	}
	return nil
}

func holdsNone(t *tree.Tree, paths []string) error {
	if n := len(paths) - len(missingFrom(t, paths)); n > 0 {
		return fmt.Errorf("the state holds %d writes that were made later", n)
	}
	return nil
}

// checkRebuilt tests the state in a data directory that a restore has just made.
func (w *world) checkRebuilt(disk *vfstest.Mem, test func(*tree.Tree, []string) error, paths []string, what string) {
	names := bubble.FilesIn(disk, logDir, ".snap")
	if len(names) != 1 {
		w.Fatalf("a restore has left the snapshots %v", names)
	}
	w.Must(w.testState(w.readFile(disk, names[0]), test, paths), what)
}

// checkBackup checks that a backup holds what it has to.
func (w *world) checkBackup(b backup) {
	w.Must(w.testState(b.data, holdsAll, b.required), "incomplete backup")
}

// testState tests the tree in a backup or a snapshot.
func (w *world) testState(file []byte, test func(*tree.Tree, []string) error, paths []string) error {
	state, err := server.New(server.Config{Manual: true, Unobserved: true, Log: w.Trace.Logger(bubble.ClientHost)})
	w.Must(err, "configure a server")
	defer state.Close()
	_, err = offline.ReadBackup(bytes.NewReader(file), state)
	w.Must(err, "read a backup")
	state.Read(func(t *tree.Tree) { err = test(t, paths) })
	return err
}

// heldOn returns the acknowledged writes on a stopped server's disk. It shares no logic with a recovery: a write is
// there if the log has an entry with the index and term at which some server applied it.
func (w *world) heldOn(disk *vfstest.Mem) []string { return w.heldIn(disk, dataDir) }

// heldIn is heldOn for any data directory on the disk.
func (w *world) heldIn(disk *vfstest.Mem, dir string) []string {
	ensemble := ensembleIn(disk, dir)
	if len(w.ledger.required(ensemble)) == 0 {
		return nil
	}
	disk = bubble.Clone(disk) // opening a log repairs it
	owner, err := raftlog.Owner(disk, dir+"/log")
	w.Must(err, "identify a survivor's log")
	log, err := raftlog.Open(disk, dir+"/log", raftlog.Options{Identity: owner})
	w.Must(err, "open a survivor's log")
	defer log.Close()
	snapshot, err := log.Snapshot()
	w.Must(err, "find a survivor's snapshot")
	return w.ledger.requiredAt(ensemble, func(at position) bool {
		term, err := log.Term(at.index)
		return at.index <= snapshot.GetMetadata().GetIndex() || err == nil && term == at.term
	})
}

// awaitWrites waits until a create that is sent from now on has been acknowledged.
func (op *operator) awaitWrites() {
	want := len(op.ledger.required(op.ensemble)) + clientCount*maxBurst + 1
	op.until(func() bool { return len(op.ledger.required(op.ensemble)) >= want }, "clients can write")
}

// keepSessions returns a check that no session has expired since, unless background faults may have caused that.
func (op *operator) keepSessions() (check func()) {
	expired := func() (sum int64) {
		for _, a := range op.clients {
			sum += a.expired.Load()
		}
		return sum
	}
	before, faults := expired(), op.faults.allowed
	return func() {
		if op.settle(); faults == noFaults && expired() != before {
			op.Fatalf("a session was lost in a rolling restart")
		}
	}
}
