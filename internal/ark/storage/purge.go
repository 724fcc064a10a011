package storage

import (
	"sync"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/wire"
)

// purge removes the chunks of files, as the head of their chain.
func (s *Server) purge(r *wire.Request, p *wire.PurgeRequest) error {
	if s.foreign(p.FileSystem) {
		return wire.ErrForeign
	}
	t := s.targets.forClients(p.Chain)
	if t == nil || !t.current() {
		return wire.Refused(wire.NotReady, "chain %d is not on this server", p.Chain)
	}
	s.tasks.Go(func() {
		failed := false // guarded by t.mu
		var wg sync.WaitGroup
		free := make(chan struct{}, purgesAtOnce)
		prefixes := make([]chain.ChunkID, len(p.Inodes))
		for i, id := range p.Inodes {
			prefixes[i] = wire.ChunkPrefix(id)
		}
		for _, chunk := range t.disk.Chunks(t.id, prefixes...) {
			free <- struct{}{}
			wg.Add(1)
			t.remove(chunk, func(a chain.Answer) {
				failed = failed || a.Outcome != chain.OK
				<-free
				wg.Done()
			})
		}
		wg.Wait()
		if failed || t.broken() {
			r.Refuse(wire.Refused(wire.NotReady, "chain %d has changed", p.Chain))
			return
		}
		r.Reply(nil, nil, nil)
	})
	return nil
}

// remove removes a chunk from all replicas, by a write through its chain.
func (t *target) remove(chunk chain.ChunkID, answer func(chain.Answer)) {
	t.request(chunk, answer, func(core *chain.Target, now int64, from any) {
		core.Write(now, chain.Write{
			Request: chain.Request{Client: 1<<63 | t.disk.number, Seq: t.s.seq.Add(1), IssuedAt: t.clusterTime},
			Chain:   t.chain.Version, Chunk: chunk, Change: chain.Change{Remove: true}, From: from,
		})
	})
}
