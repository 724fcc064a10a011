package main

import (
	"errors"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/coord/server/servertest"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// fakeMeter never waits. Its usage grows by one step with each reading.
type fakeMeter struct {
	step   usage
	total  usage
	delays []time.Duration
}

func (m *fakeMeter) settle(delay time.Duration) (usage, error) {
	m.delays = append(m.delays, delay)
	m.total.cpu += m.step.cpu
	m.total.diskBytes += m.step.diskBytes
	return m.total, nil
}

func startEnsemble(t *testing.T) *ensemble {
	t.Helper()
	server := servertest.Start(t, servertest.Options{}).Members[0]
	return &ensemble{name: "test", servers: []string{server.Addr}, meter: &fakeMeter{step: usage{cpu: time.Second}}}
}

// shortPlan has rounds of one step.
func shortPlan() *plan { return &plan{rounds: 2, length: time.Nanosecond, snapshotBytes: 100_000} }

// The workloads share two servers, so each also shows that the one before it has removed its znodes.
func TestWorkloads(t *testing.T) {
	ours := startEnsemble(t)
	theirs := startEnsemble(t)
	for name, prepare := range map[string]preparation{
		"idle":          idle(3),
		"sync":          serialSync,
		"serial set":    serialSet,
		"small sets":    sets(smallValue, clients),
		"large sets":    sets(largeValue, clients+1),
		"gets":          gets(largeValue),
		"multiRead":     multiReads(3),
		"setWatches":    restoreWatches(watchesPerRequest + 1),
		"close":         dropWatches(3),
		"recursive":     recursiveWatchers(3),
		"JVM's warm-up": setsAndGets,
	} {
		c, err := shortPlan().compare(workload{prepare: prepare}, ours, theirs)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if len(c.gopherwood) != 2 || len(c.zookeeper) != 2 {
			t.Errorf("%s: got %+v, want two rounds on each ensemble", name, c)
		}
	}
}

func TestLargeSetsIncludeDelayedWork(t *testing.T) {
	e := startEnsemble(t)
	meter := &fakeMeter{step: usage{cpu: 12 * time.Millisecond, diskBytes: 24_000}}
	e.meter = meter
	p := shortPlan()
	r, err := p.newFixture(e, setupPlain).warmUp(sets(largeValue, clients), 0)
	if err != nil {
		t.Fatal(err)
	}
	got, err := p.measure(r, e)
	if err != nil {
		t.Fatal(err)
	}
	want := cost{cpuMicros: 1000, diskBytes: 2000} // two sets by each client reach snapshotBytes
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if !slices.Equal(meter.delays, []time.Duration{0, historyDelay}) {
		t.Errorf("the readings waited for %v, want the second to wait for the history", meter.delays)
	}
}

func TestWrongRepliesFail(t *testing.T) {
	for name, prepare := range map[string]preparation{
		"gets":      gets(smallValue),
		"multiRead": multiReads(3),
		"sets":      serialSet,
	} {
		e := startEnsemble(t)
		f := shortPlan().newFixture(e, setupPlain)
		r, err := f.warmUp(prepare, 0)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		change := wire.Op{Type: zk.OpSetData, Path: children(root, 1)[0], Version: -1}
		if err := f.apply([]wire.Op{change}); err != nil {
			t.Fatal(err)
		}
		if _, err := f.plan.measure(r, e); err == nil {
			t.Errorf("%s did not notice another client's change", name)
		}
	}
}

func TestFailedTransaction(t *testing.T) {
	f := shortPlan().newFixture(startEnsemble(t), setupPlain)
	if err := f.create([]string{"/a", "/missing/b"}, nil); !errors.Is(err, zk.ErrNoNode) {
		t.Errorf("got %v, want %v", err, zk.ErrNoNode)
	}
}

func TestProcessMeter(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the meter needs Linux")
	}
	m, err := newProcessMeter([]int{os.Getpid()})
	if err != nil {
		t.Fatal(err)
	}
	if used, err := m.read(); err != nil || used.cpu <= 0 {
		t.Errorf("got %+v and %v, want some CPU time", used, err)
	}
}

func TestTableRow(t *testing.T) {
	c := comparison{
		gopherwood: []cost{{500, 300}, {400, 310}, {2000, 900}},
		zookeeper:  []cost{{1500, 100}, {8000, 100}, {1000, 100}},
	}
	got := tableRow(workload{name: "set", valueBytes: 100}, c)
	want := "| set | 500 µs | 1.5 ms | 3.0× (0.50 to 20) | 3.1; 1.0 |"
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestSelectRows(t *testing.T) {
	var out strings.Builder
	if err := run(&options{plan: *shortPlan(), list: true, rows: "get 100 KB"}, &out); err != nil {
		t.Fatal(err)
	}
	if out.String() != "plain\tget 100 KB\ntls\tTLS get 100 KB\n" {
		t.Errorf("got %q", out.String())
	}
	if _, err := selectWorkloads("no such row"); err == nil {
		t.Error("an expression that matches nothing is accepted")
	}
}
