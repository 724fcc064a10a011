package arkfs

import (
	"slices"
	"strings"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

// operation makes replicas move. It calls interrupt once, when it has set that going.
type operation struct {
	name string
	do   func(op *operator, interrupt func())
	// cluster adapts the cluster that a seed bootstraps when this is its first action; it may be nil.
	cluster func(*world)
	// survives is the worst interruption that loses no data during the operation.
	survives severity
}

var operationTable = []operation{
	{"add-server", addServers, smallCluster, losesDisks},
	{"add-disk", addDisk, nil, losesDisks},
	{"grow", grow, smallestCluster, losesDisks},
	{"pause", pauseRebalancing, smallCluster, losesDisks},
	{"drain-disk", drainDisk, nil, losesDisks},
	{"drain-server", drainServer, spareServer, losesDisks},
	{"replace-servers", replaceServers, smallestCluster, losesDisks},
	{"cancel-drain", cancelDrain, spareServer, losesDisks},
	{"drain-dead", drainDead, spareServer, losesMetadata},
	{"heal", healServer, spareServer, losesMetadata},
	{"maintenance", maintenance, spareServer, losesMetadata},
	{"mass-outage", massOutage, largestCluster, losesNothing},
	{"raise-factor", raiseFactor, fewerCopies, losesMetadata},
}

// severity is what an interruption destroys.
type severity int

const (
	losesNothing severity = iota
	losesMetadata
	losesDisks
)

// interruption is a fault during or after an operation. prepare is called before the operation, and returns the fault.
type interruption struct {
	name     string
	weight   int
	severity severity
	prepare  func(*operator) (strike func())
}

var interruptionTable = []interruption{
	{"none", 2, losesNothing, unprepared(func(*operator) {})},
	{"crash", 3, losesNothing, unprepared(crashServers)},
	{"earlier-backup", 4, losesMetadata, prepareRestore},
	{"earlier-metadata", 3, losesMetadata, prepareRollBack},
	{"restore", 1, losesMetadata, unprepared(restoreMetadata)},
	{"roll-back", 1, losesMetadata, unprepared(rollBackMetadata)},
	{"earlier-disk", 4, losesDisks, prepareStaleDisk},
	{"corrupt", 4, losesDisks, unprepared(corruptReplicas)},
	{"current-replicas-lost", 3, losesDisks, unprepared(currentReplicasLost)},
	{"last-copy-lost", 1, losesDisks, unprepared(lastCopyLost)},
	{"stale-disk", 1, losesDisks, unprepared(staleDisk)},
	{"bad-disk", 1, losesDisks, unprepared(badDisk)},
	{"wipe-disk", 1, losesDisks, unprepared(wipeDisk)},
	{"unmounted", 1, losesDisks, unprepared(unmounted)},
}

func unprepared(do func(*operator)) func(*operator) func() {
	return func(op *operator) func() { return func() { do(op) } }
}

// findOperation looks up "OPERATION" or "OPERATION+INTERRUPTION".
func findOperation(action string) (o operation, interruption string, ok bool) {
	name, interruption, _ := strings.Cut(action, "+")
	i := slices.IndexFunc(operationTable, func(o operation) bool { return o.name == name })
	if i < 0 {
		return o, "", false
	}
	return operationTable[i], interruption, true
}

// operate performs an operation with the named interruption, or for "" a random one.
func (op *operator) operate(o operation, name string) {
	var suitable []interruption
	for _, i := range interruptionTable {
		if i.severity <= o.survives && (name == "" || i.name == name) {
			suitable = append(suitable, slices.Repeat([]interruption{i}, i.weight)...)
		}
	}
	if len(suitable) == 0 {
		op.Fatalf("%s has no interruption %q", o.name, name)
	}
	i := bubble.Pick(op.Rand, suitable)
	op.Count("interruption: " + i.name)
	op.restoring = i.severity == losesMetadata
	if op.restoring && o.survives == losesMetadata && op.factor() == replicas && len(op.storageOnly()) == 0 {
		op.addServer() // the backup has to know the victim
	}
	op.configure(func(c *ark.Change) { c.MoveRate = op.slowRate() })
	strike := i.prepare(op)
	o.do(op, func() {
		if op.awaitMoving(); op.OneIn(3) {
			op.awaitMoved()
			op.Count("timing: after the moves")
		} else {
			op.Wait(bubble.UpTo(op.Rand, maxMoveTime))
			if len(op.status().Movement.Running) > 0 {
				op.Count("timing: during a move")
			}
		}
		strike()
		defer op.faults.suspend()()
		op.recover()
	})
}

// awaitMoving waits until a move runs, unless none is to come.
func (op *operator) awaitMoving() {
	for end := time.Now().Add(moveBeginsWithin); time.Now().Before(end); op.Wait(bubble.StepEvery) {
		if m := op.status().Movement; len(m.Running) > 0 || m.Settled {
			return
		}
	}
}

// prepareStaleDisk takes an image of a disk, which will be put back when replicas have come and gone.
func prepareStaleDisk(op *operator) (strike func()) {
	defer op.faults.suspend()()
	var disks []*disk
	images := map[*disk]*vfstest.Mem{}
	for _, h := range op.present() {
		for _, d := range h.mounted() {
			disks, images[d] = append(disks, d), d.image()
		}
	}
	op.Wait(reportWithin)
	op.writeNewFile()
	return func() {
		drained := slices.DeleteFunc(slices.Clone(disks), func(d *disk) bool { return d.mode == topology.Active })
		if len(drained) > 0 && !op.OneIn(3) {
			disks = drained
		}
		d := bubble.Pick(op.Rand, disks)
		op.whileDown(op.hostOf(d.slot), func() { op.exchange(d, images[d], "stale image from before an operation") })
	}
}
