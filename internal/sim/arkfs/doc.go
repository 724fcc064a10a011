// Package arkfs simulates Ark as a whole. Package sim/ark steps the replication protocol only. Here the real servers
// (metadata, garbage collection, storage, chunk store) and the real client run in a testing/synctest bubble, in virtual
// time, on a network and disks in memory.
//
//	seed ─▶ operator ── actions ──▶ hosts: server on vfs.Mem ◀── background faults
//	           │                        ▲ network
//	           ▼ verifies               │
//	         model ◀── operations ── clients: put, edit, rename, remove, read
//
// A run bootstraps a cluster and performs a few actions (actionTable) while faults come and go (faultTable). After each
// action the faults end, and all files are compared with the model.
//
// # Properties
//
//   - Every read returns the right bytes or an error.
//   - After healing, all that the faults could not have destroyed is readable, and new files can be written.
//   - When all chains are reported whole after a scrub or a Check, every replica has the right bytes. A replica that is
//     known to be corrupt is not counted.
//   - Check names the unreadable files, and no others. Promote lists all files that lose writes.
//   - The chunks of removed files are collected. Those that a restore has orphaned are kept.
//
// # Repeatability
//
// A seed fixes the cluster, the actions, and the random numbers behind faults and clients. It does not fix the order of
// goroutines, of select cases or of map iteration, nor the chain placement and the client's choice of replicas. So a
// failing seed may need several runs to fail again, and every failure comes with the operations and the servers' logs.
//
// # What is not simulated
//
// Command lines, HTTP, TLS, mixed versions, full disks, TCP back-pressure, several writers of one file, and the end of
// the quarantine. All hosts share one clock. Only log appends and block I/O take disk time, hang or fail.
package arkfs
