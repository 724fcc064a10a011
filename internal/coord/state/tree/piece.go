package tree

import (
	"cmp"
	"slices"

	"github.com/cespare/xxhash/v2"

	"gopherwood/internal/platform/fields"
	"gopherwood/zk"
)

// A write that is too long for one entry of the log comes in pieces:
//
//	KindPiece offset 0, KindPiece, …     they gather in the tree, beside the state; nobody can see them
//	the last KindPiece                   the write is applied, as if it had come in one
//
// Each server sends one such write at a time, in its origin stream, which gives the pieces their order and lets each
// come once. So one place for each server is enough, and its memory is bounded. What has gathered is state like any
// other: it is in the digest and in snapshots.
//
// It is kept for as long as the write may still be made whole: until its session ends or is opened anew, since then no
// more of it will come, or until the server sends the first piece of another one. Nobody but its own server knows a
// local session; what gathers for one is given up when nothing is added for stagedForMs.

// gathering is a write of which some pieces have come.
type gathering struct {
	origin  uint64 // whose stream it comes in
	session int64
	local   bool
	timeMs  int64         // of the last piece
	sum     xxhash.Digest // of data, however it was cut
	size    int           // of the whole
	data    []byte        // what has come. It only grows, so that a View may show it
}

func newGathering(origin uint64, session int64, size int) *gathering {
	g := &gathering{origin: origin, session: session, size: size}
	g.sum.Reset()
	return g
}

func (g *gathering) add(piece []byte) {
	g.data = append(g.data, piece...)
	_, _ = g.sum.Write(piece) // never fails
}

// digest is the term of the tree's digest.
func (g *gathering) digest() uint64 {
	return uint64(digester(g.origin ^ digestPieces).add(uint64(g.session)).add(fields.Flag[uint64](g.local, 1)).
		add(uint64(g.timeMs)).add(uint64(g.size)).add(uint64(len(g.data))).add(g.sum.Sum64()))
}

// serverOf is the server that an origin is a start of.
func serverOf(origin uint64) uint64 { return origin >> 48 }

// gatheringOf is where the pieces of a server are, or would be.
func (t *Tree) gatheringOf(origin uint64) (i int, found bool) {
	return slices.BinarySearchFunc(t.gathering, serverOf(origin), func(g *gathering, server uint64) int { return cmp.Compare(serverOf(g.origin), server) })
}

// gather takes a piece. If it is the last one, c becomes the whole write, which is to be applied.
func (t *Tree) gather(x *txn, c *Command) (whole bool) {
	if x.r.Code = t.checkSession(x); x.r.Code != zk.OK {
		return false
	}
	i, found := t.gatheringOf(x.env.Origin)
	switch {
	case c.Size > MaxPiecesBytes, c.Offset > c.Size, uint64(len(c.Data)) > c.Size-c.Offset, len(c.Data) == 0:
		x.r.Code = zk.ErrBadArguments
		return false
	case c.Offset == 0:
		if found {
			t.gathering = slices.Delete(t.gathering, i, i+1)
		}
		g := newGathering(x.env.Origin, c.Session, int(c.Size))
		g.local, g.data = c.Local, make([]byte, 0, c.Size)
		t.gathering = slices.Insert(t.gathering, i, g)
	case !found || t.gathering[i].origin != x.env.Origin || t.gathering[i].session != c.Session ||
		uint64(len(t.gathering[i].data)) != c.Offset || uint64(t.gathering[i].size) != c.Size:
		x.r.Code = zk.ErrSystem // those before it were given up
		return false
	}
	g := t.gathering[i]
	g.add(c.Data)
	g.timeMs = x.env.TimeMs
	if len(g.data) < g.size {
		return false
	}
	t.gathering = slices.Delete(t.gathering, i, i+1)
	session, local := c.Session, c.Local
	*c = Command{} // nothing that is kept for the next command may hold on to so much memory
	if err := c.Decode(g.data); err != nil || c.Session != session || c.Local != local || c.Kind != KindWrite && c.Kind != KindMulti {
		x.r.Code = zk.ErrMarshalling
		return false
	}
	return true
}

// forgetPieces throws away the pieces of a session that has ended, or whose client has come back: it has given up what
// it had sent before.
func (t *Tree) forgetPieces(session int64) {
	t.gathering = slices.DeleteFunc(t.gathering, func(g *gathering) bool { return g.session == session })
}
