package cutover

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"gopherwood/internal/coord/admin/adminserver"
)

var (
	// ErrRefused is matched by the error of a command whose checks have failed.
	ErrRefused = errors.New("refused")
	// ErrOutOfOrder is matched, besides ErrRefused, if the command does not apply to the ensemble's state.
	ErrOutOfOrder = errors.New("out of order")
	// ErrNoLeader is matched if no member that answers leads.
	ErrNoLeader = errors.New(`none of the servers in --admin is the leader: list all servers there, and see "gopherwood cluster doctor" if the ensemble has no quorum`)
)

// UsageError is a missing or malformed option.
type UsageError struct{ error }

func usagef(format string, args ...any) error { return UsageError{fmt.Errorf(format, args...)} }

// finalError says all that the operator needs to know: the cause, the state, and what to do.
type finalError struct {
	text   string
	causes []error
}

func (e *finalError) Error() string   { return Printable(plainWords.Replace(e.text)) }
func (e *finalError) Unwrap() []error { return e.causes }

// finalf is fmt.Errorf for a message that conclude leaves as it is.
func finalf(format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	return &finalError{err.Error(), []error{err}}
}

var plainWords = strings.NewReplacer(context.Canceled.Error(), "interrupted", context.DeadlineExceeded.Error(), "timed out")

func refusef(format string, args ...any) error {
	return &finalError{fmt.Sprintf(format, args...), []error{ErrRefused}}
}

// outOfOrder refuses a command because of the ensemble's state.
func outOfOrder(what string, s *adminserver.Migration, next string) error {
	return &finalError{fmt.Sprintf("%s: %s. Next: %s", what, describe(s), next), []error{ErrRefused, ErrOutOfOrder}}
}

// result runs a command. It returns nothing after a dry run, and an error as conclude words it.
func result[T any](ctx context.Context, m *Migration, command func(context.Context) (*T, error)) (*T, error) {
	v, err := command(ctx)
	if err != nil || m.DryRun {
		return nil, m.conclude(ctx, err)
	}
	return v, nil
}

// conclude adds the ensemble's state, and how to go on, to the error of a command that has failed halfway.
func (m *Migration) conclude(ctx context.Context, err error) error {
	_, final := errors.AsType[*finalError](err)
	_, usage := errors.AsType[UsageError](err)
	if err == nil || final || usage {
		return err
	}
	ctx, cancel := detach(ctx, cleanupTimeout)
	defer cancel()
	s, unknown := m.Ensemble.Status(ctx)
	switch {
	case unknown != nil || !s.Leads:
		return finalf(`%w. The state is unknown: see "gopherwood migrate status", then repeat the command to resume`, err)
	case isPending(s):
		return finalf("%w. Now %s. Repeat the command to resume; or %s", err, describe(s), howToUndo)
	}
	return finalf("%w. Now %s. Repeat the command to resume", err, describe(s))
}

const howToUndo = `stop all old servers and run "gopherwood migrate back --undo" to serve from this ensemble again`

// describe is the state, as a clause.
func describe(s *adminserver.Migration) string {
	switch {
	case s.State == "returned":
		return "a rollback has stopped service on this ensemble, and ZooKeeper has not been seen to take over"
	case isPending(s):
		return "a rollback has ended writes on this ensemble, and ZooKeeper has not been seen to take over"
	case s.State == "following" && s.InDoubt:
		return "a reconfig that hands over to this ensemble is in doubt"
	case s.State == "following" && (s.Joining || s.Switching):
		return "ZooKeeper is the source of truth, but a cutover has begun and may still complete"
	case s.State == "following":
		return "ZooKeeper is the source of truth"
	case s.State == "elected":
		return "ZooKeeper has handed over, and writes wait until a quorum of the old servers has connected to this ensemble"
	case s.State == "leading":
		return "this ensemble is the source of truth"
	}
	return "this ensemble is not part of a migration"
}
