package cutover

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"gopherwood/internal/coord/migration/preflight"
)

// findings collects the outcome of a command's preflight checks.
type findings struct {
	all    []preflight.Finding
	causes []error // that the refusal wraps
}

func (f *findings) add(severity preflight.Severity, remedy, format string, args ...any) {
	if x := (preflight.Finding{Severity: severity, Text: fmt.Sprintf(format, args...), Remedy: remedy}); !slices.Contains(f.all, x) {
		f.all = append(f.all, x)
	}
}

func (f *findings) errorf(remedy, format string, args ...any) {
	f.add(preflight.Error, remedy, format, args...)
}

func (f *findings) warnf(remedy, format string, args ...any) {
	f.add(preflight.Warning, remedy, format, args...)
}

func (f *findings) unverifiedf(remedy, format string, args ...any) {
	f.add(preflight.Unverified, remedy, format, args...)
}

func (f *findings) of(severity preflight.Severity) []preflight.Finding {
	return slices.DeleteFunc(slices.Clone(f.all), func(x preflight.Finding) bool { return x.Severity != severity })
}

func (f *findings) failed() bool { return len(f.of(preflight.Error)) > 0 }

// sorted are the findings with the errors last, where they are seen.
func (f *findings) sorted() []preflight.Finding {
	rank := func(x preflight.Finding) int {
		return slices.Index([]preflight.Severity{preflight.Unverified, preflight.Warning, preflight.Error}, x.Severity)
	}
	return slices.SortedStableFunc(slices.Values(f.all), func(a, b preflight.Finding) int { return rank(a) - rank(b) })
}

// WriteFindings prints findings with their remedies.
func WriteFindings(w io.Writer, all []preflight.Finding) {
	oneLine := func(text string) string { return Printable(strings.Join(strings.Fields(text), " ")) }
	for _, x := range all {
		fmt.Fprintf(w, "%s: %s\n", oneLine(string(x.Severity)), oneLine(x.Text))
		if x.Remedy != "" {
			fmt.Fprintf(w, "    %s\n", oneLine(x.Remedy))
		}
	}
}

// verdict prints the findings, and refuses the command if there is an error among them.
func (m *Migration) verdict(ctx context.Context, f *findings) error {
	if ctx.Err() != nil { // the checks were cut short
		return ctx.Err()
	}
	all := f.sorted()
	WriteFindings(m.Out, all)
	if m.OnFindings != nil {
		m.OnFindings(all)
	}
	errs := f.of(preflight.Error)
	if len(errs) == 0 {
		m.sayf("preflight passed (warnings: %d, unverified: %d)", len(f.of(preflight.Warning)), len(f.of(preflight.Unverified)))
		return nil
	}
	text := "preflight failed: " + strings.TrimSuffix(errs[0].Text+"; "+errs[0].Remedy, "; ")
	if len(errs) > 1 {
		text += fmt.Sprintf(" (first of %d errors)", len(errs))
	}
	return &finalError{text, append(f.causes, ErrRefused)}
}

// endDryRun says what the real run would do.
func (m *Migration) endDryRun(format string, args ...any) {
	m.sayf("dry run: nothing was changed. The real run would "+format, args...)
}

// decide gives the verdict, and reports whether the command goes on. A dry run ends here, and says what would follow.
func (m *Migration) decide(ctx context.Context, f *findings, next string) (proceed bool, err error) {
	err = m.verdict(ctx, f)
	if err == nil && m.DryRun {
		m.endDryRun("%s", next)
	}
	return err == nil && !m.DryRun, err
}
