package ark

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/platform/test/testenv"
)

// TestScaling takes a cluster from three servers to six and then to four, under load.
func TestScaling(t *testing.T) {
	need(t)
	testenv.Long(t)
	mib := setting(t, "GOPHERWOOD_E2E_MIB", 0)
	if mib == 0 {
		t.Parallel()
		scale(t, scalingPlan{ballastMiB: shortBallastMiB, moveRate: 32 << 20, kills: 2})
		return
	}
	plan := scalingPlan{ballastMiB: mib, warmUp: givenBack, baseline: 15 * time.Second}
	t.Run("without kills", func(t *testing.T) { scale(t, plan) })
	plan.kills, plan.killPause = 4, 2*time.Second
	t.Run("with kills", func(t *testing.T) { scale(t, plan) })
}

type scalingPlan struct {
	ballastMiB int
	moveRate   int64         // 0: the default
	warmUp     time.Duration // until the load deletes as much as it writes
	baseline   time.Duration // the end of the warm-up, in which latency is measured
	kills      int           // in each of the two phases
	killPause  time.Duration // before each
}

// scaling is a cluster that changes its size.
type scaling struct {
	*loaded
	scalingPlan
	movedByKilled int64 // a process's counters end with it
}

func scale(t *testing.T, plan scalingPlan) {
	r := &scaling{loaded: startLoaded(newGrowingFleet(t, 3), plan.ballastMiB, ark.Change{MoveRate: plan.moveRate}), scalingPlan: plan}
	defer r.load.end()
	if plan.baseline > 0 {
		time.Sleep(plan.warmUp - plan.baseline)
		r.load.tally.takeLatency()
		time.Sleep(plan.baseline)
		t.Logf("FIGURE before, seed %d: %s", r.seed, r.load.tally.takeLatency())
	}

	added := r.grow()
	moved := r.move("3 to 6", added, r.Servers)
	r.logMoved("3 to 6", moved, r.total(added, "ark_disk_stored_bytes"))

	stay, leave := r.Servers[:4], r.Servers[4:]
	held := r.total(leave, "ark_disk_stored_bytes")
	var targets []ark.Target
	for _, s := range leave {
		targets = append(targets, ark.Target{Server: uint16(s.ID), Disk: ark.AllDisks})
	}
	estimate, err := r.look.Admin().Drain(t.Context(), targets, ark.DrainOptions{})
	r.must(err)
	t.Logf("FIGURE 6 to 4: the estimate is %s in %d moves", size(estimate.Bytes), estimate.Moves)
	r.logMoved("6 to 4", r.move("6 to 4", leave, stay)-moved, held)
	r.until("their data is deleted", func() (bool, string) { n := r.total(leave, "ark_disk_stored_bytes"); return n == 0, size(n) })
	_, err = r.look.Admin().Drain(t.Context(), targets, ark.DrainOptions{Remove: true}) // only now: removed disks have no metrics
	r.must(err)
	r.awaitStatus(r.look, "their disks are removed", func(s *ark.Status) bool {
		return s.Servers[4].Disks[0].Mode == "removed" && s.Servers[5].Disks[0].Mode == "removed"
	})
	for _, s := range leave {
		r.must(s.Terminate())
	}
	r.awaitStatus(r.look, "they are not missed", func(s *ark.Status) bool { return len(s.Servers) == len(stay) && balanced(s, stay) })
	r.until("the status page of a storage-only server lists the remaining servers", func() (bool, string) {
		page := r.awaitHTTP(stay[3], "/", http.StatusOK)
		return strings.Contains(page, stay[0].Addr()) && !strings.Contains(page, leave[0].Addr()), page
	})
	r.verify()
}

// move waits until the data is balanced over some servers. Meanwhile it kills, in turn, the metadata leader and one of the
// servers that come or go. It returns the bytes moved since the cluster was started.
func (r *scaling) move(phase string, changing, final []*ensemble.Server) (moved int64) {
	done := func(s *ark.Status) bool { return balanced(s, final) }
	var seen *ark.Status
	moving := func(s *ark.Status) bool { seen = s; return len(s.Movement.Running) > 0 || done(s) }
	r.awaitStatus(r.look, "data moves", moving)
	r.load.tally.takeLatency()
	began, interrupted := time.Now(), 0
	for i := range r.scalingPlan.kills {
		time.Sleep(r.killPause)
		r.awaitStatus(r.look, "data moves", moving)
		victim := r.Servers[seen.Leader-1]
		if i%2 == 0 {
			victim = changing[i/2%len(changing)]
		}
		if len(seen.Movement.Running) > 0 {
			interrupted++
		}
		r.movedByKilled += r.total([]*ensemble.Server{victim}, "ark_disk_moved_bytes_total")
		victim.Kill()
		r.must(victim.Start())
		r.awaitHTTP(victim, "/healthz", http.StatusOK)
		r.until("all chains are whole", func() (bool, string) { return whole(r.Context(), r.look) })
	}
	// Moves yield to the load, so how long all of them take depends on the disk. Only the wait for the next one is limited.
	for last := []int(nil); last == nil || !done(seen); last = serving(seen) {
		r.awaitStatus(r.look, "a move finishes", func(s *ark.Status) bool { seen = s; return done(s) || !slices.Equal(serving(s), last) })
	}
	r.Logf("FIGURE %s: %.1f s, %d kills, %d of them during moves: %s", phase, time.Since(began).Seconds(), r.scalingPlan.kills, interrupted, r.load.tally.takeLatency())
	r.until("the old replicas are deleted", func() (bool, string) {
		n := r.total(r.Servers, "ark_disk_replicas")
		return n == int64(seen.Chains.All*seen.Chains.Copies), fmt.Sprint(n, " replicas")
	})
	var stored []int64
	var sum int64
	for i := range final {
		stored = append(stored, r.total(final[i:i+1], "ark_disk_stored_bytes"))
		sum += stored[i]
	}
	least, most := slices.Min(stored), slices.Max(stored)
	r.Logf("FIGURE %s: the disks hold %d to %d MiB, a spread of %.1f %% of the mean", phase, least>>20, most>>20, 100*float64(most-least)*float64(len(final))/float64(sum))
	return r.movedByKilled + r.total(r.Servers, "ark_disk_moved_bytes_total")
}

func (r *scaling) logMoved(phase string, moved, minimum int64) {
	r.Logf("FIGURE %s: %d MiB moved, %.3f times the minimum of %d MiB", phase, moved>>20, float64(moved)/float64(minimum), minimum>>20)
	if moved == 0 || minimum == 0 {
		r.Errorf("%s: no data has moved", phase)
	}
}

// TestSelfHealing: the metadata leader, one of five servers, is destroyed. Full redundancy returns with no command.
func TestSelfHealing(t *testing.T) {
	need(t)
	t.Parallel()
	r := startLoaded(newFleet(t, 5, "--wait-for", "5"), shortBallastMiB, ark.Change{HealAfter: 2 * time.Second})
	defer r.load.end()
	var victim *ensemble.Server
	r.awaitStatus(r.look, "all five store data", func(s *ark.Status) bool { victim = r.Servers[s.Leader-1]; return balanced(s, r.Servers) })
	victim.Kill() // and never started again
	began, left := time.Now(), slices.DeleteFunc(slices.Clone(r.Servers), func(s *ensemble.Server) bool { return s == victim })
	r.awaitStatus(r.look, "the other four have all replicas", func(s *ark.Status) bool { return balanced(s, left) })
	t.Logf("FIGURE all chains had three replicas again %.1f s after server %d was destroyed, with a grace period of 2 s", time.Since(began).Seconds(), victim.ID)
	r.verify()

	// Three replicas on four servers survive the loss of any two.
	r.Servers[3].Kill()
	r.Servers[4].Kill()
	r.readBallast()
}

// balanced says whether nothing is left to move, and all replicas are on some servers, of which each has about its share.
func balanced(s *ark.Status, on []*ensemble.Server) bool {
	replicas, found := s.Chains.All*s.Chains.Copies, 0
	share := float64(replicas) / float64(len(on))
	for _, one := range s.Servers {
		if !slices.ContainsFunc(on, func(o *ensemble.Server) bool { return o.ID == int(one.ID) }) {
			continue
		}
		if found += one.Serving; float64(one.Serving) < 0.7*share || float64(one.Serving) > 1.3*share {
			return false
		}
	}
	return s.Movement.Settled && s.Chains.Copies == 3 && s.Chains.Whole == s.Chains.All && replicas > 0 && found == replicas
}

// serving returns the number of replicas that each server serves.
func serving(s *ark.Status) []int {
	counts := make([]int, len(s.Servers))
	for i, one := range s.Servers {
		counts[i] = one.Serving
	}
	return counts
}

// loaded is a cluster with files that never change, its ballast, and a light load.
type loaded struct {
	*run
	fileBytes int
}

func startLoaded(f *fleet, ballastMiB int, settings ark.Change) *loaded {
	r := &loaded{&run{fleet: f, seed: setting(f.T, "GOPHERWOOD_E2E_SEED", int(time.Now().UnixNano()%1e6))}, ballastMiB << 20 / ballastFiles}
	r.Logf("seed %d", r.seed)
	r.start()
	r.look = r.dial()
	r.awaitStatus(r.look, "the level rises", func(s *ark.Status) bool { return s.FeatureLevel >= int(topology.MinLevel) })
	_, err := r.look.Admin().Configure(r.Context(), settings)
	r.must(err)
	data := make([]byte, r.fileBytes)
	for i := range uint64(ballastFiles) {
		fill(data, 1, i+1, 0)
		r.must(r.look.WriteFile(r.Context(), fmt.Sprint("/ballast", i), data))
	}
	r.load, err = newLoad(r.Context(), uint64(r.seed), []*ark.Client{r.dial(), r.dial()}, r.fault)
	r.must(err)
	r.load.light = true
	r.load.run(r.Context())
	return r
}

// verify ends the load, and checks every byte.
func (r *loaded) verify() {
	r.load.end()
	r.load.light = false
	r.readAll(r.load.clients)
	r.readBallast()
	if report, err := r.look.Check(r.Context(), ark.CheckOptions{}); err != nil || report.AffectedFiles > 0 {
		r.Errorf("fsck: %+v, %v", report, err)
	}
}

func (r *loaded) readBallast() {
	for i := range uint64(ballastFiles) {
		got, err := r.look.ReadFile(r.Context(), fmt.Sprint("/ballast", i))
		if at := differs(got, 1, i+1, 0); err != nil || len(got) != r.fileBytes || at >= 0 {
			r.Fatalf("/ballast%d has %d of %d bytes, and differs at %d: %v", i, len(got), r.fileBytes, at, err)
		}
	}
}

// total adds up a metric of some servers, each of which has one disk.
func (f *fleet) total(servers []*ensemble.Server, metric string) (sum int64) {
	f.Helper()
	sample := regexp.MustCompile(`(?m)^` + metric + `\{.*\} (\S+)$`)
	for _, s := range servers {
		var found []string
		f.until(fmt.Sprintf("server %d has %s", s.ID, metric), func() (bool, string) { // not before it has joined
			found = sample.FindStringSubmatch(f.awaitHTTP(s, "/metrics", http.StatusOK))
			return found != nil, ""
		})
		n, err := strconv.ParseFloat(found[1], 64)
		f.must(err)
		sum += int64(n)
	}
	return sum
}
