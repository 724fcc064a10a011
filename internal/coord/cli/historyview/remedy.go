package historyview

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/platform/cliutil"
)

const scratchRemedy = `take the subtree from a backup ("gopherwood subtree import PATH --from BACKUP")`

// beginsWithRebuild reports whether a gap lies before the ensemble was rebuilt. Zxids follow the clock then.
func (v *View) beginsWithRebuild(gap *change.GapError) bool {
	id, _ := strconv.ParseUint(v.ensemble.ID, 16, 64) // a server has written it
	timeMs := cmp.Or(gap.TimeMs, gap.After/lineage.ZxidsPerMs)
	return lineage.IsRebuilt(id) && timeMs < lineage.RebuiltAtMs(id)
}

// remedy is what the user can do about an error; "" if the error says it all.
func (v *View) remedy(err error) string {
	if reset, ok := errors.AsType[*change.ResetError](err); ok {
		return fmt.Sprintf("choose %#x or a later point; for an earlier state, %s", reset.Zxid, scratchRemedy)
	}
	gap, isGap := errors.AsType[*change.GapError](err)
	switch {
	case errors.Is(err, history.ErrDisabled) && (!isGap || len(gap.Intervals) == 0):
		return "history needs a current version on at least one server, without --history=0"
	case errors.Is(err, history.ErrOtherEnsemble) && v.cfg.History.Archive != nil:
		return "nothing was changed. Check --archive; if it is this ensemble's from before a restore or a recovery, " + scratchRemedy
	case isGap && v.beginsWithRebuild(gap):
		return "history begins with the restore or the recovery that made this ensemble; for an earlier state, " + scratchRemedy
	case errors.Is(err, history.ErrFuture):
		return "a number is taken for a zxid, so write seconds since 1970 as @SECONDS; a time without a zone is local"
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
