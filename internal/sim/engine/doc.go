// Package engine runs a whole ensemble in one goroutine, from one seed: several node.Node over the real raftlog on crashable disks
// (vfstest.Mem), with a simulated network, clocks, processes and clients, under one heap of events. Everything else is the code of
// production: the node, the log and its files, the snapshots, the encoding of the messages between members.
//
//	      seed ─▶ params: ensemble, weather            ghost: what no server knows
//	                │                                    ▲ every Apply, every answer, every state, every durable record
//	┌───────────────▼─────────── event heap ─────────────┴──────────────┐
//	│ server 1            server 2            server 3                  │
//	│  process ◀─frames─▶  process ◀─frames─▶  process     ◀─ clients   │
//	│   node + auditor      node + auditor      node + auditor          │
//	│   raftlog             raftlog             raftlog                 │
//	│  disk (vfstest.Mem)      disk                disk        ◀─ faults    │
//	└───────────────────────────────────────────────────────────────────┘
//
// Two runs of a seed are the same to the last byte on the network (TestCanary in package sim): a failure is a seed. Raft draws its election jitter from
// crypto/rand.Reader, so Run replaces that, and one simulation at a time can run in a process.
//
// A seed draws a Script before it runs: parameters, and faults with their times. Every fault, step of the clients, server and link has a source of chance of
// its own, so that parts of a script can be left out and the rest stays what it was; Shrinking shortens what fails to what matters, and Picture draws it.
//
// A run is a fault phase of some simulated seconds, then everything is healed, and then all must be answered, equal and whole
// within convergeWithin.
//
// # What may go wrong
//
// Each seed leaves out some of these (params.go, faultTable), so that rare combinations get their turn.
//
//   - Processes are killed (what they wrote is in the page cache), stopped in good order, paused for up to 8 s, slow, and restarted.
//   - Power is lost at one server, some, or all at the same moment: of the sectors that were not synced, any survive; of the names that
//     were not synced, the first few. It may be lost in the middle of any write, be it the log, a segment, the watermark or a snapshot,
//     and while the log is being recovered.
//   - A disk is slow or hangs, is full, cannot read for a while, or fails a sync: then what was to become durable can be read, and no later sync makes it durable. A process that cannot
//     go on ends and is started again.
//   - A disk is lost (the server comes back under a new raft id and joins as a learner), has bytes damaged while the server is down or under a running process, says that it has
//     written what it has not, or writes to another place (the log must notice, and the server joins anew).
//   - Messages are late. On lossy links they are also lost, doubled, overtaken and later than their connection; otherwise a link is a
//     stream, as TCP is, that may be cut. Partitions, also in one direction and flapping, hold messages up, and break the connections if they last. Links are slow, connections half open.
//     A dead process's connections close at once, those of a machine without power when the others notice.
//   - Clocks are off, run fast or slow, and jump, by hours too. The disks or the links of all servers are slow at once (faults_slow.go).
//   - Leadership is handed over, servers are made voters and observers, left out and taken in again, snapshots are taken at any time, streams of snapshots fail on their way, and their
//     answers get lost.
//
// In the safe mode at most a minority of the voters' disks is lost at a time (canLose says when a loss is over). Beyond it there is no such budget: the ensemble may stop for good, and
// everything that is checked but the healing holds as ever.
//
// # What is checked
//
// After every event:
//
//   - One leader in a term; terms and applied indexes never go back.
//   - One sequence of commands: every replica applies the same ones, with the same index, term, time and bytes. The state after an
//     index (hash of the commands, digest of the machine) is the same everywhere, also after restarts and snapshots.
//   - Of each origin's stream every command once, in order, unchanged, without a gap, and none after one of the server's later start.
//   - An answered command is durable on a majority of the voters (mirror.go keeps the account, by real syncs), and its result is that of
//     this command on every replica. Waiters are told once, in order.
//   - What is recovered after a crash is what was durable and an unbroken beginning of what was written after.
//   - What a raft message says, its sender can keep: its term, its vote and the entries that it acknowledges are durable. Nobody votes
//     twice in a term, or leads it in two lives.
//   - A barrier is done when everything is applied that was applied anywhere when it began.
//   - No session expires by the word of an earlier term's leader.
//   - The node keeps to the interfaces above and below it: batches, restores, order of members, reused memory, no panic, no error logged.
//   - What is under way in a node stays within bounds.
//
// After the healing: every command of a living process is answered, every barrier done, every replica at the same index and state, every
// lost voter replaced, no learner left over.
//
// # Workloads
//
// The machine under test is a small ledger, whose own checks are strict, somebody else's (Own; package
// replica/replicatest), or a Workload (workload.go). A Service is a Workload with clients and checks of its own.
//
// This package imports neither product. Package sim supplies the workloads "tree" and "server", and with the latter the
// checks of the profiles Stalls and Pairs. Their names and parameters are here, because a seed draws among them and a
// script spells them out.
//
// # Asynchronous apply and state on disk
//
// The profiles Async, Durable and Slow give the ledger and the tree a node.Applier (applier.go), on all servers or on some. Jobs are
// late, slow, hung, or interrupted between two commands; views take seconds to write and are canceled; servers are restarted in another
// mode. A durable machine's database (database.go) survives a crash, loses any suffix of its unflushed commits with the power, is torn by
// a Restore, and fails a Commit or a Flush. It may be lost, an old copy, or another ensemble's, which counts as a lost disk. Processes
// crash between any two steps of an install. Besides all of the above:
//
//   - No more commands are queued than Raft's bound allows, and none of an earlier term is applied after a server's own term has begun.
//   - A hung leader's term ends. In the profile Slow a healthy voter replaces it, and nothing else causes an election.
//   - Each view is closed once, and none is open during a Restore.
//   - Waiters and barriers are released only after Commit, and a batch that changes nothing has none.
//   - Only a database that was replaced is refused at a start, and a torn one is never resumed from.
//
// # Slowness
//
// The profile Degraded has production's timeouts, and one fault that lasts (degraded.go): syncs of 0.5 to 5 s, a stall of 13 or 60 s, round trips
// of 300 ms or 1 s, a narrow link, or a wrong clock; on one server or on all; with or without the leader's death. While it lasts, commands and
// barriers complete within a bound that follows from the fault, there is no election, disconnect or expiry that it does not require, no server
// gives way to disks that are as slow as its own, and the log's time is right.
//
// # Leader priorities
//
// A third of the seeds of Mixed and Async above 1,000,000,000 have random priorities. The profile Priority has production's timeouts,
// priorities as operators set them, and one episode (priority.go): slow links, a slow disk or flapping links on the preferred server,
// or a leader that is killed or frozen. Its checks are in priority_check.go:
//
//   - A healthy leader gives way only to a higher priority, after a probation, and no more often than the episode explains.
//   - The highest healthy priority leads soon after its probation, also over slow links.
//   - A negative priority is not elected while a healthy higher one has as long a log.
//   - A failover keeps to the same bound as with equal priorities, also if the lowest one alone has the last write.
//
// # Read leases
//
// The profile Leases serves every read under the leader's lease, if it has one. Links and disks are so fast that an
// election takes less than a lease, and a leader that hands over hears nothing for a while (leases.go).
//
// # What is not simulated yet
//
// Package replica's goroutines and what it does before there is a node (forming an ensemble, identity files, the wait
// for a leader before a member rejoins); errors of a directory's sync, limits by bytes under overload. There is one
// version of every format so far, so none to mix.
//
// The package has over 6,000 lines because the faults, the clients and the checkers share one event queue and one
// random source, whose order of use defines a seed.
package engine
