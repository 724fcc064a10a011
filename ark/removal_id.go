package ark

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	"gopherwood/internal/ark/metadata/namespace"
)

// span is the entries in a range of namespace.TrashID.Seq that have a key. Its text is a Removal.ID, which stays valid
// whatever leaves the trash, and across upgrades.
type span struct {
	key         string // a hash of their process, of a namespace.TrashGroup, or of a path for the entries of all users
	first, last uint64
}

func keyOf(group any) string { return fmt.Sprintf("%.6x", sha256.Sum256(fmt.Append(nil, group))) }

func processKey(e *trashEntry) string {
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

func (s span) has(e *trashEntry) bool {
	inGroup := func(g namespace.TrashGroup) bool { return keyOf(g) == s.key || keyOf(g.Dir) == s.key }
	return s.first <= e.ID.Seq && e.ID.Seq <= s.last &&
		(processKey(e) == s.key || keyOf(e.Path) == s.key || slices.ContainsFunc(e.Groups(), inGroup))
}

// identify gives bursts their IDs. One that a single process has made without anything in between is named after that
// process. If it is that process's only one in the whole trash, and has no change times, the ID has no range.
func identify(all []*burst, wholeTrash bool) {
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

func hasFiles(e *trashEntry) bool { return e.Kind != namespace.Dir || e.Tree }
