package fsck

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// salvageClient is the client number of writes that put quarantined chunks back. No session or disk has it.
const salvageClient = 1 << 63

// best is the newest intact version in quarantine.
func (c *chunk) best() (d displaced, ok bool) {
	for _, q := range c.quarantined {
		if !q.Corrupt && (!ok || q.Version.Compare(d.Version) > 0) {
			d, ok = q, true
		}
	}
	return d, ok
}

// immutable reports whether the file's contents have never changed. A restore may have lost the record of an edit.
func (f *file) immutable() bool { return f.Sealed && f.scan.inEpoch(f.DataID()) }

// inEpoch reports whether an inode was made since the last restore, so that the metadata know its whole history.
func (s *scan) inEpoch(id namespace.Inode) bool {
	return uint64(id) > s.Topology.Epoch<<namespace.EpochShift
}

// salvage puts a quarantined version back if the chain's is lost or older. That needs the operator's consent unless the
// file is immutable: the version may not be the last one.
func (f *file) salvage(ctx context.Context, at location, c *chunk) error {
	s := f.scan
	q, ok := c.best()
	if !ok || s.Sources != nil {
		return nil
	}
	have := c.newest().Version
	lost, older := f.classify(at, c) >= wire.Corrupt, have.Compare(q.Version) < 0
	if !lost && (!older || f.immutable()) {
		return nil
	}
	if !older && !f.immutable() && f.batch.replicas[at.chain] < len(s.Topology.Chains[at.chain].Members) {
		return nil // an absent replica may have the later version intact
	}
	if !s.Salvage && len(c.replicas) == 0 && f.minLength(at) == 0 {
		return nil // no writer has synced it
	}
	if !s.Salvage && !(f.immutable() && q.Length >= f.minLength(at)) {
		f.note(wire.Outdated, at)
		return nil
	}
	if err := s.Names.Err(); err != nil {
		return err
	}
	if err := s.putBack(ctx, q, have); err != nil {
		if s.Salvage {
			return fmt.Errorf("salvage a chunk on chain %d: %w; run the command again", at.chain, err)
		}
		return nil // the next check tries again
	}
	s.report.Summary.Salvaged++
	s.discardVersion(c, q.Version)
	c.replicas = slices.Repeat([]chain.Listed{q.Listed}, f.batch.replicas[at.chain])
	return nil
}

// putBack writes a quarantined version through its chain, if the chunk still has the version that the check saw.
func (s *scan) putBack(ctx context.Context, q displaced, have chain.Version) error {
	data, got := make([]byte, q.Length), &wire.FetchResponse{}
	if _, err := s.call(ctx, q.target, wire.KindFetch, &wire.FetchRequest{Target: q.target, Chunk: q.Chunk, Version: q.Version, Bytes: len(data)}, nil, got, data); err != nil {
		return err
	}
	if !got.OK || got.Sum != sum.Of(data) {
		return errors.New("the quarantined copy is corrupt")
	}
	c, now, wrote := s.cluster.Cluster().Chains[q.target.Chain()], time.Now().UnixMicro(), &wire.WriteResponse{}
	// A cancelled check waits for the write. Otherwise the next check could find the chunk on only some replicas.
	writing, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(writeGrace, cancel) })()
	_, err := s.call(writing, c.Head(), wire.KindWrite, &wire.WriteRequest{
		Request: chain.Request{Client: salvageClient, Seq: uint64(now), IssuedAt: now}, Chain: c.ID, Version: c.Version, Chunk: q.Chunk,
		Change: chain.Change{Whole: true}, Sum: got.Sum, FileSystem: s.Topology.ID, IfVersion: &have,
	}, data, wrote, nil)
	if err == nil && (wrote.Outcome != chain.OK || wrote.NoSpace) {
		err = errors.New("the chain is full or not writable, or the chunk has just been written")
	}
	return err
}

// releaseQuarantined discards the quarantined chunks of a healthy file, if they can't differ from the chain's or the
// operator requested it.
func (f *file) releaseQuarantined() {
	if f.worst.Problem == 0 && (f.immutable() || f.scan.DeleteOrphans) {
		f.scan.discard(f.chunks)
	}
}

// discardVersion discards the quarantined copies of a version that the chain has again.
func (s *scan) discardVersion(c *chunk, v chain.Version) {
	c.quarantined = slices.DeleteFunc(c.quarantined, func(q displaced) bool {
		if q.Version == v {
			s.garbage[q.target] = append(s.garbage[q.target], q.Listed)
		}
		return q.Version == v
	})
}

func (s *scan) discard(chunks map[location]*chunk) {
	for _, c := range chunks {
		for _, q := range c.quarantined {
			s.garbage[q.target] = append(s.garbage[q.target], q.Listed)
		}
		if s.DeleteOrphans && len(c.quarantined) > 0 {
			s.report.Summary.Deleted++
		}
	}
}

// release deletes the discarded chunks. The next check finds any that it fails to delete.
func (s *scan) release(ctx context.Context) {
	for t, all := range s.garbage {
		for some := range slices.Chunk(all, wire.MaxRanges) {
			if _, err := s.call(ctx, t, wire.KindRelease, &wire.ReleaseRequest{Target: t, Chunks: some}, nil, nil, nil); err == nil {
				s.report.Summary.Quarantined -= int64(len(some))
			}
		}
	}
	clear(s.garbage)
}
