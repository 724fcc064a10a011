package replicatest

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/iotest"

	"gopherwood/replica"
)

// Disk is the storage of one replica.Durable machine, which outlives the machine. It is usually a file system in memory
// that knows what was synced, such as Pebble's vfs.NewStrictMem.
type Disk interface {
	// Machine returns an instance on what the disk holds. The kit calls its Open. There is one instance at a time.
	Machine() (replica.StateMachine, error)
	// LosePower ends that instance, frees its resources, and discards writes that were not synced. It may be called
	// between an Apply and its Commit, and after a Restore has failed. A disk that can keep some of those writes should
	// let r choose them: then the kit also sees what a power loss in the middle of a Commit would leave.
	LosePower(r *rand.Rand) error
}

const (
	// powerLosses is how many the durability check causes.
	powerLosses = 60
	// maxBatchCommands bounds a batch there, and maxLifeBatches the batches between two power losses.
	maxBatchCommands = 20
	maxLifeBatches   = 8
)

// boundary is the end of a batch in a run without faults.
type boundary struct {
	commands int // applied so far
	state    uint64
	snapshot []byte // only at some
}

// commitment is a Commit that a power loss may leave as the last one.
type commitment struct {
	number   uint64 // of its mark; 0: the database is empty
	boundary int
}

// outages drives one database through power losses, and compares it with a run without them.
type outages struct {
	k          *Kit
	r          *rand.Rand
	commands   []replica.Command
	results    []print
	boundaries []boundary
	snapshots  []int // the boundaries that have one

	disk    Disk
	sm      replica.StateMachine // nil while the power is off
	commits []commitment         // the last flushed one, and those after it
	marks   uint64               // made so far
	lost    int                  // commits
}

// durability checks that a Durable machine comes back from a power loss with the state of the mark that it returns, and
// with all that was flushed.
func durability(t *testing.T, k *Kit) (err error) {
	if k.NewDisk == nil {
		if k.traits().durable {
			t.Log("power loss is not checked, because Kit.NewDisk is not set")
		}
		return nil
	}
	o := &outages{k: k, r: rand.New(rand.NewPCG(k.Seed, 3)), commands: k.commands(), disk: k.NewDisk(), commits: []commitment{{}}}
	if err := o.record(); err != nil {
		return err
	}
	defer func() {
		if o.sm != nil && err == nil { // after a panic it may hold a lock
			err = o.losePower()
		}
	}()
	if err := o.recover(); err != nil {
		return err
	}
	for range powerLosses {
		for _, step := range []func() error{o.work, o.losePower, o.recover} {
			if err := step(); err != nil {
				return err
			}
		}
	}
	t.Logf("%d power losses undid %d commits", powerLosses, o.lost)
	return nil
}

// record cuts the commands into batches, some of them empty, and applies them to an instance from New.
func (o *outages) record() error {
	k := o.k
	sm, err := k.fresh()
	if err != nil {
		return err
	}
	defer release(sm)
	for {
		b := boundary{commands: len(o.results)}
		if b.state, err = k.state(sm); err != nil {
			return err
		}
		if b.commands >= len(o.snapshots)*len(o.commands)/checkpoints {
			if b.snapshot, err = k.write(sm); err != nil {
				return err
			}
			o.snapshots = append(o.snapshots, len(o.boundaries))
		}
		if o.boundaries = append(o.boundaries, b); b.commands == len(o.commands) {
			return nil
		}
		for i, end := b.commands, min(len(o.commands), b.commands+o.r.IntN(maxBatchCommands+1)); i < end; i++ {
			p, err := k.apply(sm, i, o.commands[i])
			if err != nil {
				return err
			}
			o.results = append(o.results, p)
		}
	}
}

// at is the boundary that the machine has reached.
func (o *outages) at() int { return o.commits[len(o.commits)-1].boundary }

// work is one life of the machine. It ends after a Commit, after a Flush, after an install, or within a batch.
func (o *outages) work() error {
	for range 1 + o.r.IntN(maxLifeBatches) {
		var err error
		switch n := o.r.IntN(20); {
		case n == 0 || o.at() == len(o.boundaries)-1:
			err = o.install()
		case n == 1:
			err = o.k.batch(o.sm, func() error { return nil }) // of barriers
		case n < 6:
			err, o.commits = o.k.flush(o.sm), o.commits[len(o.commits)-1:]
		default:
			err = o.k.batch(o.sm, o.applyAndCommit)
		}
		if err != nil {
			return err
		}
	}
	if o.r.IntN(3) > 0 || o.at() == len(o.boundaries)-1 {
		return nil
	}
	return o.k.guard("BeginBatch", func() error {
		if b, ok := o.sm.(replica.Batcher); ok {
			b.BeginBatch()
		}
		return o.applyNext()
	})
}

func (o *outages) applyNext() error {
	k := o.k
	for i := o.boundaries[o.at()].commands; i < o.boundaries[o.at()+1].commands; i++ {
		p, err := k.applyInBatch(o.sm, i, o.commands[i])
		if err != nil {
			return err
		}
		if p != o.results[i] {
			return k.failure("gives command %d of seed %d (%.40q) a different result in a larger batch, or after a power loss. "+
				"Does Apply see the batch's uncommitted changes? Does Open load all that is kept in memory?", i, k.Seed, o.commands[i].Data)
		}
	}
	return nil
}

func (o *outages) applyAndCommit() error {
	if err := o.applyNext(); err != nil {
		return err
	}
	o.marks++
	o.commits = append(o.commits, commitment{o.marks, o.at() + 1})
	return o.k.commit(o.sm, o.marks)
}

// install replaces the state by an earlier or a later one. Half of the time a power loss interrupts a first attempt.
func (o *outages) install() error {
	k, to := o.k, o.snapshots[o.r.IntN(len(o.snapshots))]
	snapshot := o.boundaries[to].snapshot
	if o.r.IntN(2) == 0 {
		part := io.MultiReader(bytes.NewReader(snapshot[:o.r.IntN(len(snapshot)+1)]), iotest.ErrReader(errPlanted))
		_ = k.restore(o.sm, part) // the check of snapshots judges its error
		if err := o.losePower(); err != nil {
			return err
		}
		if _, err := o.start(); err != nil { // any mark will do: the Restore is repeated
			return err
		}
	}
	o.marks++
	o.commits = []commitment{{o.marks, to}}
	if err := k.install(o.sm, bytes.NewReader(snapshot), o.marks); err != nil {
		return k.failure("can't restore a snapshot into a database that is in use: %v", err)
	}
	holds, err := o.holds(to)
	if err == nil && !holds {
		err = k.failure("does not have the snapshot's state after Restore (seed %d). Does Restore delete all that the database held?", k.Seed)
	}
	return err
}

// holds reports whether the machine has the state of a boundary. A copy of it is compared too, because a Digest that is
// kept beside the data does not notice stray keys.
func (o *outages) holds(boundary int) (bool, error) {
	k, want := o.k, o.boundaries[boundary].state
	if got, err := k.state(o.sm); err != nil || got != want || !k.traits().digester {
		return got == want, err
	}
	snapshot, err := k.write(o.sm)
	if err != nil {
		return false, err
	}
	duplicate, err := k.fresh()
	if err != nil {
		return false, err
	}
	defer release(duplicate)
	if err := k.install(duplicate, bytes.NewReader(snapshot), 1); err != nil {
		return false, k.failure("can't restore what it has written: %v", err)
	}
	got, err := k.state(duplicate)
	return got == want, err
}

func (o *outages) losePower() error {
	o.sm = nil
	if err := o.disk.LosePower(o.r); err != nil {
		return fmt.Errorf("replicatest: Disk.LosePower: %w", err)
	}
	return nil
}

func (o *outages) start() (mark []byte, err error) {
	sm, err := o.disk.Machine()
	switch {
	case err != nil:
		return nil, fmt.Errorf("replicatest: Disk.Machine: %w", err)
	case !isDurable(sm):
		return nil, fmt.Errorf("replicatest: Disk.Machine returns %T, which does not implement replica.Durable", sm)
	}
	o.sm = sm
	return o.k.open(sm)
}

// recover starts the machine, and checks its mark and its state.
func (o *outages) recover() error {
	k := o.k
	mark, err := o.start()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(o.commits, func(c commitment) bool { return c.matches(mark) })
	if i < 0 {
		return o.wrongMark(mark)
	}
	o.lost += len(o.commits) - 1 - i
	o.commits = o.commits[i : i+1]
	holds, err := o.holds(o.at())
	if err == nil && !holds {
		err = k.failure("has another state after a power loss than at the Commit whose mark Open returns (after %d commands of seed %d). "+
			"Are the mark and the batch stored in one transaction? Does Open return the latest mark?", o.boundaries[o.at()].commands, k.Seed)
	}
	return err
}

func (c commitment) matches(mark []byte) bool {
	if c.number == 0 {
		return len(mark) == 0
	}
	return bytes.Equal(mark, newMark(c.number))
}

// wrongMark explains a mark that no power loss may leave.
func (o *outages) wrongMark(mark []byte) error {
	for number := range o.commits[0].number {
		if (commitment{number: number}).matches(mark) {
			return o.k.failure("has lost a flushed commit: after a power loss Open returns the mark of commit %d, but commit %d was flushed (seed %d). "+
				"Does Flush sync? Does Open return the latest mark?", number, o.commits[0].number, o.k.Seed)
		}
	}
	return o.k.failure("returns a mark from Open that is not that of a commit that it could have kept: %d bytes, %.16x (seed %d)", len(mark), mark, o.k.Seed)
}
