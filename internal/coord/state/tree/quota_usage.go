package tree

import "strings"

// UsageLimits are the limits of a quota that ZooKeeper lacks; -1 is none. Apply ignores them: each server applies them
// to the requests of its own clients.
type UsageLimits struct {
	Requests, Bytes     int64 // per second
	Watches, Ephemerals int64
}

// NoUsageLimits are those of a quota that has none.
var NoUsageLimits = UsageLimits{-1, -1, -1, -1}

// Subtrees has a value for each of some subtrees. A nil pointer has none.
type Subtrees[V any] struct {
	byPath  map[string]V
	values  []V
	longest int // of the paths
}

// With adds a subtree, and returns s or its replacement.
func (s *Subtrees[V]) With(path string, value V) *Subtrees[V] {
	if s == nil {
		s = &Subtrees[V]{byPath: map[string]V{}}
	}
	s.byPath[path], s.values, s.longest = value, append(s.values, value), max(s.longest, len(path))
	return s
}

// Values returns all, in the order in which they were added.
func (s *Subtrees[V]) Values() []V {
	if s == nil {
		return nil
	}
	return s.values
}

// Covering returns the value of the deepest subtree that has a path.
func (s *Subtrees[V]) Covering(path string) (value V, found bool) {
	if s == nil {
		return value, false
	}
	for path = path[:min(len(path), s.longest+1)]; path != "" && !found; {
		value, found = s.byPath[path]
		path = path[:max(0, strings.LastIndexByte(path, '/'))]
	}
	return value, found
}

// EphemeralsUnder returns the number of ephemeral znodes under a quota that limits them. The count is valid after
// QuotaRulesOf, until the next change of a quota.
func EphemeralsUnder(t *Tree, path string) int64 {
	if count, found := t.quotas.ephemerals.Covering(path); found {
		return *count
	}
	return 0
}

// countEphemeral is called when an ephemeral znode comes or goes.
func countEphemeral(t *Tree, id uint32, by int64) {
	if t.quotas.ephemerals == nil {
		return
	}
	t.quotaBuf = t.appendPath(t.quotaBuf[:0], id)
	if count, found := t.quotas.ephemerals.Covering(alias(t.quotaBuf)); found {
		*count += by
	}
}

// recountEphemerals starts the counts of the quotas that limit ephemeral znodes.
func recountEphemerals(t *Tree) {
	t.quotas.ephemerals = nil
	for q := range t.Quotas {
		if q.Usage.Ephemerals >= 0 {
			t.quotas.ephemerals = t.quotas.ephemerals.With(q.Path, new(int64))
		}
	}
	for slot := uint32(1); slot < t.sessions.next && t.quotas.ephemerals != nil; slot++ {
		s := t.sessions.at(slot)
		for id := s.head; id != 0 && s.id != 0; id = t.nodes.at(id).child {
			countEphemeral(t, id, +1)
		}
	}
}
