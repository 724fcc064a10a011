package storage

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/platform/buffer"
)

// batchRead serves a wire.ReadsRequest. Each disk reads its pieces in waves. The response is sent when all are done, or
// after batchTime, so a slow or hung disk does not hold up the pieces on other disks.
type batchRead struct {
	s          *Server
	r          *wire.Request
	pieces     []wire.Piece
	unverified bool

	mu       sync.Mutex // guards the fields below
	sent     bool
	response wire.ReadsResponse
	data     [][]byte
	release  []func() // called when the data have been sent
}

// placedPiece is the index of a piece in the request, and its target.
type placedPiece struct {
	index  int
	target *target
}

// pieceAnswer is what a chain says about a piece.
type pieceAnswer struct {
	status wire.PieceStatus
	time   int64 // see chain.Answer
}

// diskReads are the pieces of a batch on one disk.
type diskReads struct {
	reads  []chunkstore.Read
	pieces []int // the index of each in the request
	bytes  int64
}

func (s *Server) serveReads(r *wire.Request, q *wire.ReadsRequest) error {
	if err := checkPieces(q.Pieces); err != nil {
		return err
	}
	if s.foreign(q.FileSystem) {
		return wire.ErrForeign
	}
	s.startRead((&batchRead{s: s, r: r, pieces: q.Pieces, unverified: q.Unverified}).run)
	return nil
}

func checkPieces(pieces []wire.Piece) error {
	bytes := 0
	for _, p := range pieces {
		if p.Offset < 0 || p.Offset > chunkstore.MaxChunkBytes || p.Bytes <= 0 || p.Bytes > wire.MaxBatchBytes {
			return wire.Refused(wire.Invalid, "a piece has 1 to %d bytes within a chunk, not %d at %d", wire.MaxBatchBytes, p.Bytes, p.Offset)
		}
		bytes += p.Bytes
	}
	if len(pieces) > wire.MaxBatch || bytes > wire.MaxBatchBytes {
		return wire.Refused(wire.Invalid, "a batch has up to %d pieces and %d bytes, not %d and %d", wire.MaxBatch, wire.MaxBatchBytes, len(pieces), bytes)
	}
	return nil
}

func (b *batchRead) run() {
	disks := b.group()
	ctx, cancel := context.WithTimeout(b.s.ctx, batchTime)
	defer cancel()
	defer context.AfterFunc(ctx, b.respond)()
	var others sync.WaitGroup
	for d, some := range disks {
		if delete(disks, d); len(disks) > 0 {
			others.Go(func() { b.read(ctx, d, some) })
		} else {
			b.read(ctx, d, some)
		}
	}
	others.Wait()
	b.respond()
}

// group divides the pieces among the disks, and records the results of those that no disk has.
func (b *batchRead) group() map[*disk][]placedPiece {
	disks := make(map[*disk][]placedPiece, 1)
	b.response.Results = make([]wire.PieceResult, 0, len(b.pieces))
	for i, p := range b.pieces {
		if t := b.s.targets.forClients(p.Chain); t != nil {
			disks[t.disk] = append(disks[t.disk], placedPiece{i, t})
		} else {
			b.response.Results = append(b.response.Results, wire.PieceResult{Piece: i, Status: wire.PieceMoved})
		}
	}
	return disks
}

// open takes the committed version of the chunks of a disk's pieces, and records the results of those that can't be read.
// It takes at most half of batchTime to read their rows, and leaves the other pieces for the next request.
func (b *batchRead) open(d *disk, pieces []placedPiece) (some diskReads) {
	began := b.s.now()
	d.yield.noteClient(began)
	for _, at := range pieces {
		p := &b.pieces[at.index]
		c, a := b.committed(at.target, p)
		if at.target.broken() && c == nil {
			a.status = wire.PieceMoved
		}
		if b.note(at.index, a, c == nil); c != nil {
			some.reads = append(some.reads, chunkstore.Read{Chunk: c, Offset: p.Offset, Bytes: p.Bytes})
			some.pieces, some.bytes = append(some.pieces, at.index), some.bytes+int64(p.Bytes)
		}
		if b.s.now()-began > batchTime.Milliseconds()/2 {
			break
		}
	}
	return some
}

// note adds the chain's answer for a piece to the response, unless that has been sent.
func (b *batchRead) note(piece int, a pieceAnswer, final bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.sent {
		return
	}
	if b.response.Time = max(b.response.Time, a.time); final {
		b.response.Results = append(b.response.Results, wire.PieceResult{Piece: piece, Status: a.status})
	}
}

// committed returns the chunk of a piece, or else why it can't be read.
func (b *batchRead) committed(t *target, p *wire.Piece) (*chunkstore.Chunk, pieceAnswer) {
	id := wire.ChunkID(p.Inode, p.Index)
	defer t.disk.Hold(t.id, id)()
	t.mu.Lock()
	defer t.mu.Unlock()
	if b.s.ctx.Err() != nil {
		return nil, pieceAnswer{status: wire.PieceMoved}
	}
	a := t.core.TryRead(b.s.now(), chain.Read{Chain: p.Version, Chunk: id})
	switch {
	case a.Outcome == chain.Busy:
		return nil, pieceAnswer{wire.PieceBusy, a.Time}
	case a.Outcome != chain.OK:
		return nil, pieceAnswer{wire.PieceMoved, a.Time}
	case a.Version == chain.Version{}:
		return nil, pieceAnswer{wire.PieceShort, a.Time}
	}
	c := t.disk.Committed(t.id, id)
	if c == nil {
		return nil, pieceAnswer{wire.PieceShort, a.Time}
	}
	overwritten := b.s.overwritten(c)
	if !overwritten && c.Length() >= p.Offset+int64(p.Bytes) {
		c.Unverified = b.unverified
		return c, pieceAnswer{wire.PieceRead, a.Time}
	}
	defer c.Release()
	if overwritten || c.Lost() {
		return nil, pieceAnswer{wire.PieceLost, a.Time}
	}
	return nil, pieceAnswer{wire.PieceShort, a.Time}
}

// read reads the pieces of a disk, once they fit into its read budget.
func (b *batchRead) read(ctx context.Context, d *disk, pieces []placedPiece) {
	some := b.open(d, pieces)
	defer func() {
		for _, r := range some.reads {
			r.Chunk.Release()
		}
	}()
	if d.reads.Acquire(ctx, some.bytes) != nil {
		return
	}
	unused := some.bytes
	for at := 0; at < len(some.reads) && ctx.Err() == nil; {
		end, bytes := at, int64(0)
		for most := d.wave.reads(); end < len(some.reads) && end-at < most && (end == at || bytes+int64(some.reads[end].Bytes) <= waveBytes); end++ {
			bytes += int64(some.reads[end].Bytes)
		}
		began := time.Now()
		data := d.ReadBatch(some.reads[at:end])
		d.wave.observe(end-at, time.Since(began))
		d.counters.read.Add(int64(len(data)))
		b.add(some.reads[at:end], some.pieces[at:end], data, func() {
			buffer.Put(data)
			d.reads.Release(bytes)
		})
		at, unused = end, unused-bytes
	}
	d.reads.Release(unused)
}

// waveSize is how many reads a disk completes in about waveTime. The zero value is for a disk that is not known yet.
type waveSize struct{ measured atomic.Int32 }

func (w *waveSize) reads() int { return cmp.Or(int(w.measured.Load()), firstWave) }

func (w *waveSize) observe(reads int, took time.Duration) {
	fits := int(waveTime * time.Duration(reads) / max(took, 1))
	w.measured.Store(int32(max(1, min(fits, 2*w.reads(), chunkstore.MaxBatch))))
}

// add adds a wave to the response, unless that has been sent.
func (b *batchRead) add(reads []chunkstore.Read, pieces []int, data []byte, release func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.sent {
		release()
		return
	}
	for i, r := range reads {
		result := wire.PieceResult{Piece: pieces[i], Sum: r.Sum}
		if r.Lost {
			result.Status = wire.PieceLost
		}
		b.response.Results = append(b.response.Results, result)
	}
	b.data, b.release = append(b.data, data), append(b.release, release)
}

// respond sends the response, once.
func (b *batchRead) respond() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.sent {
		return
	}
	b.sent = true
	if len(b.response.Results) < len(b.pieces) {
		b.postponeRest()
	}
	b.r.ReplyParts(&b.response, func() {
		for _, release := range b.release {
			release()
		}
	}, b.data...)
}

func (b *batchRead) postponeRest() {
	answered := make([]bool, len(b.pieces))
	for _, r := range b.response.Results {
		answered[r.Piece] = true
	}
	for i, done := range answered {
		if !done {
			b.response.Results = append(b.response.Results, wire.PieceResult{Piece: i, Status: wire.PiecePostponed})
		}
	}
}
