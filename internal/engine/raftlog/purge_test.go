package raftlog

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/platform/vfs/vfstest"
)

const leaked = "leaked-secret"

// leak appends entries that are full of the secret, with a snapshot after every second one, so that segments are recycled.
func (h *harness) leak(n int) {
	for i := 0; i < n && !h.off; i++ {
		index := h.written().last() + 1
		es := h.entries(index, 1, 0)
		es[0].Data = bytes.Repeat([]byte(leaked), 700)
		h.hard.commit = index
		h.write(&Record{Entries: es, HardState: h.hardState()})
		h.sync()
		h.tell(1)
		if i%2 == 1 {
			h.snapshot(index, index)
		}
		h.prepare()
	}
}

// goOnWriting commits an entry without the secret.
func (h *harness) goOnWriting() {
	h.hard.commit = h.written().last() + 1
	h.append(h.hard.commit, 1, 600)
	h.prepare()
}

// purge takes the steps of a purge, with writes between them. Those of a busy log overwrite a whole segment.
func (h *harness) purge(busy bool) {
	if h.off {
		return
	}
	end, err := h.log.BeginPurge()
	if !h.try(err) {
		return
	}
	defer end()
	segment, err := h.log.writer.Roll()
	if !h.try(err) {
		return
	}
	h.goOnWriting()
	h.snapshot(h.hard.commit, 1)
	if busy {
		h.goOnWriting()
	}
	if h.off {
		return
	}
	if !h.log.DropBefore(segment) {
		h.t.Fatalf("DropBefore refuses after a snapshot in the new segment")
	}
	h.verify()
	if busy {
		h.goOnWriting()
	}
	if !h.off {
		h.try(h.log.FinishPurge(segment))
	}
}

func filesWith(t *testing.T, m *vfstest.Mem, text string) (names []string) {
	for name, content := range image(t, m) {
		if strings.Contains(content, text) {
			names = append(names, name)
		}
	}
	return names
}

func TestPurgeLeavesNoOldBytes(t *testing.T) {
	for _, direct := range []bool{false, true} {
		for leaks := 1; leaks <= 16; leaks++ {
			t.Run(fmt.Sprintf("direct=%v/%d", direct, leaks), func(t *testing.T) {
				mem := vfstest.NewMem(1)
				mem.SetDirect(direct)
				h := newHarness(t, mem, smallSegments)
				h.bootstrap()
				h.leak(leaks)
				if filesWith(t, mem, leaked) == nil {
					t.Fatal("the search does not find the secret before the purge")
				}
				h.purge(leaks%3 == 0)
				for when, m := range map[string]*vfstest.Mem{"the purge": mem, "a crash": h.crashed(first{}).mem} {
					if names := filesWith(t, m, leaked); names != nil {
						t.Errorf("after %s the secret is in %v", when, names)
					}
					snapshots := 0
					for name := range image(t, m) {
						if strings.HasSuffix(name, snapSuffix) {
							snapshots++
						}
					}
					if snapshots != 1 {
						t.Errorf("after %s there are %d snapshots", when, snapshots)
					}
				}

				h.append(h.written().last()+1, 2, 10)
				h.hard.term++
				h.append(h.written().last(), 2, 5000) // replaces an entry
				h.verify()
				h.close()
				goOn(h, false)
			})
		}
	}
}

func TestPurgeWaitsForItsSnapshot(t *testing.T) {
	h := newHarness(t, vfstest.NewMem(1), smallSegments)
	h.bootstrap()
	h.leak(3) // the last entry is in no snapshot
	segment, err := h.log.writer.Roll()
	must(t, err)
	if h.log.DropBefore(segment) {
		t.Error("entries were dropped that no snapshot covers")
	}
	h.snapshot(h.written().last(), 1)
	if !h.log.DropBefore(segment) {
		t.Error("nothing was dropped after the snapshot")
	}
	h.verify()
}

func TestEveryCrashDuringAPurge(t *testing.T) {
	for _, direct := range []bool{false, true} {
		t.Run(fmt.Sprintf("direct=%v", direct), func(t *testing.T) {
			t.Parallel()
			for cut, off := int64(0), true; off; cut += testenv.Size[int64](7, crashEvery) {
				mem := vfstest.NewMem(uint64(cut))
				mem.SetDirect(direct)
				h := newHarness(t, mem, smallSegments)
				h.bootstrap()
				h.leak(7)
				mem.CutPower(cut)
				h.purge(true)
				if off = h.off; cut == 0 && !off {
					t.Fatal("the power was not cut")
				}
				crashAll(h, cut)
			}
		})
	}
}
