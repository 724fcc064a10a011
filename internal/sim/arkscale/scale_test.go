package arkscale

import (
	"context"
	"flag"
	"fmt"
	"runtime"
	"runtime/pprof"
	"strconv"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/ark/storage/heartbeat"
	"gopherwood/internal/platform/test/virtualtime"
)

var (
	sizes    = flag.String("arkscale.servers", "", "cluster sizes for TestMeasure, separated by spaces")
	window   = flag.Duration("arkscale.window", 20*time.Second, "virtual time for which TestMeasure measures steady states")
	profiles = flag.String("arkscale.profiles", "", "directory for the CPU profiles of TestMeasure")
)

func run(t *testing.T, cfg Config) (r *Result) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // goroutines wait for each other's mutexes without spinning
	virtualtime.Test(t, func(t *testing.T) {
		var err error
		if r, err = Run(cfg); err != nil {
			t.Error(err)
		}
	})
	if t.Failed() {
		t.FailNow()
	}
	check(t, cfg, r)
	return r
}

// check asserts what must hold at any size.
func check(t *testing.T, cfg Config, r *Result) {
	servers, replicas := int64(cfg.Servers), int64(3*r.Chains)
	beats := func(p Phase) int64 { return int64(p.Duration/heartbeat.Interval) - 1 } // at least
	polls := servers * int64(r.Idle.Duration/pollTime+2)
	if p := r.Idle; p.Reports != 0 || p.RoutedChains != 0 || p.Requests < servers*beats(p) || p.Requests > servers*(beats(p)+3)+polls {
		t.Errorf("want one heartbeat per server and interval, and no reports or routing updates: %+v", p)
	}
	if p := r.Recovered; p.Reports != 0 || p.Requests < servers*beats(p) || p.Requests > servers*(beats(p)+5) {
		t.Errorf("want the idle load again: %+v", p)
	}
	if p := r.Writing; p.Reports == 0 || p.Reports > replicas*beats(p)/10 {
		t.Errorf("want reports, but in under a tenth of the heartbeats: %+v", p)
	}
	for _, p := range []Phase{r.Idle, r.Writing, r.ShortPause, r.LongPause, r.Settling, r.Recovered, r.LeaderChange} {
		if p.ChangedChains != 0 {
			t.Errorf("chains have changed although no storage server has failed: %+v", p)
		}
	}
	lost := int64(r.LostReplicas)
	if p := r.Failover; int64(p.ChangedChains) != lost || p.RoutedChains == 0 || p.RoutedChains > 2*(servers-1)*lost {
		t.Errorf("want each of the %d affected chains at most once in each of a server's two subscriptions: %+v", lost, p)
	}
	if p := r.Healing; int64(p.ChangedChains) < lost || int64(p.ChangedChains) > lost+lost/10 {
		t.Errorf("want the %d affected chains to change, and hardly any other: %+v", lost, p)
	}
}

func TestControlTraffic(t *testing.T) { run(t, Config{Servers: 5, Disks: 2, Window: 3 * time.Second}) }

func TestProfilerSeparatesLabels(t *testing.T) {
	p := NewProfiler("")
	defer p.Close()
	for range 200 {
		times, err := p.profile("", func() error {
			pprof.Do(t.Context(), pprof.Labels("server", "busy"), func(context.Context) {
				for began := time.Now(); time.Since(began) < 50*time.Millisecond; {
				}
			})
			return nil
		})
		if err != nil {
			t.Skip(err) // go test -cpuprofile
		}
		if len(times) == 0 {
			continue // a loaded machine gave it no sample
		}
		if len(times) != 1 || times["busy"] == 0 || times["busy"]%(10*time.Millisecond) != 0 {
			t.Errorf("times = %v", times)
		}
		return
	}
	t.Error("no sample has a label")
}

func TestMeasure(t *testing.T) {
	if *sizes == "" {
		t.Skip("make sim-ark-scale runs it")
	}
	profiler := NewProfiler(*profiles)
	defer profiler.Close()
	for size := range strings.FieldsSeq(*sizes) {
		servers, err := strconv.Atoi(size)
		if err != nil || servers < 4 {
			t.Fatalf("a cluster needs at least 4 servers, not %q", size)
		}
		r := run(t, Config{Servers: servers, Disks: 16, Window: *window, Profiler: profiler})
		fmt.Printf("\n%d simulated servers, %d chains; the metadata leader, per second of virtual time:\n", servers, r.Chains)
		fmt.Printf("%-14s %8s %9s %11s %9s %9s %9s %7s\n", "phase", "seconds", "requests", "inventories", "reports", "kB in", "kB out", "CPU ms")
		for _, p := range []Phase{r.Idle, r.Writing, r.ShortPause, r.LongPause, r.Restart, r.Settling, r.Recovered,
			r.LeaderChange, r.Failover, r.Healing} {
			s := p.Duration.Seconds()
			fmt.Printf("%-14s %8.1f %9.0f %11.0f %9.0f %9.0f %9.0f %7.1f\n", p.Name, s, float64(p.Requests)/s, float64(p.Inventories)/s,
				float64(p.Reports)/s, float64(p.Received)/s/1000, float64(p.Sent)/s/1000, p.CPU.Seconds()*1000/s)
		}
		fmt.Printf("%d replicas failed over in %v; memory: %.1f MiB idle, %.1f MiB after healing\n",
			r.LostReplicas, r.FailoverAfter.Round(time.Millisecond), float64(r.IdleMemory)/(1<<20), float64(r.HealedMemory)/(1<<20))
	}
}
