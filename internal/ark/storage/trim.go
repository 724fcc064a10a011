package storage

import (
	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/storage/chunkstore"
)

// serveTrim truncates or measures the chunks of a file, as the head of their chain.
func (s *Server) serveTrim(r *wire.Request, q *wire.TrimRequest) error {
	if q.Length < 0 || q.ChunkBytes <= 0 || q.ChunkBytes > chunkstore.MaxChunkBytes {
		return wire.Refused(wire.Invalid, "length %d or chunk size %d is out of range", q.Length, q.ChunkBytes)
	}
	if s.foreign(q.FileSystem) {
		return wire.ErrForeign
	}
	t := s.targets.forClients(q.Chain)
	if t == nil || !t.isHead() {
		return wire.Refused(wire.NotReady, "this server is not the head of chain %d", q.Chain)
	}
	s.tasks.Go(func() { t.trim(r, q) })
	return nil
}

// isHead reports whether the target is the head of its chain, and has every acknowledged write.
func (t *target) isHead() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	me, _ := t.chain.Member(t.id)
	return t.core.Current(t.s.now()) && t.chain.Head() == t.id && !me.Fenced
}

func (t *target) trim(r *wire.Request, q *wire.TrimRequest) {
	t.mu.Lock()
	m, writes := &wire.TrimResponse{Time: t.clusterTime}, t.newOwnWrites() // m is guarded by t.mu
	t.mu.Unlock()
	for _, chunk := range t.disk.Chunks(t.id, wire.ChunkPrefix(q.Inode)) {
		_, index := wire.SplitChunkID(chunk)
		start := int64(index) * q.ChunkBytes
		keep := max(0, q.Length-start)
		if keep >= q.ChunkBytes {
			continue
		}
		c := t.disk.Describe(t.id, chunk)
		overwritten := t.s.cfg.Router.Restores().Overwritten(c.At, c.Version.Chain)
		if q.Measure {
			keep = chunkstore.MaxChunkBytes
		} else if max(c.Length, c.Pending) <= keep && (keep > 0 || !overwritten) { // even an empty one is unreadable
			continue
		}
		if keep > 0 && c.Pending == 0 && overwritten {
			continue // a new version would hide that it is overwritten
		}
		change := chain.Change{Truncate: true, Offset: keep}
		writes.start(chain.Write{Chunk: chunk, Change: change, Truncations: q.Truncations, Trim: true}, func() {
			now := t.disk.Describe(t.id, chunk)
			m.Time = max(m.Time, now.At)
			if q.Measure && now.Length > 0 {
				m.Written = append(m.Written, namespace.Range{Start: start, End: start + now.Length})
			}
		})
	}
	writes.reply(r, m)
}
