package ark

import (
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// treeHistory is the numbered states that the reference directory has had. The driver owns all but the counters.
// A mount may show any state from returned to begun; they differ only while the driver makes a change.
type treeHistory struct {
	begun, returned atomic.Int64

	snapshots []*treeSnapshot   // the last one is state begun
	inModel   map[uint64]uint64 // the inodes of the reference, by those of Ark
	inArk     map[uint64]uint64 // the reverse
}

// treeSnapshot is one state.
type treeSnapshot struct {
	root  uint64
	nodes map[uint64]*treeNode // by inode; includes the removed files that the driver has open
	names int
	ended time.Time // when the call that replaced it returned; zero until then
}

// treeNode is a file, directory or symbolic link in one state.
type treeNode struct {
	callResult
	entries map[string]uint64
}

func newTreeHistory() *treeHistory {
	return &treeHistory{inModel: map[uint64]uint64{}, inArk: map[uint64]uint64{}}
}

func (h *treeHistory) latest() *treeSnapshot { return h.snapshots[len(h.snapshots)-1] }

func (h *treeHistory) oldest() int64 { return h.begun.Load() - int64(len(h.snapshots)-1) }

func (h *treeHistory) add(s *treeSnapshot) {
	if len(h.snapshots) > 0 {
		for inode, before := range h.latest().nodes {
			if n := s.nodes[inode]; n != nil && n.data == before.data {
				n.data = before.data // one copy is enough
			}
		}
		h.begun.Add(1)
	}
	h.snapshots = append(h.snapshots[max(0, len(h.snapshots)-keptSnapshots):], s)
}

// commit ends all states but the latest.
func (h *treeHistory) commit() {
	for _, s := range h.snapshots[h.returned.Load()-h.oldest() : len(h.snapshots)-1] {
		s.ended = time.Now()
	}
	h.returned.Store(h.begun.Load())
}

// currentAt returns the first state that had not ended at a time. It precedes the oldest one if it may be forgotten.
func (h *treeHistory) currentAt(t time.Time) int64 {
	i := slices.IndexFunc(h.snapshots, func(s *treeSnapshot) bool { return s.ended.IsZero() || s.ended.After(t) })
	if i == 0 {
		return 0
	}
	return h.oldest() + int64(i)
}

// window returns a range of states, or nil if some are forgotten.
func (h *treeHistory) window(first, last int64) stateWindow {
	if first < h.oldest() {
		return nil
	}
	return h.snapshots[first-h.oldest() : last-h.oldest()+1]
}

// pair records that two inodes are the same file, if both are new.
func (h *treeHistory) pair(inArk, inModel uint64) {
	if inArk != 0 && inModel != 0 && h.inModel[inArk] == 0 && h.inArk[inModel] == 0 {
		h.inModel[inArk], h.inArk[inModel] = inModel, inArk
	}
}

// snapshot records the reference's state. On the mount's side it does nothing, so a twinCall can use it.
func (c *coherence) snapshot(on side) {
	if on != onReference {
		return
	}
	s := &treeSnapshot{nodes: map[uint64]*treeNode{}}
	var err error
	s.root, err = s.addPath(c.reference)
	c.must(err)
	for _, h := range c.hosts {
		for _, held := range h.files {
			if s.nodes[held.inode] == nil {
				c.must(s.addRemoved(held.files[onReference]))
			}
		}
	}
	c.states.add(s)
}

// addPath adds what is at and below a path, and returns its inode.
func (s *treeSnapshot) addPath(path string) (uint64, error) {
	r, err := statResult(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW)
	if err != nil {
		return 0, err
	}
	n := &treeNode{callResult: r}
	s.nodes[r.inode] = n
	switch r.format {
	case unix.S_IFLNK:
		n.data, err = os.Readlink(path)
	case unix.S_IFDIR:
		n.entries, err = s.addEntries(path)
	default:
		var data []byte
		data, err = os.ReadFile(path)
		n.data = string(data)
	}
	return r.inode, err
}

func (s *treeSnapshot) addEntries(dir string) (map[string]uint64, error) {
	list, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	s.names += len(list)
	entries := map[string]uint64{}
	for _, e := range list {
		if entries[e.Name()], err = s.addPath(filepath.Join(dir, e.Name())); err != nil {
			return nil, err
		}
	}
	return entries, nil
}

func (s *treeSnapshot) addRemoved(file *os.File) error {
	r, err := statResult(int(file.Fd()), "", unix.AT_EMPTY_PATH)
	if err != nil {
		return err
	}
	r.data, err = readToEnd(file)
	s.nodes[r.inode] = &treeNode{callResult: r}
	return err
}
