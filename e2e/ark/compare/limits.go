package main

import (
	"time"

	arkbench "gopherwood/internal/ark/bench"
)

const (
	copies = 3 // of all data, each on a server of its own

	files     = 4 // that are written, and then read, at once
	fileBytes = 256 << 20
	pageBytes = arkbench.PageBytes // of a small file, and of a read here or there
	readers   = arkbench.Readers   // of pages, at once
	span      = 5 * time.Second

	// Defaults of -mount.
	mountMiB     = 512
	mountFiles   = 2000
	mountEntries = 5000
	mountSamples = 4000
	mountSpan    = 2 * time.Second
	mountTimeout = 5 * time.Minute

	mountThreads = 16 // the most that a workload has
	sampleBytes  = 110_000
	sampleDirs   = 100
	batchWorkers = 4 // goroutines or Python processes
	sampleBatch  = 64
	rangeBatch   = 256
	noisyCPUs    = 0.3 // used by everything else, above which a result is marked

	cacheThreads    = 32 // the default of -threads
	cacheDirs       = 16 // the kernel locks a directory for each create, rename and unlink in it
	valueBatch      = 16
	valueBatchBytes = 64 << 20 // at most
	maxValueBytes   = 16 << 20
	cleanerThreads  = 8
	cleanerBacklog  = 1 << 20 // files; beyond it, writers wait

	diskBytes  = files * fileBytes
	blockBytes = arkbench.BlockBytes
	diskAtOnce = 8 // blocks

	roundTime = 4 * time.Minute
	startTime = time.Minute      // for the servers and mounts of a system
	stopTime  = 15 * time.Second // for them to save their state
	tryTime   = 5 * time.Second  // for an answer of a server that is starting
	pollEvery = 50 * time.Millisecond
	giveUp    = 30 * time.Second // of a client that gets no answers
	logTail   = 2 << 10          // bytes that are shown of the log of a server that has died
)
