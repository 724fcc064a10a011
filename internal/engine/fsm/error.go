package fsm

import "fmt"

// Error says that a state machine has panicked, or could not write, store or restore its state.
type Error struct {
	Machine string // its Go type
	Method  string // of StateMachine, View, or an interface beside them
	Index   uint64 // of the entry that was being applied; 0 unless Apply panicked
	Term    uint64
	Err     error  // what the method returned; nil if it panicked
	Panic   any    // what it panicked with; a string after runtime.Goexit
	Stack   []byte // where

	// Command is the one that Apply panicked on, for ReadLog and RestoreConfig.Skip.
	Command CommandID
}

// Error names the state machine, the method and the place.
func (e *Error) Error() string {
	s := "replica: the state machine " + e.Machine
	switch {
	case e.Err != nil:
		return s + ": " + e.Method + ": " + e.Err.Error()
	case e.Index != 0:
		s += fmt.Sprintf(" panicked in %s at index %d of term %d", e.Method, e.Index, e.Term)
	default:
		s += " panicked in " + e.Method
	}
	remedy := "the log is intact, so fix the state machine and start it again"
	if e.Method == "Apply" {
		remedy = Remedy(e.Command)
	}
	return fmt.Sprintf("%s: %v; %s\n%s", s, e.Panic, remedy, e.Stack)
}

// Unwrap is the error of the method.
func (e *Error) Unwrap() error { return e.Err }

// ErrNilView is for a state machine that has neither a view nor an error.
var ErrNilView = fmt.Errorf("it returned no view and no error")
