package storage

import (
	"context"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/platform/buffer"
)

// Admit waits until n bytes of a client's data fit into the write budget; see wire.Server.
func (s *Server) Admit(ctx context.Context, k wire.Kind, n int) (func(), error) {
	var budget int64
	var active int32
	if k == wire.KindWrite { // the head of its chain has admitted any other
		budget = int64(n)
		if err := s.writeBudget.Acquire(ctx, budget); err != nil {
			return nil, err
		}
	}
	if wire.IsBulk(n) {
		active = 1
	}
	s.uploads.active.Add(active)
	return func() {
		s.uploads.active.Add(-active)
		s.writeBudget.Release(budget)
	}, nil
}

// Serve handles a storage request.
func (s *Server) Serve(r *wire.Request) {
	var err error
	switch r.Kind {
	case wire.KindWrite:
		err = wire.HandleExact(r, s.write)
	case wire.KindRead:
		err = wire.Handle(r, s.read)
	case wire.KindReads:
		err = wire.Handle(r, s.serveReads)
	case wire.KindForward:
		err = wire.HandleExact(r, s.receive)
	case wire.KindRelay:
		err = wire.HandleExact(r, s.serveRelay)
	case wire.KindCopy:
		err = wire.HandleExact(r, s.serveCopy)
	case wire.KindPurge:
		err = wire.HandleExact(r, s.purge)
	case wire.KindTrim:
		err = wire.HandleExact(r, s.serveTrim)
	case wire.KindList:
		err = wire.HandleExact(r, s.serveList)
	case wire.KindFetch:
		err = wire.HandleExact(r, s.serveFetch)
	case wire.KindRelease:
		err = wire.HandleExact(r, s.serveRelease)
	case wire.KindBackup:
		err = wire.Handle(r, s.backups.serve)
	case wire.KindIdentify:
		s.twins.identified.Add(1)
		r.Reply(&wire.Identity{FileSystem: s.fileSystem, Server: s.cfg.Server}, nil, nil)
	default:
		err = wire.Refused(wire.Unknown, "the storage server does not support request %d; is the client a newer version?", r.Kind)
	}
	if err != nil {
		r.Refuse(err)
	}
}

var moved = chain.Answer{Outcome: chain.Moved}

// write validates a client's write, and passes it to this server's target in the chain, which replies later.
func (s *Server) write(r *wire.Request, w *wire.WriteRequest) error {
	attach(&w.Change, r)
	if err := check(w.Chunk, w.Change.Offset, len(w.Change.Data)); err != nil {
		return err
	}
	if w.Change.Truncate || !w.Change.Valid(chunkstore.MaxChunkBytes) {
		return wire.Refused(wire.Invalid, "a write has up to %d ranges, in order, which add up to its data", chain.MaxPieces)
	}
	if !verify(&w.Change, w.Sum) {
		return wire.Refused(wire.NotReady, "the data was corrupted in transit")
	}
	if s.foreign(w.FileSystem) {
		return wire.ErrForeign
	}
	if t := s.targets.forClients(w.Chain); t != nil {
		t.write(r, w)
	} else {
		r.Reply(&wire.WriteResponse{Answer: moved}, nil, nil)
	}
	return nil
}

// attach gives a change the data of its request.
func attach(c *chain.Change, r *wire.Request) {
	c.Data = r.Data
	if u, ok := r.Sink.(*upload); ok {
		c.Data, c.Upload = u.data, u
	}
}

// verify computes the checksums of a change's pages, and compares them with the sender's checksum.
func verify(c *chain.Change, sent uint32) bool {
	c.Sums = sum.Pages(c.Offset, c.Data)
	return sum.All(c.Offset, len(c.Data), c.Sums) == sent
}

// foreign reports whether a request is meant for another file system.
func (s *Server) foreign(id uint64) bool { return id != 0 && id != s.fileSystem }

// check refuses an invalid chunk name or range.
func check(chunk chain.ChunkID, offset int64, n int) error {
	switch {
	case len(chunk) != wire.ChunkIDBytes:
		return wire.Refused(wire.Invalid, "the name of a chunk has %d bytes, not %d", wire.ChunkIDBytes, len(chunk))
	case offset < 0 || offset > chunkstore.MaxChunkBytes-int64(n):
		return wire.Refused(wire.Invalid, "a chunk has up to %d bytes: %d at %d can't be written", chunkstore.MaxChunkBytes, n, offset)
	}
	return nil
}

func (s *Server) read(r *wire.Request, q *wire.ReadRequest) error {
	if q.Offset < 0 || q.Bytes < 0 || q.Bytes > chunkstore.MaxChunkBytes {
		return wire.Refused(wire.Invalid, "a read has up to %d bytes, not %d at %d", chunkstore.MaxChunkBytes, q.Bytes, q.Offset)
	}
	if s.foreign(q.FileSystem) {
		return wire.ErrForeign
	}
	t := s.targets.forClients(q.Chain)
	if t == nil {
		r.Reply(&wire.ReadResponse{Answer: moved}, nil, nil)
		return nil
	}
	t.request(q.Chunk, func(a chain.Answer) {
		var c *chunkstore.Chunk
		if a.Outcome == chain.OK && a.Version != (chain.Version{}) {
			c = t.disk.Committed(t.id, q.Chunk) // the version in the answer, as the target is locked
		}
		if c == nil && t.broken() {
			a = moved
		}
		if c == nil {
			r.Reply(&wire.ReadResponse{Answer: a}, nil, nil)
			return
		}
		s.startRead(func() { t.disk.serveRead(r, q, a, c) })
	}, func(now int64, from *call) {
		t.core.Read(now, chain.Read{Chain: q.Version, Chunk: q.Chunk, From: from})
	})
	return nil
}

// overwritten reports whether a chunk was written after a restored backup, so that it does not match its file.
func (s *Server) overwritten(c *chunkstore.Chunk) bool {
	return s.cfg.Router.Restores().Overwritten(c.WrittenAt(), c.Version().Chain)
}

// startRead runs a read in the background. The disks stay open until it has ended.
func (s *Server) startRead(read func()) {
	s.tasks.Add(1)
	s.pool.Do(func() {
		defer s.tasks.Done()
		read()
	})
}

// serveRead answers a read with data, once they fit into the disk's read budget.
func (d *disk) serveRead(r *wire.Request, q *wire.ReadRequest, a chain.Answer, c *chunkstore.Chunk) {
	defer c.Release()
	if d.s.overwritten(c) {
		r.Reply(&wire.ReadResponse{Answer: a, Lost: true, Overwritten: true}, nil, nil)
		return
	}
	n := int64(q.Bytes)
	if d.reads.Acquire(d.s.ctx, n) != nil {
		r.Reply(&wire.ReadResponse{Answer: moved}, nil, nil)
		return
	}
	c.Unverified = q.Unverified
	data, err := c.ReadBorrowed(q.Offset, q.Bytes)
	if err != nil {
		d.reads.Release(n)
		r.Reply(&wire.ReadResponse{Answer: a, Lost: true}, nil, nil)
		return
	}
	d.counters.read.Add(int64(len(data.Bytes)))
	r.Reply(&wire.ReadResponse{Answer: a, Sum: data.Sum}, data.Bytes, func() {
		buffer.Put(data.Bytes)
		d.reads.Release(n)
	})
}

// receive handles a chain message from another target. The reply does not acknowledge a write: chain.Ack does, in a
// request of its own.
func (s *Server) receive(r *wire.Request, p *wire.ForwardRequest) error {
	m := &p.Message
	if p.Relayed.Bytes != 0 && r.Sink == nil {
		return errNoPrefix
	}
	attach(&m.Change, r)
	if m.NamesChunk() {
		if err := check(m.Chunk, m.Change.Offset, len(m.Change.Data)); err != nil {
			return err
		}
	}
	if !m.Change.Valid(chunkstore.MaxChunkBytes) {
		return wire.Refused(wire.Invalid, "the ranges of a change do not fit its data")
	}
	t := s.targets.usable(m.To)
	if t == nil || !verify(&m.Change, p.Sum) { // it will be resent
		r.Reply(nil, nil, nil)
		return nil
	}
	t.receive(m, func() {
		if m.Kind != chain.Copy || s.ctx.Err() != nil {
			r.Reply(nil, nil, nil)
			return
		}
		s.tasks.Go(func() { // backpressure: the source of a resync sends no faster than this disk writes
			select {
			case <-t.disk.Written(t.id, m.Chunk):
			case <-time.After(copyWait):
			case <-s.ctx.Done():
			}
			r.Reply(nil, nil, nil)
		})
	})
	return nil
}
