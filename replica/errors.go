package replica

import (
	"errors"
	"fmt"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/offline"
	engine "gopherwood/internal/engine/replica"
)

// The errors that errors.Is recognizes.
var (
	// ErrOutcomeUnknown says that the result of a command is not known: either the caller stopped waiting for it, and
	// the command may or may not be applied; or it was applied, but this member got the state in a snapshot from the
	// leader, without the result.
	ErrOutcomeUnknown = node.ErrOutcomeUnknown
	// ErrClosed says that the replica has stopped. A command that was under way may or may not have been applied, or be
	// applied later.
	ErrClosed = node.ErrClosed
	// ErrBusy says that a bound is reached, or that Do gave up before it had sent its command: the command is not applied, and never will be.
	ErrBusy = node.ErrBusy
	// ErrTooLarge says that a command is over MaxCommandBytes.
	ErrTooLarge = engine.ErrTooLarge
	// ErrNotLeader says that another member leads, or is about to: ask that one. A *NotLeaderError is one, and says which.
	ErrNotLeader = node.ErrNotLeader
	// ErrNoSuccessor says that no other server can take over leadership.
	ErrNoSuccessor = engine.ErrNoSuccessor
	// ErrReconfigInProgress says that an earlier change of members is not complete.
	ErrReconfigInProgress = node.ErrReconfigInProgress
	// ErrNoVoters says that the new ensemble would have no voter.
	ErrNoVoters = node.ErrNoVoters
	// ErrTwice says that the new ensemble names a server twice.
	ErrTwice = node.ErrTwice
	// ErrNoQuorum says that a member can't confirm that its state is current.
	ErrNoQuorum = engine.ErrNoQuorum
	// ErrCopiesLeft says that PurgeLog has done its part, and that the data directory has other copies of the log.
	ErrCopiesLeft = engine.ErrCopiesLeft
	// ErrFenced says that a server must not run, because its data directory holds another history than the ensemble at the
	// addresses in Config.Peers. It keeps its data, and refuses to start until an operator decides.
	ErrFenced = datadir.ErrFenced
	// ErrRolledBack says that a server has stopped because its data directory is an old copy. At the next start it moves
	// its log aside and rejoins as a new member, once the other servers have a leader.
	ErrRolledBack = datadir.ErrRolledBack
	// ErrDatabaseMismatch says that a Durable state machine's database and the data directory don't belong together, and that
	// no other member can supply the state. Neither of them was changed.
	ErrDatabaseMismatch = datadir.ErrDatabaseMismatch
	// ErrDataLoss says that a recovery would lose writes which are known to exist, and RestoreConfig.AllowDataLoss is not set.
	ErrDataLoss = offline.ErrDataLoss
)

// NotLeaderError is ErrNotLeader with a hint.
type NotLeaderError struct {
	// Leader is who led when this was said; its ServerID is 0 if nobody did.
	Leader Member
}

// Error says whom to ask.
func (e *NotLeaderError) Error() string {
	return (&engine.NotLeaderError{Leader: e.Leader.internal()}).Error()
}

// Is makes it an ErrNotLeader.
func (e *NotLeaderError) Is(target error) bool { return target == ErrNotLeader }

// NotSyncedError says which servers of a new ensemble are not there, or not up to date. Its field Servers, a []uint16,
// has their IDs. The error is a pointer to it.
type NotSyncedError = node.NotSyncedError

// MachineError says that a state machine has panicked, or could not write, store or restore its state:
//
//	Machine string    // its Go type
//	Method  string    // of StateMachine, View, or an interface beside them
//	Index   uint64    // of the entry that was being applied; 0 unless Apply panicked
//	Term    uint64
//	Err     error     // what the method returned; nil if it panicked
//	Panic   any       // what it panicked with; a string after runtime.Goexit
//	Stack   []byte    // where
//	Command CommandID // the one that Apply panicked on, for ReadLog and RestoreConfig.Skip
//
// The error is a pointer to it. Its text names the state machine, the method and the place, and Unwrap returns Err.
type MachineError = fsm.Error

// exported gives the runtime's NotLeaderError this package's type, also where it is wrapped. Only a change of the
// members or of the leader returns one.
func exported(err error) error {
	internal, ok := errors.AsType[*engine.NotLeaderError](err)
	if !ok {
		return err
	}
	public := &NotLeaderError{memberOf(internal.Leader)}
	if err == error(internal) {
		return public
	}
	return fmt.Errorf("%.0w%w", public, err) // the text is that of err, and errors.As also finds public
}
