package ark

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path"
	"slices"
	"strings"

	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// RestoreOptions configures [Trash.Restore].
type RestoreOptions struct {
	// By default, Restore takes what Path held just before the last burst of removals there, whoever has made them. With
	// Since, it takes what it held just before the first removal since then.
	TrashFilter
	// All restores every selected entry, and so may mix versions. Of several entries with one path, the newest gets it.
	All bool
	// Into, if not empty, is the path that takes the place of Path. If a part of the last burst has been restored, and
	// there are earlier ones, a removal must be selected.
	Into string
}

// RestoreReport is the result of [Trash.Restore].
type RestoreReport struct {
	Removal   string     `json:"removal,omitempty"` // that was restored, unless All or Since has selected the entries
	Files     int64      `json:"files"`             // that were restored, with directories
	Bytes     int64      `json:"bytes"`
	Counting  bool       `json:"counting,omitempty"` // a directory was restored whole before it had been counted, so there are more
	Conflicts []Conflict `json:"conflicts"`
	Others    []Removal  `json:"other_removals"` // at or below the path, which were not selected
	Hidden    int64      `json:"hidden"`         // entries there that belong to other users
	// Withheld counts those of them that are a part of the removal. Root or an administrator can restore them.
	Withheld int64 `json:"withheld,omitempty"`
	// Whole, after conflicts with the reason "earlier", is the removal that includes them.
	Whole string `json:"whole_removal,omitempty"`
}

// Conflict is an entry that was not restored as it was.
type Conflict struct {
	Path string `json:"path"` // at which it was to be restored
	// Reason is one of these:
	//   - "exists", "not_a_directory" (a name above it is taken), "quota" or "permission": the entry stays in the
	//     trash. A private directory also "exists" if the one in its place would show its files to others, and has to
	//     stay so.
	//   - "earlier": it stays there too. It was removed shortly before, perhaps in the same mistake.
	//   - "later": likewise. It was made or changed after the moment that Since has selected.
	//   - "expired", "emptied" or "deleted_early": it has left the trash.
	//   - "restored": it was restored before, and is now neither at its own path nor at this one.
	//   - "not_kept": the path ends in "*", and stands for the contents of a directory that did without the trash.
	//   - "attributes": the directory exists again, and could not be given all the attributes that it had.
	Reason string `json:"reason"`
}

var conflictReasons = map[namespace.Restored]string{
	namespace.RestoredExists: "exists", namespace.RestoredNotDir: "not_a_directory", namespace.RestoredOverQuota: "quota",
	namespace.RestoredGone: "expired", namespace.RestoredUnlike: "attributes",
}

var lossReasons = map[namespace.Fate]string{
	namespace.FateExpired: "expired", namespace.FateEmptied: "emptied", namespace.FateEarly: "deleted_early",
	namespace.FateSkipped: "not_kept",
}

// ErrNotInTrash means that no entry of the trash is selected. It matches fs.ErrNotExist.
var ErrNotInTrash = fmt.Errorf("the trash has no such entries: see gopherwood ark trash list%.0w", fs.ErrNotExist)

// AmbiguousError reports that [Trash.Restore] needs to be told which removal to restore.
type AmbiguousError struct{ Removals []Removal }

// Error implements error.
func (e *AmbiguousError) Error() string {
	return "the last removal was restored, at least in part: select with --removal or --since, or restore --all"
}

// Restore puts entries back, with their contents and attributes. It replaces nothing, and merges directories that exist
// again. The result is complete only if the report has no conflicts and nothing is withheld. If it is interrupted, it
// can be repeated. The report is valid even after an error.
func (t Trash) Restore(ctx context.Context, o RestoreOptions) (*RestoreReport, error) {
	o.Path = clean(o.Path)
	r := &restoration{t: t, o: o, report: &RestoreReport{Conflicts: []Conflict{}, Others: []Removal{}}}
	r.dirs, r.refused = make(map[string]namespace.TrashID), make(map[string]bool)
	if o.Into != "" && clean(o.Into) == "/" && o.Path != "/" {
		return r.report, pathError("restore", o.Into, fs.ErrExist)
	}
	err := t.splitAbove(ctx, o.Path)
	for r.again = true; r.again && err == nil; {
		err = r.round(ctx)
	}
	slices.SortStableFunc(r.report.Conflicts, func(a, b Conflict) int { return cmp.Compare(a.Path, b.Path) })
	return r.report, pathError("restore", o.Path, err)
}

// restoration is a call of Trash.Restore.
type restoration struct {
	t      Trash
	o      RestoreOptions
	report *RestoreReport

	taken   map[uint64]bool              // by sequence number; nil until the entries have been chosen
	settled map[namespace.TrashID]bool   // not to be restored, or done with
	dirs    map[string]namespace.TrashID // the entry from which each directory has its attributes
	refused map[string]bool              // directories whose name is taken; nothing below them is restored
	again   bool                         // a tree has been split
}

// round restores the chosen entries that are still in the trash.
func (r *restoration) round(ctx context.Context) error {
	l, err := r.t.load(ctx, TrashFilter{Path: r.o.Path})
	if err == nil && r.taken == nil {
		err = r.choose(ctx, &l)
	}
	if err != nil || r.taken == nil {
		return err
	}
	var chosen []*trashEntry
	for _, e := range l.entries {
		switch {
		case !r.isChosen(e):
		case e.Fate == namespace.FateKept:
			chosen = append(chosen, e)
		case e.Fate == namespace.FateRestored && r.isMissing(ctx, e.Path) && r.isMissing(ctx, r.target(e.Path)):
			r.report.Conflicts = append(r.report.Conflicts, Conflict{r.target(e.Path), "restored"})
			r.settled[e.ID] = true
		default:
			r.refuse(e, "")
		}
	}
	r.again = false
	return r.send(ctx, append(chosen, r.parents(ctx, &l, chosen)...))
}

func (r *restoration) isMissing(ctx context.Context, p string) bool {
	_, err := r.t.c.Lstat(ctx, p)
	return err != nil && !errors.Is(err, fs.ErrPermission)
}

func (r *restoration) isChosen(e *trashEntry) bool {
	return r.taken[e.ID.Seq] && !r.settled[e.ID] && namespace.IsWithin(e.Path, r.o.Path)
}

// parents returns the other directories that the chosen entries need: those that are missing, and those that were
// removed after them, whose attributes may have protected them.
func (r *restoration) parents(ctx context.Context, l *listing, chosen []*trashEntry) (all []*trashEntry) {
	newest := make(map[string]*trashEntry)
	for _, e := range slices.Concat(l.entries, l.above) {
		isEmptyDir := e.Kind == namespace.Dir && !e.Tree && e.Fate == namespace.FateKept
		if d := newest[e.Path]; isEmptyDir && !r.settled[e.ID] && r.o.Into == "" && (d == nil || d.ID.Seq < e.ID.Seq) {
			newest[e.Path] = e
		}
	}
	for _, e := range chosen {
		delete(newest, e.Path)
	}
	contained := make(map[string]bool)
	for _, e := range chosen {
		for _, dir := range namespace.Above(e.Path) {
			if d := newest[dir]; d != nil {
				contained[dir] = contained[dir] || d.ID.Seq >= e.ID.Seq
			}
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(contained)) {
		_, restored := r.dirs[dir]
		info, err := r.t.c.Lstat(ctx, dir)
		if errors.Is(err, fs.ErrNotExist) || (err == nil && info.IsDir() && contained[dir] && !restored) {
			all = append(all, newest[dir])
		}
	}
	return all
}

func (r *restoration) target(p string) string {
	if r.o.Into == "" {
		return p
	}
	return path.Join(clean(r.o.Into), strings.TrimPrefix(p, r.o.Path))
}

// send restores entries, which are newest first, in steps: each level of directories, and then the files. Of the
// directories with one path, the first gives it its attributes, and the others follow in an odd step.
func (r *restoration) send(ctx context.Context, all []*trashEntry) error {
	steps, rules := make(map[int][]*trashEntry), r.t.c.user().Trash()
	for _, e := range all {
		step := 2 * strings.Count(e.Path, "/")
		if first, known := r.dirs[e.Path]; e.Kind != namespace.Dir {
			step = math.MaxInt
		} else if known && first != e.ID {
			step++
		} else {
			r.dirs[e.Path] = e.ID
		}
		steps[step] = append(steps[step], e)
	}
	for _, step := range slices.Sorted(maps.Keys(steps)) {
		b := r.t.batch(wire.OpRestore)
		if step%2 == 0 && r.o.Into == "" {
			b.cmd.Replace, b.cmd.All = true, r.t.c.user().Privileged()
		}
		for _, e := range steps[step] {
			if err := r.add(ctx, b, rules, e); err != nil {
				return err
			}
		}
		if err := b.flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

// add adds an entry to a batch, or reports why it can't be restored.
func (r *restoration) add(ctx context.Context, b *trashBatch, rules *access.Trash, e *trashEntry) error {
	if hasAncestor(r.refused, e.Path) {
		r.refuse(e, "not_a_directory")
		return nil
	}
	to := r.target(e.Path)
	allowed, err := rules.MayRestoreAt(ctx, to)
	if allowed && (to == e.Path || rules.MayMove(e)) {
		return b.add(ctx, wire.TrashItem{ID: e.ID, To: to}, func(outcome namespace.Restored) { r.note(e, outcome) })
	} else if err == nil {
		r.refuse(e, "permission")
	}
	return err
}

// refuse reports a conflict, unless the entry has been restored before. That it is lost outranks the given reason.
func (r *restoration) refuse(e *trashEntry, reason string) {
	r.settled[e.ID] = true
	if e.Fate != namespace.FateRestored {
		r.report.Conflicts = append(r.report.Conflicts, Conflict{r.target(e.Path), cmp.Or(lossReasons[e.Fate], reason)})
	}
}

func (r *restoration) note(e *trashEntry, outcome namespace.Restored) {
	if reason := conflictReasons[outcome]; reason != "" {
		r.refuse(e, reason)
	}
	switch report := r.report; outcome {
	case namespace.RestoredExists:
		r.refused[e.Path] = r.refused[e.Path] || e.Kind == namespace.Dir
	case namespace.RestoredSplit:
		r.again = true
	case namespace.RestoredWhole, namespace.RestoredMerged, namespace.RestoredUnlike:
		report.Files, report.Bytes = report.Files+e.Size.Files, report.Bytes+e.Size.Bytes
		report.Counting, r.settled[e.ID] = report.Counting || e.Counting, true
	}
}
