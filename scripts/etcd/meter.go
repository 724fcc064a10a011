package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// meter collects the latencies of completed operations.
type meter struct {
	mu        sync.Mutex
	latencies []time.Duration
}

func (m *meter) add(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.latencies = append(m.latencies, d)
}

func (m *meter) take() (all []time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	all, m.latencies = m.latencies, nil
	return all
}

// measure returns the figures of the next d.
func (m *meter) measure(d time.Duration, pids string) (map[string]any, error) {
	before, err := cpuTime(pids)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	m.take()
	time.Sleep(d)
	all, took := m.take(), time.Since(began)
	after, err := cpuTime(pids)
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, errors.New("no operation has completed")
	}
	slices.Sort(all)
	latency := map[string]int64{"p50": all[len(all)/2].Microseconds(), "p99": all[len(all)*99/100].Microseconds()}
	return map[string]any{
		"perSecond":            float64(len(all)) / took.Seconds(),
		"serverCpuMicrosPerOp": float64((after - before).Microseconds()) / float64(len(all)),
		"kinds":                []any{map[string]any{"latencyMicros": latency}},
		"failed":               0, // a failure ends the run
	}, nil
}

// cpuTime is the user and system time of processes so far.
func cpuTime(pids string) (sum time.Duration, err error) {
	const tick, utimeField = 10 * time.Millisecond, 11 // counted from the field after the name
	for pid := range strings.SplitSeq(pids, ",") {
		stat, err := os.ReadFile("/proc/" + pid + "/stat")
		if err != nil {
			return 0, fmt.Errorf("-pid: %w", err)
		}
		fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
		for _, field := range fields[utimeField : utimeField+2] {
			ticks, err := strconv.Atoi(field)
			if err != nil {
				return 0, err
			}
			sum += time.Duration(ticks) * tick
		}
	}
	return sum, nil
}
