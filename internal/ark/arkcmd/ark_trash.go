package arkcmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/cliutil"
)

const arkTrashHelp = `The trash keeps what was removed, or replaced by a rename or an upload, for the time that "gopherwood ark
config --trash" sets. It does not keep data that was overwritten or truncated in place.

A user sees what they have removed, what they own, and what was in their directories, unless a directory above
it is closed to them. Root sees all, and so does a certificate with the role admin. Paths are those in Ark, not in
a mount.`

const arkTrashListHelp = `Each line is a removal: what one user has removed in one burst, from a directory or with it. The versions
of a file that was replaced are separate removals. --files lists the entries instead. A directory that "gopherwood ark
rm -r" has removed is one entry.`

const arkTrashRestoreHelp = `It restores what PATH held just before the last burst of removals there, whoever has made them.
With --since, that is just before the first removal since then. Nothing is replaced: a directory that exists again is
merged and gets its attributes back, and an entry whose name is taken stays in the trash.

The exit code is 4 unless everything is back, and the output names the rest. --into with the same --removal
restores conflicts elsewhere. An interrupted restore can be repeated.`

func newArkTrashCmd() *cobra.Command {
	cmd := &cobra.Command{Use: "trash", Short: "List, restore or delete removed files", Long: arkTrashHelp}
	cmd.AddCommand(newTrashListCmd(), newTrashRestoreCmd(), newTrashEmptyCmd(),
		newTrashSwitchCmd("off", "Let a directory do without the trash"),
		newTrashSwitchCmd("on", "Keep what is removed in a directory again"))
	return cmd
}

func newTrashSwitchCmd(state, short string) *cobra.Command {
	const long = `"off" applies to everything below DIR, and "on" takes it back. The setting is the extended
attribute ` + namespace.TrashXattr + `. A cluster without a trash keeps nothing in any case.`
	s := &arkShell{}
	return s.command(state+" DIR", short, long, onePath,
		func(ctx context.Context, _ *cobra.Command, c *ark.Client, args []string) error {
			return c.Trash().SetKept(ctx, args[0], state == "on")
		})
}

// trashCommand makes a command that selects entries.
func (s *arkShell) trashCommand(use, short, long string, args cobra.PositionalArgs, f *ark.TrashFilter, run func(context.Context, io.Writer, ark.Trash) error) *cobra.Command {
	cmd := s.command(use, short, long, args, func(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error {
		if len(args) > 0 {
			f.Path = args[0]
		}
		return run(ctx, cmd.OutOrStdout(), c.Trash())
	})
	cmd.Flags().Var(cliutil.Filter(&f.Removal), "removal", `only this removal, by its ID in "gopherwood ark trash list"`)
	cmd.Flags().Var(cliutil.Time(&f.Since), "since", "only what was removed since this time, such as 30m or 14:30")
	return s.withJSON(cmd)
}

// onePath is cobra.ExactArgs(1) that refuses an empty argument, as from an unset variable.
func onePath(cmd *cobra.Command, args []string) error {
	if len(args) == 0 || args[0] == "" {
		return errors.New("give a path, or / for the whole trash")
	}
	return cobra.ExactArgs(1)(cmd, args)
}

func newTrashListCmd() *cobra.Command {
	s, f, files := &arkShell{}, ark.TrashFilter{}, false
	cmd := s.trashCommand("list [PATH]", "Show who has removed what", arkTrashListHelp, cobra.MaximumNArgs(1), &f, func(ctx context.Context, w io.Writer, t ark.Trash) error {
		if files {
			return s.listEntries(ctx, w, t, f)
		}
		all, hidden, err := t.Removals(ctx, f)
		if err != nil {
			return err
		}
		r := removalList{all, hidden}
		return s.show(w, r, r.write)
	})
	cmd.Flags().BoolVar(&files, "files", false, "list each entry; with --json, one object on each line")
	return cmd
}

func newTrashRestoreCmd() *cobra.Command {
	s, o := &arkShell{}, ark.RestoreOptions{}
	cmd := s.trashCommand("restore PATH", "Put back a file, or a whole rm -rf", arkTrashRestoreHelp, onePath, &o.TrashFilter, func(ctx context.Context, w io.Writer, t ark.Trash) error {
		report, err := t.Restore(ctx, o)
		return s.reportRestore(w, report, err)
	})
	cmd.Flags().BoolVar(&o.All, "all", false, "restore every removal, and mix versions; of several entries with one path, the newest gets it")
	cmd.Flags().StringVar(&o.Into, "into", "", "restore to this path instead of PATH")
	return cmd
}

func newTrashEmptyCmd() *cobra.Command {
	s, f := &arkShell{role: wire.RoleAdmin}, ark.TrashFilter{}
	const long = "It deletes the entries at or below PATH; / is the whole trash."
	empty := func(ctx context.Context, w io.Writer, t ark.Trash) error {
		if s.dryRun {
			return s.previewEmpty(ctx, w, t, f)
		}
		files, hidden, err := t.Empty(ctx, f)
		if err != nil {
			return err
		}
		return s.show(w, map[string]int64{"files": files, "hidden": hidden}, func(w io.Writer) {
			fmt.Fprintf(w, "deleted %s\n", filesOf(files, false))
			writeHidden(w, hidden)
		})
	}
	cmd := s.trashCommand("empty PATH", "Delete removed files for good", long, onePath, &f, empty)
	cliutil.DryRunVar(cmd.Flags(), &s.dryRun, "list the removals that would be deleted")
	return cmd
}

func (s *arkShell) previewEmpty(ctx context.Context, w io.Writer, t ark.Trash, f ark.TrashFilter) error {
	if err := t.CheckEmpty(ctx, f); err != nil {
		return err
	}
	all, hidden, err := t.Removals(ctx, f)
	if err != nil {
		return err
	}
	result := struct {
		removalList
		Files int64 `json:"files"`
	}{removalList: removalList{all, hidden}}
	bound, top := "", path.Clean("/"+f.Path)
	for _, r := range all {
		if result.Files += r.Files; !namespace.IsWithin(r.Path, top) {
			bound = ", at most: of a directory that was removed whole, only the part at " + cliutil.Printable(top)
		}
	}
	return s.show(w, result, func(w io.Writer) {
		result.write(w)
		fmt.Fprintf(w, "would delete %s%s\n", filesOf(result.Files, false), bound)
	})
}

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
