package fsck

import (
	"bytes"
	"context"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// file is the check of one file.
type file struct {
	*namespace.StoredFile
	scan   *scan
	batch  *batch
	chunks map[location]*chunk
	worst  wire.FileProblem
}

func (f *file) size() int64 { return int64(f.Layout.ChunkBytes) }

// count returns how many chunks the file's length spans.
func (f *file) count() int64 { return (f.Length + f.size() - 1) / f.size() }

func (f *file) locate(index int64) location {
	table := f.scan.Topology.Tables[f.Layout.Table].Chains
	return location{table[f.Layout.Chain(uint64(index), len(table))], uint32(index)}
}

// prefix returns the first n bytes of a chunk, as far as they are within the file's length. Writes beyond that are not
// synced, and may be lost without damage.
func (f *file) prefix(at location, n int64) namespace.Range {
	start := int64(at.index) * f.size()
	return namespace.Range{Start: start, End: max(start, min(start+n, f.Length))}
}

// minLength returns how long a chunk must be.
func (f *file) minLength(at location) int64 {
	r := f.prefix(at, f.size())
	if r.Start == r.End {
		return 0
	}
	return max(0, f.WrittenEnd(r)-r.Start)
}

func (f *file) present(at location) bool {
	return f.chunks[at] != nil && len(f.chunks[at].replicas) > 0
}

// examined reports whether a chain is part of this check.
func (f *file) examined(at location) bool {
	_, ok := f.scan.Sources[at.chain]
	return ok || f.scan.Sources == nil
}

func (f *file) note(p wire.Problem, at location) {
	switch offset := int64(at.index) * f.size(); {
	case p.Rank() > f.worst.Problem.Rank():
		f.worst = wire.FileProblem{Problem: p, Offset: offset, Chunks: 1}
	case p == f.worst.Problem:
		f.worst.Offset = min(f.worst.Offset, offset)
		f.worst.Chunks++
	}
}

// record queues the first n bytes of a chunk to be recorded as written, unless they are already.
func (f *file) record(at location, n int64) {
	if r := f.prefix(at, n); r.End-r.Start > f.minLength(at) {
		f.scan.seen = append(f.scan.seen, wire.FileRange{Inode: f.ID, Truncations: f.Truncations, Range: r})
	}
}

func (f *file) check(ctx context.Context) error {
	if f.Inline { // the database's checksums protect it
		at := f.locate(0) // it may have grown into that chunk after a backup
		if f.present(at) && f.overwritten(at, f.chunks[at].newest()) && !f.wasOnlyMoved(ctx, at) {
			f.report(wire.FileProblem{Problem: wire.Overwritten, Chunks: 1})
		}
		return nil
	}
	found := false
	for at, c := range f.chunks {
		if at != f.locate(int64(at.index)) {
			continue
		}
		if err := f.salvage(ctx, at, c); err != nil {
			return err
		}
		if len(c.replicas) == 0 {
			continue
		}
		found = true
		f.note(f.classify(at, c), at)
		if f.overwritten(at, c.newest()) {
			f.note(wire.Overwritten, at)
		}
		// After a restart, replicas may list the length from before an acknowledged truncation until they commit it again.
		if f.scan.Sources == nil && f.Truncations == 0 {
			f.record(at, c.newest().Length)
		}
	}
	f.findGaps()
	if !f.Sealed {
		f.checkUnrecorded(found)
	}
	if err := f.scan.Names.Err(); err != nil {
		return err
	}
	if f.worst.Problem != 0 {
		f.report(f.worst)
	}
	f.releaseQuarantined()
	return nil
}

// report gives a problem to every file that has these data.
func (f *file) report(p wire.FileProblem) {
	for id := range (namespace.Contents{Tree: f.scan.Names}).Shares().Users(&f.Attr) {
		f.scan.problems[id] = p
	}
}

// wasOnlyMoved reports whether the chunk of an inline file has the same data.
func (f *file) wasOnlyMoved(ctx context.Context, at location) bool {
	l, want := f.chunks[at].newest(), namespace.Contents{Tree: f.scan.Names}.Inline().Read(f.DataID())
	if l.Length != int64(len(want)) {
		return false
	}
	head := f.scan.cluster.Cluster().Chains[at.chain].Head()
	got, answer := make([]byte, l.Length), &wire.FetchResponse{}
	q := &wire.FetchRequest{Target: head, Chunk: l.Chunk, Version: l.Version, Bytes: len(got)}
	_, err := f.scan.call(ctx, head, wire.KindFetch, q, nil, answer, got)
	return err == nil && answer.OK && bytes.Equal(got, want)
}

// overwritten reports whether a chunk within the length was written between a backup and its restore.
func (f *file) overwritten(at location, l chain.Listed) bool {
	if f.Inline { // an edit since a restore supersedes the chunk; edits count in microseconds, and epochs in seconds
		l.Version.Chain = max(l.Version.Chain, f.Edits/1e6<<topology.EpochShift)
	}
	return int64(at.index) < f.count() && f.scan.Sources == nil && f.scan.Restores.Overwritten(l.At, l.Version.Chain)
}

// classify returns the problem of a chunk on a chain that has responded; 0 if it has none.
func (f *file) classify(at location, c *chunk) wire.Problem {
	need, good, corrupt := f.minLength(at), 0, 0
	for _, r := range c.replicas {
		switch {
		case r.Corrupt:
			corrupt++
		case max(r.Length, r.Pending) >= need:
			good++
		}
	}
	switch {
	case good == 0 && corrupt > 0:
		return wire.Corrupt
	case good == 0:
		return wire.Missing
	case corrupt > 0, need > 0 && good < f.batch.replicas[at.chain]:
		return wire.Degraded
	}
	return 0
}

// findGaps looks for written ranges without a chunk.
func (f *file) findGaps() {
	gaps := 0
	for r := range f.Within(namespace.Range{End: f.Length}) {
		for i := r.Start / f.size(); i*f.size() < r.End && gaps < maxGaps; i++ {
			at := f.locate(i)
			if f.present(at) || !f.examined(at) {
				continue
			}
			if gaps++; f.batch.replicas[at.chain] == 0 {
				f.note(wire.Unavailable, at)
			} else {
				f.note(wire.Missing, at)
			}
		}
	}
}

// checkUnrecorded checks what the written ranges can't show: in-place writes, and writes of clients that reported no
// ranges.
func (f *file) checkUnrecorded(found bool) {
	s := f.scan
	chains := min(f.count(), int64(f.Layout.Stripe))
	unreported := f.Writers() > 0 || f.Recover != 0
	if unreported && s.Sources != nil { // a promotion may also lose acknowledged writes beyond the length
		chains = int64(f.Layout.Stripe)
	}
	for i := range chains {
		switch at := f.locate(i); {
		case !f.examined(at):
		case i >= f.count() && f.worst.Problem.Rank() >= wire.Outdated && f.batch.replicas[at.chain] > 0: // it may have no such chunk
		case f.batch.replicas[at.chain] == 0:
			if f.minLength(at) == 0 {
				f.note(wire.Unavailable, at)
			}
		case s.Sources != nil && (unreported || (f.Changed+s.MaxLeadMs+clockSkew.Milliseconds())*1000 >= f.batch.servedAt[at.chain]):
			f.note(wire.Outdated, at)
			if f.DataID().Legacy() {
				f.assumeWritten(i)
			}
		}
	}
	if s.Sources == nil && !found && !f.Mapped && f.Length > 0 && f.worst.Problem == 0 { // even a sparse file has some data
		f.note(wire.Missing, f.locate(f.count()-1))
	}
}

// assumeWritten treats the parts of a file that a promoted replica lacks as lost. They can't be distinguished from
// holes, because the chain has been unavailable since before the upgrade.
func (f *file) assumeWritten(first int64) {
	for i := first; i < min(f.count(), maxGaps); i += int64(f.Layout.Stripe) {
		at, n := f.locate(i), min(f.size(), f.Length-i*f.size())
		if f.minLength(at) > 0 || f.present(at) && f.chunks[at].newest().Length >= n {
			continue
		}
		if f.note(wire.Missing, at); f.scan.Apply {
			f.record(at, n)
		}
	}
}
