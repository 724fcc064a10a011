package server

import "sort"

// outBuffer is output for one connection: bytes of its own, with shared segments spliced in between.
type outBuffer struct {
	b       []byte
	splices []splice // in order
	shared  int      // bytes of the splices
	sent    int      // of size()
}

// splice inserts a segment before b[at].
type splice struct {
	*segment
	at    int
	start int // at, plus the bytes of the earlier splices
}

func (p *pools) newOut() *outBuffer { return p.outs.Get().(*outBuffer) }

func (p *pools) freeOut(o *outBuffer) {
	if cap(o.b) <= pooledBytes {
		o.b, o.splices, o.shared, o.sent = o.b[:0], nil, 0, 0
		p.outs.Put(o)
	}
}

func (o *outBuffer) size() int { return len(o.b) + o.shared }

// insert adds a segment after at bytes of the buffer's own, and takes over the caller's reference to it.
func (o *outBuffer) insert(at int, s *segment) {
	o.splices = append(o.splices, splice{s, at, at + o.shared})
	o.shared += len(s.data)
}

// cut removes the splices after the first n, and returns them.
func (o *outBuffer) cut(n int) []splice {
	removed := o.splices[n:]
	for _, s := range removed {
		o.shared -= len(s.data)
	}
	o.splices = o.splices[:n:n]
	return removed
}

// from returns the contiguous bytes that begin at an offset.
func (o *outBuffer) from(offset int) []byte {
	i := sort.Search(len(o.splices), func(i int) bool { return o.splices[i].start+len(o.splices[i].data) > offset })
	if i == len(o.splices) {
		return o.b[offset-o.shared:]
	}
	s := o.splices[i]
	if offset >= s.start {
		return s.data[offset-s.start:]
	}
	return o.b[s.at-(s.start-offset) : s.at]
}

// next returns up to limit of the unsent bytes. It joins short pieces in scratch, so that a reply's header does not
// become a packet of its own.
func (o *outBuffer) next(limit int, scratch []byte) []byte {
	limit = min(limit, o.size()-o.sent)
	scratch = scratch[:min(limit, len(scratch))]
	if piece := o.from(o.sent); len(piece) >= len(scratch) {
		return piece[:min(limit, len(piece))]
	}
	for n := 0; n < len(scratch); {
		n += copy(scratch[n:], o.from(o.sent+n))
	}
	return scratch
}
