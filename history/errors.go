package history

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/platform/lists"
)

// Errors for errors.Is. They are returned wrapped, with details.
var (
	// ErrOtherEnsemble says that a server, cursor, archive or connection belongs to another ensemble than the rest.
	ErrOtherEnsemble = errors.New("different ensembles")
	// ErrDisabled says that a server keeps no history: it is turned off, or the server's version has none.
	ErrDisabled = errors.New("the server keeps no history")
	// ErrFuture says that a zxid or time has not been reached yet.
	ErrFuture = errors.New("is in the future")
	// ErrWithheld says that the answer needs something that the reader may not see.
	ErrWithheld = errors.New("the ACLs do not allow you to read this history")
	// ErrExcluded says that the answer needs a value that was not recorded (--history-exclude).
	ErrExcluded = errors.New("the value was not recorded, because the path is excluded from history")
	// ErrTooLarge says that an answer would need too much memory.
	ErrTooLarge = errors.New("too large")

	// ErrNeedsLevel says that an undo would raise the feature level, and ApplyOptions.RaiseLevel is not set.
	ErrNeedsLevel = errors.New("the first undo raises the ensemble's feature level, after which no server can be downgraded")
	// ErrWidensAccess says that an undo would widen access, and ApplyOptions.WidenAccess is not set.
	ErrWidensAccess = errors.New("the undo would widen access")
	// ErrLevelUnsupported says that the feature level cannot be raised now.
	ErrLevelUnsupported = errors.New("the feature level cannot be raised while a server is down or runs an older version")
	// ErrMigrating says that only a plain undo is possible, because ZooKeeper is the source of truth or a standby.
	ErrMigrating = errors.New("only a plain undo is possible during a migration from ZooKeeper")
	// ErrConflict says that a step of an undo was not applied because its znode was written after planning.
	ErrConflict = errors.New("the node has changed since the plan was made")
)

// ServerError is a failure at one server.
type ServerError struct {
	Addr       string
	StatusCode int // HTTP's; 0 if no response came
	Err        error
}

// Error is the address and the cause.
func (e *ServerError) Error() string { return e.Addr + ": " + e.Err.Error() }

// Unwrap is the cause.
func (e *ServerError) Unwrap() error { return e.Err }

// UnavailableError says that servers did not carry out a request. For a read these are all of them; for Purge, those
// that were missed.
type UnavailableError struct {
	Servers []*ServerError
}

// Error lists each server's failure.
func (e *UnavailableError) Error() string { return list(e.Servers) }

// Unwrap is each server's failure.
func (e *UnavailableError) Unwrap() []error {
	return lists.Map(e.Servers, func(s *ServerError) error { return s })
}

// GapError says that no server that answered has the changes right after a zxid, or those at a time. Its Intervals are
// what these servers have between them. errors.As also finds the *change.GapError in it.
type GapError struct {
	change.GapError
	// Unreachable are the servers that failed or refused, and might have what is missing. If there are none, the gap is
	// final.
	Unreachable []*ServerError

	disabled []*ServerError // set if no server keeps a history
}

// Error says what is missing and what is available.
func (e *GapError) Error() string {
	if len(e.disabled) > 0 {
		return "no server keeps a history (" + list(e.disabled) + ")"
	}
	var b strings.Builder
	b.WriteString(e.GapError.Error())
	if n := len(e.Intervals); n > 0 {
		last := e.Intervals[n-1]
		fmt.Fprintf(&b, "; it is complete after zxid %#x", last.After)
		if last.FromMs != 0 {
			// Rounded up, so that the time shown is covered.
			fmt.Fprintf(&b, " (%s)", time.UnixMilli(last.FromMs+999).Format(time.RFC3339))
		}
		separator := ", and also covers"
		for _, in := range e.Intervals[max(0, n-1-maxIntervalsShown) : n-1] {
			fmt.Fprintf(&b, "%s %#x to %#x", separator, in.After, in.Through)
			separator = ","
		}
	}
	if len(e.Unreachable) > 0 {
		fmt.Fprintf(&b, "; a server that might have it is unreachable (%s)", list(e.Unreachable))
	}
	return b.String()
}

// Unwrap is the *change.GapError.
func (e *GapError) Unwrap() error { return &e.GapError }

// Is matches ErrDisabled if no server keeps a history.
func (e *GapError) Is(target error) bool { return target == ErrDisabled && len(e.disabled) > 0 }

// explained is one of the errors above, in a server's words.
type explained struct {
	kind error
	text string
}

func (e *explained) Error() string { return e.text }
func (e *explained) Unwrap() error { return e.kind }

func list(errs []*ServerError) string {
	return lists.Join(errs, "; ", (*ServerError).Error)
}
