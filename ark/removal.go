package ark

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash/maphash"
	"math"
	"path"
	"sort"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/ark/namespace"
)

// Removal sums up the entries that one process has removed in one go. A new one begins after a pause, and with a file
// that was made, changed or put in place after the last one had begun. So a removal has one version of its files.
type Removal struct {
	ID    string    `json:"id"`
	Path  string    `json:"path"` // the deepest that has all of them
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
	Origin
	Files    int64 `json:"files"`
	Bytes    int64 `json:"bytes"`
	Counting bool  `json:"counting,omitempty"`
	// LostFiles and LostBytes have left the trash early, because their space was needed. The others do not include
	// them.
	LostFiles int64 `json:"lost_files,omitempty"`
	LostBytes int64 `json:"lost_bytes,omitempty"`
}

// span is a range of the entries of one process. Its text is a Removal.ID, which stays valid whatever leaves the trash.
type span struct {
	process     string
	first, last uint64 // namespace.TrashID.Seq
}

func processID(by *namespace.Remover) string {
	b := binary.BigEndian.AppendUint64(nil, uint64(by.Session))
	if by.Process != nil {
		b = binary.BigEndian.AppendUint64(b, uint64(by.Process.UID)<<32|uint64(by.Process.PID))
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:6])
}

func (s span) id() string {
	if s.first == s.last {
		return fmt.Sprintf("%s-%d", s.process, s.first)
	}
	return fmt.Sprintf("%s-%d-%d", s.process, s.first, s.last)
}

// parseSpan takes an ID without numbers for all that the process has removed. An invalid one has no entries.
func parseSpan(id string) (s span) {
	process, numbers, limited := strings.Cut(id, "-")
	if !limited {
		return span{process, 0, math.MaxUint64}
	}
	from, to, several := strings.Cut(numbers, "-")
	if !several {
		to = from
	}
	first, badFirst := strconv.ParseUint(from, 10, 64)
	if last, badLast := strconv.ParseUint(to, 10, 64); badFirst == nil && badLast == nil {
		s = span{process, first, last}
	}
	return s
}

func (s span) has(e *namespace.TrashEntry) bool {
	return s.first <= e.ID.Seq && e.ID.Seq <= s.last && s.process == processID(&e.By)
}

func (s span) overlaps(o span) bool {
	return s.process == o.process && s.first <= o.last && o.first <= s.last
}

// removal is a Removal that is being collected.
type removal struct {
	Removal
	span
	paths    map[uint64]bool // hashes, while it is the last of its process
	restored bool            // in part at least
	numbered bool            // its process has others, or it has entries from topology.LevelRecovery on
	hasFiles bool            // regular ones, or trees
	// continues is the process's previous removal, if the two may have been meant as one.
	continues *removal
	paused    bool // before its first entry
}

// id is that of the process alone if version 0.4.0 may have listed the same removal under it.
func (r *removal) id() string {
	if r.numbered {
		return r.span.id()
	}
	return r.process
}

// isListed is false if all of it has expired, was emptied or has been restored.
func (r *removal) isListed() bool { return r.Files+r.LostFiles > 0 }

func summaries(all []*removal) (listed []Removal) {
	for _, r := range all {
		if r.ID = r.id(); r.isListed() {
			listed = append(listed, r.Removal)
		}
	}
	return listed
}

// removals groups entries, which are added oldest first.
type removals struct {
	all       []*removal
	byProcess map[namespace.ProcessID][]*removal
}

var pathSeed = maphash.MakeSeed()

func (g *removals) add(e *namespace.TrashEntry) {
	if g.byProcess == nil {
		g.byProcess = make(map[namespace.ProcessID][]*removal)
	}
	process, at := e.By.ProcessID(), time.UnixMilli(e.By.At)
	var r *removal
	if earlier := g.byProcess[process]; len(earlier) > 0 {
		r = earlier[len(earlier)-1]
	}
	if next := r.successor(e); next != nil {
		r, g.all, g.byProcess[process] = next, append(g.all, next), append(g.byProcess[process], next)
	}
	if r.continues != nil && r.paused && e.Changed > r.continues.First.UnixMilli() {
		r.continues = nil // the process has done other work in between
	}
	for !namespace.IsWithin(e.Path, r.Path) {
		r.Path = path.Dir(r.Path)
	}
	r.Last, r.last, r.paths[maphash.String(pathSeed, e.Path)] = at, e.ID.Seq, true
	r.numbered = r.numbered || e.Changed != 0
	r.hasFiles = r.hasFiles || e.Kind == namespace.File || e.Tree
	switch e.Fate {
	case namespace.FateKept:
		r.Files, r.Bytes, r.Counting = r.Files+e.Size.Files, r.Bytes+e.Size.Bytes, r.Counting || e.Counting
	case namespace.FateEarly:
		r.LostFiles, r.LostBytes = r.LostFiles+e.Size.Files, r.LostBytes+e.Size.Bytes
	case namespace.FateRestored:
		r.restored = true
	}
}

// successor returns the removal that an entry begins, or nil if it belongs to r. r may be nil.
func (r *removal) successor(e *namespace.TrashEntry) *removal {
	at := time.UnixMilli(e.By.At)
	var continues *removal
	switch {
	case r == nil:
	case e.ID.Seq == r.last: // it was split from the same tree
		return nil
	case at.Sub(r.Last).Abs() > removalBreak || r.hasRemoved(e.Path):
	case e.By.Process != nil && e.By.Process.Program == "rm": // it has nothing else to do, however long it waits
		return nil
	case at.Sub(r.Last) > removalPause || r.predates(e):
		continues = r
	default:
		return nil
	}
	next := &removal{
		Removal: Removal{Path: e.Path, First: at, Origin: originOf(e)},
		span:    span{processID(&e.By), e.ID.Seq, e.ID.Seq},
		paths:   make(map[uint64]bool), continues: continues, paused: continues != nil && at.Sub(r.Last) > removalPause,
	}
	if r != nil {
		r.paths, r.numbered, next.numbered = nil, true, true
	}
	return next
}

// hasRemoved reports whether it has a path, or a directory above it. The path has been made again then.
func (r *removal) hasRemoved(p string) bool {
	for ; p != "/"; p = path.Dir(p) {
		if r.paths[maphash.String(pathSeed, p)] {
			return true
		}
	}
	return false
}

// predates reports whether an entry was changed after the removal had begun, other than by that.
func (r *removal) predates(e *namespace.TrashEntry) bool {
	if e.Kind == namespace.Dir {
		return e.Changed > r.Last.UnixMilli()
	}
	return e.Changed > r.First.UnixMilli()
}

// of returns the removal that has an entry, or nil.
func (g *removals) of(e *namespace.TrashEntry) *removal {
	all := g.byProcess[e.By.ProcessID()]
	i := sort.Search(len(all), func(i int) bool { return all[i].last >= e.ID.Seq })
	if i < len(all) && all[i].first <= e.ID.Seq {
		return all[i]
	}
	return nil
}
