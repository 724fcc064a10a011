package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// sizes are the flags that scale the workloads of -mount.
type sizes struct {
	MiB, Files, Entries, Samples int
	Threads                      int // that put or get the values of a cache through a mount
	Span                         time.Duration
}

// workload is a row of -mount.
type workload struct {
	name, title string
	groups      []string // other names that select it
	files       fileSet
	threads     int
	block       int           // bytes of a random read or write
	limit       time.Duration // 0: it runs until all files are done
	perMiB      bool          // it counts MiB, not operations
	sync        bool          // it calls fsync after each file, or after each random write

	readOnly bool   // its files are a data set that is written once
	cache    bool   // its files are as many values as fit into a cache
	python   bool   // it runs in Python processes
	tree     string // if set, the operations are the entries in this directory afterward
	versus   string // if set, only Ark runs it, and is compared with this row of the peers

	prepare func(*bench, context.Context, *workload) error // not measured; may be nil
	run     func(*bench, context.Context, *workload) (operations int, err error)
	check   func(*bench, context.Context, *workload) error // not measured; may be nil
}

// workloads returns all rows, in the order in which they run.
func workloads(z sizes) []workload {
	return slices.Concat(dataReads(z), metadataReads(z), cacheReads(z),
		dataWrites(z), metadataWrites(z), cacheWrites(z))
}

func largeFiles(z sizes, n int) fileSet {
	return fileSet{name: fmt.Sprint("large", n), dirs: 1, count: n, bytes: int64(z.MiB/n) << 20}
}

func dataReads(z sizes) []workload {
	large, four := largeFiles(z, 1), largeFiles(z, files)
	samples := fileSet{name: "samples", dirs: min(sampleDirs, z.Samples), count: z.Samples, bytes: sampleBytes}
	all := []workload{
		{name: "randread", title: "random 4 KiB reads, O_DIRECT, 16 threads",
			files: large, threads: mountThreads, block: pageBytes, limit: z.Span, run: (*bench).readRandom},
		{name: "batch-go", title: "random 4 KiB reads, ReadRanges, 4 goroutines", versus: "randread",
			files: large, threads: batchWorkers, block: pageBytes, limit: z.Span, run: (*bench).readRanges},
		{name: "batch-python", title: "random 4 KiB reads, cat_ranges, 4 processes", versus: "randread", python: true,
			files: large, threads: batchWorkers, block: pageBytes, limit: z.Span,
			prepare: (*bench).startPython, run: (*bench).runPython},
		{name: "randread-128k", title: "random 128 KiB reads, O_DIRECT, 16 threads",
			files: large, threads: mountThreads, block: 128 << 10, limit: z.Span, run: (*bench).readRandom},
		{name: "read1", title: "cold read of 1 file, MiB", files: large, threads: 1, perMiB: true, run: (*bench).read},
		{name: "epoch", title: "shuffled 110 KB files, 8 threads", files: samples, threads: 8, run: (*bench).readShuffled},
		{name: "epoch-python", title: "shuffled 110 KB files, Python, 4 processes", python: true,
			files: samples, threads: batchWorkers, prepare: (*bench).startPython, run: (*bench).runPython},
	}
	for i := range all {
		all[i].readOnly, all[i].groups = true, []string{"reads"}
	}
	return append(all, workload{name: "read4", title: "cold read of 4 files, MiB", readOnly: true,
		files: four, threads: files, perMiB: true, run: (*bench).read})
}

func metadataReads(z sizes) []workload {
	return slices.Concat(
		shapes(z, "smallread", "read", workload{readOnly: true, run: (*bench).read}),
		shapes(z, "stat", "stat", workload{readOnly: true, run: (*bench).stat}),
		[]workload{{name: "ls", title: "ls -l, entries", readOnly: true,
			files: fileSet{name: "listed", dirs: 1, count: z.Entries}, run: (*bench).list}},
	)
}

func dataWrites(z sizes) []workload {
	four := largeFiles(z, files)
	return []workload{
		{name: "write1", title: "write 1 file, then fsync, MiB", files: largeFiles(z, 1), threads: 1, perMiB: true, sync: true,
			prepare: (*bench).makeDirs, run: (*bench).write, check: (*bench).checkWritten},
		{name: "write4", title: "write 4 files, then fsync, MiB", files: four, threads: files, perMiB: true, sync: true,
			prepare: (*bench).makeDirs, run: (*bench).write, check: (*bench).checkWritten},
		{name: "overwrite", title: "random 4 KiB overwrites, O_DIRECT, 8 threads",
			files: four, threads: 8, block: pageBytes, limit: z.Span,
			prepare: (*bench).provide, run: (*bench).overwrite, check: (*bench).checkWritten},
		{name: "overwrite-fsync", title: "random 4 KiB overwrites, each with fsync", sync: true,
			files: four, threads: 8, block: pageBytes, limit: z.Span,
			prepare: (*bench).provide, run: (*bench).overwrite, check: (*bench).checkWritten},
	}
}

func metadataWrites(z sizes) []workload {
	return slices.Concat(
		shapes(z, "create", "create", workload{prepare: (*bench).makeDirs, run: (*bench).write, check: (*bench).checkWritten}),
		shapes(z, "remove", "remove", workload{prepare: (*bench).provide, run: (*bench).remove}),
		programs(),
	)
}

// shapes returns a workload on small files for several numbers of threads and directories.
func shapes(z sizes, name, verb string, w workload) (all []workload) {
	for _, shape := range []struct{ threads, dirs int }{{1, 1}, {8, 1}, {8, 8}} {
		suffix := fmt.Sprintf("%dx%d", shape.threads, shape.dirs)
		w.name, w.title, w.groups = name+"-"+suffix, verb+" 4 KiB files, "+suffix, []string{name, "small"}
		w.threads, w.limit = shape.threads, z.Span
		w.files = fileSet{name: "small" + suffix, dirs: shape.dirs, count: z.Files, bytes: pageBytes}
		if w.readOnly {
			w.files.name = fmt.Sprint("small", shape.dirs) // one data set serves any number of threads
		}
		all = append(all, w)
	}
	return all
}

func (w *workload) selectedBy(name string) bool {
	return name == "all" || name == w.name || slices.Contains(w.groups, name)
}

// selectWorkloads returns the workloads that have any of the names, or are in such a group.
func selectWorkloads(z sizes, names []string) ([]workload, error) {
	all := workloads(z)
	for _, name := range names {
		if !slices.ContainsFunc(all, func(w workload) bool { return w.selectedBy(name) }) {
			return nil, fmt.Errorf("-rows: there is no %q; give some of\n%s", name, rowsHelp())
		}
	}
	return slices.DeleteFunc(all, func(w workload) bool { return !slices.ContainsFunc(names, w.selectedBy) }), nil
}

func rowsHelp() string {
	var b strings.Builder
	for _, w := range workloads(sizes{}) {
		line := fmt.Sprintf("  %-16s %-45s %s", w.name, w.title, strings.Join(w.groups, ", "))
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	return b.String() + "The last column has the groups. 8x1 is 8 threads in 1 directory."
}
