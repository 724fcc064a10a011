package historyview

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/platform/cliutil"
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
	t := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	fmt.Fprintln(t, "SERVER\tADMIN\tSIZE\tLIMITS\tSINCE\tZXIDS")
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
