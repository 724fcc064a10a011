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

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/wire"
)

// RestoreOptions configures [Trash.Restore].
type RestoreOptions struct {
	// Without Removal, Since and All, Restore takes the only removal at or below Path, or else the last that removed Path itself.
	TrashFilter
	// All restores every removal. Of several entries with one path, the newest gets it.
	All bool
	// Into, if not empty, is the path that takes the place of Path. One of several removals must then be selected, as the one that
	// an earlier call has taken no longer has Path itself.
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
}

// Conflict is an entry that was not restored as it was.
type Conflict struct {
	Path string `json:"path"` // at which it was to be restored
	// Reason is "exists", "not_a_directory" (a name above it), "quota" or "permission", and the entry stays in the trash. Or it is
	// "expired", or "attributes": the directory exists again, and keeps its new mode and owner.
	Reason string `json:"reason"`
}

var conflictReasons = map[namespace.Restored]string{
	namespace.RestoredExists: "exists", namespace.RestoredNotDir: "not_a_directory", namespace.RestoredOverQuota: "quota",
	namespace.RestoredGone: "expired", namespace.RestoredUnlike: "attributes",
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
	return fmt.Sprintf("%d processes have removed files there: choose with --removal or --since, or restore --all", len(e.Removals))
}

// Restore puts entries back, with their contents and attributes. It replaces nothing, and merges directories that exist again. If
// it is interrupted, it can be repeated. The report is valid even after an error.
func (t Trash) Restore(ctx context.Context, o RestoreOptions) (*RestoreReport, error) {
	o.Path = clean(o.Path)
	r := &restoration{t: t, o: o, report: &RestoreReport{Conflicts: []Conflict{}}, tried: make(map[namespace.TrashID]bool)}
	if o.Into != "" && clean(o.Into) == "/" && o.Path != "/" {
		return r.report, pathError("restore", o.Into, fs.ErrExist)
	}
	err := t.splitAbove(ctx, o.Path)
	if err == nil {
		err = r.choose(ctx)
	}
	if r.report.Removal = r.o.Removal; err == nil {
		r.access, err = newRestoreAccess(ctx, t)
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
	access *restoreAccess
	last   uint64                     // the newest entry when it began; it leaves alone what is removed later
	tried  map[namespace.TrashID]bool // and still in the trash
	again  bool                       // a tree has been split
}

// choose selects a removal if the options do not.
func (r *restoration) choose(ctx context.Context) (err error) {
	var all, others removals
	var ofPath string
	selected := false
	r.report.Hidden, err = r.t.scan(ctx, r.o.Path, func(e *namespace.TrashEntry) error {
		if r.last = max(r.last, e.ID.Seq); !namespace.IsWithin(e.Path, r.o.Path) {
			return nil
		}
		if all.add(entryOf(e)); r.o.selects(e) {
			selected = true
		} else {
			others.add(entryOf(e))
		}
		if e.Path == r.o.Path {
			ofPath = removalID(&e.By)
		}
		return nil
	})
	switch r.report.Others = append([]Removal{}, others.all...); {
	case err != nil:
		return err
	case !selected:
		return ErrNotInTrash
	case r.o.All || r.o.Removal != "" || !r.o.Since.IsZero():
		return nil
	case len(all.all) == 1:
		ofPath = all.all[0].ID
	case ofPath == "" || r.o.Into != "":
		return &AmbiguousError{all.all}
	}
	r.o.Removal, r.report.Others = ofPath, slices.DeleteFunc(all.all, func(one Removal) bool { return one.ID == ofPath })
	return nil
}

// pending is an entry that is to be restored.
type pending struct {
	id       namespace.TrashID
	path     string
	size     namespace.Usage
	counting bool
	by       *namespace.Process
}

// round restores the directories, top down, and then the other entries, newest first.
func (r *restoration) round(ctx context.Context) error {
	var dirs, files []pending
	spare := make(map[string]pending) // empty directories that are not selected, the newest of each path
	_, err := r.t.scan(ctx, r.o.Path, func(e *namespace.TrashEntry) error {
		p := pending{e.ID, e.Path, e.Size, e.Counting, e.By.Process}
		switch selected := namespace.IsWithin(e.Path, r.o.Path) && r.o.selects(e); {
		case r.tried[e.ID] || e.ID.Seq > r.last:
		case selected && e.Kind == namespace.Dir:
			dirs = append(dirs, p)
		case selected:
			files = append(files, p)
		case e.Kind == namespace.Dir && !e.Tree && r.o.Into == "":
			spare[e.Path] = p
		}
		return nil
	})
	if err != nil {
		return err
	}
	parents, err := r.missingParents(ctx, spare, dirs, files)
	if err != nil {
		return err
	}
	dirs = append(dirs, parents...)
	slices.SortFunc(dirs, func(a, b pending) int { return cmp.Or(cmp.Compare(a.path, b.path), b.id.Compare(a.id)) })
	slices.Reverse(files)
	r.again = false
	return r.send(ctx, append(dirs, files...))
}

// missingParents returns the spare directories that the selected entries need.
func (r *restoration) missingParents(ctx context.Context, spare map[string]pending, dirs, files []pending) (all []pending, err error) {
	for _, d := range dirs {
		delete(spare, d.path)
	}
	needed := make(map[string]pending)
	for _, p := range slices.Concat(dirs, files) {
		for dir := path.Dir(p.path); dir != "/" && len(spare) > 0; dir = path.Dir(dir) {
			if d, ok := spare[dir]; ok {
				needed[dir] = d
			}
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(needed)) {
		if _, err := r.t.c.Lstat(ctx, dir); errors.Is(err, fs.ErrNotExist) {
			all = append(all, needed[dir])
		}
	}
	return all, ctx.Err()
}

func (r *restoration) send(ctx context.Context, all []pending) error {
	b := trashBatch{t: r.t, op: wire.OpRestore}
	for _, p := range all {
		to := p.path
		if r.o.Into != "" {
			to = rebase(p.path, r.o.Path, clean(r.o.Into))
		}
		if ok, err := r.access.permits(ctx, &p, to); err != nil {
			return err
		} else if !ok {
			r.refuse(p, to, "permission")
			continue
		}
		if err := b.add(ctx, wire.TrashItem{ID: p.id, To: to}, func(outcome namespace.Restored) { r.note(p, to, outcome) }); err != nil {
			return err
		}
	}
	return b.flush(ctx)
}

func (r *restoration) refuse(p pending, to, reason string) {
	r.tried[p.id], r.report.Conflicts = true, append(r.report.Conflicts, Conflict{to, reason})
}

func (r *restoration) note(p pending, to string, outcome namespace.Restored) {
	report := r.report
	if reason := conflictReasons[outcome]; reason != "" {
		r.refuse(p, to, reason)
	}
	switch outcome {
	case namespace.RestoredSplit:
		r.again = true
	case namespace.RestoredWhole, namespace.RestoredMerged, namespace.RestoredUnlike:
		report.Files, report.Bytes, report.Counting = report.Files+p.size.Files, report.Bytes+p.size.Bytes, report.Counting || p.counting
	}
}
