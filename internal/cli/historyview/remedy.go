package historyview

import (
	"errors"
	"fmt"
	"net/http"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/cli/cliutil"
)

// remedy is what the user can do about an error; "" if the error says it all.
func (v *View) remedy(err error) string {
	if reset, ok := errors.AsType[*change.ResetError](err); ok {
		return fmt.Sprintf("choose %#x or a later point; for an earlier state, restore a backup or an archive (gopherwood cluster restore)", reset.Zxid)
	}
	gap, isGap := errors.AsType[*change.GapError](err)
	switch {
	case errors.Is(err, history.ErrDisabled) && (!isGap || len(gap.Intervals) == 0):
		return "history needs a current version on at least one server, without --history=0"
	case isGap && len(v.ensemble.Missing) > 0:
		return "no admin port was found for " + v.missing() + ", which might have it; list all admin ports in --admin, or choose a later point"
	case isGap && v.cfg.History.Archive != nil:
		return "gopherwood cluster archive DIR --verify shows what the archive covers"
	case isGap:
		return "choose a later point, or use an archive (undo --archive, cluster restore --at); gopherwood history status shows what each server has"
	case errors.Is(err, history.ErrLevelUnsupported):
		return "nothing was changed. Note that --plain does not restore sequence counters and versions"
	case errors.Is(err, history.ErrMigrating):
		return "add --plain"
	case errors.Is(err, history.ErrWithheld):
		return "authenticate with --auth, --sasl or --tls-cert"
	}
	return ""
}

// exitCode is 0 for the errors that cliutil.ExitCode knows.
func exitCode(err error) int {
	_, isGap := errors.AsType[*change.GapError](err)
	_, isReset := errors.AsType[*change.ResetError](err)
	_, isClock := errors.AsType[*change.ClockError](err)
	_, isUnavailable := errors.AsType[*history.UnavailableError](err)
	refusal, _ := errors.AsType[*history.ServerError](err)
	switch {
	case isGap, isReset, isClock, errors.Is(err, history.ErrDisabled), errors.Is(err, history.ErrExcluded):
		return cliutil.ExitNoHistory
	case errors.Is(err, history.ErrFuture):
		return cliutil.ExitUsage
	case errors.Is(err, history.ErrLevelUnsupported), errors.Is(err, history.ErrMigrating), errors.Is(err, history.ErrNeedsLevel):
		return cliutil.ExitRefused
	case errors.Is(err, history.ErrWithheld),
		refusal != nil && (refusal.StatusCode == http.StatusUnauthorized || refusal.StatusCode == http.StatusForbidden):
		return cliutil.ExitNoAuth
	case isUnavailable:
		return cliutil.ExitNoServer
	}
	return 0
}
