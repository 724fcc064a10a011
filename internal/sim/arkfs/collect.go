package arkfs

import "fmt"

// collectGarbage verifies that the chunks of files that are removed or replaced disappear from all disks.
func collectGarbage(op *operator) {
	before := op.model.certain("")
	op.pause()
	op.pause()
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
		op.counts.add("check: collected file")
	}
}

// verifyQuarantined verifies that a file which a restore has orphaned still has its chunks. No run outlasts the
// quarantine.
func (op *operator) verifyQuarantined(f *file) {
	if f.attr.ID == 0 {
		return
	}
	for _, r := range op.replicasOf(f.attr, f.maxLength()) {
		if err := f.compare(never, r.off, r.data); err != nil {
			op.fatalf("an orphan has not survived its quarantine: %v: %v", r, err)
		}
	}
	op.counts.add("check: quarantined file")
}
