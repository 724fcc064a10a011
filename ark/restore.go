package ark

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"gopherwood/internal/ark/access"
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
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
var ErrNotInTrash error = notInTrash{}

type notInTrash struct{}

func (notInTrash) Error() string {
	return "the trash has no such entries: see gopherwood ark trash list"
}
func (notInTrash) Unwrap() error { return fs.ErrNotExist }

// AmbiguousError reports that [Trash.Restore] needs to be told which removal to restore.
type AmbiguousError struct{ Removals []Removal }

// Error implements error.
func (e *AmbiguousError) Error() string {
	return fmt.Sprintf("there are %d removals to choose from: select with --removal or --since, or restore --all",
		len(e.Removals))
}

// Restore puts entries back, with their contents and attributes. It replaces nothing, and merges directories that exist
// again. The result is complete only if the report has no conflicts and nothing is withheld. If it is interrupted, it
// can be repeated. The report is valid even after an error.
func (t Trash) Restore(ctx context.Context, o RestoreOptions) (*RestoreReport, error) {
	o.Path = clean(o.Path)
	r := &restoration{
		t: t, o: o, report: &RestoreReport{Conflicts: []Conflict{}, Others: []Removal{}},
		tried: make(map[namespace.TrashID]bool), dirs: make(map[string]namespace.TrashID),
		refused: make(map[string]bool),
	}
	if o.Into != "" && clean(o.Into) == "/" && o.Path != "/" {
		return r.report, pathError("restore", o.Into, fs.ErrExist)
	}
	err := t.splitAbove(ctx, o.Path)
	if err == nil {
		err = r.choose(ctx)
	}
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
	rules  *access.Trash // of the current round

	choice

	tried   map[namespace.TrashID]bool   // and still in the trash, or reported as lost
	dirs    map[string]namespace.TrashID // the entry from which each directory has its attributes
	refused map[string]bool              // directories whose name is taken; nothing below them is restored
	again   bool                         // a tree has been split
}

// pending is an entry that is to be restored.
type pending struct {
	id       namespace.TrashID
	path     string
	size     namespace.Usage
	counting bool
	dir      bool
	movable  bool // to another path
}

// round restores the directories, top down, and then the other entries, newest first.
func (r *restoration) round(ctx context.Context) error {
	var dirs, files []pending
	r.rules = r.t.c.user().Trash()
	spare := make(map[string]pending) // empty directories that are not selected, the newest of each path
	_, err := r.t.scan(ctx, r.o.Path, func(e *namespace.TrashEntry) error {
		p := pending{e.ID, e.Path, e.Size, e.Counting, e.Kind == namespace.Dir, r.rules.MayMove(e)}
		within := namespace.IsWithin(e.Path, r.o.Path)
		switch selected, left := within && r.taken[e.ID.Seq], r.left[e.ID.Seq]; {
		case r.tried[e.ID] || e.Fate == namespace.FateRestored:
		case e.Fate != namespace.FateKept:
			if selected || within && left != "" {
				r.refuse(p, lossReasons[e.Fate])
			}
		case selected && p.dir:
			dirs = append(dirs, p)
		case selected:
			files = append(files, p)
		case within && left != "":
			r.refuse(p, left)
		case p.dir && !e.Tree && r.o.Into == "":
			spare[e.Path] = p
		}
		return nil
	})
	if err != nil {
		return err
	}
	parents, err := r.parents(ctx, spare, dirs, files)
	if err != nil {
		return err
	}
	dirs = append(dirs, parents...)
	slices.SortFunc(dirs, func(a, b pending) int {
		return cmp.Or(cmp.Compare(depthOf(a.path), depthOf(b.path)), cmp.Compare(a.path, b.path), b.id.Compare(a.id))
	})
	slices.Reverse(files)
	r.again = false
	return r.send(ctx, append(dirs, files...))
}

func depthOf(p string) int { return strings.Count(p, "/") }

// parents returns the spare directories that the selected entries need: those that are missing, and those that were
// removed after them, whose attributes may have protected them.
func (r *restoration) parents(
	ctx context.Context, spare map[string]pending, dirs, files []pending,
) (all []pending, err error) {
	for _, d := range dirs {
		delete(spare, d.path)
	}
	contained := make(map[string]bool)
	for _, p := range slices.Concat(dirs, files) {
		for dir := path.Dir(p.path); dir != "/" && len(spare) > 0; dir = path.Dir(dir) {
			if d, ok := spare[dir]; ok {
				contained[dir] = contained[dir] || d.id.Seq >= p.id.Seq
			}
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(contained)) {
		_, restored := r.dirs[dir]
		info, err := r.t.c.Lstat(ctx, dir)
		if errors.Is(err, fs.ErrNotExist) || (err == nil && info.IsDir() && contained[dir] && !restored) {
			all = append(all, spare[dir])
		}
	}
	return all, ctx.Err()
}

func (r *restoration) target(p string) string {
	if r.o.Into == "" {
		return p
	}
	return rebase(p, r.o.Path, clean(r.o.Into))
}

// send restores entries in order. It learns the outcome for each level of directories before it sends what is in them.
func (r *restoration) send(ctx context.Context, all []pending) error {
	adopting, plain := r.t.batch(wire.OpRestore), r.t.batch(wire.OpRestore)
	if r.o.Into == "" {
		adopting.cmd.Level, adopting.cmd.Replace = topology.LevelRecovery, true
		adopting.cmd.All = r.t.c.user().Privileged()
	}
	flush := func() error { return cmp.Or(adopting.flush(ctx), plain.flush(ctx)) }
	for i, p := range all {
		if i > 0 && all[i-1].dir && (!p.dir || depthOf(p.path) > depthOf(all[i-1].path) || p.path == all[i-1].path) {
			if err := flush(); err != nil {
				return err
			}
		}
		reason, err := r.obstacle(ctx, &p)
		if err != nil {
			return err
		} else if reason != "" {
			r.refuse(p, reason)
			continue
		}
		b := plain
		if newest, known := r.dirs[p.path]; p.dir && (!known || newest == p.id) {
			b, r.dirs[p.path] = adopting, p.id
		}
		item := wire.TrashItem{ID: p.id, To: r.target(p.path)}
		if err := b.add(ctx, item, func(o namespace.Restored) { r.note(p, o) }); err != nil {
			return err
		}
	}
	return flush()
}

// obstacle returns the reason for not sending an entry, or "".
func (r *restoration) obstacle(ctx context.Context, p *pending) (string, error) {
	for dir := path.Dir(p.path); dir != "/" && len(r.refused) > 0; dir = path.Dir(dir) {
		if r.refused[dir] {
			return "not_a_directory", nil
		}
	}
	to := r.target(p.path)
	if to != p.path && !p.movable {
		return "permission", nil
	}
	if ok, err := r.rules.MayRestoreAt(ctx, to); err != nil || ok {
		return "", err
	}
	return "permission", nil
}

func (r *restoration) refuse(p pending, reason string) {
	r.tried[p.id], r.report.Conflicts = true, append(r.report.Conflicts, Conflict{r.target(p.path), reason})
}

func (r *restoration) note(p pending, outcome namespace.Restored) {
	report := r.report
	if reason := conflictReasons[outcome]; reason != "" {
		r.refuse(p, reason)
	}
	switch outcome {
	case namespace.RestoredExists:
		if p.dir {
			r.refused[p.path] = true
		}
	case namespace.RestoredSplit:
		r.again = true
	case namespace.RestoredWhole, namespace.RestoredMerged, namespace.RestoredUnlike:
		report.Files, report.Bytes, report.Counting = report.Files+p.size.Files, report.Bytes+p.size.Bytes, report.Counting || p.counting
	}
}
