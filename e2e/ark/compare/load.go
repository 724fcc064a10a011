package main

import (
	"context"

	arkbench "gopherwood/internal/ark/bench"
)

// load is something to do, and to measure.
type load struct {
	name  string
	unit  string // of what run counts
	run   func(ctx context.Context) (done float64, err error)
	limit string  // the disk's load that bounds this one; empty: none does
	times float64 // how often the disk has to do what is counted
}

// loads are the workloads of gopherwood ark bench, in their order. The files' names begin alike.
func loads(s arkbench.System, prefix string) []load {
	o := arkbench.Options{Prefix: prefix, Files: files, FileBytes: fileBytes, Duration: span}
	write, read, random, create, readSmall := arkbench.Workloads(s, o)
	of := func(w arkbench.Workload, limit string, times float64) load {
		return load{name: w.Name, unit: w.Unit, run: w.Run, limit: limit, times: times}
	}
	return []load{
		of(write, diskWrites, copies), of(read, diskReads, 1), of(random, diskPages, 1),
		of(create, "", 0), of(readSmall, "", 0),
	}
}

// smallFiles are the last of those, which need no others.
func smallFiles(s arkbench.System, prefix string) []load { return loads(s, prefix)[3:] }
