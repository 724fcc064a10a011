package memlimit

import "time"

const (
	// unlimited is less than what cgroup v1 shows for no limit.
	unlimited = 1 << 60

	// The reserve is what a server needs besides its data: reserveBytes and a reserveShare-th of the limit, but at most half.
	reserveBytes = 96 << 20
	reserveShare = 8
	// bufferShare: Plan.Buffer is that fraction of the reserve.
	bufferShare = 16
	// socketShare: Plan.Sockets is that fraction of what the Go runtime leaves.
	socketShare = 4
	// minRuntimeShare: Watcher.Exclude leaves at least that fraction of Plan.Runtime, or the collector would never rest.
	minRuntimeShare = 4

	// rereadEvery is how often the limit is read again, as it can change while the process runs.
	rereadEvery = 2 * time.Second
	// collectEvery is how often garbage is collected while the heap is over Plan.Heap, to find out when that ends.
	collectEvery = 200 * time.Millisecond
)
