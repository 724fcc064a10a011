package arkfs

import (
	"fmt"
	"slices"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/sim/bubble"
)

// collectGarbage verifies that the chunks of files that are removed or replaced disappear from all disks.
func collectGarbage(op *operator) {
	before := op.model.certain("")
	op.Pause(maxPause)
	op.Pause(maxPause)
	defer op.heal()()
	var named map[*file]bool
	op.model.locked(func() { named = op.model.namedLocked() })
	for _, e := range before {
		f := e.file
		if named[f] || f.attr.ID == 0 || f.leftOpen {
			continue
		}
		op.until("removed files are collected", func() error {
			for _, r := range op.replicasOf(f.attr, f.maxLength()) {
				if r.exists {
					return fmt.Errorf("inode %d, once %s, still has %v", f.attr.ID, e.path, r)
				}
			}
			return nil
		})
		op.CountSilently("check: collected file")
	}
}

// verifyQuarantined verifies that a file which a restore has orphaned still has its chunks. No run outlasts the
// quarantine.
func (op *operator) verifyQuarantined(f *file) {
	if f.attr.ID == 0 || f.unrouted {
		return
	}
	for _, r := range op.replicasOf(f.attr, f.maxLength()) {
		if err := f.compare(never, r.off, r.data); err != nil && !slices.Contains(f.lostChains, r.target.Chain()) {
			op.Fatalf("an orphan has not survived its quarantine: %v: %v", r, err)
		}
	}
	op.CountSilently("check: quarantined file")
}

// verifyUnrouted is verifyQuarantined for the orphans whose chains the restored metadata don't know.
func (op *operator) verifyUnrouted() {
	files := slices.DeleteFunc(slices.Clone(op.orphans), func(f *file) bool { return f.attr.ID == 0 || !f.unrouted })
	if len(files) == 0 {
		return
	}
	all := takeImages(op.hosts, bubble.Clone)
	defer all.close()
	for _, f := range files {
		for i, data := range slices.Collect(slices.Chunk(f.contents(never, false), op.chunkBytes)) {
			if !bubble.IsZero(data) && !op.anyHas(all, wire.ChunkID(f.attr.ID, uint32(i))) {
				op.Fatalf("an orphan has not survived its quarantine: no disk has chunk %d of inode %d", i, f.attr.ID)
			}
		}
		op.CountSilently("check: quarantined file of a forgotten chain")
	}
}

// anyHas says whether a chunk is on any disk, in any chain or its quarantine.
func (op *operator) anyHas(all images, id chain.ChunkID) bool {
	return slices.ContainsFunc(all, func(im *image) bool {
		op.Must(im.open(), "open an image")
		for c := range op.watcher.mostChains() {
			if im.read(c, id) != nil || len(im.store.Quarantine(topology.TargetOf(c, im.slot)).List(id, id+"\xff", 1)) > 0 {
				return true
			}
		}
		return false
	})
}
