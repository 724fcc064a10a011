package ark

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"path"
	"slices"
	"time"

	"gopherwood/internal/ark/namespace"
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

// scope is which entries may belong to a burst.
type scope struct {
	dir  string
	deep bool  // it has the directory itself and all below it; otherwise only the files in it
	uid  int64 // of the remover; anyUser for all
}

const anyUser = -1

// scopesOf returns those of a user that have an entry, the outermost first.
func scopesOf(e *namespace.TrashEntry, uid int64) (all []scope) {
	if e.Kind != namespace.Dir {
		all = append(all, scope{path.Dir(e.Path), false, uid})
	}
	for dir := e.Path; ; dir = path.Dir(dir) {
		if all = append(all, scope{dir, true, uid}); dir == "/" {
			slices.Reverse(all)
			return all
		}
	}
}

func removerOf(e *namespace.TrashEntry) int64 {
	return int64(cmp.Or(e.By.Process, &namespace.Process{}).UID)
}

func (s scope) hash() uint32 {
	h := fnv.New32a()
	fmt.Fprint(h, s)
	return h.Sum32()
}

// span is the entries of a scope in a range of namespace.TrashID.Seq. Its text is a Removal.ID, which stays valid
// whatever leaves the trash.
type span struct {
	first, last uint64
	scope       uint32
}

const spanFormat = "%d-%d-%08x"

func (s span) id() string { return fmt.Sprintf(spanFormat, s.first, s.last, s.scope) }

// parseSpan returns one without entries for an invalid ID.
func parseSpan(id string) (s span) {
	if _, err := fmt.Sscanf(id, spanFormat, &s.first, &s.last, &s.scope); err != nil || s.id() != id {
		return span{}
	}
	return s
}

func (s span) has(e *namespace.TrashEntry) bool {
	return s.first <= e.ID.Seq && e.ID.Seq <= s.last &&
		slices.ContainsFunc(append(scopesOf(e, anyUser), scopesOf(e, removerOf(e))...),
			func(one scope) bool { return one.hash() == s.scope })
}

// burst is entries that were removed without a pause, and that all existed at one moment. It grows into the past, as
// only the later of two versions shows that they are two.
type burst struct {
	Removal
	span
	entries  []*namespace.TrashEntry
	paths    map[string]bool // of the entries, and of the directories above them
	changed  int64           // the last change of any entry
	restored bool            // in part at least
	skipped  bool            // it has a directory that did without the trash
}

func newBurst(s scope, last *namespace.TrashEntry) *burst {
	b := &burst{
		Removal: Removal{Path: last.Path, Last: time.UnixMilli(last.By.At), Origin: originOf(last)},
		span:    span{last: last.ID.Seq, scope: s.hash()}, paths: make(map[string]bool),
	}
	b.add(last)
	return b
}

// newestFirst orders entries for bursts. A tree that was split comes before its parts.
func newestFirst(a, b *namespace.TrashEntry) int {
	return cmp.Or(cmp.Compare(b.ID.Seq, a.ID.Seq), cmp.Compare(a.ID.Part, b.ID.Part))
}

// extend adds an earlier entry, and reports whether it belongs to the burst.
func (b *burst) extend(e *namespace.TrashEntry) bool {
	joins := e.ID.Seq == b.first || isWithin(removalPause, e, b.First) && b.changed <= e.By.At && !b.paths[e.Path]
	if joins {
		b.add(e)
	}
	return joins
}

func isWithin(d time.Duration, e *namespace.TrashEntry, of time.Time) bool {
	return of.Sub(time.UnixMilli(e.By.At)).Abs() <= d
}

func (b *burst) add(e *namespace.TrashEntry) {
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
	case namespace.FateRestored:
		b.restored = true
	case namespace.FateSkipped:
		b.skipped = true
	}
}

// changeOf returns when an entry became what it is; 0 if that is unknown. Removals change the directory that they empty.
func changeOf(e *namespace.TrashEntry) int64 {
	if e.Kind == namespace.Dir && !e.Tree {
		return 0
	}
	return e.Changed
}

// isListed is false if all of it has expired, was emptied or has been restored.
func (b *burst) isListed() bool { return b.Files+b.LostFiles > 0 || b.skipped }

// removalsOf groups entries, which are newest first, and returns the listed groups oldest first.
func removalsOf(entries []*namespace.TrashEntry) []*burst {
	var all []*burst
	open := make(map[scope]*burst)
	for _, e := range entries {
		scopes := scopesOf(e, removerOf(e))
		i := slices.IndexFunc(scopes, func(s scope) bool {
			if b := open[s]; b != nil && !b.extend(e) {
				b.paths = nil
				delete(open, s)
			}
			return open[s] != nil
		})
		if i < 0 {
			i = len(scopes) - 1
			open[scopes[i]] = newBurst(scopes[i], e)
			all = append(all, open[scopes[i]])
		}
		for _, inner := range scopes[i+1:] {
			delete(open, inner)
		}
	}
	slices.Reverse(all)
	return slices.DeleteFunc(all, func(b *burst) bool { return !b.isListed() })
}

func summaries(all []*burst) []Removal {
	listed := []Removal{}
	for _, b := range all {
		b.ID = b.id()
		listed = append(listed, b.Removal)
	}
	return listed
}
