package trash

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"path"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/ark/metadata/namespace"
)

// Removal is a burst of entries that were removed without a pause, and that all existed at one moment. It grows into
// the past, as only the later of two versions shows that they are two. ark.Removal explains the exported fields.
type Removal struct {
	ID, Path string
	First    time.Time
	By       namespace.Remover // of the last entry
	Counting bool

	Files, Bytes, LostFiles, LostBytes int64

	span
	entries  []*entry
	paths    map[string]bool // of the entries, and of the directories above them
	changed  int64           // the last change of any entry
	restored bool            // in part at least
	listed   bool            // see isListed
}

func newRemoval(key string, last *entry) *Removal {
	b := &Removal{
		Path: last.Path, By: last.By, span: span{last: last.ID.Seq, key: key}, paths: make(map[string]bool),
	}
	b.add(last)
	return b
}

// extend adds an earlier entry, and reports whether it belongs to the burst.
func (b *Removal) extend(e *entry) bool {
	joins := e.ID.Seq == b.first || isWithin(removalPause, e, b.First) && b.changed <= e.By.At && !b.paths[e.Path]
	if joins {
		b.add(e)
	}
	return joins
}

func isWithin(d time.Duration, e *entry, of time.Time) bool {
	return of.Sub(time.UnixMilli(e.By.At)).Abs() <= d
}

func (b *Removal) add(e *entry) {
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
func changeOf(e *entry) int64 {
	if !hasFiles(e) {
		return e.Placed
	}
	return max(e.Changed, e.Placed)
}

// isListed is false for what has expired, was emptied or has been restored.
func isListed(e *entry) bool {
	return e.Fate == namespace.FateKept || e.Fate == namespace.FateEarly || e.Fate == namespace.FateSkipped
}

// removalsOf groups the entries at a path, which are newest first, and returns the listed groups oldest first. No
// group reaches beyond the path, where its ID would select entries that are not among these.
func removalsOf(top string, entries []*entry) []*Removal {
	var all []*Removal
	open := make(map[namespace.TrashGroup]*Removal)
	for _, e := range entries {
		groups := slices.DeleteFunc(e.Groups(), func(g namespace.TrashGroup) bool {
			return !namespace.IsWithin(g.Dir, top)
		})
		if len(groups) == 0 {
			all = append(all, newRemoval(keyOf(e.Path), e))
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
			open[groups[i]] = newRemoval(keyOf(groups[i]), e)
			all = append(all, open[groups[i]])
		}
		for _, inner := range groups[i+1:] {
			delete(open, inner)
		}
	}
	identify(all, top == "/")
	slices.Reverse(all)
	return slices.DeleteFunc(all, func(b *Removal) bool { return !b.listed })
}

// span is the entries in a range of namespace.TrashID.Seq that have a key. Its text is a Removal.ID, which stays valid
// whatever leaves the trash, and across upgrades.
type span struct {
	key         string // a hash of their process, of a namespace.TrashGroup, or of a path for the entries of all users
	first, last uint64
}

func keyOf(group any) string { return fmt.Sprintf("%.6x", sha256.Sum256(fmt.Append(nil, group))) }

func processKey(e *entry) string {
	b := binary.BigEndian.AppendUint64(nil, uint64(e.By.Session))
	if p := e.By.Process; p != nil {
		b = binary.BigEndian.AppendUint64(b, uint64(p.UID)<<32|uint64(p.PID))
	}
	return keyOf(string(b))
}

func (s span) id() string {
	switch s.last {
	case math.MaxUint64:
		return s.key
	case s.first:
		return fmt.Sprintf("%s-%d", s.key, s.first)
	}
	return fmt.Sprintf("%s-%d-%d", s.key, s.first, s.last)
}

// parseSpan returns the zero value, which has no entries, for an invalid ID.
func parseSpan(id string) span {
	key, numbers, _ := strings.Cut(id, "-")
	s := span{key, 0, math.MaxUint64}
	if n, _ := fmt.Sscanf(numbers, "%d-%d", &s.first, &s.last); n == 1 {
		s.last = s.first
	}
	if s.id() != id || len(key) != len(keyOf(nil)) {
		return span{}
	}
	return s
}

func (s span) has(e *entry) bool {
	inGroup := func(g namespace.TrashGroup) bool { return keyOf(g) == s.key || keyOf(g.Dir) == s.key }
	return s.first <= e.ID.Seq && e.ID.Seq <= s.last &&
		(processKey(e) == s.key || keyOf(e.Path) == s.key || slices.ContainsFunc(e.Groups(), inGroup))
}

// identify gives bursts their IDs. One that a single process has made without anything in between is named after that
// process. If it is that process's only one in the whole trash, and has no change times, the ID has no range.
func identify(all []*Removal, wholeTrash bool) {
	count := make(map[string]int)
	for _, b := range all {
		count[processKey(b.entries[0])]++
	}
	for _, b := range all {
		s, seq := span{processKey(b.entries[0]), b.first, b.last}, b.last+1
		for _, e := range b.entries {
			if e.ID.Part == 0 {
				seq--
			}
			if e.ID.Seq != seq || processKey(e) != s.key {
				s = b.span
				break
			}
		}
		if wholeTrash && count[s.key] == 1 && b.changed == 0 && slices.ContainsFunc(b.entries, hasFiles) {
			s.first, s.last = 0, math.MaxUint64
		}
		b.ID = s.id()
	}
}

func hasFiles(e *entry) bool { return e.Kind != namespace.Dir || e.Tree }
