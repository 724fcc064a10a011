package ark

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"time"

	"gopherwood/internal/ark/client/trash"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/metadata/namespace"
)

// Trash has what was removed or replaced, for the time that [Change.Trash] sets.
//
// A process sees what its user has removed, owns, or had in a directory of their own, unless the modes of the
// directories above it hide it from that user. Root sees all, and so does a certificate with the role admin.
type Trash struct{ c *Client }

// Trash returns the file system's trash.
func (c *Client) Trash() Trash { return Trash{c} }

// TrashFilter selects entries of the trash. The zero value selects all.
type TrashFilter struct {
	Path    string    // at or below this path
	Removal string    // see [Removal.ID]
	Since   time.Time // removed at or after this time
}

// resolve returns the filter with a clean path.
func (f TrashFilter) resolve() trash.Filter {
	return trash.Filter{Path: clean(f.Path), Removal: f.Removal, Since: f.Since}
}

// Origin says who has removed something.
type Origin struct {
	Session uint64   `json:"session"`
	Client  string   `json:"client"`            // its certificate, host and address
	Process *Process `json:"process,omitempty"` // nil for a client before version 0.4.0
}

func originOf(by namespace.Remover) Origin {
	return Origin{uint64(by.Session), by.Client, (*Process)(by.Process)}
}

// TrashEntry is a name that was removed or replaced.
type TrashEntry struct {
	Path    string    `json:"path"`
	Time    time.Time `json:"time"`
	Removal string    `json:"removal"`
	Origin
	Dir      bool  `json:"dir,omitempty"`
	Files    int64 `json:"files"`              // 1, and more for a directory that was removed with its contents
	Bytes    int64 `json:"bytes"`              // the lengths of those
	Counting bool  `json:"counting,omitempty"` // Files and Bytes are still incomplete
}

// Removal sums up what one user has removed in one burst, from a directory, or with it. All of its entries existed side
// by side when it began, so it has one version of its files.
type Removal struct {
	ID       string    `json:"id"`
	Path     string    `json:"path"` // the deepest that has all of them
	First    time.Time `json:"first"`
	Last     time.Time `json:"last"`
	Origin             // of the last entry
	Files    int64     `json:"files"`
	Bytes    int64     `json:"bytes"`
	Counting bool      `json:"counting,omitempty"`
	// LostFiles and LostBytes have left the trash early, because their space was needed. The others do not include
	// them.
	LostFiles int64 `json:"lost_files,omitempty"`
	LostBytes int64 `json:"lost_bytes,omitempty"`
}

func removalOf(r *trash.Removal) Removal {
	return Removal{
		r.ID, r.Path, r.First, time.UnixMilli(r.By.At), originOf(r.By),
		r.Files, r.Bytes, r.Counting, r.LostFiles, r.LostBytes,
	}
}

// Walk calls visit for each entry, oldest first, until that fails. It returns the number of entries at or below the path that belong
// to other users.
func (t Trash) Walk(ctx context.Context, f TrashFilter, visit func(TrashEntry) error) (hidden int64, err error) {
	return trash.Walk(ctx, t.c.user(), f.resolve(), func(e *namespace.TrashEntry, removal string) error {
		return visit(TrashEntry{
			Path: e.Path, Time: time.UnixMilli(e.By.At), Removal: removal, Origin: originOf(e.By),
			Dir: e.Kind == namespace.Dir, Files: e.Size.Files, Bytes: e.Size.Bytes, Counting: e.Counting,
		})
	})
}

// Removals groups the entries into removals, oldest first. hidden is as for Walk.
func (t Trash) Removals(ctx context.Context, f TrashFilter) (all []Removal, hidden int64, err error) {
	found, hidden, err := trash.Removals(ctx, t.c.user(), f.resolve())
	return convert(found, removalOf), hidden, err
}

// SetKept says whether what is removed in a directory, and below it, goes to the trash. It sets the extended attribute
// user.ark.trash to "off", or removes it. It fails if kept can have no effect, because of a directory above.
func (t Trash) SetKept(ctx context.Context, dir string, kept bool) error {
	_, err := t.c.resolveDir(ctx, dir)
	if err == nil {
		err = t.c.core.Require(ctx, topology.LevelLeases)
	}
	if err != nil {
		return pathError("setxattr", dir, err)
	}
	if !kept {
		return t.c.Setxattr(ctx, dir, namespace.TrashXattr, []byte("off"), 0)
	}
	for _, above := range namespace.Above(clean(dir)) {
		if _, err := t.c.Getxattr(ctx, above, namespace.TrashXattr); err == nil {
			return pathError("removexattr", dir, fmt.Errorf("the trash is off in all of %s: %w", above, syscall.EINVAL))
		}
	}
	if err := t.c.Removexattr(ctx, dir, namespace.TrashXattr); !errors.Is(err, ErrNoAttribute) {
		return err
	}
	return nil
}

// CheckEmpty returns the error with which modes and owners would refuse [Trash.Empty]. It changes nothing.
func (t Trash) CheckEmpty(ctx context.Context, f TrashFilter) error {
	return trash.CheckEmpty(ctx, t.c.user(), f.resolve())
}

// Empty deletes entries for good, and returns how many files they had. It deletes none if the caller could not have
// removed one of them. hidden is as for Walk.
func (t Trash) Empty(ctx context.Context, f TrashFilter) (files, hidden int64, err error) {
	return trash.Empty(ctx, t.c.user(), f.resolve())
}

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

// ErrNotInTrash means that no entry of the trash is selected. It matches fs.ErrNotExist.
var ErrNotInTrash = trash.ErrNotFound

// AmbiguousError reports that [Trash.Restore] needs to be told which removal to restore.
type AmbiguousError struct{ Removals []Removal }

// Error implements error.
func (e *AmbiguousError) Error() string { return trash.ErrAmbiguous.Error() }

// Restore puts entries back, with their contents and attributes. It replaces nothing, and merges directories that exist
// again. The result is complete only if the report has no conflicts and nothing is withheld. If it is interrupted, it
// can be repeated. The report is valid even after an error.
func (t Trash) Restore(ctx context.Context, o RestoreOptions) (*RestoreReport, error) {
	options := trash.RestoreOptions{Filter: o.resolve(), All: o.All}
	if o.Into != "" {
		options.Into = clean(o.Into)
	}
	if options.Into == "/" && options.Path != "/" {
		return &RestoreReport{Conflicts: []Conflict{}, Others: []Removal{}}, pathError("restore", o.Into, fs.ErrExist)
	}
	r, err := trash.Restore(ctx, t.c.user(), options)
	report := &RestoreReport{
		Removal: r.Removal, Files: r.Files, Bytes: r.Bytes, Counting: r.Counting,
		Conflicts: convert(r.Conflicts, func(c trash.Conflict) Conflict { return Conflict(c) }),
		Others:    convert(r.Others, removalOf), Hidden: r.Hidden, Withheld: r.Withheld, Whole: r.Whole,
	}
	if errors.Is(err, trash.ErrAmbiguous) { // nothing was selected, so the others are all
		err = &AmbiguousError{convert(r.Others, removalOf)}
	}
	return report, pathError("restore", options.Path, err)
}
