package recovery

import (
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"gopherwood/internal/cluster/machine"
	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/timetext"
)

// Report says what Recover has found and done.
type Report struct {
	Survivors []Survivor   `json:"survivors"` // the best one first
	Chosen    string       `json:"chosen"`    // its directory
	Tree      *TreeSummary `json:"tree,omitempty"`
	Dir       string       `json:"data_dir,omitempty"`
	Server    *uint64      `json:"server,omitempty"`
	DryRun    bool         `json:"dry_run"`
	// LeftBehind is as in Summary.
	LeftBehind []string `json:"left_behind,omitempty"`
	// Skipped are the commands that the new ensemble lacks on request.
	Skipped []offline.Skipped `json:"skipped,omitempty"`
}

// Survivor is a datadir.Survivor with the server's number as people know it.
type Survivor struct {
	datadir.Survivor
	Server uint64 `json:"server"`
}

// TreeSummary describes the coordination service's recovered state.
type TreeSummary struct {
	LastZxid      string `json:"last_zxid"` // of the old ensemble
	Znodes        int    `json:"znodes"`
	SessionsEnded int    `json:"sessions_ended"`
}

// Table lists the survivors.
func (r *Report) Table() string {
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 4, 2, ' ', 0)
	fmt.Fprintln(t, "SERVER\tENSEMBLE\tTERM\tINDEX\tLAST WRITE\tDIRECTORY")
	for _, s := range r.Survivors {
		fmt.Fprintf(t, "%d\t%s\t%d\t%d\t%s\t%q\n", s.Server, s.Ensemble, s.Term, s.Index, Stamp(s.Time), s.Dir)
	}
	t.Flush() // into a Builder, which never fails
	for _, s := range r.Survivors {
		if s.Loss != "" {
			fmt.Fprintf(&b, "warning: %q and the other servers may not have the same acknowledged writes: %q\n", s.Dir, s.Loss)
		}
		if s.Running {
			fmt.Fprintf(&b, "warning: the server of %q is running, so its log may still grow\n", s.Dir)
		}
	}
	return b.String()
}

// String is the report of a Recover that has succeeded, with the next steps.
func (r *Report) String() string {
	var b strings.Builder
	best := r.Survivors[0]
	fmt.Fprintf(&b, "%s\nSource: %q, ensemble %s, with its whole log up to index %d.\n", r.Table(), best.Dir, best.Ensemble, best.Index)
	if best.Name != "" {
		fmt.Fprintf(&b, "Service: %q.\n", best.Name)
	}
	for _, s := range r.Skipped {
		fmt.Fprintf(&b, "Skipped: %v.\n", s)
	}
	if len(r.Skipped) > 0 {
		fmt.Fprintf(&b, "warning: %s. The source still has those.\n", offline.SkipWarning)
		if best.Durable && best.Machine != machine.Ark {
			b.WriteString("The recovered server refuses a database that has already applied a skipped command.\n")
		}
	}
	if t := r.Tree; t != nil {
		fmt.Fprintf(&b, "State: %d znodes, last zxid %s. All sessions (%d) end, and their ephemeral nodes are deleted.\n", t.Znodes, t.LastZxid, t.SessionsEnded)
	}
	if best.Durable && best.Machine != machine.Ark {
		fmt.Fprintf(&b, "State: in the service's own database, which is not copied. Start the recovered server with the database of server %d, and keep a copy of it.\n", best.Server)
	}
	fmt.Fprintf(&b, "May be missing: writes after %s that reached only servers not listed above, or listed with a warning.\n", BothZones(best.Time))
	b.WriteString(DescribeLeftBehind(r.LeftBehind))
	b.WriteString("If other disks have survived, compare them with --dry-run: the highest TERM wins, then the highest INDEX.\n")
	if r.DryRun {
		return b.String() + DryRunNote
	}
	return b.String() + nextSteps(r.Dir, *r.Server)
}

// DescribeRestore says what Restore has done, and the next steps.
func DescribeRestore(o Options, info *Summary) string {
	earlier := "those that were made while the backup was being taken"
	if !info.Began.IsZero() {
		earlier = "those after " + Stamp(info.Began) + ", when the backup began"
	}
	text := fmt.Sprintf("Source: %s.\nMissing: all writes after %s, and possibly %s.\n",
		info.State(), BothZones(info.Time), earlier) + DescribeLeftBehind(info.LeftBehind)
	if info.Stale {
		text += "warning: the backup was taken with --allow-stale, so earlier writes may be missing, too.\n"
	}
	if info.Ensemble == "" {
		text += "warning: a snapshot outside its log directory does not name its ensemble, so the old servers may not get fenced; make sure that none starts with its old data.\n"
	}
	if info.Machine != "" && info.Machine != machine.Coordination && info.Machine != machine.Ark {
		text += "If the service keeps its state in a database, move that aside on EVERY server first: a server that joins overwrites its own, even a newer one.\n"
	}
	text += "If a data directory has survived and its later writes are wanted, use \"gopherwood cluster recover\" instead.\n"
	return text + NextSteps(o)
}

// NextSteps says what to do after a restore.
func NextSteps(o Options) string {
	if o.DryRun {
		return DryRunNote
	}
	return nextSteps(o.Dir, member.Number(o.ServerID))
}

// DryRunNote ends the report of a dry run.
const DryRunNote = "Dry run: nothing was written.\n"

func nextSteps(dir string, server uint64) string {
	return fmt.Sprintf("%q holds a new ensemble. If it is to replace the old one, every other server needs "+
		"\"gopherwood cluster set-aside\" once; start server %d with it, and then the others; then "+
		"run \"gopherwood cluster doctor\".\n", dir, server)
}

// Stamp writes a time for a table.
func Stamp(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format("2006-01-02T15:04:05.000Z")
}

// BothZones writes a time for a sentence.
func BothZones(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return timetext.Both(t)
}
