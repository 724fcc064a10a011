package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// sample is one measurement. A failover has only p50.
type sample struct {
	perSecond     float64
	p50, p99, max time.Duration
	cpu           time.Duration // per operation
}

// table holds the samples of all rounds.
type table map[row][]sample

type row struct{ workload, library string }

func (t table) add(w workload, l library, s sample) {
	key := row{w.Name, l.name}
	t[key] = append(t[key], s)
}

// markdown prints the medians, and the range of the throughput to show how much the rounds differ.
func (t table) markdown(workloads []workload, libraries []library) string {
	var b strings.Builder
	b.WriteString("| Workload | Library | Operations/s | Range | p50 | p99 | Maximum | CPU time per operation |\n")
	b.WriteString("|---|---|--:|--:|--:|--:|--:|--:|\n")
	for _, w := range workloads {
		title := w.Title
		for _, l := range libraries {
			if !l.runs(w) {
				continue
			}
			samples := t[row{w.Name, l.name}]
			fmt.Fprintf(&b, "| %s | %s | %s |", title, l.name, throughput(sorted(samples, func(s sample) float64 { return s.perSecond })))
			for _, column := range []func(sample) time.Duration{
				func(s sample) time.Duration { return s.p50 },
				func(s sample) time.Duration { return s.p99 },
				func(s sample) time.Duration { return s.max },
				func(s sample) time.Duration { return s.cpu },
			} {
				fmt.Fprintf(&b, " %s |", duration(median(sorted(samples, column))))
			}
			b.WriteString("\n")
			title = ""
		}
	}
	return b.String()
}

func sorted[T cmp.Ordered](samples []sample, column func(sample) T) (values []T) {
	for _, s := range samples {
		values = append(values, column(s))
	}
	slices.Sort(values)
	return values
}

func median[T float64 | time.Duration](sorted []T) T {
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// throughput makes two cells: the median and the range.
func throughput(sorted []float64) string {
	if median(sorted) == 0 {
		return "|"
	}
	return fmt.Sprintf("%.0f | %.0f–%.0f", median(sorted), sorted[0], sorted[len(sorted)-1])
}

// duration has three significant digits; zero is an empty cell.
func duration(d time.Duration) string {
	switch {
	case d == 0:
		return ""
	case d < 999500*time.Nanosecond:
		return fmt.Sprintf("%.3g µs", d.Seconds()*1e6)
	case d < 999500*time.Microsecond:
		return fmt.Sprintf("%.3g ms", d.Seconds()*1e3)
	}
	return fmt.Sprintf("%.3g s", d.Seconds())
}
