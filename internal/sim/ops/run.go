package ops

import (
	"context"
	"slices"
	"testing"
	"time"

	"gopherwood/internal/sim/bubble"
)

// Options select a run. What they leave open is drawn from the seed.
type Options struct {
	Seed     uint64
	Voters   int      // at the start: 1, 3 or 5
	Actions  []string // names from the action table, in order
	NoFaults bool     // no background faults, only those that are part of an action

	script func(*operator) // runs before the actions
}

// Run simulates one ensemble. It replaces crypto/rand's source, so t must not be parallel.
func Run(t *testing.T, o Options) (r bubble.Result) {
	bubble.Run(t, o.Seed, func() {
		w := newWorld(o.Seed)
		w.Tasks.Go(func() { (&operator{world: w}).run(o) })
		w.Tasks.Wait()
		r = w.Result()
		time.Sleep(requestTimeout) // see httpOver
	})
	return r
}

// operator is the person who looks after the ensemble. Between actions the ensemble is healthy, exactly the members
// run, and their files list exactly the members.
type operator struct {
	*world
	members  serverList // as intended
	ensemble uint64     // ID of the current one
	consent  bool       // in this action, the operator has accepted the loss of newer data
	backups  []backup
	clients  []*application
}

func (op *operator) run(o Options) {
	ctx, cancel := context.WithCancel(context.Background())
	defer op.close()
	defer cancel()
	if o.Voters == 0 {
		o.Voters = bubble.Pick(op.Rand, []int{1, 3, 3, 3, 3, 5})
	}
	op.bootstrap(ctx, o.Voters)
	if o.script != nil {
		o.script(op)
		op.settle()
	}
	if o.Actions == nil {
		o.Actions = make([]string, actionsPerSeed)
	}
	for i, name := range o.Actions {
		op.Reseed(i)
		op.faults.rng = op.NewRand()
		a := op.choose(name)
		if !o.NoFaults {
			op.faults.allowed = bubble.Pick(op.Rand, []severity{noFaults, mildFaults, allFaults, allFaults, allFaults})
		}
		op.Count(a.name, "on ", op.members)
		a.do(op)
		op.stopExtras()
		op.settle()
		op.consent = false
	}
}

func (op *operator) bootstrap(ctx context.Context, voters int) {
	op.Trace.Printf("settings: %+v, network latency %v", op.settings, op.Net.Latency())
	op.members = serverList{}.with(allHosts()[:voters]...)
	for _, id := range op.members.ids() {
		op.startEmpty(op.members, id)
		op.Pause(stepEvery)
	}
	for i := range clientCount {
		a := &application{world: op.world, name: string(rune('a' + i)), rng: op.NewRand()}
		op.clients = append(op.clients, a)
		op.Tasks.Go(func() { a.run(ctx) })
	}
	op.awaitReady(op.members.ids()...)
	op.ensemble = ensembleOn(op.hosts[1].disk)
	op.awaitWrites()
	op.settle()
}

// choose returns the named action, or for "" a random one that suits the ensemble.
func (op *operator) choose(name string) action {
	voters := len(op.members.voters())
	suitable := slices.DeleteFunc(slices.Clone(actionTable), func(a action) bool {
		return name != "" && a.name != name || voters < a.minVoters || voters > a.maxVoters
	})
	if len(suitable) == 0 {
		op.Fatalf("there is no action %q for %d voters", name, voters)
	}
	return bubble.Pick(op.Rand, suitable)
}

// action is something that an operator does to a healthy ensemble with a suitable number of voters.
type action struct {
	name                 string
	minVoters, maxVoters int
	do                   func(*operator)
}

var actionTable = []action{
	{"backup", 1, 5, backUpUnderLoad},
	{"backup-without-quorum", 3, 5, backUpWithoutQuorum},
	{"restore", 1, 5, restoreBackup},
	{"restore-snapshot", 1, 5, restoreSnapshot},
	{"restore-by-mistake", 3, 5, restoreByMistake},
	{"recover", 3, 5, recoverFromSurvivors},
	{"restore-beside-survivor", 3, 5, restoreBesideSurvivor},
	{"recover-older-survivor", 3, 5, recoverFromOlderSurvivor},
	{"start-before-recovery", 1, 5, startBeforeRecovery},
	{"backup-wrong-ensemble", 1, 5, backUpWrongEnsemble},
	{"archive", 1, 5, archiveUnderFaults},
	{"restore-archive", 1, 5, restoreArchive},
	{"archive-clone", 1, 5, archiveClone},
	{"undo", 1, 5, undoDeletion},
	{"undo-from-archive", 1, 5, undoFromArchive},
	{"grow", 1, 3, grow},
	{"grow-and-stop", 1, 1, growAndStop},
	{"grow-manually", 3, 3, growManually},
	{"shrink", 5, 5, shrink},
	{"swap", 3, 5, swap},
	{"observer", 3, 5, toggleObserver},
	{"change-addresses", 3, 5, changeAddresses},
	{"move-volumes", 3, 5, moveVolumes},
	{"staging-copy", 3, 5, stagingCopy},
	{"clone-server", 3, 5, cloneServer},
	{"wrong-file", 3, 5, wrongFile},
	{"add-or-remove", 3, 5, addOrRemove},
	{"replace-disk", 3, 5, replaceDisk},
	{"move-log", 1, 5, moveLogs},
	{"corrupt-disk", 3, 5, corruptDisk},
	{"corrupt-state", 3, 5, corruptState},
	{"old-copy", 3, 5, oldCopy},
	{"old-copy-in-majority", 3, 5, oldCopyInMajority},
	{"old-copy-without-witness", 3, 3, oldCopyWithoutWitness},
	{"connect-without-quorum", 3, 5, connectWithoutQuorum},
	{"exhaust-sequence", 3, 3, exhaustSequence},
	{"diagnose", 1, 5, diagnose},
	{"slowness", 1, 5, slowDown},
}
