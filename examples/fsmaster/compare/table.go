package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gopherwood/examples/fsmaster/stage"
)

// table holds the rows in the order of their first measurement.
type table []*row

// row holds one measurement of each kind for each turn, and their ratios.
type row struct {
	title, unit      string
	zk, raft, ratios []float64
}

func (t *table) add(title, unit string, zk, raft float64) {
	if !slices.ContainsFunc(*t, func(r *row) bool { return r.title == title }) {
		*t = append(*t, &row{title: title, unit: unit})
	}
	r := (*t)[slices.IndexFunc(*t, func(r *row) bool { return r.title == title })]
	r.zk, r.raft, r.ratios = append(r.zk, zk), append(r.raft, raft), append(r.ratios, raft/zk)
}

func (t *table) addLoad(title string, zk, raft loadCost) {
	t.add(title+", CPU time", "µs", zk.servingCPU.Seconds()*1e6, raft.servingCPU.Seconds()*1e6)
	t.add(title+", CPU time of all three", "µs", zk.allCPU.Seconds()*1e6, raft.allCPU.Seconds()*1e6)
	t.add(title+", rate", "/s", zk.perSecond, raft.perSecond)
	t.add(title+", p99 latency", "ms", zk.p99.Seconds()*1e3, raft.p99.Seconds()*1e3)
}

// addDurations measures each kind once.
func (t *table) addDurations(
	title, unit string, scale time.Duration, zk, raft *stage.Masters,
	measure func(*stage.Masters) (time.Duration, error),
) error {
	var values []float64
	for _, m := range []*stage.Masters{zk, raft} {
		d, err := measure(m)
		if err != nil {
			return fmt.Errorf("%s: %w", m.HA, err)
		}
		values = append(values, float64(d)/float64(scale))
	}
	t.add(title, unit, values[0], values[1])
	return nil
}

// markdown prints the medians, and the range of the ratios to show how much the turns differ.
func (t *table) markdown() string {
	var b strings.Builder
	b.WriteString("| Median; CPU time is the serving master's | --ha=zookeeper | --ha=raft | Ratio | Range | Turns |\n")
	b.WriteString("|---|--:|--:|--:|--:|--:|\n")
	for _, r := range *t {
		fmt.Fprintf(&b, "| %s | %s | %s | %.2f | %.2f–%.2f | %d |\n", r.title, r.cell(r.zk), r.cell(r.raft),
			median(r.ratios), slices.Min(r.ratios), slices.Max(r.ratios), len(r.ratios))
	}
	return b.String()
}

// cell is the median with three significant digits, or with all digits before the point.
func (r *row) cell(values []float64) string {
	v := median(values)
	if v >= 100 {
		return fmt.Sprintf("%.0f %s", v, r.unit)
	}
	return fmt.Sprintf("%.3g %s", v, r.unit)
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
