package arkfs

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"gopherwood/internal/ark/metadata/namespace"
)

// moment orders the events of the model.
type moment uint64

// never is later than all events.
const never = moment(math.MaxUint64)

// file is the model of one inode. It has one writer at a time. Guarded by model.mu.
type file struct {
	initial []byte // what it had when it got its name
	writes  []*write
	synced  int // the length that all readers see at least

	attr     namespace.Attr // zero until it has been looked up
	atRisk   bool           // a fault may have destroyed data of it
	unrouted bool           // a restore has forgotten its chain table
	early    bool           // an old copy of the metadata may have taken it before that was noticed, and then dates it after the copy
	retried  bool           // a restore may have orphaned an earlier attempt to write it, which has the same bytes
	leftOpen bool           // an Edit or Close has failed, so the session may keep the file from being collected

	lostChains []uint32 // whose current replicas were destroyed while it was an orphan
}

// write is a WriteAt. One that has failed may take effect at any time, or in part.
type write struct {
	off    int
	data   []byte
	after  moment // when its handle's last Sync, or else its opening, began
	acked  moment
	synced moment // when the metadata got to know of it
	excess int    // how many of its last bytes may lie beyond a restored length, where the next writer trims them
}

func newFile(data []byte) *file { return &file{initial: data, synced: len(data)} }

// maxLength is the length if all writes take effect.
func (f *file) maxLength() int {
	n := len(f.initial)
	for _, w := range f.writes {
		n = max(n, w.off+len(w.data))
	}
	return n
}

// contents is the result of the writes that were acknowledged before a moment, padded to maxLength. If trimmed
// is true, it lacks their excess.
func (f *file) contents(at moment, trimmed bool) []byte {
	data := make([]byte, f.maxLength())
	copy(data, f.initial)
	for _, w := range f.writes {
		if w.acked < at && trimmed {
			copy(data[w.off:], w.data[:len(w.data)-w.excess])
		} else if w.acked < at {
			copy(data[w.off:], w.data)
		}
	}
	return data
}

// compare judges the bytes of a read. Each is from the last write that was acknowledged when the read began, or from
// one that was not acknowledged by then. What a restore has left beyond the length may have been trimmed.
func (f *file) compare(began moment, off int, got []byte) error {
	want := f.contents(began, false)[off:][:len(got)]
	if bytes.Equal(got, want) {
		return nil
	}
	trimmed := f.contents(began, true)[off:]
	for i, b := range got {
		explains := func(w *write) bool {
			k := off + i - w.off
			return w.acked >= began && k >= 0 && k < len(w.data) && w.data[k] == b
		}
		if b != want[i] && b != trimmed[i] && !slices.ContainsFunc(f.writes, explains) {
			return fmt.Errorf("inode %d has %.8x at offset %d, want %.8x", f.attr.ID, got[i:], off+i, want[i:])
		}
	}
	return nil
}

// sync notes a Sync or Close of the handle that was opened at a moment.
func (f *file) sync(opened, now moment, length int) {
	f.synced = max(f.synced, length)
	for _, w := range f.writes {
		if w.acked > opened {
			w.synced = min(w.synced, now)
		}
	}
}

// goBackTo notes that restored metadata have no record of the later writes, although the chunks have their data.
func (f *file) goBackTo(s snapshot, named bool) {
	f.synced = s.synced[f]
	for _, w := range f.writes {
		if w.synced > s.began {
			w.synced = never
		}
		if named { // Nothing trims an orphan.
			f.mayTrim(w)
		}
	}
}

// mayTrim accepts the loss of what a write has put beyond the length that the metadata are certain to have.
func (f *file) mayTrim(w *write) {
	w.excess = max(w.excess, min(len(w.data), w.off+len(w.data)-max(f.synced, len(f.initial))))
}

// mayLose accepts read errors, and the loss of the writes that were synced after a moment.
func (f *file) mayLose(after moment) {
	f.atRisk = true
	for _, w := range f.writes {
		if w.synced > after {
			w.acked = never
		}
	}
}
