package main

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// result is one measurement of -mount.
type result struct {
	System, Row string
	Rate        float64 // operations per second
	CPU         float64 // µs per operation
	DiskKiB     float64 // read per operation
	OtherCPUs   float64 // used meanwhile by everything else

	Seconds, Requests, Flushes float64 // the last two per operation
}

func newResult(system, row string, operations int, took time.Duration, u usage) result {
	n := float64(operations)
	return result{
		System: system, Row: row, Rate: n / took.Seconds(),
		CPU: u.cpu.Seconds() * 1e6 / n, DiskKiB: float64(u.diskBytes) / 1024 / n,
		OtherCPUs: max(0, (u.machineCPU-u.cpu).Seconds()/took.Seconds()),
		Seconds:   took.Seconds(), Requests: float64(u.requests) / n, Flushes: float64(u.flushes) / n,
	}
}

// report is the results of all rounds.
type report []result

// values returns one field of a system's results in a row.
func (r report) values(system, row string, field func(result) float64) (all []float64) {
	for _, one := range r {
		if one.System == system && one.Row == row {
			all = append(all, field(one))
		}
	}
	return all
}

// rate is the median, or 0 if there is no result.
func (r report) rate(system, row string) float64 {
	rates := r.values(system, row, func(one result) float64 { return one.Rate })
	if rates == nil {
		return 0
	}
	return median(rates)
}

// versusPeers is the ratio of a system's rate to that of the fastest peer, with the peer's name.
func (r report) versusPeers(system string, w *workload) string {
	fastest, title := 0.0, ""
	for _, m := range mountables {
		if rate := r.rate(m.name, cmp.Or(w.versus, w.name)); m.peer && rate > fastest {
			fastest, title = rate, m.title
		}
	}
	if fastest == 0 {
		return ""
	}
	if w.versus != "" {
		title += ", " + w.versus
	}
	return fmt.Sprintf("%s (%s)", number(r.rate(system, w.name)/fastest), title)
}

// table has a line for each workload and system, in Markdown.
func (r report) table(rows []workload) string {
	cells := [][]string{{"workload", "system", "per second", "seconds", "CPU µs/op", "requests/op", "flushes/op", "disk KiB/op", "other CPUs",
		"Ark / fastest three-replica peer", "Ark / baseline"}}
	for _, w := range rows {
		for _, m := range mountables {
			if r.rate(m.name, w.name) > 0 {
				cells = append(cells, r.line(m, &w))
			}
		}
	}
	if !slices.ContainsFunc(r, func(one result) bool { return one.System == arkBaseline }) {
		for i, line := range cells {
			cells[i] = line[:len(line)-1]
		}
	}
	return markdown(cells)
}

func (r report) line(m mountable, w *workload) []string {
	values := func(field func(result) float64) []float64 { return r.values(m.name, w.name, field) }
	others := values(func(one result) float64 { return one.OtherCPUs })
	var noisy, peers, baseline string
	if slices.Max(others) > noisyCPUs {
		noisy = " !"
	}
	if isArk(m.name) {
		peers = r.versusPeers(m.name, w)
	}
	if rate := r.rate(arkBaseline, w.name); m.name == onlyArk && rate > 0 {
		baseline = number(r.rate(onlyArk, w.name) / rate)
	}
	return []string{
		w.title, m.title,
		spread(values(func(one result) float64 { return one.Rate }), ""),
		number(median(values(func(one result) float64 { return one.Seconds }))),
		number(median(values(func(one result) float64 { return one.CPU }))),
		number(median(values(func(one result) float64 { return one.Requests }))),
		number(median(values(func(one result) float64 { return one.Flushes }))),
		number(median(values(func(one result) float64 { return one.DiskKiB }))),
		spread(others, "") + noisy, peers, baseline,
	}
}
