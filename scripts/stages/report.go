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
		if last.Log == "" {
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
	for _, o := range []outcome{passedOnRetry, failed, notRun} {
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
	if slices.ContainsFunc(r.selected, func(s stage) bool { return !r.done[s.name] }) {
		fmt.Fprintf(r.out, "Run make %s again to continue with the stages that have not passed.\n", r.name)
		verdict = errNotPassed
	}
	for _, s := range r.selected {
		if r.release && r.done[s.name] && r.results.of(s.name, r.revision).Outcome == passedOnRetry {
			fmt.Fprintf(r.out, "%s passed only on a retry, which does not qualify. Fix the cause; "+
				"if it was the machine, run make %s STAGES=%[1]s FRESH=1.\n", s.name, r.name)
			verdict = errNotPassed
		}
	}
	return verdict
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
