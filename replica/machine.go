package replica

import (
	"io"

	"gopherwood/internal/platform/member"
)

// Command is one replicated command, as Apply gets it.
type Command struct {
	// Index of the log entry that carried it. Several commands share one: an entry is a batch.
	Index uint64
	// Term of that entry. A command that was decided by a leader and is to be obeyed only while that one led carries
	// the number of its term (Term.Number) in its data, and Apply compares the two: the words of a deposed leader
	// change nothing.
	Term uint64
	// TimeMs is the time to use in place of a clock: stamped by the leader, milliseconds since the Unix epoch. It never
	// decreases along the log, and is the same on every member. After a clock that was ahead it stands still (see
	// Replica.TimeAhead), so do not let leases depend on it.
	TimeMs int64
	// Origin is who proposed it: server id << 48 | the start of its process; Status.Origin is this server's own.
	Origin uint64
	// Data is what was proposed. It is valid during Apply only, and must not be changed; copy what is to be kept.
	Data []byte
	// ClockMs is the leader's clock, and the same on every member too. It equals TimeMs, unless a wrong clock has put
	// TimeMs ahead: TimeMs then stands still until that time has come, while ClockMs steps back and goes on.
	ClockMs int64
}

// StateMachine is what is replicated: yours to write. It is deterministic: its state and its results depend on the
// commands that it was given, in their order, and on nothing else. No clock (use Command.TimeMs), no random numbers, no
// order of a Go map, no address, no setting of one machine, no float that another processor would round in another way.
// Package replicatest looks for such mistakes.
//
// Its methods run on the goroutine that also answers heartbeats, so a batch of commands should take no more than some
// milliseconds, and a second costs an election. A slower state machine needs Config.AsyncApply.
//
// Apply, View and Restore are never called at the same time. Everything else that reads the state, an HTTP handler for
// example, runs on other goroutines: guard the state by a lock that Apply takes for writing, or take it once per batch
// (Batcher).
//
// A state machine that panics in one of its methods stops its replica, whose Err is a *MachineError with the method,
// the index and the reason. What was committed is in the log, so nothing is lost, and a corrected program goes on from
// there. Correct it on every member before the command is applied again, or the members' states differ. Until then,
// ReadLog shows the command, and Recover can rebuild the ensemble without it. A call of runtime.Goexit, as by
// t.Fatal, counts as a panic.
type StateMachine interface {
	// Apply applies one command and returns its result, which is given, on the server that proposed it, to the Waiter
	// before the next Apply; Do returns it. A command that can't be carried out is no failure: it changes nothing, on
	// every member alike, and its result says why (an error value, for example). On other servers the result is
	// dropped.
	Apply(c Command) (result any)
	// View is the state as of now, to be written later, while Apply goes on. It has to be cheap, because nothing is
	// applied meanwhile: copy what is small, and copy on write what is large. An error is logged, and is tried again
	// later; meanwhile the log grows.
	View() (View, error)
	// Restore replaces the state, whatever it was, by the one that a View wrote. It locks readers out. It is called
	// at a start if there is a snapshot (but see Durable), and when a member that was away gets a snapshot from the leader.
	// An error stops the replica: the state is neither the old one nor the new one. So does an error of r that it ignores, and
	// returning with more than padding or a short trailer unread. r is valid during the call only.
	Restore(r io.Reader) error
}

// View is a picture of a state machine at one moment.
type View interface {
	// WriteTo writes the picture, the same bytes for the same state. It runs on a goroutine of its own while Apply goes
	// on. If w fails, the snapshot is discarded, whatever WriteTo returns. Flush all buffers before returning: a later
	// write stops the replica.
	WriteTo(w io.Writer) (int64, error)
	// Close releases the picture. It is called once, after WriteTo has returned: where Apply is called, or, with
	// Config.AsyncApply, on WriteTo's goroutine, so that an Apply may wait for it. Restore then waits until all views are closed.
	Close()
}

// Batcher may be implemented by a state machine. What is committed together is applied in one run: Apply and
// Waiter.Done are called between BeginBatch and EndBatch only. To lock readers out once per run in place of once per
// command is the usual purpose. Do and Sync return only after EndBatch, so it may also commit a transaction.
//
// While BeginBatch waits for a reader, nothing is applied, and without Config.AsyncApply no heartbeat is sent. Let a
// long read work on a copy. Sync begins no batch.
type Batcher interface {
	BeginBatch()
	EndBatch()
}

// LeaderObserver may be implemented by a state machine that wants to know, where Apply is called, who leads. For work
// to be done only while this server leads, Replica.Terms is simpler.
type LeaderObserver interface {
	LeaderChanged(l Leadership)
}

// Leadership says who leads.
type Leadership struct {
	Leader uint64 // raft id (Member.RaftID; see ServerID), 0 while there is none
	Term   uint64
	// Mine is true once this replica leads and has applied an entry of its own term, so that its state holds everything
	// that was acknowledged before.
	Mine bool
}

// ServerID is the leader's Config.ServerID; 0 while there is none.
func (l Leadership) ServerID() uint16 { return member.ID(l.Leader).Server() }

// Ticker may be implemented by a state machine with regular work, such as looking, on the leader, for what is overdue
// and proposing commands that end it. nowMs is this server's clock, or the majority's if they differ by over a
// second. The state may only change by a command.
type Ticker interface {
	Tick(nowMs int64)
}

// MessageHandler may be implemented by a state machine that takes datagrams from the other members (Replica.ToLeader,
// ToMember).
type MessageHandler interface {
	// Message hands over a datagram of the member with that raft id; data is the handler's.
	Message(from uint64, data []byte)
}

// Digester may be implemented by a state machine that can say in one number, cheaply, what its state is: a sum over
// hashes of its parts, for example, brought up to date by each command. Members compare their digests every few
// seconds. A member whose digest differs from that of a majority of the voters logs an error and stops, also if it
// leads. If no majority agrees within some seconds, all keep running, and those that differ from the leader log an
// error and set Status.Disputed.
type Digester interface {
	Digest() uint64
}

// MembersObserver may be implemented by a state machine that wants to know who the members are: it is told at the
// start, after each change, and after a snapshot. The slice is not to be changed or kept. joint is true while one set
// of voters takes over from another.
type MembersObserver interface {
	MembersChanged(members []Member, joint bool)
}

// Durable may be implemented by a state machine that keeps its state in a database. It implies Config.AsyncApply.
//
// The database stores a mark, an opaque position in the log, in the same transaction as each batch of commands. A start
// resumes from the mark: nothing is restored, and each command takes effect once, also after a power loss has undone the
// last commits. No periodic snapshots are written; the log is compacted after Flush. View is called only for a backup, or
// for a member that is new or far behind, and its output is staged in Config.Dir until it is sent.
//
// A batch is BeginBatch, Apply for each command, Commit, the waiters, and EndBatch. Unlike those of other state machines,
// the waiters are told after Commit, so results must stay valid until then. A batch that only releases barriers has no
// Commit. Digest is called only when there are no uncommitted changes.
//
// Restore discards the state that the database held, and leaves the stored mark as it is. It need not be atomic. Before it,
// a mark that stands for "incomplete" is committed and flushed, and after it the real one; until then each start repeats it.
// If Restore deletes the mark instead, Open has to clear a database that has none. Readers may see an empty, old or partial
// state until the first Sync after a start has returned, and during a Restore.
//
// The database and Config.Dir belong together. If the database is lost, is an old copy, or is another ensemble's, the member
// waits until the others have a leader, moves its log aside, and rejoins as a new member, whose state Restore replaces. A
// member without others fails to start with ErrDatabaseMismatch.
type Durable interface {
	// Open returns the mark of the last commit that the database has kept, or nil if it is empty. Start calls it once, before
	// any other method.
	Open() (mark []byte, err error)
	// Commit stores the changes of the current batch and mark atomically, and makes them visible to readers. It need not
	// sync, but a crash must leave the database as it was after some Commit. If an Apply of the batch met an I/O error, Commit
	// stores nothing and returns that error. An error stops this member, and the batch is applied again at its next start.
	// mark must not be modified.
	Commit(mark []byte) error
	// Flush makes all commits durable. Nothing is applied meanwhile. An error stops this member.
	Flush() error
}

// Waiter is told the outcome of one command (Propose) or barrier (Barrier), exactly once, in the order of the calls, on
// the goroutine that calls Apply, between BeginBatch and EndBatch; only ErrClosed and ErrBusy may come elsewhere. It must not
// block. A barrier has no result. When a command's err
// is not nil it may or may not have been applied.
type Waiter interface {
	Done(result any, err error)
}

// WaiterFunc is a function as a Waiter.
type WaiterFunc func(result any, err error)

// Done implements Waiter.
func (f WaiterFunc) Done(result any, err error) { f(result, err) }
