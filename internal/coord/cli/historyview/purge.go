package historyview

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/platform/cliutil"
)

// Purge deletes the history before a time on all members. It fails if it has missed one.
func (v *View) Purge(ctx context.Context, before change.Moment, dryRun bool) error {
	var err error
	if dryRun {
		err = v.history.CheckPurge(ctx)
	} else {
		err = v.history.Purge(ctx, before)
	}
	failed, some := errors.AsType[*history.UnavailableError](err)
	if err != nil && (!some || len(failed.Servers) == len(v.ensemble.Ports)) {
		return err
	}
	purged, missed := []uint64{}, []serverStatus{}
	for _, p := range v.ensemble.Ports {
		i := -1
		if some {
			i = slices.IndexFunc(failed.Servers, func(e *history.ServerError) bool { return e.Addr == p.URL })
		}
		if i < 0 {
			purged = append(purged, p.Server)
		} else {
			missed = append(missed, serverStatus{Server: p.Server, Admin: p.URL, Error: cliutil.Explain(failed.Servers[i].Err)})
		}
	}
	for _, m := range v.ensemble.Missing {
		missed = append(missed, serverStatus{Server: m.Server, Error: m.Reason})
	}
	report := struct {
		Before change.Millis  `json:"before,omitzero"` // absent for now
		Purged []uint64       `json:"purged"`
		Missed []serverStatus `json:"missed"`
		DryRun bool           `json:"dryRun,omitempty"`
	}{Purged: purged, Missed: missed, DryRun: dryRun}
	what := "all history"
	if ms := before.Time.UnixMilli(); !before.IsNow {
		report.Before, what = change.Millis(ms), "the history before "+timeText(ms)
	}
	verb, note := "Purged", "The Raft log, snapshots, backups and archives may still hold old values."
	if dryRun {
		verb, note = "Would purge", cliutil.DryRunNote
	}
	printed := v.emit(report, func(w io.Writer) {
		fmt.Fprintf(w, "%s %s on %d of %s.\n%s\n",
			verb, what, len(purged), count(len(purged)+len(missed), "server"), note)
	})
	if len(missed) == 0 {
		return errors.Join(err, printed)
	}
	texts := mapped(missed, func(m serverStatus) string { return fmt.Sprintf("server %d (%s)", m.Server, m.Error) })
	return &cliutil.CodeError{Code: cliutil.ExitNoServer, Err: fmt.Errorf("not purged: %s; repeat the command when all servers are up and upgraded", strings.Join(texts, ", "))}
}
