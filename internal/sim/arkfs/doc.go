// Package arkfs simulates Ark as a whole. Package sim/ark steps the replication protocol only. Here the real servers
// (metadata, garbage collection, storage, chunk store) and the real client run in a testing/synctest bubble, in virtual
// time, on a network and disks in memory.
//
//	seed ─▶ operator ── actions ──▶ hosts: server on vfstest.Mem ◀── background faults
//	           │                        ▲ network
//	           ▼ verifies               │
//	         model ◀── operations ── clients: put, edit, rename, remove, read
//
// A run bootstraps a cluster and performs a few actions (actionTable) while faults come and go (faultTable). After each
// action the faults end, and all files are compared with the model.
//
// An elastic run begins with an operation that moves replicas (operationTable): it grows the cluster, drains a part of
// it, lets it heal, or raises the replication factor. A fault (interruptionTable) strikes during the moves or after
// them, and may bring back metadata or a disk from before the operation.
//
// The action "share" runs workloads in which several clients use the same files (workloadTable), and kills or freezes
// some of the clients for longer than their sessions last. A third of the files are opened through the mount's write-back
// cache. Only faults that lose no data strike meanwhile.
//
// The action "buffer" writes through that cache while a mishap (mishapTable) makes part of the write-back fail, fills a disk,
// kills the client, or stops the whole cluster for minutes. The writer keeps its own record of every byte.
//
// The action "together" combines quotas, the trash and a disk that fills up, undoes removals, and then restores
// metadata whose trash has files that are in use again.
//
// The action "pairs" repeats a lasting fault (lastingFaultTable) and adds a second one, while clients write to every
// chain.
//
// The action "versions" makes snapshots and clones (versionStepTable) of files that two mounts write, append to,
// truncate, link, rename, remove and restore. Servers and clients are killed, also during a copy and during the first
// write to shared data, and a quarter of the runs restore the metadata from a backup.
//
// Most runs give the embedded databases (the namespace and the chunk tables) tiny caches and frequent checkpoints, so that
// rows are saved, evicted and read again, and power cuts fall into flushes and compactions. The actions
// "damaged-namespace" and "damaged-table" tamper with the files of one database (damageTable).
//
// # Properties
//
//   - Every read returns the right bytes or an error.
//   - After healing, all that the faults could not have destroyed is readable, and new files can be written.
//   - When all chains are reported whole after a scrub or a Check, every replica has the right bytes. A replica that is
//     known to be corrupt is not counted.
//   - Check names the unreadable files, and no others. Promote lists all files that lose writes.
//   - The chunks of removed files are collected. Those that a restore has orphaned are kept.
//   - A file that was overwritten after a restored backup is named by Check, and can't be read.
//   - A damaged database is refilled, and its metadata server votes again. Without such a fault no database is found
//     corrupt, and no metadata server rejoins as a new member, even if its disk was slow when it lost power.
//   - A planned move never lowers redundancy. The watcher judges every change of a chain: a serving replica is fenced
//     before it is removed, and either only while enough others serve on distinct servers. Meanwhile the auditor reads
//     images of the disks, which must hold as many right copies of old files as the faults have left.
//   - Nothing is healed within the grace period or in the maintenance mode, and in a mass outage only single replicas.
//   - Once movement has settled, no replicas share a server, nor a rack if there are enough; drained and lost disks are
//     in no chain; every disk has its share; and no disk has chunks of a chain that it has left.
//
// Of shared files:
//
//   - No call of a client fails unless that client was killed or frozen, and Check finds nothing.
//   - Truncated bytes never come back, on any replica, and a truncation never cuts what was written after it.
//   - A removed file can be read while it is open, and is collected when its reader has closed it or died.
//   - Locks exclude each other, and pass the file's contents on. That of a lost client is released when its session
//     expires; its acknowledged writes are then visible, and its late ones never land.
//   - Appended records are neither lost nor overwritten. An exclusive create has one winner.
//   - A small file has the same contents inline, while it moves to its chunk, and afterwards, also for released readers.
//   - Names are linearizable while mounts cache them under leases, are cut off, have drifting clocks, and give up on
//     their own commands. Without server faults, a dead mount delays other clients once, by at most 2 s.
//
// Of the trash:
//
//   - A restore brings back or names every file of the last removal, and none of an earlier version.
//   - The trash of restored metadata outlasts its period.
//
// Of snapshots and clones:
//
//   - A snapshot appears atomically, shows a state that its source had during the call, and never changes.
//   - Live files and clones have their own bytes and hard links on both mounts, and Check finds nothing.
//   - After a restore, a read returns the bytes of the backup, or an error that Check explains. Snapshots that were
//     never deleted are intact.
//   - When everything has been deleted, no disk has a chunk.
//
// Of pairs of faults:
//
//   - A chain stays writable, and its writes succeed, if two of its servers reach each other, the leader and the client.
//   - The status has an error whenever a client's write has stalled.
//   - All writes succeed within seconds of the end of the faults, however often those were repeated.
//
// Of buffered writers:
//
//   - A file has all that was synced, and its length covers no byte that was lost. Resuming it gives the right file.
//   - A writer without a timeout keeps its data and locks through an outage. New files avoid a full disk.
//
// # Workloads and repeatability
//
// One seed in eight covers small files, the linearizability of cached names, truncation, open files and locks; with
// -arkfs.sharing, all do. -arkfs.buffering does the same for the mount's cache under failed write-backs, full disks,
// kills and outages. -arkfs.actions selects others: team for the trash, quotas and eviction, half-broken for closed
// ports and slow parts, pairs for two at once, together for the trash, quotas, full disks and restores at once, and
// versions for snapshots and clones.
//
// A seed fixes the cluster, the actions, and the random numbers behind faults and clients. It does not fix the order of
// goroutines, of select cases or of map iteration, nor the chain placement and the client's choice of replicas. So a
// failing seed may need several runs to fail again, and every failure comes with the operations and the servers' logs.
//
// # What is not simulated
//
// Command lines, HTTP, TLS, mixed versions, rebalancing by bytes, TCP back-pressure, the kernel's side of
// a mount, and the expiry of the quarantine. All servers share one clock. Only log appends, block I/O, the syncs of a
// database and the reads of a chunk table take disk time, hang or fail. The namespace never outgrows its write-back
// buffer between two checkpoints. A full disk only reports that it is.
//
// The package has over 6,000 lines because all workloads and faults update one model of the file system, which the
// checker compares with the cluster.
package arkfs
