package journal

import (
	"math/bits"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
)

// pathFilter is a Bloom filter of the paths in a block. Its length is a power of two, and a key sets four bits of one
// word. An empty filter rules nothing out.
type pathFilter []uint64

// What a key says about its path. The key is the path's hash times one of these.
const (
	keyChanged      = 1                  // the znode changed
	keyChangedBelow = 0x9e3779b97f4a7c15 // a descendant changed
	keyDeletedBelow = 0xc2b2ae3d27d4eb4f // a descendant was deleted
)

func (f pathFilter) locate(key uint64) (word *uint64, mask uint64) {
	return &f[(key>>16)&uint64(len(f)-1)], 1<<(key>>58) | 1<<(key>>52&63) | 1<<(key>>46&63) | 1<<(key>>40&63)
}

func (f pathFilter) add(key uint64) {
	word, mask := f.locate(key)
	*word |= mask
}

func (f pathFilter) has(key uint64) bool {
	word, mask := f.locate(key)
	return *word&mask == mask
}

// mayMatch reports false only if q selects nothing in the block.
func (f pathFilter) mayMatch(q change.Filter) bool {
	hash := xxhash.Sum64String(q.Path)
	switch {
	case len(f) == 0 || f.has(hash*keyChanged):
		return true
	case q.Scope == change.ScopeNode:
		return false
	case q.Op == change.OpDelete:
		return f.has(hash * keyDeletedBelow)
	}
	return f.has(hash * keyChangedBelow)
}

// filterOf returns the filter of records. It starts large and is folded to fit the number of distinct keys.
func (p *packer) filterOf(records []byte) pathFilter {
	if len(records) == 0 {
		return nil
	}
	words := min(1<<bits.Len(uint(len(records)/256)), maxFilterWords)
	p.words = append(p.words[:0], make(pathFilter, words)...)
	f := p.words
	var lastParent string
	var lastDeleted bool
	add := func(op change.Op, path string) bool {
		f.add(xxhash.Sum64String(path) * keyChanged)
		parent, deleted := parentOf(path), op == change.OpDelete
		if parent != lastParent || deleted && !lastDeleted {
			f.addAncestors(parent, op)
			lastParent, lastDeleted = parent, deleted
		}
		return true
	}
	for len(records) > 0 {
		r, rest, err := changelog.Next(records)
		if err != nil || r.Paths(add) != nil {
			return nil // so that a reader meets the malformed record, and reports a gap
		}
		records = rest
	}
	return slices.Clone(f.fold())
}

func (f pathFilter) addAncestors(path string, op change.Op) {
	for ; path != ""; path = parentOf(path) {
		hash := xxhash.Sum64String(path)
		f.add(hash * keyChangedBelow)
		if op == change.OpDelete {
			f.add(hash * keyDeletedBelow)
		}
	}
}

// fold halves f in place for as long as it stays sparse.
func (f pathFilter) fold() pathFilter {
	for len(f) > 1 {
		low, high, set := f[:len(f)/2], f[len(f)/2:], 0
		for i := range low {
			set += bits.OnesCount64(low[i] | high[i])
		}
		if 100*set > filterFillPercent*64*len(low) {
			break
		}
		for i := range low {
			low[i] |= high[i]
		}
		f = low
	}
	return f
}

// parentOf returns "" for the root.
func parentOf(path string) string {
	if len(path) <= 1 {
		return ""
	}
	return path[:max(strings.LastIndexByte(path, '/'), 1)]
}
