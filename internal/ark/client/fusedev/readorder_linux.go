package fusedev

import (
	"slices"
	"sync"
	"unsafe"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// readOrder delays the reply to a read beyond the end of a file until the reads before that offset have theirs.
//
// The kernel reads ahead with several requests, up to the length that it has cached. It fills what a short reply lacks
// with zeros, and takes the new length from the first short reply only. If another host has truncated the file, and the
// reply for a later offset came first, programs would read those zeros as data.
type readOrder struct {
	mu      sync.Mutex
	pending []pendingRead
}

type pendingRead struct {
	unique, node, offset uint64
	answered             chan struct{} // made for the first read that waits
}

// add registers a request as soon as it has arrived, because the workers may start in any order.
func (o *readOrder) add(r request) {
	if r.header().Opcode != opRead {
		return
	}
	in := (*fuse.ReadIn)(unsafe.Pointer(r.header()))
	o.mu.Lock()
	defer o.mu.Unlock()
	o.pending = append(o.pending, pendingRead{unique: in.Unique, node: in.NodeId, offset: in.Offset})
}

// remove is called after the reply to a request.
func (o *readOrder) remove(in *fuse.InHeader) {
	if in.Opcode != opRead {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.pending = slices.DeleteFunc(o.pending, func(p pendingRead) bool {
		if p.unique == in.Unique && p.answered != nil {
			close(p.answered)
		}
		return p.unique == in.Unique
	})
}

// await waits for the pending reads of a node below an offset, or until the caller is interrupted.
func (o *readOrder) await(interrupted <-chan struct{}, node, offset uint64) {
	var earlier []chan struct{}
	o.mu.Lock()
	for i := range o.pending {
		if p := &o.pending[i]; p.node == node && p.offset < offset {
			if p.answered == nil {
				p.answered = make(chan struct{})
			}
			earlier = append(earlier, p.answered)
		}
	}
	o.mu.Unlock()
	for _, answered := range earlier {
		select {
		case <-answered:
		case <-interrupted:
			return
		}
	}
}
