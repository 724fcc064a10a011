package ark

import (
	"bytes"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
)

// history is everything that was ever committed.
type history struct {
	chunks  map[chunkKey]*chunkHistory
	applied map[requestKey]chain.Version
}

type chunkKey struct {
	chain int
	id    chain.ChunkID
}

type requestKey struct{ client, seq uint64 }

// chunkHistory is a chunk's versions in order. There is none before the first.
type chunkHistory struct {
	versions []*item
	place    map[chain.Version]int // from 1
	shown    int                   // the newest that anybody has been shown
}

func newHistory() history {
	return history{make(map[chunkKey]*chunkHistory), make(map[requestKey]chain.Version)}
}

func (h *history) of(c int, id chain.ChunkID) *chunkHistory {
	k := chunkKey{c, id}
	if h.chunks[k] == nil {
		h.chunks[k] = &chunkHistory{place: make(map[chain.Version]int)}
	}
	return h.chunks[k]
}

func (h *history) shown(c int, id chain.ChunkID) int { return h.of(c, id).shown }

// last is what all copies have to be in the end; nil: nothing.
func (h *history) last(c int, id chain.ChunkID) *item {
	if v := h.of(c, id).versions; len(v) > 0 {
		return v[len(v)-1]
	}
	return nil
}

// like says whether two are the same chunk; one that was removed may have been forgotten.
func (i *item) like(o *item) bool {
	if i == nil || i.Removed {
		return o == nil || o.Removed
	}
	return o != nil && i.Version == o.Version && bytes.Equal(i.data, o.data)
}

// inEffect is called when a target commits a version.
func (h *history) inEffect(w *world, t topology.TargetID, id chain.ChunkID, i *item) {
	c := h.of(chainOf(t), id)
	if n := c.place[i.Version]; n > 0 {
		if !c.versions[n-1].like(i) {
			w.fail("version %v of %s is %q at target %d and %q elsewhere", i.Version, id, i.data, t, c.versions[n-1].data)
		}
		return
	}
	by := i.Applied[len(i.Applied)-1]
	w.note("target %d: %s of chain %d is %q in version %v, by client %d's request %d", t, id, chainOf(t), i.data, i.Version, by.Client, by.Seq)
	if n := len(c.versions); n > 0 && c.versions[n-1].Version.Compare(i.Version) >= 0 {
		w.fail("target %d puts %v of %s into effect after %v", t, i.Version, id, c.versions[n-1].Version)
	}
	if v, ok := h.applied[requestKey{by.Client, by.Seq}]; ok {
		w.fail("request %d of client %d is in %v and in %v", by.Seq, by.Client, v, i.Version)
	}
	h.applied[requestKey{by.Client, by.Seq}] = i.Version
	c.versions = append(c.versions, i)
	c.place[i.Version] = len(c.versions)
}

// acknowledged is told when a client learns that its write is done.
func (h *history) acknowledged(w *world, c int, id chain.ChunkID, q chain.Request) {
	v, ok := h.applied[requestKey{q.Client, q.Seq}]
	if !ok {
		w.fail("request %d of client %d is acknowledged, and nobody has it", q.Seq, q.Client)
		return
	}
	k := h.of(c, id)
	k.shown = max(k.shown, k.place[v])
}

// read is told what a client is shown that began to ask when floor had been shown.
func (h *history) read(w *world, c int, id chain.ChunkID, t topology.TargetID, v chain.Version, data []byte, floor int) {
	k := h.of(c, id)
	n := k.place[v]
	if v == (chain.Version{}) {
		for n = floor; n > 0 && n <= len(k.versions) && !k.versions[n-1].Removed; n++ {
		}
		if n > len(k.versions) {
			w.fail("target %d shows no chunk %s, and %v had been shown before", t, id, k.versions[floor-1].Version)
			return
		}
	}
	if n < floor {
		w.fail("target %d shows %v of %s, and %v had been shown before", t, v, id, k.versions[floor-1].Version)
		return
	}
	if n > 0 && v != (chain.Version{}) && !bytes.Equal(data, k.versions[n-1].data) {
		w.fail("target %d shows %q as version %v of %s, which is %q", t, data, v, id, k.versions[n-1].data)
	}
	k.shown = max(k.shown, n)
}
