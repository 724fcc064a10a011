package tree

import (
	"slices"
	"unsafe"
)

// Prefaulter is an optional interface of the reader that Restore is given. Page faults are a third of the cost of
// loading a large tree. The loader therefore allocates ahead and announces the memory, so that its caller can have the
// kernel map it in bulk, or on another CPU.
type Prefaulter interface {
	// Prefault announces memory that will be written after the next call. It may keep pieces, but must neither read
	// nor write their contents.
	Prefault(pieces [][]byte)
}

// prefaultPages is how many pages of records are loaded between two announcements.
const prefaultPages = 256

// allocateAhead adds the pages and chunks of the step after the one that begins now, and announces them. It is called
// at every step, while the snapshot has more than two to come.
func (d *loader) allocateAhead() {
	var pieces [][]byte
	nodes, blobs := &d.t.nodes, &d.t.blobs
	for len(nodes.pages) < int(nodes.next/pageLen)+2*prefaultPages {
		p := new(page[record])
		nodes.pages, nodes.epochs = append(nodes.pages, p), append(nodes.epochs, nodes.cow.epoch)
		pieces = append(pieces, unsafe.Slice((*byte)(unsafe.Pointer(p)), unsafe.Sizeof(*p)))
	}
	perStep := int((blobs.bytes-d.blobBytes)/maxChunk) + 1
	d.blobBytes = blobs.bytes
	for len(blobs.kept) < min(2*perStep, keptChunks) {
		chunk := make([]byte, maxChunk)
		blobs.kept = slices.Insert(blobs.kept, 0, chunk) // the last is used first
		pieces = append(pieces, chunk)
	}
	d.prefaulter.Prefault(pieces)
}

// isStep reports whether allocateAhead is due before the next node.
func (d *loader) isStep() bool {
	const step = prefaultPages * pageLen
	return d.t.nodes.next%step == 0 && d.nodes > 2*step && d.prefaulter != nil
}
