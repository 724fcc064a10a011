package trash

import (
	"cmp"
	"context"
	"errors"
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

// RestoreOptions is ark.RestoreOptions, with clean paths.
type RestoreOptions struct {
	Filter
	All  bool
	Into string
}

// Report is ark.RestoreReport.
type Report struct {
	Removal, Whole                 string
	Files, Bytes, Hidden, Withheld int64
	Counting                       bool
	Conflicts                      []Conflict
	Others                         []*Removal
}

// Conflict is ark.Conflict.
type Conflict struct{ Path, Reason string }

// ErrAmbiguous means that Restore has to be told which of Report.Others to restore.
var ErrAmbiguous = errors.New(
	"the last removal was restored, at least in part: select with --removal or --since, or restore --all")

var conflictReasons = map[namespace.Restored]string{
	namespace.RestoredExists: "exists", namespace.RestoredNotDir: "not_a_directory", namespace.RestoredOverQuota: "quota",
	namespace.RestoredGone: "expired", namespace.RestoredUnlike: "attributes",
}

var lossReasons = map[namespace.Fate]string{
	namespace.FateExpired: "expired", namespace.FateEmptied: "emptied", namespace.FateEarly: "deleted_early",
	namespace.FateSkipped: "not_kept",
}

// Restore puts entries back. The report is valid even after an error.
func Restore(ctx context.Context, who *access.Caller, o RestoreOptions) (*Report, error) {
	r := &restoration{
		who: who, o: o, report: &Report{}, dirs: make(map[string]namespace.TrashID), refused: make(map[string]bool),
	}
	err := splitAbove(ctx, who, o.Path)
	for r.again = true; r.again && err == nil; {
		err = r.round(ctx)
	}
	slices.SortStableFunc(r.report.Conflicts, func(a, b Conflict) int { return cmp.Compare(a.Path, b.Path) })
	return r.report, err
}

// restoration is a call of Restore.
type restoration struct {
	who    *access.Caller
	o      RestoreOptions
	report *Report

	taken   map[uint64]bool              // by sequence number; nil until the entries have been chosen
	settled map[namespace.TrashID]bool   // not to be restored, or done with
	dirs    map[string]namespace.TrashID // the entry from which each directory has its attributes
	refused map[string]bool              // directories whose name is taken; nothing below them is restored
	again   bool                         // a tree has been split
}

// round restores the chosen entries that are still in the trash.
func (r *restoration) round(ctx context.Context) error {
	l, err := load(ctx, r.who, Filter{Path: r.o.Path})
	if err == nil && r.taken == nil {
		err = r.choose(ctx, &l)
	}
	if err != nil || r.taken == nil {
		return err
	}
	var chosen []*entry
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

func (r *restoration) lstat(ctx context.Context, p string) (*wire.QueryResult, error) {
	return r.who.Ask(ctx, &wire.Query{Path: p, Special: true, NoFollow: true}, 0)
}

func (r *restoration) isMissing(ctx context.Context, p string) bool {
	_, err := r.lstat(ctx, p)
	return err != nil && !errors.Is(err, fs.ErrPermission)
}

func (r *restoration) isChosen(e *entry) bool {
	return r.taken[e.ID.Seq] && !r.settled[e.ID] && namespace.IsWithin(e.Path, r.o.Path)
}

// parents returns the other directories that the chosen entries need: those that are missing, and those that were
// removed after them, whose attributes may have protected them.
func (r *restoration) parents(ctx context.Context, l *listing, chosen []*entry) (all []*entry) {
	newest := make(map[string]*entry)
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
		found, err := r.lstat(ctx, dir)
		if errors.Is(err, fs.ErrNotExist) ||
			(err == nil && found.Attr.Kind == namespace.Dir && contained[dir] && !restored) {
			all = append(all, newest[dir])
		}
	}
	return all
}

func (r *restoration) target(p string) string {
	if r.o.Into == "" {
		return p
	}
	return path.Join(r.o.Into, strings.TrimPrefix(p, r.o.Path))
}

// send restores entries, which are newest first, in steps: each level of directories, and then the files. Of the
// directories with one path, the first gives it its attributes, and the others follow in an odd step.
func (r *restoration) send(ctx context.Context, all []*entry) error {
	steps, rules := make(map[int][]*entry), r.who.Trash()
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
		b := newBatch(r.who, wire.OpRestore)
		if step%2 == 0 && r.o.Into == "" {
			b.cmd.Replace, b.cmd.All = true, r.who.Privileged()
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
func (r *restoration) add(ctx context.Context, b *batch, rules *access.Trash, e *entry) error {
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
func (r *restoration) refuse(e *entry, reason string) {
	r.settled[e.ID] = true
	if e.Fate != namespace.FateRestored {
		r.report.Conflicts = append(r.report.Conflicts, Conflict{r.target(e.Path), cmp.Or(lossReasons[e.Fate], reason)})
	}
}

func (r *restoration) note(e *entry, outcome namespace.Restored) {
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
