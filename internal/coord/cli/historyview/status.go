package historyview

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/lists"
	"gopherwood/internal/platform/webui"
)

// serverStatus is one member in the output of Status.
type serverStatus struct {
	Server uint64         `json:"server"`
	Admin  string         `json:"admin,omitempty"`
	Status *change.Status `json:"status,omitempty"`
	Error  string         `json:"error,omitempty"`
}

// Status prints what each server has. It fails if none has any history.
func (v *View) Status(ctx context.Context) error {
	answers := v.history.Status(ctx)
	var servers []serverStatus
	for i, a := range answers {
		s := serverStatus{Server: v.ensemble.Ports[i].Server, Admin: v.ensemble.Ports[i].URL, Status: &a.Status}
		if a.Err != nil {
			s.Status, s.Error = nil, cliutil.Explain(a.Err)
		}
		servers = append(servers, s)
	}
	for _, m := range v.ensemble.Missing {
		servers = append(servers, serverStatus{Server: m.Server, Error: m.Reason})
	}
	report := struct {
		Ensemble  string           `json:"ensemble"`
		Available *change.Interval `json:"available,omitempty"`
		Servers   []serverStatus   `json:"servers"`
	}{Ensemble: v.ensemble.ID, Servers: servers}
	window, err := v.history.Window(ctx)
	if err == nil {
		report.Available = &window
	}
	return errors.Join(err, v.emit(report, func(w io.Writer) {
		writeServers(w, servers)
		if err == nil {
			fmt.Fprintf(w, "%s\n%s", windowText(window), reviveTexts[reviveState(answers)])
		}
	}))
}

var reviveTexts = map[change.ReviveState]string{
	change.ReviveNeedsLevel: levelWarning + "\n",
	change.ReviveMigrating:  "During a migration from ZooKeeper, undo needs --plain.\n",
}

func writeServers(w io.Writer, servers []serverStatus) {
	t := cliutil.NewTable(w, "SERVER\tADMIN\tSIZE\tLIMITS\tSINCE\tZXIDS")
	var remarks []string
	remark := func(s serverStatus, text string) {
		remarks = append(remarks, fmt.Sprintf("server %d: %s\n", s.Server, cliutil.Escaped(text)))
	}
	for _, s := range servers {
		first := fmt.Sprintf("%d\t%s\t", s.Server, cliutil.OrDash(s.Admin))
		switch st := s.Status; {
		case st == nil:
			first += "-\t-\t"
			remark(s, s.Error)
		case !st.Enabled:
			first += "-\toff\t"
		default:
			first += fmt.Sprintf("%s\t%s, %s\t", webui.Bytes(st.Bytes), webui.Bytes(st.MaxBytes), ageText(st.MaxAgeMs))
			if st.Problem != "" {
				remark(s, "not recording: "+st.Problem)
			}
			if len(st.Excluded) > 0 {
				remark(s, "records no values in "+strings.Join(st.Excluded, ", "))
			}
		}
		if s.Status == nil || len(s.Status.Intervals) == 0 {
			fmt.Fprintln(t, first+"-\t-")
			continue
		}
		for _, in := range slices.Backward(s.Status.Intervals) {
			fmt.Fprintln(t, first+intervalText(in))
			first = "\t\t\t\t"
		}
	}
	t.Flush()
	fmt.Fprint(w, strings.Join(remarks, ""))
}

func intervalText(in change.Interval) string {
	since := "the beginning"
	if in.FromMs != 0 {
		since = timeText(in.FromMs)
	}
	text := fmt.Sprintf("%s\tafter %#x through %#x", since, in.After, in.Through)
	if in.Reset {
		text += " (begins with a restore)"
	}
	return text
}

func ageText(ms int64) string {
	const day = 24 * time.Hour
	d := time.Duration(ms) * time.Millisecond
	if d > 0 && d%day == 0 {
		return fmt.Sprintf("%dd", d/day)
	}
	return d.String()
}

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
	texts := lists.Map(missed, func(m serverStatus) string { return fmt.Sprintf("server %d (%s)", m.Server, m.Error) })
	return &cliutil.CodeError{Code: cliutil.ExitNoServer, Err: fmt.Errorf("not purged: %s; repeat the command when all servers are up and upgraded", strings.Join(texts, ", "))}
}
