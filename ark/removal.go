package ark

import (
	"path"
	"slices"
	"time"

	"gopherwood/internal/ark/metadata/namespace"
)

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

// burst is entries that were removed without a pause, and that all existed at one moment. It grows into the past, as
// only the later of two versions shows that they are two.
type burst struct {
	Removal
	span
	entries  []*trashEntry
	paths    map[string]bool // of the entries, and of the directories above them
	changed  int64           // the last change of any entry
	restored bool            // in part at least
	listed   bool            // see isListed
}

func newBurst(key string, last *trashEntry) *burst {
	b := &burst{
		Removal: Removal{Path: last.Path, Last: time.UnixMilli(last.By.At), Origin: originOf(last)},
		span:    span{last: last.ID.Seq, key: key}, paths: make(map[string]bool),
	}
	b.add(last)
	return b
}

// extend adds an earlier entry, and reports whether it belongs to the burst.
func (b *burst) extend(e *trashEntry) bool {
	joins := e.ID.Seq == b.first || isWithin(removalPause, e, b.First) && b.changed <= e.By.At && !b.paths[e.Path]
	if joins {
		b.add(e)
	}
	return joins
}

func isWithin(d time.Duration, e *trashEntry, of time.Time) bool {
	return of.Sub(time.UnixMilli(e.By.At)).Abs() <= d
}

func (b *burst) add(e *trashEntry) {
	b.entries, b.First, b.first = append(b.entries, e), time.UnixMilli(e.By.At), e.ID.Seq
	b.changed = max(b.changed, changeOf(e))
	for p := e.Path; !b.paths[p]; p = path.Dir(p) {
		b.paths[p] = true
	}
	for !namespace.IsWithin(e.Path, b.Path) {
		b.Path = path.Dir(b.Path)
	}
	switch e.Fate {
	case namespace.FateKept:
		b.Files, b.Bytes, b.Counting = b.Files+e.Size.Files, b.Bytes+e.Size.Bytes, b.Counting || e.Counting
	case namespace.FateEarly:
		b.LostFiles, b.LostBytes = b.LostFiles+e.Size.Files, b.LostBytes+e.Size.Bytes
	}
	b.restored, b.listed = b.restored || e.Fate == namespace.FateRestored, b.listed || isListed(e)
}

// changeOf returns when an entry became what it is; 0 if that is unknown. Removals change the directory that they empty.
func changeOf(e *trashEntry) int64 {
	if !hasFiles(e) {
		return e.Placed
	}
	return max(e.Changed, e.Placed)
}

// isListed is false for what has expired, was emptied or has been restored.
func isListed(e *trashEntry) bool {
	return e.Fate == namespace.FateKept || e.Fate == namespace.FateEarly || e.Fate == namespace.FateSkipped
}

// removalsOf groups the entries at a path, which are newest first, and returns the listed groups oldest first. No
// group reaches beyond the path, where its ID would select entries that are not among these.
func removalsOf(top string, entries []*trashEntry) []*burst {
	var all []*burst
	open := make(map[namespace.TrashGroup]*burst)
	for _, e := range entries {
		groups := slices.DeleteFunc(e.Groups(), func(g namespace.TrashGroup) bool {
			return !namespace.IsWithin(g.Dir, top)
		})
		if len(groups) == 0 {
			all = append(all, newBurst(keyOf(e.Path), e))
			continue
		}
		i := slices.IndexFunc(groups, func(g namespace.TrashGroup) bool {
			if b := open[g]; b != nil && !b.extend(e) {
				b.paths = nil
				delete(open, g)
			}
			return open[g] != nil
		})
		if i < 0 {
			i = len(groups) - 1
			open[groups[i]] = newBurst(keyOf(groups[i]), e)
			all = append(all, open[groups[i]])
		}
		for _, inner := range groups[i+1:] {
			delete(open, inner)
		}
	}
	identify(all, top == "/")
	slices.Reverse(all)
	return slices.DeleteFunc(all, func(b *burst) bool { return !b.listed })
}

func summaries(all []*burst) []Removal {
	listed := []Removal{}
	for _, b := range all {
		listed = append(listed, b.Removal)
	}
	return listed
}
