package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/concurrent"
)

// A batch is only a faster first attempt. Whatever it does not deliver is read piece by piece (File.readAlone), with
// failover, retries and the handling of holes.

// Range is one read of a batch.
type Range struct {
	File   *File
	Offset int64
	Data   []byte

	N           int // bytes read; fewer than Data has after an error, or at the end of the file
	Err         error
	truncations uint64 // of the file, before the last attempt
}

// piece is a read within one chunk.
type piece struct {
	file  *File
	index uint32
	off   int64
	data  []byte

	chain  *topology.Chain
	target topology.TargetID // that the batch asks; 0: none is available
	asked  bool
	status wire.PieceStatus
	done   bool
	err    error
}

// ReadRanges reads ranges of any files, with one request for each server and wire.MaxBatchBytes.
func (c *Client) ReadRanges(ctx context.Context, ranges []Range) {
	unread := make([]*Range, len(ranges))
	for i := range ranges {
		unread[i] = &ranges[i]
	}
	for len(unread) > 0 {
		c.readRangesOnce(ctx, unread)
		unread = slices.DeleteFunc(unread, func(r *Range) bool { // what a truncation has removed was read as a hole
			return r.Err != nil || r.File.Reported().Truncations == r.truncations
		})
	}
}

func (c *Client) readRangesOnce(ctx context.Context, ranges []*Range) {
	pieces, replicas := make([]piece, 0, len(ranges)), c.replicas()
	for _, r := range ranges {
		a := r.File.Attr()
		r.N, r.truncations = int(max(0, min(int64(len(r.Data)), a.Length-r.Offset))), a.Truncations
		loaded := a.Inline && r.File.loaded(a.Edits) != nil
		for p, off, size := r.Data[:r.N], r.Offset, r.File.ChunkBytes(); len(p) > 0; {
			n := min(int64(len(p)), size-off%size, pieceBytes)
			pieces = append(pieces, piece{file: r.File, index: uint32(off / size), off: off % size, data: p[:n]})
			if one := &pieces[len(pieces)-1]; loaded {
				one.done, one.err = true, one.readAlone(ctx)
			} else if !a.Inline {
				replicas.assign(one, int(n), nil)
			}
			p, off = p[n:], off+n
		}
	}
	if len(pieces) > 1 {
		c.sendBatches(ctx, pieces)
	}
	readRest(ctx, pieces)
	for _, r := range ranges {
		left := r.N
		for r.N, r.Err = 0, nil; left > 0; left, pieces = left-len(pieces[0].data), pieces[1:] {
			if r.Err = cmp.Or(r.Err, pieces[0].err); r.Err == nil {
				r.N += len(pieces[0].data)
			}
		}
	}
}

// sendBatches asks the servers for the pieces that have a target.
func (c *Client) sendBatches(ctx context.Context, pieces []piece) {
	type batch struct {
		pieces []*piece
		bytes  int
	}
	var all []*batch
	open := make(map[uint16]*batch)
	for i := range pieces {
		p := &pieces[i]
		if p.target == 0 {
			continue
		}
		server := p.target.Slot().Server()
		b := open[server]
		if b == nil || len(b.pieces) == wire.MaxBatch || b.bytes+len(p.data) > wire.MaxBatchBytes {
			b = &batch{}
			open[server], all = b, append(all, b)
		}
		b.pieces, b.bytes = append(b.pieces, p), b.bytes+len(p.data)
	}
	concurrent.Each(len(all), c.Parallelism(), func(i int) { c.readBatch(ctx, all[i].pieces) })
}

// readBatch reads pieces from the server of their targets. It asks again for postponed ones while there is progress.
func (c *Client) readBatch(ctx context.Context, pieces []*piece) {
	for len(pieces) > 0 && c.askServer(ctx, pieces) > 0 {
		pieces = slices.DeleteFunc(pieces, func(p *piece) bool { return p.status != wire.PiecePostponed })
	}
}

// askServer sends one request, and returns how many bytes it has delivered.
func (c *Client) askServer(parent context.Context, pieces []*piece) (delivered int) {
	ctx, cancel := c.opContext(parent)
	defer cancel()
	ctx.ReportTo(&c.downloads.progress)
	q := &wire.ReadsRequest{FileSystem: c.Cluster().ID, Pieces: make([]wire.Piece, len(pieces)), Unverified: true}
	bytes := 0
	for i, p := range pieces {
		q.Pieces[i] = wire.Piece{Chain: p.chain.ID, Version: p.chain.Version, Inode: p.file.dataID(), Index: p.index, Offset: p.off, Bytes: len(p.data)}
		p.asked, p.status, bytes = true, wire.PiecePostponed, bytes+len(p.data)
	}
	permit, err := c.downloads.acquire(ctx, bytes)
	if err != nil {
		return 0
	}
	defer func() { c.downloads.release(permit, delivered) }()
	link := c.router.Server(pieces[0].target.Slot().Server())
	if link == nil || link.Suspect() {
		return 0
	}
	one := wire.WithIdleTimeout(ctx, c.readAttemptTime()+link.Delay())
	defer one.Cancel()
	measured := c.router.Reads.Begin(pieces[0].target.Slot().Server(), bytes)
	defer func() { measured.End(delivered == bytes) }()
	c.hedge(measured, one, *pieces[0].chain, pieces[0].target)
	var answer wire.ReadsResponse
	invalid := func(r wire.PieceResult) bool { return r.Piece < 0 || r.Piece >= len(pieces) }
	_, err = link.Scatter(one, wire.KindReads, q, &answer, bytes, func() (into [][]byte) {
		answer.Results = slices.DeleteFunc(answer.Results, invalid)
		for _, r := range answer.Results {
			if r.Status == wire.PieceRead {
				into = append(into, pieces[r.Piece].data)
			}
		}
		return into
	})
	if err != nil {
		return 0
	}
	c.observeTime(answer.Time)
	for _, r := range answer.Results {
		p := pieces[r.Piece]
		if p.status, p.done = r.Status, r.Status == wire.PieceRead && sum.Of(p.data) == r.Sum; p.done {
			delivered += len(p.data)
		} else if r.Status == wire.PieceRead {
			c.reportMismatch(ctx, p.target, wire.ReadRequest{
				Chain: p.chain.ID, Version: p.chain.Version, Chunk: wire.ChunkID(p.file.dataID(), p.index),
				Offset: p.off, Bytes: len(p.data), FileSystem: q.FileSystem,
			}, p.data)
		}
	}
	c.identity.read.Add(int64(delivered))
	return delivered
}

// readAlone reads a piece that a batch has not delivered. It begins with another replica if that one was at fault.
func (p *piece) readAlone(ctx context.Context) error {
	if !p.asked || p.status == wire.PieceBusy || p.status == wire.PieceShort || p.status == wire.PieceMoved {
		return p.file.readAlone(ctx, p.index, p.off, p.data, 0)
	}
	return p.file.readAlone(ctx, p.index, p.off, p.data, p.target)
}

// readRest reads the pieces that are not done. They share a timeout, instead of each waiting in turn; so those without an
// available replica come last.
func readRest(ctx context.Context, pieces []piece) {
	var available, others []*piece
	for i := range pieces {
		if p := &pieces[i]; !p.done && p.target != 0 {
			available = append(available, p)
		} else if !p.done {
			others = append(others, p)
		}
	}
	rest := append(available, others...)
	if len(rest) == 1 {
		rest[0].err = rest[0].readAlone(ctx)
		return
	}
	var timedOut atomic.Pointer[error]
	concurrent.Each(len(rest), singlesAtOnce, func(i int) {
		p := rest[i]
		if err := timedOut.Load(); err != nil {
			p.err = *err
			return
		}
		p.err = p.readAlone(ctx)
		if errors.Is(p.err, ErrUnknown) || errors.Is(p.err, context.DeadlineExceeded) {
			timedOut.Store(&p.err)
		}
	})
}
