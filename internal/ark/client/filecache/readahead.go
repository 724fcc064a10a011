package filecache

import (
	"context"
	"sync"
	"time"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/concurrent"
)

// stream reads ahead for a handle that reads sequentially. The window grows with the sequential run while that helps,
// up to the handle's share of the budget.
type stream struct {
	f *file
	// validates says that a block is used only if a replica confirms, during the read, that its chunk is unchanged.
	validates bool

	mu        sync.Mutex       // guards the fields below, and the blocks' counters
	next      int64            // where the last read ended
	run       int64            // bytes in sequence
	requested int64            // blocks have been requested up to here
	last      time.Time        // of the last read, or when a block last arrived
	arriving  int              // requests in flight
	blocks    map[int64]*block // by offset
	window    client.StreamWindow
	edits     [2]uint64 // file.edits and Attr.Edits before the blocks were requested
}

// block is a unit of read-ahead data.
type block struct {
	data    []byte
	version chain.Version // only if the stream validates
	err     error
	done    chan struct{}
	users   int   // the stream, the request, and readers
	cost    int64 // bytes that count against the budget
	read    int   // bytes that readers have taken
}

// View is the result of a read. Its parts are valid until Release, and must not be modified.
type View struct {
	Parts [][]byte

	stream *stream
	blocks []*block
}

// Release must be called once.
func (v *View) Release() {
	if len(v.blocks) == 0 {
		return
	}
	v.stream.mu.Lock()
	defer v.stream.mu.Unlock()
	for _, b := range v.blocks {
		v.stream.releaseLocked(b)
	}
}

// shorten keeps at most n bytes.
func (v *View) shorten(n int64) {
	for i, part := range v.Parts {
		v.Parts[i] = part[:max(0, min(int64(len(part)), n))]
		n -= int64(len(part))
	}
}

// read returns as many bytes as p has. a are the file's attributes. After an error the view is empty.
func (s *stream) read(ctx context.Context, p []byte, off int64, a *namespace.Attr) (View, error) {
	v, ahead := View{stream: s}, s.advance(off, int64(len(p)), a)
	for len(p) > 0 {
		in, n := off%blockBytes, len(p)
		var b *block
		var err error
		if ahead {
			n = min(n, int(blockBytes-in))
			b, err = s.take(ctx, off-in, int(in), n)
		}
		if err != nil && s.f.c.pooled { // a second attempt would double the timeout
			v.Release()
			return View{}, err
		}
		if b != nil {
			v.Parts, v.blocks = append(v.Parts, b.data[in:int(in)+n]), append(v.blocks, b)
		} else if err := s.f.read(ctx, p[:n], off); err == nil {
			v.Parts = append(v.Parts, p[:n])
		} else {
			v.Release()
			return View{}, err
		}
		p, off = p[n:], off+int64(n)
	}
	return v, nil
}

// advance records a read, requests more blocks, and reports whether there are any.
func (s *stream) advance(off, n int64, a *namespace.Attr) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	near := off == s.next || s.run > 0 && max(off-s.next, s.next-off) <= min(s.run+n, reorderSpan)
	if !near || !s.f.current(s.edits) {
		s.dropLocked()
		s.run, s.next, s.edits, s.window = 0, off+n, [2]uint64{s.f.edits.Load(), a.Edits}, client.StreamWindow{}
		return false
	}
	if s.next > 0 {
		s.run += n
	}
	s.next, s.last = max(s.next, off+n), time.Now()
	for at := range s.blocks {
		if at+blockBytes+reorderSpan <= off {
			s.removeLocked(at)
		}
	}
	if s.run >= aheadAfter && (!s.validates || s.f.core.ChunkBytes()%blockBytes == 0) {
		s.window.Advance(s.last, n, s.limit())
		s.fillLocked(a.Length)
	}
	return len(s.blocks) > 0
}

// limit returns the stream's share of the budget, of which some is left for a new one.
func (s *stream) limit() int64 {
	c := s.f.c
	n := c.streams.Load()
	return max(c.cfg.Ahead/(n+1), (c.cfg.Ahead-client.MinStreamWindow)/max(n, 1), blockBytes)
}

func (s *stream) fillLocked(length int64) {
	c := s.f.c
	window, own := min(2*s.run, s.window.Size(s.limit())), int64(0)
	if c.pooled {
		window, own = max(window, ownAhead), ownAhead
	}
	s.requested = max(s.requested, (s.next+blockBytes-1)/blockBytes*blockBytes)
	for ; s.requested < min(length, s.next+window); s.requested += blockBytes {
		at := s.requested
		if at >= s.next+own && c.ahead.Load()+blockBytes > c.cfg.Ahead {
			return
		}
		b := &block{data: buffer.Get(int(min(blockBytes, length-at))), done: make(chan struct{}), users: 2}
		if s.blocks == nil {
			s.blocks = make(map[int64]*block)
		}
		if s.blocks[at] = b; len(s.blocks) == 1 {
			c.streams.Add(1)
		}
		b.cost = int64(cap(b.data))
		c.ahead.Add(b.cost)
		s.arriving++
		go func() {
			b.version, b.err = s.fetch(s.f.ctx, b.data, at)
			close(b.done)
			s.mu.Lock()
			defer s.mu.Unlock()
			s.last, s.arriving = time.Now(), s.arriving-1
			s.releaseLocked(b)
		}()
	}
}

// fetch reads from the servers. If the stream validates, p lies within one chunk, whose version it returns.
func (s *stream) fetch(ctx context.Context, p []byte, off int64) (chain.Version, error) {
	if !s.validates {
		return chain.Version{}, s.f.read(ctx, p, off)
	}
	if err := s.f.dirty.flush(ctx, off, off+blockBytes); err != nil {
		return chain.Version{}, err
	}
	size := s.f.core.ChunkBytes()
	return s.f.core.ReadVersion(ctx, uint32(off/size), off%size, p)
}

// take returns the block at file offset at if it has n bytes from offset in, or else nil and the error of
// its request, if any. The caller must release the block.
func (s *stream) take(ctx context.Context, at int64, in, n int) (*block, error) {
	s.mu.Lock()
	b := s.blocks[at]
	if b == nil {
		s.mu.Unlock()
		return nil, nil
	}
	b.users++
	s.mu.Unlock()
	var current chain.Version
	var err error
	if s.validates {
		current, err = s.fetch(ctx, nil, at)
	}
	began := time.Now() // a larger window would only lengthen the queues in which that request has waited
	if err == nil {
		err = concurrent.Await(ctx, b.done)
	}
	if err == nil {
		err = b.err
	}
	changed := err == nil && s.validates && (current != b.version || current == chain.Version{})
	ok := err == nil && !changed && in+n <= len(b.data)
	s.mu.Lock()
	defer s.mu.Unlock()
	if changed { // another host is writing, or the file has holes
		s.dropLocked()
		s.run = 0
	}
	s.window.Waited(time.Since(began))
	if b.read += n; (!ok || b.read >= len(b.data)) && s.blocks[at] == b {
		s.removeLocked(at)
	}
	if !ok {
		s.releaseLocked(b)
		return nil, err
	}
	return b, nil
}

func (s *stream) removeLocked(at int64) {
	b := s.blocks[at]
	if s.f.c.pooled { // a Buffer keeps its last block for as long as it likes
		s.f.c.ahead.Add(-b.cost)
		b.cost = 0
	}
	s.releaseLocked(b)
	if delete(s.blocks, at); len(s.blocks) == 0 {
		s.f.c.streams.Add(-1)
	}
}

func (s *stream) releaseLocked(b *block) {
	if b.users--; b.users == 0 {
		s.f.c.ahead.Add(-b.cost)
		buffer.Put(b.data)
	}
}

func (s *stream) dropLocked() {
	for at := range s.blocks {
		s.removeLocked(at)
	}
	s.requested = 0
}

func (s *stream) drop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropLocked()
}

// expire drops the blocks of a reader that has paused. One that waits for a slow link has not.
func (s *stream) expire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.blocks) > 0 && s.arriving == 0 && time.Since(s.last) > aheadIdle {
		s.dropLocked()
	}
}
