// Package node is one replica of a state machine as a stepped object: raft, the origin streams, the intake of the leader, apply, the
// barrier of linearizable reads, snapshots and membership. It has no goroutine, no clock, no socket and no global randomness.
// Events go in as method calls, effects come out as calls on a Host:
//
//	Now Tick Deliver Submit PeerUp PeerDown        Persisted SnapshotTaken SnapshotSent
//	Barrier Transfer Receiving                     SnapshotReceived Restored
//	             │                                          │
//	             ▼                                          ▼
//	    ┌──────────────────────────── Node ────────────────────────────┐
//	    │ origin ─▶ intake ─▶ one raft entry per batch ─▶ apply ─▶ SM  │
//	    └──────────────────────────────────────────────────────────────┘
//	             │                                          │
//	             ▼                                          ▼
//	 Host.Send  Host.SendSnapshot         Host.Append  Host.TakeSnapshot  Host.Restore
//
// After any number of events the owner calls Flush, which drains raft and emits the effects. One owner calls everything: in
// production the loop goroutine of package replica, in simulation the event heap. Two runs with the same events in the same order make
// the same effects, given a seeded crypto/rand.Reader, which is where raft draws its election jitter from.
//
// # Origin streams
//
// A server numbers its commands 1, 2, 3 … in its origin stream; the stream's id is the server and the start of its process. The
// stream goes to the leader in chunks; the leader puts what has arrived from all origins into ONE entry with one time stamp. When the
// entry is applied, each replica takes from each origin only the number that follows the last one. So an origin may send again
// everything that it has not seen applied, after any change of leader, and nothing is lost, doubled or reordered. What was
// last taken from each origin is part of the replicated state and of its snapshots (State).
//
// A leader accepts commands only after it has applied an entry of its own term: from then on State says exactly which
// number it has to expect from each origin.
//
// A command that no leader has seen yet can be taken out of the stream again (withdraw.go).
//
// # Slowness
//
// Members measure their disks (disk.go), and the round trips and clocks between them (link.go). Elections (ballot.go) and
// a leader's timers (leading.go) adapt to that; the detection of a silent leader does not. A member whose own disk is
// slow applies what the others have committed (ahead.go), and one whose clock is wrong uses theirs (clock.go).
// A member whose heartbeats get through, but not its writes, gives way to those that do better (blocked.go).
//
// Those measurements and decisions are types of their own, as is the leader's preference for higher priorities
// (priority.go). They take an instant, which is the time and what Raft says (instant.go), and the Node acts on what
// they return.
//
// # Fewer messages
//
// Two options trade a little time for messages: the leader's lease for reads (lease.go), and the delay of appends that
// no commit waits for (batching.go). A member without writes wakes only for heartbeats (idle.go).
//
// # Startup
//
// A member takes part in Raft while its state machine loads and replays (startup.go).
//
// # Asynchronous apply
//
// With Config.Applier the node queues its calls of the state machine in a Job, which runs elsewhere (queue.go). With
// Config.Durable the state machine also stores its position (mark.go), and checkpoints replace snapshots (durable.go).
//
// # What it does not do
//
// It does not know what a command means. It never reads from a disk except through raftlog's Storage methods, and it never waits.
//
// The package has over 6,000 lines because its files are the event handlers of one deterministic object, Node, and must
// see all of its state to order their effects.
package node
