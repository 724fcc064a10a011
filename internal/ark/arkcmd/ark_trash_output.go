package arkcmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/platform/cliutil"
)

// removalList is the output of ark trash list.
type removalList struct {
	Removals []ark.Removal `json:"removals"`
	Hidden   int64         `json:"hidden"`
}

func (l removalList) write(w io.Writer) {
	if len(l.Removals) == 0 {
		fmt.Fprintln(w, `the trash has no such entries; "gopherwood ark config" shows whether it is on`)
	} else {
		writeRemovals(w, l.Removals)
	}
	writeHidden(w, l.Hidden)
}

func writeRemovals(w io.Writer, all []ark.Removal) {
	t := newTable(w, "REMOVAL", "BEGAN", "TOOK", "FILES", "SIZE", "UID", "PROCESS", "CLIENT", "PATH")
	for _, r := range all {
		uid, program := processCells(r.Process)
		t.row(r.ID, r.First.Format(time.RFC3339), max(0, r.Last.Sub(r.First)).Round(time.Second), countOf(r.Files, r.Counting), bytesOf(r.Bytes), uid, program, r.Client, r.Path)
	}
	t.flush()
	for _, r := range all {
		if r.LostFiles > 0 {
			fmt.Fprintf(w,
				"warning: %d more files of removal %s, with %s, were deleted early because their space was needed\n",
				r.LostFiles, r.ID, bytesOf(r.LostBytes))
		}
	}
}

func countOf(files int64, counting bool) string {
	if counting {
		return fmt.Sprint(files, "+")
	}
	return fmt.Sprint(files)
}

// filesOf is countOf with the noun.
func filesOf(files int64, counting bool) string {
	if files == 1 && !counting {
		return "1 file or directory"
	}
	return countOf(files, counting) + " files and directories"
}

func writeHidden(w io.Writer, hidden int64) {
	if hidden > 0 {
		fmt.Fprintf(w, "note: %d entries of other users are left out; root or an administrator can see them\n", hidden)
	}
}

// listEntries streams its lines, as there may be millions.
func (s *arkShell) listEntries(ctx context.Context, to io.Writer, t ark.Trash, f ark.TrashFilter) error {
	w := bufio.NewWriter(to)
	hidden, err := t.Walk(ctx, f, func(e ark.TrashEntry) error {
		return s.show(w, e, func(w io.Writer) {
			uid, _ := processCells(e.Process)
			if e.Dir {
				e.Path += "/"
			}
			fmt.Fprintf(w, "%s  %s  uid %-5s  %9s  %s\n", e.Removal, e.Time.Format(time.RFC3339),
				cliutil.OrDash(uid), bytesOf(e.Bytes), cliutil.Printable(e.Path))
		})
	})
	if err == nil && !s.json {
		writeHidden(w, hidden)
	}
	return cmp.Or(err, w.Flush())
}

var conflictTexts = map[string]string{
	"exists":          "conflict: the name is taken",
	"not_a_directory": "conflict: a name above it is taken",
	"quota":           "conflict: a quota would be exceeded",
	"permission":      "conflict: you may not write to its directory, or move it",
	"earlier":         "left: it was removed shortly before",
	"later":           "left: it was made or changed later",
	"not_kept":        "lost: its directory did without the trash",
	"restored":        "lost: it was restored before, and is elsewhere or gone",
	"expired":         "lost: its time in the trash was over",
	"emptied":         "lost: it was emptied from the trash",
	"deleted_early":   "lost: it was deleted early, because its space was needed",
	"attributes":      "merged: the directory lacks some of its earlier attributes",
}

// reportRestore prints what a restore has done, even if it has failed, and returns the command's error.
func (s *arkShell) reportRestore(w io.Writer, r *ark.RestoreReport, failure error) error {
	if choice, ok := errors.AsType[*ark.AmbiguousError](failure); ok {
		l := removalList{choice.Removals, r.Hidden}
		return cmp.Or(s.show(w, l, l.write), error(cliutil.UsageError{Err: failure}))
	}
	err := s.show(w, r, func(w io.Writer) { writeRestore(w, r, failure) })
	return cmp.Or(failure, err, incompleteError(r))
}

// incompleteError returns nil if a restore has brought back all that was selected.
func incompleteError(r *ark.RestoreReport) error {
	has := func(reasons ...string) bool {
		return slices.ContainsFunc(r.Conflicts, func(c ark.Conflict) bool { return slices.Contains(reasons, c.Reason) })
	}
	var problems []string
	add := func(when bool, format string, args ...any) {
		if when {
			problems = append(problems, fmt.Sprintf(format, args...))
		}
	}
	flags := "--into NEWPATH"
	if r.Removal != "" {
		flags = "--removal " + r.Removal + " " + flags
	}
	add(has("exists", "not_a_directory", "quota", "permission"),
		"some entries were not restored; to put them elsewhere, repeat the command with %s", flags)
	add(has("earlier"), "some entries may belong to this removal; to restore them too, repeat the command with --removal %s",
		r.Whole)
	add(has("later"), "some entries are from a later moment; to mix them in, repeat the command with --all")
	add(has("expired", "emptied", "deleted_early", "not_kept", "restored"), "some entries are not in the trash")
	add(has("attributes"), "some directories exist again, and lack attributes that they had")
	add(r.Withheld > 0, "%d entries of this removal belong to other users; root or an administrator can restore them",
		r.Withheld)
	if len(problems) == 0 {
		return nil
	}
	return &cliutil.CodeError{Code: cliutil.ExitExists, Err: errors.New(strings.Join(problems, ". Also, "))}
}

func writeRestore(w io.Writer, r *ark.RestoreReport, failure error) {
	for _, c := range r.Conflicts {
		fmt.Fprintf(w, "%s: %s\n", conflictTexts[c.Reason], cliutil.Printable(c.Path))
	}
	if failure == nil || r.Files > 0 {
		fmt.Fprintf(w, "restored %s, %s\n", filesOf(r.Files, r.Counting), bytesOf(r.Bytes))
	}
	if n := len(r.Others); n > 0 {
		fmt.Fprintf(w, "note: other removals there stay in the trash (%d); --removal or --all restores them. The latest:\n", n)
		writeRemovals(w, r.Others[max(0, n-maxListedRemovals):])
	}
	writeHidden(w, r.Hidden)
}
