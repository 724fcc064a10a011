// Package ops simulates an operator: backups, restores, recoveries and membership changes, under client load and
// faults. Package sim steps the consensus core, and leaves out what an operator touches. Here the real daemon, client,
// recovery and doctor run in a testing/synctest bubble, in virtual time, on a network and disks in memory. The servers
// have the timeouts of production, and record history.
//
//	seed ─▶ operator ── actions ──▶ hosts: ops/daemon on vfstest.Mem ◀── background faults
//	           │                        ▲ network
//	           ▼ verifies               │
//	         ledger ◀── acknowledged ── clients: unique creates, a lock, a watch
//
// A run bootstraps an ensemble and performs a few actions (actionTable) while faults come and go (faultTable). After
// each action the faults end, the operator follows the doctor's remedies until it reports a healthy ensemble, and all
// members and clients are compared with the ledger.
//
// # Mistakes
//
// Some actions make a second mistake: they rebuild an ensemble from an old source, start servers before the recovery,
// give a backup file or an archive to a clone, or undo a deletion beside clients that create the same paths again.
// Archivers, backups and undos then use the real admin port, over HTTP. By the ledger:
//
//   - An acknowledged write that a surviving disk, backup or archive holds is not left behind or replaced without a
//     refusal or a finding of the doctor.
//   - An archive restores all writes up to the time that its archiver's metrics claim. A restore to a zxid or a time has
//     the writes before it, and none after it.
//   - After an undo, each deleted znode is back or is named as lost. An undo into another path restores those.
//
// # Copies
//
// Other actions run copies of data directories beside their originals, and start and stop both in any order. No
// original exits, loses a write or learns an address of a copy. A copy of the ensemble serves, and one of a single
// member does not.
//
// # Slowness
//
// The action "slowness" has one of bubble.Slownesses as the only fault: slow syncs, a storage stall or slow links, on
// all servers, on the leader or on a follower. While it lasts:
//
//   - Every server whose disk is not stalled acknowledges writes and admits sessions at bubble.Slowness.Pace.
//   - No session with a timeout of 30 s is lost, and no server exits.
//   - The doctor does not suggest "cluster recover".
//   - A backup, a membership change or a leadership transfer returns in time, and is complete if it reports success.
//     After it, or after the leader is killed, the ensemble serves again.
//
// When the slowness ends, all members serve within bubble.ResumeWithin. -ops.slow makes TestSlowness run every
// combination.
//
// # Repeatability
//
// A seed fixes the ensemble, the actions, the random numbers behind faults and clients, and crypto/rand. It does not
// fix the order of goroutines that are ready at the same instant, of select cases, or of map iteration. So a failing
// seed may need several runs to fail again, and every failure comes with the actions and the servers' logs.
//
// # What is not simulated
//
// Command lines, configuration parsing, TLS, wildcard addresses, mixed versions and TCP back-pressure. All hosts
// share one clock. A pause stops the replica's loop, not the whole process. Only log appends take disk time, and during a
// slowness the syncs of snapshots and history.
package ops
