package logqueue

import "time"

const (
	// maxQueuedBytes bounds the lines that wait to be written. A queue that has reached it drops new lines.
	maxQueuedBytes = 4 << 20
	// maxBatchBytes bounds a write of several lines. It is Linux's PIPE_BUF, so processes that share a pipe do not
	// split each other's lines.
	maxBatchBytes = 4096

	// waitBudget bounds the total time for which a goroutine waits in Write during one waitPeriod.
	waitBudget = 10 * time.Millisecond
	waitPeriod = time.Second

	// stallTimeout bounds how long a flush waits for an output that accepts nothing.
	stallTimeout = 2 * time.Second
	// flushTimeout bounds how long a flush waits for a slow output before it drops the remaining lines.
	flushTimeout = 5 * time.Second
)
