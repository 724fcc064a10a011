package filecache

import (
	"context"
	"sync"

	"gopherwood/internal/ark/client"
)

// Reader reads ahead in a file that is only read, by a caller with large requests and small buffers of its own.
type Reader struct {
	stream stream

	mu        sync.Mutex
	next, run int64 // where the last read ended, and the bytes in sequence before that
}

// NewReader takes over a file.
func (c *Cache) NewReader(core *client.File) *Reader {
	return &Reader{stream: stream{f: newFile(c, core, false)}}
}

// File returns the file.
func (r *Reader) File() *client.File { return r.stream.f.core }

// Close releases the file.
func (r *Reader) Close() {
	r.stream.f.c.readers.Delete(r)
	r.stream.drop()
	r.File().Release()
}

// advance records a read, and reports whether any data have been requested ahead. A caller that reads lines repeats the
// end of its last read.
func (r *Reader) advance(off, end int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if off <= r.next && r.next < min(end, off+blockBytes) {
		off, r.run = r.next, r.run+end-r.next
	} else {
		r.run = 0
		r.stream.drop()
	}
	if r.next = end; r.run < readerAfter {
		return false
	}
	r.stream.f.c.readers.Store(r, nil)
	return r.stream.advance(off, end-off, new(r.File().Attr()))
}

// ReadRanges is client.Client.ReadRanges for ranges of the file.
func (r *Reader) ReadRanges(ctx context.Context, ranges []client.Range) {
	if len(ranges) != 1 || !r.advance(ranges[0].Offset, ranges[0].Offset+int64(len(ranges[0].Data))) {
		r.stream.f.c.client.ReadRanges(ctx, ranges)
		return
	}
	one := &ranges[0]
	r.read(ctx, one)
	one.N = int(max(0, min(int64(one.N), r.File().Attr().Length-one.Offset))) // a truncated part was read as a hole
}

// read takes what has been read ahead, and fetches the rest in one batch.
func (r *Reader) read(ctx context.Context, all *client.Range) {
	s, end := &r.stream, all.Offset+int64(len(all.Data))
	var missing []client.Range
	for at := all.Offset; at < end; {
		in := at % blockBytes
		part := all.Data[at-all.Offset:][:min(blockBytes-in, end-at)]
		if b, _ := s.take(ctx, at-in, int(in), len(part)); b != nil { // a block that has failed is read again
			copy(part, b.data[in:])
			(&View{stream: s, blocks: []*block{b}}).Release()
		} else {
			missing = append(missing, client.Range{File: all.File, Offset: at, Data: part})
		}
		at += int64(len(part))
	}
	s.f.c.client.ReadRanges(ctx, missing)
	all.N, all.Err = len(all.Data), nil
	for _, m := range missing {
		if m.Err != nil || m.N < len(m.Data) {
			all.N, all.Err = int(m.Offset-all.Offset)+m.N, m.Err
			return
		}
	}
}
