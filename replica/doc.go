// Package replica runs a deterministic state machine on several servers, with Raft (go.etcd.io/raft/v3). Each command is
// applied exactly once, in the same order everywhere, and survives the loss of any minority. The package is linked into
// your service, and needs no other process.
//
// # Where to begin
//
// If the state fits into memory, begin with package replica/service. It takes a struct and functions, and adds
// snapshots, a client for other programs, leases and a feed of changes.
//
// To use this package directly, write a [StateMachine], and start it on each server:
//
//	r, err := replica.Start(replica.Config{
//		Dir:      "/var/lib/counter",
//		ServerID: 1,
//		Peers:    map[uint16]string{1: "a:7001", 2: "b:7001", 3: "c:7001"},
//	}, &counter{})
//
// Most services need only these:
//
//	Start, Config, StateMachine   run a member; with no Peers it is an ensemble by itself
//	Replica.Do                    apply a command, from any member
//	Replica.Sync                  make the next read of your own state linearizable
//	Replica.Terms                 do some work on the leader only
//	Replica.Done, Err, Shutdown   stop
//
// The rest is for operations (Status, Reconfigure, Backup, Restore, Recover), which package replica/admin serves over
// HTTP, and for tuning (Propose, Barrier, Batcher, Durable). The example of this package is a complete counter.
//
// # Members
//
// A new ensemble is formed once, when all of its servers have seen each other. A server that comes later, with an empty
// directory and the ensemble in its Peers, joins as a guest, which follows; Reconfigure makes it a voter, and so
// does a rolling restart with edited Peers. One that lost
// its disk is started with an empty directory under its old ServerID and takes its old place by itself. Set Config.Name, so
// that another service on the wrong ports can't.
//
// # What is promised
//
// A command whose Waiter was told a result, or whose Do has returned one, is on a majority of disks (synced, past the
// operating system), and survives power loss and the loss of any minority. Commands are applied once and, those of one
// server, in the order of the Propose calls. Any member takes commands; if the leader dies, those under way go to the
// next leader by themselves. A caller of Do need not retry, or know who leads; clients in other processes
// must, and package replica/service does it for them.
//
// After Sync a read of the local state sees everything that was acknowledged anywhere before. Without it a read sees a
// state that was true at some moment, and Staleness says how long ago that may be. It does not go back while the process runs,
// but it does at a restart: after Start it is empty or old until the member has caught up, which takes a quorum. So call Sync
// once, or check Staleness, before serving reads.
//
// # Errors
//
// Each is told apart by errors.Is or errors.As, and says what happened to the command:
//
//	ErrTooLarge         not applied      the command is larger than MaxCommandBytes
//	ErrBusy             not applied      too much is in flight, or ctx ended before Do had sent the command to a leader
//	ErrOutcomeUnknown   may be applied   ctx ended after the command was sent, or the result was lost in a snapshot
//	ErrClosed           may be applied   the replica has stopped while the command was under way
//	ErrNotLeader        not done         only the leader can do it; a *NotLeaderError says who leads
//	ErrNoSuccessor      not done         no other server can take over leadership
//	*NotSyncedError, ErrReconfigInProgress, ErrNoVoters, ErrTwice
//	                    not done         Reconfigure refuses the change
//	*MachineError                        the state machine has panicked, or could not write, store or restore its state
//
// A replica that can't go on closes Done; Err says why. Its process should end then, and be started again. With
// ErrFenced it needs an operator first, as does a Start that fails with ErrDatabaseMismatch.
//
// # Leadership
//
// Config.Priority says which servers should lead. To their users all members are equal, but
// some work must be done by one of them only: to expire what is overdue, to
// scan, to call other services. Terms is a channel of the terms in which this member leads. A term comes when the
// member has not only been elected but has applied an entry of its own term, so that it knows all that was acknowledged
// before; its Context ends with it. A leader that was paused may believe in its term for a while longer. So whatever it
// decides as the leader is a command that carries Term.Number, which Apply compares with Command.Term: then the words
// of a deposed leader have no effect, whenever they arrive. That is the fencing that an election by a lock service
// leaves to its user.
//
// # Slow state machines, and state on disk
//
// By default the state machine runs on the goroutine that also answers heartbeats, which is fastest if a batch takes no more
// than some milliseconds. With Config.AsyncApply it has its own goroutine: a slow one holds up Propose and causes no
// election, and one that hangs for Config.ApplyTimeout loses leadership.
//
// A state machine that implements Durable keeps its state in a database, which may be larger than memory. It resumes from
// the position that it has stored, and writes a full copy only for a backup or for a member that is far behind.
// examples/ledger is one, on Pebble.
//
// # Snapshots, backup, restore
//
// A snapshot is written beside the running replica, slowly, when the log since the last one has outgrown both
// Config.SnapshotBytes and that one, and earlier once a burst of commands is over, so that a restart finds little log.
// A member that was away for long gets one from the leader. Backup writes one to a file elsewhere, on any member,
// without anybody waiting. Restore turns that into a data directory, with all servers stopped. Seed does so with a state
// that comes from another service, and Read looks at what a stopped server has. A backup needs a quorum; when that is
// lost for good, Recover builds a new ensemble from a survivor's whole log, and Survey helps to choose the survivor.
//
// While a member loads its state at a start, it already votes and accepts entries. Progress says how far it is with
// its snapshot and its log, and how long it should take.
//
// # Tools
//
// Package replica/admin is an http.Handler for a replica: status, members, metrics for Prometheus, backup, log.
// "gopherwood cluster" works against any service that mounts it. Package replica/replicatest checks a state machine:
// that it is deterministic, that what it restores is what it wrote, that it converges under a simulation's faults.
//
// # Limits
//
// A command has up to MaxCommandBytes, 4 MiB; a server has up to 8 MiB of commands under way, then Propose waits; an
// ensemble has up to 64 members, of which up to 16 may be guests; up to 65536 barriers wait at a time. The log is cut
// at snapshots, so the data directory holds two snapshots and the log since the older one, plus spare segments: up to
// about 260 MiB for a small state with the default Config.SnapshotBytes, and 256 MiB more while a member is away. That
// of a Durable state machine holds the log, and one copy of the state while that is being sent or restored.
//
// # What it does not do
//
// It does not shard, does not look into commands, and can't make a state machine deterministic.
package replica
