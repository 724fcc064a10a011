// Package logqueue keeps a long-running process independent of the reader of its standard output and standard error.
//
//	Write (any goroutine) ──▶ batches, up to maxQueuedBytes ──▶ the writer goroutine ──▶ descriptor 1 or 2
//
// Lines keep their order. Those that do not fit in the queue or cannot be written are dropped and counted, and a
// warning with their number is written when the output works again.
//
// Write gives the writer a moment to finish, within a budget of waitBudget per waitPeriod. Returning at once would be
// simpler, but a panic cannot flush the queue, and the lines just before it are the ones that explain it.
//
// The standard streams belong to the process, so their queues are package variables. Only commands write to them;
// libraries take a logger. The audit log has a queue of its own, because it is written under the server's locks.
package logqueue
