package tree

import (
	"io"
	"slices"
)

// Kept is the number of replaced blobs that were not given back yet.
func (t *Tree) Kept() int { return len(t.kept) + len(t.reclaim) }

// RestoreAnyDigest is Restore of a stream whose digest may be wrong: the digest is what stops nearly all that a fuzzer makes.
func (t *Tree) RestoreAnyDigest(r io.Reader) error {
	return t.restore(&loader{in: input{r: r}, anyDigest: true})
}

// ParseFigures is parseFigures: count, bytes, countHardLimit, byteHardLimit.
func ParseFigures(data []byte) (figures [4]int64, ok bool) {
	f, ok := parseFigures(data)
	return [4]int64{f.count, f.bytes, f.countHard, f.bytesHard}, ok
}

// SetStagedSize makes what is staged as long as if more had been.
func (t *Tree) SetStagedSize(n int64) { t.staged.size = n }

// Gathering is how many writes there are pieces of.
func (t *Tree) Gathering() int { return len(t.gathering) }

// SetZxid makes the last transaction another one.
func (t *Tree) SetZxid(zxid int64) { t.zxid = zxid }

// Held is the memory of the chunks, the pages and the index.
func (t *Tree) Held() int64 {
	segments := len(slices.Compact(slices.Clone(t.index.dir)))
	return (&compactor{t: t}).held() + int64(len(t.blobs.kept)*maxChunk+segments*segLen*8+len(t.reap.pages)*pageLen*16)
}

// The levels that old logs have.
const (
	LevelPieces   = levelPieces
	LevelSequence = levelSequence
	LevelRollback = levelRollback
	LevelKeeper   = levelKeeper
	LevelClock    = levelClock
)
