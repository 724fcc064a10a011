package arkfs

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/sim/bubble"
)

func init() { buffer.Poison = true }

// Options select a run. What they leave open is drawn from the seed.
type Options struct {
	Seed uint64
	// Actions are, in order, names from actionTable or operationTable, or shareAction, bufferAction, teamAction,
	// togetherAction, versionsAction or pairsAction. "OPERATION+INTERRUPTION" also fixes the latter.
	Actions   []string
	Elastic   bool // the first action that is drawn is an operation
	Sharing   bool // the action that is drawn, after any operation, is shareAction
	Buffering bool // it is bufferAction
	NoFaults  bool // no background faults, only those that are part of an action
}

// Run simulates one cluster. It replaces crypto/rand's source, so t must not be parallel.
func Run(t *testing.T, o Options) (r bubble.Result) {
	bubble.Run(t, o.Seed, func() {
		ctx, cancel := context.WithCancel(context.Background())
		o.Actions = o.draw()
		var first *operation
		if found, _, ok := findOperation(o.Actions[0]); ok {
			first = &found
		}
		shape := first
		if o.Actions[0] == versionsAction { // further servers would only cost CPU time
			shape = &operation{cluster: smallestCluster}
		}
		w := newWorld(ctx, o.Seed, shape)
		if slices.ContainsFunc(o.Actions, func(name string) bool {
			return name == teamAction || len(findWorkloads(name))+len(findMishaps(name)) > 0
		}) {
			w.keepRemoved = sharedKeepRemoved
		}
		// These runs are long or many, and have no use for constant flushes.
		if strings.HasPrefix(o.Actions[0], pairsAction) || o.Actions[0] == versionsAction {
			w.databases = databaseSettings{cacheBytes: database.MinCacheBytes}
		}
		op := &operator{world: w, probe: newProbe(w), noFaults: o.NoFaults}
		w.Tasks.Go(func() {
			defer cancel()
			defer func() { r = w.Result() }()
			op.bootstrap(first != nil)
			op.run(o)
		})
		w.Tasks.Wait()
		op.probe.router.Close()
		time.Sleep(convergeWithin) // for connection attempts to time out
	})
	return r
}

// draw returns the run's actions. An empty name stands for any of actionTable.
func (o Options) draw() []string {
	if o.Actions != nil {
		return o.Actions
	}
	switch {
	case o.Elastic:
	case o.Sharing:
		return []string{shareAction}
	case o.Buffering || o.Seed%sharingOneIn == sharingOneIn/2:
		return []string{bufferAction}
	case o.Seed%sharingOneIn == 1:
		return []string{teamAction, ""}
	case o.Seed%(2*sharingOneIn) == 2:
		return []string{togetherAction}
	case o.Seed%(2*sharingOneIn) == 2+sharingOneIn:
		return []string{pairsAction}
	case o.Seed%sharingOneIn == 0:
		return []string{shareAction, ""}
	default:
		return make([]string, actionsPerSeed)
	}
	rng := rand.New(rand.NewPCG(o.Seed, math.MaxUint64))
	names := []string{bubble.Pick(rng, operationTable).name}
	if o.Sharing {
		return append(names, shareAction)
	}
	if rng.IntN(followUpOneIn) == 0 {
		names = append(names, bubble.Pick(rng, []string{"", bubble.Pick(rng, operationTable).name}))
	}
	return names
}

// operator causes the faults that need a repair, repairs them, and verifies the result. Between actions the cluster is
// healthy.
type operator struct {
	*world
	probe      *probe
	own        *application // its files are never edited
	clients    []*application
	orphans    []*file // whose chunks are in quarantine
	mayPromote bool    // the current action has destroyed all current replicas of a chain
	fewCopies  bool    // it may leave a chain with a single replica
	noFaults   bool    // Options.NoFaults
	restoring  bool    // it will restore the metadata

	policy ark.Change // what has been configured
	undone bool       // a fault has undone commands
}

// factor is the replication factor that the operator wants.
func (op *operator) factor() int { return cmp.Or(op.policy.Copies, op.copies) }

func (op *operator) run(o Options) {
	for i, name := range o.Actions {
		op.Reseed(i)
		a := op.choose(name)
		op.faults.rng, op.faults.enabled = op.NewRand(), op.OneIn(2) && !o.NoFaults
		op.mayPromote, op.fewCopies = false, false
		op.Count("action: " + a.name)
		a.do(op)
		op.settle()
	}
}

func (op *operator) bootstrap(elastic bool) {
	op.start(op.hosts...)
	op.awaitServing()
	op.verifyVoters()
	op.own = op.newApplication("op", commandTimeout)
	for i := range clientCount {
		// With short timeouts many outcomes are unknown; with long ones requests outlast the faults.
		timeout := bubble.Pick(op.Rand, []time.Duration{time.Second / 2, 2 * time.Second, commandTimeout})
		a := op.newApplication(string(rune('a'+i)), timeout)
		op.clients = append(op.clients, a)
		op.Tasks.Go(func() { a.run(op.ctx) })
	}
	op.writeNewFile()
	if !elastic {
		op.Pause(maxPause)
		return
	}
	op.configure(func(c *ark.Change) {
		c.Copies, c.HealAfter = op.copies, topology.DefaultHealAfterMs*time.Millisecond
		if op.OneIn(2) { // background faults then cause healing, too
			c.HealAfter = op.shortGrace()
		}
	})
	for range settledFiles - 1 {
		op.writeNewFile()
	}
	op.auditor.reset(op.topology(), op.model.certain("/op/"), op.copies)
	op.Wait(reportWithin)
}

// choose returns the named action, or for "" a random one.
func (op *operator) choose(name string) action {
	if o, interruption, ok := findOperation(name); ok {
		return action{o.name, func(op *operator) { op.operate(o, interruption) }}
	}
	if workloads := findWorkloads(name); len(workloads) > 0 {
		return action{shareAction, func(op *operator) { op.shareFiles(workloads) }}
	}
	if mishaps := findMishaps(name); len(mishaps) > 0 {
		return action{bufferAction, func(op *operator) { op.bufferWrites(mishaps) }}
	}
	if name == teamAction {
		return action{name, shareWithTeam}
	}
	if strings.HasPrefix(name, pairsAction) {
		return action{pairsAction, func(op *operator) { breakTwice(op, name) }}
	}
	if name == versionsAction {
		return action{name, keepVersions}
	}
	if name == togetherAction {
		return action{name, combineFeatures}
	}
	suitable := slices.DeleteFunc(slices.Clone(actionTable), func(a action) bool { return name != "" && a.name != name })
	if len(suitable) == 0 {
		op.Fatalf("there is no action %q", name)
	}
	return bubble.Pick(op.Rand, suitable)
}

// action is something that happens to a healthy cluster. It may leave servers down.
type action struct {
	name string
	do   func(*operator)
}

var actionTable = []action{
	{"crash", crashServers},
	{"bad-disk", badDisk},
	{"wipe-disk", wipeDisk},
	{"unmounted", unmounted},
	{"lost-table", lostTable},
	{"stale-disk", staleDisk},
	{"last-copy-lost", lastCopyLost},
	{"current-replicas-lost", currentReplicasLost},
	{"corrupt", corruptReplicas},
	{"corrupt-and-new-disk", corruptAndNewDisk},
	{"restore", restoreMetadata},
	{"roll-back", rollBackMetadata},
	{"collect", collectGarbage},
	{"damaged-namespace", damageNamespace},
	{"damaged-table", damageChunkTable},
	{"half-broken", breakHalf},
}
