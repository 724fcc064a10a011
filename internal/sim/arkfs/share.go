package arkfs

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/sim/bubble"
)

// shareAction is the name of shareFiles. "share+WORKLOAD" runs only that workload.
const shareAction = "share"

// sharedDir has the files of the workloads. The model does not know them: each workload has its own.
const sharedDir = "/shared"

// workload is a use of the same files by several clients. It runs in its own goroutine, and returns what the files must
// contain when all is over.
type workload struct {
	name string
	run  func(*scene) []outcome
}

var workloadTable = []workload{
	{"truncate", truncateInTurns},
	{"interrupted-truncate", interruptTruncations},
	{"removed", readRemoved},
	{"counter", countUnderLock},
	{"lost-holder", loseLockHolder},
	{"append", appendRecords},
	{"exclusive", createExclusively},
	{"small", editSmallFile},
	{"names", shareNames},
}

// outcome judges a file on a healed cluster.
type outcome struct {
	path  string
	judge func(data []byte) error
	// extent, if not 0, says that up to this offset no replica may have anything beyond the file's length.
	extent int
}

// disturbances are the actions that lose no data, and may strike during the workloads.
var disturbances = []action{
	{"crash", crashServers}, {"failover", crashMetadataServer}, {"bad-disk", badDisk}, {"wipe-disk", wipeDisk},
	{"unmounted", unmounted}, {"stale-disk", staleDisk},
}

func crashMetadataServer(op *operator) {
	op.crash(bubble.Pick(op.Rand, op.metadataHosts()))
	op.Pause(maxPause)
}

// findWorkloads returns the workloads of an action's name; none if it is another action.
func findWorkloads(name string) []workload {
	action, only, _ := strings.Cut(name, "+")
	return slices.DeleteFunc(slices.Clone(workloadTable), func(w workload) bool {
		return action != shareAction || only != "" && w.name != only
	})
}

// shareFiles runs workloads side by side, so that they wait for the same expiry of sessions. Faults strike in the first
// seconds, when the clients are busy, and sometimes again when the sessions of the lost ones expire.
func (op *operator) shareFiles(workloads []workload) {
	defer op.pauseClients()()
	peers := op.beginSharing(peerCount, 0)

	began, outcomes := time.Now(), make([][]outcome, len(workloads))
	var running atomic.Int32
	for i, w := range workloads {
		s := &scene{world: op.world, op: op, name: w.name, Rand: op.NewRand(), peers: peers}
		running.Add(1)
		op.Count("workload: " + w.name)
		op.Tasks.Go(func() {
			defer running.Add(-1)
			outcomes[i] = w.run(s)
		})
	}
	runUntil := func(elapsed time.Duration) {
		for running.Load() > 0 && time.Since(began) < elapsed {
			op.Wait(bubble.StepEvery)
		}
	}
	runUntil(bubble.UpTo(op.Rand, maxPause))
	op.disturb()
	runUntil(busyTime)
	op.faults.suspend()
	op.recover()
	if !op.noFaults && op.OneIn(3) {
		runUntil(leader.SessionTimeout + bubble.UpTo(op.Rand, busyTime))
		op.Count("timing: when sessions expire")
		op.disturb()
	}
	if runUntil(workloadsWithin); running.Load() > 0 {
		op.Fatalf("%d workloads are stuck", running.Load())
	}
	op.endSharing(peers, slices.Concat(outcomes...))
}

// beginSharing makes the shared directory, and returns n clients with a timeout.
func (op *operator) beginSharing(n int, timeout time.Duration) (peers []*peer) {
	for i := range n {
		peers = append(peers, op.newPeer(fmt.Sprint("p", i), op.NewRand(), timeout))
	}
	// A restore from the trash checks the permissions of the user who runs the simulator.
	op.until("the shared directory is made", func() error { return peers[0].MkdirAll(op.ctx, sharedDir, 0o777) })
	return peers
}

// endSharing verifies and removes the shared files, and closes the clients.
func (op *operator) endSharing(peers []*peer, all []outcome) {
	op.verifyShared(peers[0], all)
	op.Must(peers[0].RemoveAll(op.ctx, sharedDir), "remove the shared files")
	for _, p := range peers {
		op.Must(p.Close(), "close a client")
	}
}

func (op *operator) disturb() {
	if op.noFaults {
		return
	}
	d := bubble.Pick(op.Rand, disturbances)
	op.Count("disturbance: " + d.name)
	d.do(op)
	op.recover()
}

func (op *operator) verifyShared(reader *peer, all []outcome) {
	op.recover()
	if lost := op.check(); len(lost) > 0 {
		op.Fatalf("Check names files that no fault has damaged: %v", lost)
	}
	op.awaitWhole()
	inParallel(op.world, all, func(o outcome) {
		data, err := reader.ReadFile(op.ctx, o.path)
		op.Must(err, "read a shared file")
		op.Must(o.judge(data), "wrong contents of "+o.path)
		attr, err := op.probe.lookup(o.path)
		op.Must(err, "look up "+o.path)
		if attr.Inline { // it needs no chunk
			return
		}
		want := resized(data, max(len(data), o.extent))
		for _, r := range op.replicasOf(attr, len(want)) {
			op.Must(sameBytes(r.data, want[r.off:][:len(r.data)]), fmt.Sprintf("wrong replica of %s, %v", o.path, r))
		}
		op.CountSilently("check: shared file")
	})
}

// scene is what one workload works with. Its rng belongs to one goroutine; fork makes a scene for another.
type scene struct {
	*world
	op    *operator // only for what any goroutine may call
	name  string
	Rand  *rand.Rand // shadows World.Rand, which only the operator may use
	peers []*peer    // these never fail, so none of their calls may
}

func (s *scene) fork() *scene {
	other := *s
	other.Rand = rand.New(rand.NewPCG(s.Rand.Uint64(), 0))
	return &other
}

// each runs do n times at once, and waits for that.
func (s *scene) each(n int, do func(s *scene, i int)) {
	var all []func()
	for i := range n {
		forked := s.fork()
		all = append(all, func() { do(forked, i) })
	}
	inParallel(s.world, all, func(do func()) { do() })
}

// OneIn shadows World.OneIn.
func (s *scene) OneIn(n int) bool { return s.Rand.IntN(n) == 0 }

func (s *scene) anyPeer() *peer { return bubble.Pick(s.Rand, s.peers) }

func (s *scene) path(i int) string { return fmt.Sprintf("%s/%s-%d", sharedDir, s.name, i) }

// sleep ends the goroutine if the run ends first.
func (s *scene) sleep(d time.Duration) {
	if !bubble.Sleep(s.ctx, d) {
		s.Must(context.Cause(s.ctx), "sleep")
	}
}

func (s *scene) think() { s.sleep(bubble.UpTo(s.Rand, maxThinkTime)) }

// did logs a call that has to succeed.
func (s *scene) did(err error, format string, args ...any) {
	what := fmt.Sprintf(format, args...)
	s.Trace.Logf(s.name, "%s: %v", what, err)
	s.Must(err, s.name+": "+what)
}

// refused logs a call that has to fail with an error.
func (s *scene) refused(err, want error, what string) {
	if s.Trace.Logf(s.name, "%s: %v", what, err); !errors.Is(err, want) {
		s.Fatalf("%s: %s: %v, want %v", s.name, what, err, want)
	}
}

// eventually is world.until for the goroutines of workloads.
func (s *scene) eventually(what string, try func() error) {
	for end := time.Now().Add(expiryWithin); ; s.sleep(time.Second) {
		if err := try(); err == nil || time.Now().After(end) {
			s.Must(err, "timed out waiting until "+what)
			return
		}
	}
}

// fill returns n random bytes. None is zero, so that each can be told from a hole.
func (s *scene) fill(n int) []byte {
	data := fill(s.Rand, n)
	for i := range data {
		data[i] = max(data[i], 1)
	}
	return data
}

// offset returns a number up to limit, often at or next to the boundary of a chunk.
func (s *scene) offset(limit int) int {
	n := s.Rand.IntN(limit + 1)
	if s.OneIn(3) {
		n = n - n%s.chunkBytes + s.Rand.IntN(3) - 1
	}
	return min(max(n, 0), limit)
}
