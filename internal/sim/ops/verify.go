package ops

import (
	"bytes"
	"fmt"

	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/server"
	"gopherwood/internal/sim/bubble"
	"gopherwood/internal/state/tree"
	"gopherwood/internal/vfs"
	"gopherwood/replica"
	"gopherwood/zk"
)

// verify checks that every member holds every acknowledged write, and that every client's watch works.
func (op *operator) verify() {
	required, via := op.ledger.required(op.ensemble), bubble.Pick(op.rng, op.members.ids())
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
		op.must(err, fmt.Sprintf("server %d", id))
	}
	for _, a := range op.clients {
		op.until(func() bool { return a.cached.Load() >= zxid }, "the watch of client %s shows zxid %#x", a.name, zxid)
	}
	op.trace.Printf("verified %d writes", len(required))
}

func holdsAll(t *tree.Tree, paths []string) error {
	var lost []string
	for _, path := range paths {
		if data, _, code := t.Get(path, nil); code != zk.OK || string(data) != payload {
			lost = append(lost, path)
		}
	}
	if len(lost) > 0 {
		return fmt.Errorf("%d of %d acknowledged writes are lost or corrupt, the first is %s", len(lost), len(paths), lost[0])
	}
	return nil
}

// checkBackup checks that a backup holds what it has to.
func (w *world) checkBackup(b backup) {
	state, err := server.New(server.Config{Manual: true, Unobserved: true, Log: w.trace.Logger(bubble.ClientHost)})
	w.must(err, "configure a server")
	defer state.Close()
	_, err = replica.ReadBackup(bytes.NewReader(b.data), state)
	w.must(err, "read a backup")
	state.Read(func(t *tree.Tree) { err = holdsAll(t, b.required) })
	w.must(err, "incomplete backup")
}

// heldOn returns the acknowledged writes on a stopped server's disk. It shares no logic with a recovery: a write is
// there if the log has an entry with the index and term at which some server applied it.
func (w *world) heldOn(disk *vfs.Mem) []string {
	disk = bubble.Clone(disk) // opening a log repairs it
	owner, err := raftlog.Owner(disk, logDir)
	w.must(err, "identify a survivor's log")
	log, err := raftlog.Open(disk, logDir, raftlog.Options{Identity: owner})
	w.must(err, "open a survivor's log")
	defer log.Close()
	snapshot, err := log.Snapshot()
	w.must(err, "find a survivor's snapshot")
	return w.ledger.requiredAt(ensembleOn(disk), func(at position) bool {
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
			op.fatalf("a session was lost in a rolling restart")
		}
	}
}
