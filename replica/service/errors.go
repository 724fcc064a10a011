package service

import (
	"errors"
	"fmt"
)

// Error is an error that errors.Is also recognizes on a client. Declare your own as constants, and return them from
// commands and queries, wrapped or not. Of any other error, a client gets only the text.
type Error string

// Error returns the text.
func (e Error) Error() string { return string(e) }

// The errors of this package. Only after ErrOutcomeUnknown may a command have had an effect.
const (
	// ErrOutcomeUnknown says that a command may have been applied, or may be later, but at most once: the context has
	// ended, or the client was away for so long that its session was dropped.
	ErrOutcomeUnknown Error = "the outcome of the command is unknown"
	// ErrUnavailable says that no member with a quorum has answered before the context ended.
	ErrUnavailable Error = "the service is unavailable"
	// ErrClosed says that the Client or Service has been closed.
	ErrClosed Error = "closed"
	// ErrDenied says that the caller was not authenticated.
	ErrDenied Error = "access is denied"
	// ErrInvalid says that an operation is unknown, or that its argument is malformed or beyond a limit.
	ErrInvalid Error = "the request is invalid"
	// ErrNotEnabled says that a command needs a version that Service.Upgrade has not enabled yet.
	ErrNotEnabled Error = "the command is not enabled yet"
	// ErrNoLease says that a lease has ended, or belongs to another caller.
	ErrNoLease Error = "the lease has ended"
	// ErrGap says that the feed cannot continue from a cursor: later events have been dropped, or a restore has undone
	// that one. Read the state again, with Query.ReadWithCursor.
	ErrGap Error = "the feed has a gap"

	errNoSession Error = "the session has ended"
)

// failure is an error as it is stored and sent.
type failure struct {
	Code    Error  `json:"code,omitempty"`
	Message string `json:"message"`
}

func (f *failure) Error() string { return f.Message }
func (f *failure) Unwrap() error { return f.Code }

func failureOf(err error) *failure {
	code, _ := errors.AsType[Error](err)
	return &failure{code, err.Error()}
}

// mark returns an error with the text of err, which is also the Error as.
func mark(err error, as Error) error { return fmt.Errorf("%w%.0w", err, as) }

func unavailable(err error) error { return fmt.Errorf("%w: %w", ErrUnavailable, err) }

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, args...))
}
