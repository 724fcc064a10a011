package arkfs

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/vfs/vfstest"
)

// auditor verifies, while replicas are being retired, that the disks themselves have enough copies of settled files. It
// belongs to the operator's goroutine.
type auditor struct {
	world  *world
	chunks []settledChunk
	copies int // that each had when it was settled, less what faults have destroyed since
	last   time.Time
}

// settledChunk is a chunk that never changes, and that was fully replicated.
type settledChunk struct {
	path  string
	chain uint32
	id    chain.ChunkID
	data  []byte
}

// reset takes the files of a settled cluster.
func (a *auditor) reset(f *topology.Cluster, files []entry, copies int) {
	a.chunks, a.copies = nil, copies
	a.world.model.locked(func() {
		for _, e := range files {
			attr := e.file.attr
			if attr.ID == 0 {
				continue
			}
			for i, data := range slices.Collect(slices.Chunk(e.file.initial, a.world.chunkBytes)) {
				a.chunks = append(a.chunks, settledChunk{e.path, chainOf(f, attr.Layout, i).ID, wire.ChunkID(attr.ID, uint32(i)), data})
			}
		}
	})
}

// excuse notes that a fault may have destroyed so many copies of each chunk.
func (a *auditor) excuse(copies int) { a.copies -= copies }

// step begins an audit, if one is due. It sees what a power cut of all servers would leave.
func (a *auditor) step() {
	retired := a.world.watcher.lastRetirement()
	if a.copies <= 0 || retired.IsZero() || !a.last.Before(retired.Add(deletedWithin)) || time.Since(a.last) < auditEvery {
		return
	}
	a.last = time.Now()
	all := takeImages(a.world.hosts, func(mem *vfstest.Mem) *vfstest.Mem { return mem.Crash(nil) })
	chunks, copies := a.chunks, a.copies
	a.world.Tasks.Go(func() {
		defer all.close()
		if err := audit(all, chunks, copies); err != nil {
			a.world.Trace.Failf("a planned move lowers redundancy on the disks: %v", err)
		}
		a.world.CountSilently("check: audit of the disks")
	})
}

func audit(all images, chunks []settledChunk, copies int) error {
	for _, c := range chunks {
		var servers []uint16
		for _, im := range all {
			if err := im.open(); err != nil {
				return err
			}
			if !slices.Contains(servers, im.slot.Server()) && bytes.Equal(im.read(c.chain, c.id), c.data) {
				servers = append(servers, im.slot.Server())
			}
		}
		if len(servers) < copies {
			return fmt.Errorf("chunk %x of %s, on chain %d, is only on the servers %v, and should be on %d", c.id, c.path, c.chain, servers, copies)
		}
	}
	return nil
}
