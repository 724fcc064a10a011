package chunkstore

import (
	"slices"

	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/platform/buffer"
)

// truncate keeps up to n bytes of the base. It waits for no space, so that it works on a full disk: the data stay in
// their block, whose slack is punched when the longer version is no longer in use.
func (w *write) truncate(n int64) {
	d, i, base := w.d, w.item, w.base
	if n == 0 || base == nil {
		return
	}
	n = min(n, base.Length)
	i.Length, i.Lost = n, base.Lost
	if base.image == nil {
		return
	}
	if data := d.images.smallOf(base); data != nil { // the block does not have them yet
		w.small = slices.Clone(data[:n])
		w.useNewBlock(w.small, nil)
		return
	}
	last := (n - 1) / sum.PartBytes
	sums, from := slices.Clone(base.Sums[:last+1]), last*sum.PartBytes
	var pages []uint32
	if n < base.image.partEnd(last) {
		data, err := (&Chunk{d: d, key: w.key, item: base}).Read(from, int(n-from))
		if err != nil {
			i.Lost = true
			return
		}
		sums[last], pages = data.Sum, sum.Pages(from, data.Bytes)
		buffer.Put(data.Bytes)
	}
	d.mu.Lock()
	i.Place, i.Sums, i.image = base.Place, sums, d.images.deriveLocked(base.image, n, nil)
	d.mu.Unlock()
	d.notePages(i, last, pages)
}
