package server

import (
	"cmp"
	"slices"
	"sync"

	"gopherwood/internal/coord/state/tree"
)

// ListingSurvey finds the znodes whose listings approach clients' limits. It costs writes nothing: it searches when
// asked, in short holds of the tree's lock. The zero value is ready, and is for one server.
type ListingSurvey struct {
	mu      sync.Mutex
	found   []tree.Width
	staleNs int64 // the server's age from which found is too old
}

// Widest returns the largest listings of at least WideListingBytes, largest first. However often it is called, it
// searches for at most one part in surveyRest of the time, so the result for a large tree may be seconds old.
func (v *ListingSurvey) Widest(s *Server) []tree.Width {
	v.mu.Lock()
	defer v.mu.Unlock()
	start := s.Nanos()
	if start < v.staleNs {
		return slices.Clone(v.found)
	}
	found, steps := []tree.Width{}, 0
	for at := uint32(0); at != 0 || steps == 0; steps++ {
		s.Read(func(t *tree.Tree) {
			at = tree.ListingsOf(t).Wide(at, maxPageSteps, WideListingBytes, func(w tree.Width) { found = append(found, w) })
		})
		slices.SortStableFunc(found, func(a, b tree.Width) int { return cmp.Compare(b.Bytes, a.Bytes) })
		found = found[:min(len(found), maxReportedListings)]
	}
	if v.found = found; steps > 1 {
		v.staleNs = start + (s.Nanos()-start)*surveyRest
	}
	return slices.Clone(found)
}
