package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"
)

func (r *run) printStart(a *attempt) {
	fmt.Fprintf(r.out, "%s  %s: started; log: %s\n", time.Now().Format(time.TimeOnly), a.Stage, a.Log)
}

func (r *run) printEnd(a *attempt) {
	if a.Log == "" && !a.Missing {
		return // it never started, and the report says why
	}
	line := fmt.Sprintf("%s: %s (%v) %s", a.Stage, a.Outcome, a.Duration.Round(time.Second), brief(a.Detail))
	fmt.Fprintf(r.out, "%s  %s\n", time.Now().Format(time.TimeOnly), strings.TrimSpace(line))
	if a.Outcome == failed {
		for _, line := range a.excerpt {
			fmt.Fprintln(r.out, "    |", printable(line))
		}
	}
}

// report returns a table of the stages' results, and their sum.
func (r *run) report(stages []stage) string {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "STAGE\tCOMMIT\tSEEDS\tTIME\tRESULT")
	counts, stale := map[outcome]int{}, 0
	for _, s := range stages {
		last := r.results.of(s.name, r.revision)
		result, took := string(last.Outcome), last.Duration.Round(time.Second).String()
		if last.Duration == 0 {
			took = fmt.Sprintf("~%dm", s.minutes)
		}
		if last.succeeded() && last.Revision != r.revision {
			result += " at another revision"
			stale++
		} else {
			counts[last.Outcome]++
		}
		if last.Detail != "" {
			result += ": " + brief(last.Detail)
		}
		if last.Log != "" && !last.succeeded() {
			result += " (" + last.Log + ")"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", s.name, cmp.Or(last.Revision, "-"), cmp.Or(last.Seeds, "-"), took, result)
	}
	table.Flush()
	fmt.Fprintf(&text, "\nmake %s at %s: %d of %d stages passed", r.name, r.revision, counts[passed], len(r.stages))
	also := func(n int, what outcome) {
		if n > 0 {
			fmt.Fprintf(&text, ", %d %s", n, what)
		}
	}
	also(stale, "passed at another revision")
	for _, o := range []outcome{passedOnRetry, failed, started, notRun} {
		also(counts[o], o)
	}
	also(len(r.stages)-len(stages), "not selected")
	return text.String() + "\n"
}

func (r *run) reportPath() string { return filepath.Join(r.dir(), "report.txt") }

func (r *run) saveReport() error {
	return os.WriteFile(r.reportPath(), []byte(r.report(r.stages)), 0o644)
}

// conclude prints the report, and returns errNotPassed unless all selected stages have passed.
func (r *run) conclude() (verdict error) {
	if err := r.saveReport(); err != nil {
		return err
	}
	fmt.Fprintf(r.out, "\n%sThe report of all stages is in %s.\n", r.report(r.selected), r.reportPath())
	var advice []string
	for _, s := range r.selected {
		if text := r.advice(s); text != "" && !slices.Contains(advice, text) {
			advice, verdict = append(advice, text), errNotPassed
			fmt.Fprintln(r.out, text)
		}
	}
	return verdict
}

// advice says what to do about a stage, or is empty if the stage counts as passed.
func (r *run) advice(s stage) string {
	switch last := r.results.of(s.name, r.revision); {
	case last.Missing:
		return "Provide the missing prerequisites, then repeat the command."
	case r.release && last.Revision == r.revision && (last.Outcome == failed || last.Outcome == passedOnRetry):
		return fmt.Sprintf("%s has failed at this commit, and a retry does not qualify. Commit a fix; "+
			"if the machine was at fault, run make %s STAGES=%[1]s FRESH=1.", s.name, r.name)
	case last.Outcome == failed:
		return fmt.Sprintf("%s has failed: %s. Fix that, then repeat the command.", s.name, brief(last.Detail))
	case (!r.done[s.name] || last.Revision != r.revision) && s.limit != 0:
		return fmt.Sprintf("%s needs a BUDGET of %.0fm.", s.name, s.limit.Minutes())
	case !r.done[s.name] || last.Revision != r.revision:
		return fmt.Sprintf("Repeat the command to continue. A BUDGET of %.0fm fits any ordinary stage.", r.limit.Minutes())
	}
	return ""
}

func brief(text string) string {
	if runes := []rune(text); len(runes) > maxDetailRunes {
		text = string(runes[:maxDetailRunes]) + "..."
	}
	return printable(text)
}

// printable keeps a test's output from controlling the terminal or breaking the table.
func printable(text string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsControl(c) {
			return ' '
		}
		return c
	}, text)
}
