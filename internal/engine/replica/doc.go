// Package replica is the runtime below the public package replica, which documents its behavior. Both services use it
// directly, because they need settings that the public package does not offer.
//
// It drives the stepped core (package node) with goroutines, clocks, the log and the transport. Start reading at
// replica.go and loop.go; docs/internals/threads.md lists the goroutines. Package datadir decides whether the data
// directory may serve, and package offline restores and recovers one.
package replica
