package main

import (
	"fmt"
	"math"
	"slices"

	"github.com/dustin/go-humanize"
)

const tableHeader = `| Workload | Gopherwood | ZooKeeper | Ratio (range) | Disk bytes per byte of value |
|---|---|---|---|---|
`

// tableRow formats the median CPU times per operation, and the median and range of the rounds' ratios. A ratio above 1
// means that Gopherwood uses less. The disk writes are those of one server, Gopherwood's first.
func tableRow(w workload, c comparison) string {
	var ratios []float64
	for i, ours := range c.gopherwood {
		ratios = append(ratios, c.zookeeper[i].cpuMicros/ours.cpuMicros)
	}
	ours := medianCost(c.gopherwood)
	theirs := medianCost(c.zookeeper)
	disk := ""
	if w.valueBytes > 0 {
		size := float64(w.valueBytes)
		disk = fmt.Sprintf("%s; %s", figure(ours.diskBytes/size), figure(theirs.diskBytes/size))
	}
	return fmt.Sprintf("| %s | %s | %s | %s× (%s to %s) | %s |", w.name, cpuTime(ours), cpuTime(theirs),
		figure(median(ratios)), figure(slices.Min(ratios)), figure(slices.Max(ratios)), disk)
}

func medianCost(costs []cost) cost {
	var cpu, disk []float64
	for _, c := range costs {
		cpu = append(cpu, c.cpuMicros)
		disk = append(disk, c.diskBytes)
	}
	return cost{cpuMicros: median(cpu), diskBytes: median(disk)}
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

func cpuTime(c cost) string {
	if c.cpuMicros < 1000 {
		return figure(c.cpuMicros) + " µs"
	}
	return figure(c.cpuMicros/1000) + " ms"
}

// figure formats a number with at least two significant digits, from 0.1 on.
func figure(v float64) string {
	switch {
	case v < 1:
		return fmt.Sprintf("%.2f", v)
	case v < 10:
		return fmt.Sprintf("%.1f", v)
	}
	return humanize.Comma(int64(math.Round(v)))
}
