// Package cutover simulates an operator who migrates a live ZooKeeper ensemble, and makes mistakes. Package
// sim/migration steps the protocol of the handover; this one tests the procedure around it. Three real servers (ops/daemon,
// with the timeouts of production and with history) and the real package ops/cutover run in a testing/synctest bubble,
// against three servers of package zkmodel.
//
//	seed ─▶ operator ─▶ ops/cutover ─▶ invocation ─▶ new servers ◀══ Zab, elections ══▶ old servers (zkmodel)
//	           │                       (mishaps)          ▲                                  ▲    │ elected
//	           ▼ verifies                                 └────── clients: unique creates ───┘    ▼
//	         ledger ◀──────────────────────────────────────────── acknowledged                  judge
//
// A run draws ZooKeeper's version and settings, and performs a few actions (actionTable). Each command (commandTable) may
// meet a mishap at one of its steps, among them a crash or a firewall (faultTable). Now and then the faults end, and the
// operator applies the documented remedies until the system serves.
//
// # Second ensembles
//
// The judge sees every ZooKeeper that is elected. One that is not the source of truth fails the run, except in two windows:
//
//   - Old servers were restarted with their original configuration while the new ones could not fence them: without a
//     quorum, behind a firewall, or after finish.
//   - A rollback has started them on incomplete data: with syncEnabled=false, without the exported files, or by hand.
//
// What such a rival acknowledges is void. The new servers must report it, and must not follow it.
//
// # Slowness
//
// The action "slowness" gives one new server or all of them slow syncs, a storage stall, or slow links to all other
// servers, in any phase. While it lasts, every new server that is not stalled has to acknowledge writes and admit sessions
// at bubble.Slowness.Pace. No session with a timeout of 30 s may be lost, and no server may exit. A command may follow
// under the same slowness; it may fail, but the judge and the ledger apply. -cutover.slow makes TestSlowness run every
// combination, without commands.
//
// There is one exception. While ZooKeeper is followed, a new server needs the Raft log to confirm its contact with
// ZooKeeper. With syncs of 5 s or a stall of 60 s on all new servers, they only have to keep running, and to serve afterwards.
//
// # Repeatability
//
// As in package sim/ops, a seed does not fix the order of goroutines, so a failing seed may need several runs to fail
// again. Every failure comes with the actions and the logs of all six servers.
//
// # What is not simulated
//
// Command lines, configuration parsing, cutover.LiveZooKeeper, TLS, SASL and wrong credentials. Standalone
// ZooKeepers, versions before 3.8, other ensemble sizes, and membership changes. Restarts by hand during back, and
// partitions within one side. Large data, slow disks of old servers, and whether sessions survive a command. Package
// zkmodel lists what the model lacks.
package cutover
