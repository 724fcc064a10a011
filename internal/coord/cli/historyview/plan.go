package historyview

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/lists"
)

// writePlan prints a bounded summary.
func (r *undoReport) writePlan(w io.Writer) {
	p := r.plan
	whose := ""
	if r.undo.Session != 0 {
		whose = " by session " + cliutil.Hex(r.undo.Session)
	}
	totals := stepTotals(p.Steps)
	if r.isDenied() {
		totals = "nothing can be restored"
	}
	format := "Plan to undo the changes in %s%s after %s: %s\n"
	if r.undo.Import != nil {
		format = "Plan to import %s%s from %q: %s\n"
	}
	fmt.Fprintf(w, format, cliutil.Printable(r.undo.Path), whose, r.point, totals)
	if r.deletesTop() {
		fmt.Fprintf(w, "Warning: %s did not exist then, so this deletes all of it. Check --to.\n", cliutil.Printable(r.undo.Path))
	}
	t := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	writeSome(t, p.Steps, maxListed, func(s history.Step) string {
		return fmt.Sprintf("%s\t%s\t%s", s.Action, r.printable(s.Path), r.stepText(s))
	})
	t.Flush()
	r.writeAccess(w)
	r.writeSkipped(w)
	if len(p.LostCounters) > 0 {
		fmt.Fprintln(w, "--plain cannot restore these sequence counters, so sequential names may repeat or collide:")
		writeSome(w, p.LostCounters, maxListedSkips, func(c history.Counter) string { return fmt.Sprintf("%s (was %d)", r.printable(c.Path), c.Sequence) })
	}
	if p.Withheld > 0 {
		fmt.Fprintln(w, withheld{changes: p.Withheld}.String()+" Those changes are not undone.")
	}
	fmt.Fprint(w, reviveTexts[p.Revive])
}

func (r *undoReport) printable(path string) string { return cliutil.Printable(r.local(path)) }

// writeAccess lists the changes of access. Those that need consent are never abridged.
func (r *undoReport) writeAccess(w io.Writer) {
	var wider, narrower []history.AccessChange
	for _, a := range r.plan.Access {
		if a.Widens {
			wider = append(wider, a)
		} else if a.Action == change.ActionCreate { // the steps show the others
			narrower = append(narrower, a)
		}
	}
	if len(wider) > 0 {
		fmt.Fprintln(w, "Warning: this widens access, and needs --widen-access:")
		writeSome(w, wider, len(wider), r.accessText)
	}
	if len(narrower) > 0 {
		fmt.Fprintln(w, "These ACLs change without widening access:")
		writeSome(w, narrower, maxListed, r.accessText)
	}
}

var accessFormats = map[change.Action]string{
	change.ActionCreate:  "%s was deleted with the ACL %s, and gets %s",
	change.ActionSetACL:  "%s has the ACL %s, and gets %s",
	change.ActionSetData: "%s had its old value under the ACL %s, and gets it back under %s",
}

func (r *undoReport) accessText(a history.AccessChange) string {
	from := cmp.Or(cliutil.Escaped(r.cfg.ACLText(a.From)), "(withheld)")
	return fmt.Sprintf(accessFormats[a.Action], r.printable(a.Path), from, cliutil.Escaped(r.cfg.ACLText(a.To)))
}

// writeSkipped groups the skipped znodes by reason.
func (r *undoReport) writeSkipped(w io.Writer) {
	var reasons []history.Reason
	paths := map[history.Reason][]string{}
	var copied []history.Skip
	for _, s := range r.plan.Skipped {
		if s.Copy != "" {
			copied = append(copied, s)
			continue
		}
		if paths[s.Reason] == nil {
			reasons = append(reasons, s.Reason)
		}
		paths[s.Reason] = append(paths[s.Reason], s.Path)
	}
	for _, reason := range reasons {
		fmt.Fprintf(w, "Skipping %s: %s\n", count(len(paths[reason]), "znode"), reason.Explain())
		writeSome(w, paths[reason], maxListedSkips, r.printable)
	}
	if len(copied) > 0 {
		fmt.Fprintf(w, "Restoring %s elsewhere:\n", count(len(copied), "znode"))
		writeSome(w, copied, maxListedSkips, func(s history.Skip) string { return r.printable(s.Path) + " as " + r.printable(s.Copy) })
	}
}

// writeSome writes an indented line for each of the first items.
func writeSome[T any](w io.Writer, items []T, limit int, line func(T) string) {
	for i, item := range items {
		if i == limit && len(items) > limit+1 {
			fmt.Fprintf(w, "  ... and %d more (--json lists all)\n", len(items)-limit)
			return
		}
		fmt.Fprintln(w, "  "+line(item))
	}
}

// stepTotals is like "recreate 3 znodes, overwrite 1 value".
func stepTotals(steps []history.Step) string {
	totals := map[change.Action]int{}
	for _, s := range steps {
		totals[s.Action]++
	}
	var parts []string
	for _, kind := range []struct {
		action     change.Action
		verb, noun string
	}{
		{change.ActionCreate, "recreate", "znode"}, {change.ActionSetData, "overwrite", "value"}, {change.ActionSetACL, "overwrite", "ACL"},
		{change.ActionDelete, "delete", "znode"}, {change.ActionSetSequence, "raise", "sequence counter"},
	} {
		if n := totals[kind.action]; n > 0 {
			parts = append(parts, kind.verb+" "+count(n, kind.noun))
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "nothing to do")
}

func (v *View) stepText(s history.Step) string {
	switch s.Action {
	case change.ActionSetData:
		return valueText(s.Current) + " -> " + valueText(s.Target)
	case change.ActionSetACL:
		return cliutil.Printable(v.cfg.ACLText(s.Current.ACL) + " -> " + v.cfg.ACLText(s.Target.ACL))
	case change.ActionDelete:
		return "is " + valueText(s.Current)
	case change.ActionSetSequence:
		return fmt.Sprintf("counter %d", s.Target.Sequence)
	}
	return valueText(s.Target)
}

// writeResult follows the plan.
func (r *undoReport) writeResult(w io.Writer) {
	r.writeOutcome(w)
	if command := r.intoCommand(); command != "" {
		fmt.Fprintln(w, "To also restore, below a new path, the znodes that can't be put back in place:")
		r.suggest(w, command)
	}
}

func (r *undoReport) writeOutcome(w io.Writer) {
	steps := len(r.plan.Steps)
	u := r.undo
	switch {
	case steps == 0 && len(r.plan.Skipped) == 0 && u.To.IsTime && !r.isDenied():
		fmt.Fprintln(w, "Only znodes that existed at that time are restored. To find the exact point of a deletion:")
		r.suggest(w, r.command("history", u.Path, "-R"))
		return
	case steps == 0 || u.Apply && r.result == nil:
		return
	case !u.Apply:
		fmt.Fprintln(w, "Nothing was changed. To apply this plan:")
	case r.result.Done == steps:
		fmt.Fprintf(w, "Applied %s.\n", count(steps, "step"))
		return
	default:
		done := fmt.Sprint(r.result.Done)
		if r.result.Done+len(r.result.Failed) < steps { // the last batch may have been applied without a response
			done = "at least " + done
		}
		fmt.Fprintf(w, "Applied %s of %s; %d failed.\n", done, count(steps, "step"), len(r.result.Failed))
		writeSome(w, r.result.Failed, maxListed, func(f history.Failure) string {
			return fmt.Sprintf("%s %s: %s", f.Action, r.printable(f.Path), cliutil.Explain(f.Err))
		})
		fmt.Fprintln(w, "To repeat the undo, without touching znodes that have changed since the plan was made:")
	}
	r.suggest(w, r.pinnedCommand())
}

// planJSON is the whole plan, and its result if it was applied.
type planJSON struct {
	Path         string        `json:"path"`
	Ensemble     string        `json:"ensemble"`
	To           change.Hex    `json:"to"`
	Point        string        `json:"point"` // To with its time, for people
	Through      change.Hex    `json:"through"`
	RaisesLevel  bool          `json:"raisesLevel"`
	NeedsPlain   bool          `json:"needsPlain,omitempty"`
	Steps        []stepJSON    `json:"steps"`
	Skipped      []skipJSON    `json:"skipped"`
	Access       []accessJSON  `json:"access,omitempty"`
	LostCounters []counterJSON `json:"lostCounters,omitempty"`
	Withheld     int           `json:"withheld"`
	Result       *resultJSON   `json:"result,omitempty"`
}

type stepJSON struct {
	Action  change.Action `json:"action"`
	Path    string        `json:"path"`
	Current *change.Node  `json:"current,omitempty"`
	Target  *change.Node  `json:"target,omitempty"`
}

type skipJSON struct {
	Path   string         `json:"path"`
	Reason history.Reason `json:"reason"`
	Lost   bool           `json:"lost,omitempty"`
	Copy   string         `json:"copy,omitempty"`
}

type accessJSON struct {
	Action change.Action `json:"action"`
	Path   string        `json:"path"`
	From   string        `json:"from"`
	To     string        `json:"to"`
	Widens bool          `json:"widens"`
}

type counterJSON struct {
	Path     string `json:"path"`
	Sequence int32  `json:"sequence"`
	Collides bool   `json:"collides,omitempty"`
}

type resultJSON struct {
	Done   int           `json:"done"`
	Failed []failureJSON `json:"failed"`
}

type failureJSON struct {
	Action change.Action `json:"action"`
	Path   string        `json:"path"`
	Error  string        `json:"error"`
}

func (r *undoReport) json() planJSON {
	p := r.plan
	j := planJSON{
		Path: r.undo.Path, Ensemble: p.Ensemble, To: change.Hex(p.To), Point: r.point, Through: change.Hex(p.Through), Withheld: p.Withheld,
		RaisesLevel: r.raisesLevel(), NeedsPlain: p.Revive == change.ReviveMigrating,
		Steps:        lists.Map(p.Steps, func(s history.Step) stepJSON { return stepJSON{s.Action, r.local(s.Path), s.Current, s.Target} }),
		Skipped:      lists.Map(p.Skipped, r.skipJSON),
		Access:       lists.Map(p.Access, r.accessJSON),
		LostCounters: lists.Map(p.LostCounters, func(c history.Counter) counterJSON { return counterJSON{r.local(c.Path), c.Sequence, c.Collides} }),
	}
	if r.result != nil {
		j.Result = &resultJSON{r.result.Done, lists.Map(r.result.Failed, func(f history.Failure) failureJSON {
			return failureJSON{f.Action, r.local(f.Path), cliutil.Explain(f.Err)}
		})}
	}
	return j
}

func (r *undoReport) skipJSON(s history.Skip) skipJSON {
	if s.Copy != "" {
		s.Copy = r.local(s.Copy)
	}
	return skipJSON{r.local(s.Path), s.Reason, s.Lost, s.Copy}
}

func (r *undoReport) accessJSON(a history.AccessChange) accessJSON {
	return accessJSON{a.Action, r.local(a.Path), r.cfg.ACLText(a.From), r.cfg.ACLText(a.To), a.Widens}
}
