// Package fsck compares the namespace with the chunks on the disks, while the file system is in use.
//
// The namespace is a snapshot taken before the disks are queried. So a range that it records as written must be on
// every serving replica, unless the file was removed since, and a chunk whose inode number is allocated but absent is
// an orphan. Files are compared in batches, in the order of the numbers of their data, which is also the order of
// chunks on a disk. Files that share their data are compared once.
//
// A check also records the written ranges that it sees, for files whose writers did not report them, and empties the
// quarantine of what is certainly garbage.
package fsck

import (
	"context"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/settle"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// Backend is the running file system.
type Backend interface {
	settle.Backend
	// Purge removes all chunks of the files from a chain.
	Purge(ctx context.Context, chain uint32, files []namespace.Inode) error
	// Named reports whether a file is still linked, and its Truncations are unchanged.
	Named(id namespace.Inode, truncations uint64) bool
}

// View is a snapshot of the metadata.
type View struct {
	Topology   topology.Cluster
	Names      *namespace.Tree
	ChunkBytes uint32 // of new files
	MaxLeadMs  int64  // by which the time of chunks may have been ahead of that of files
	Restores   topology.Restores
}

// Options selects what a check does besides comparing.
type Options struct {
	Verify        bool  // read every replica
	Salvage       bool  // put quarantined chunks back where they are better than the chain's, and orphans into /lost+found
	Accept        bool  // the caller makes the overwritten files readable afterwards
	DeleteOrphans bool  // all, and the quarantined chunks of files without a problem
	ExpiredBefore int64 // orphans that were last written before this time, in microseconds, are deleted

	// Sources, if not nil, limits the check to these chains, as they would be with one replica each; 0: none.
	Sources map[uint32]topology.TargetID
	Apply   bool // those are about to be promoted

	// Rest is the pause between batches, as a multiple of the time that the last one took.
	Rest int

	Progress func(wire.CheckSummary) // may be nil
}

// scan is one check.
type scan struct {
	View
	Options
	cluster    Backend
	problems   map[namespace.Inode]wire.FileProblem
	pathBytes  int // of the affected files so far
	batchBegan time.Time
	partial    bool                                 // no replica of some chain has listed its chunks
	seen       []wire.FileRange                     // to be recorded as written
	garbage    map[topology.TargetID][]chain.Listed // to be released from the quarantine

	mu        sync.Mutex // guards the fields below, and the batch, while targets are queried
	report    wire.CheckReport
	unchecked map[topology.TargetID]bool
}

// Run checks all files. After an error, the report counts what has been done so far.
func Run(ctx context.Context, c Backend, v View, o Options) (wire.CheckReport, error) {
	return run(ctx, c, v, o, maxProblems)
}

// run looks up the paths of the affected files whenever it has found keep of them.
func run(ctx context.Context, c Backend, v View, o Options, keep int) (wire.CheckReport, error) {
	s := &scan{
		View: v, Options: o, cluster: c, problems: make(map[namespace.Inode]wire.FileProblem),
		garbage: make(map[topology.TargetID][]chain.Listed), unchecked: make(map[topology.TargetID]bool),
	}
	for from, last := namespace.Inode(0), namespace.RecoveryOf(v.Names).Last(); from <= last; {
		if !s.rest(ctx) {
			return s.report, ctx.Err()
		}
		var err error
		if from, err = s.compare(ctx, from); err != nil {
			return s.report, err
		}
		if len(s.problems) >= keep {
			s.resolvePaths(ctx)
		}
	}
	if s.resolvePaths(ctx); ctx.Err() != nil {
		return s.report, ctx.Err()
	}
	s.report.Summary.Unchecked, s.report.Summary.AtMs = int64(len(s.unchecked)), time.Now().UnixMilli()
	if len(v.Topology.Restores) > 0 && !s.partial {
		s.report.Summary.Epoch = v.Topology.Epoch
	}
	return s.report, v.Names.Err()
}

// rest is called before each batch. It returns false if ctx ends first.
func (s *scan) rest(ctx context.Context) bool {
	if s.Rest > 0 && !s.batchBegan.IsZero() {
		longest := maxRest * time.Duration(s.batchChunks()) / minBatchChunks
		if !concurrent.Sleep(ctx, min(time.Duration(s.Rest)*time.Since(s.batchBegan), longest)) {
			return false
		}
	}
	s.batchBegan = time.Now()
	return ctx.Err() == nil
}

// batchChunks returns the size of a batch. Each takes a request to every replica, so it grows with the chains, and the
// requests for some data don't.
func (s *scan) batchChunks() int64 {
	return min(max(minBatchChunks, chunksPerChain*int64(len(s.Topology.Chains))), maxBatchChunks)
}

// nextFiles returns a batch of files, starting at an inode number, and the number at which the next one starts.
func (s *scan) nextFiles(ctx context.Context, from namespace.Inode) (files []namespace.StoredFile, to namespace.Inode) {
	tree, room := namespace.RecoveryOf(s.Names), s.batchChunks()
	for a := range tree.Files(from) {
		if room <= 0 || ctx.Err() != nil {
			return files, a.DataID()
		}
		files, room = append(files, a), room-chunksOf(&a)
	}
	return files, tree.Last() + 1
}

// chunksOf estimates the chunks of a file, which is at least 1.
func chunksOf(a *namespace.StoredFile) int64 {
	size := int64(a.Layout.ChunkBytes)
	byLength := 1 + a.Length/size
	if !a.Mapped || byLength == 1 {
		return byLength
	}
	written := int64(1)
	for r := range a.Within(namespace.Range{End: a.Length}) {
		if written += 1 + (r.End-r.Start)/size; written >= byLength {
			return byLength
		}
	}
	return written
}

// compare checks the files, and finds the orphans, in a range of inode numbers. It returns the end of that range.
func (s *scan) compare(ctx context.Context, from namespace.Inode) (namespace.Inode, error) {
	files, to := s.nextFiles(ctx, from)
	if err := s.Names.Err(); err != nil { // the chunks of unread files would pass for orphans
		return 0, err
	}
	b, err := s.collect(ctx, from, to)
	if err != nil {
		return 0, err
	}
	s.partial = s.partial || len(b.replicas) < len(s.Topology.Chains)
	return b.to, s.check(ctx, files, b)
}

// check compares files with the inventory of a batch, as far as that reaches.
func (s *scan) check(ctx context.Context, files []namespace.StoredFile, b *batch) error {
	for i := 0; i < len(files) && files[i].DataID() < b.to; i++ {
		if err := ctx.Err(); err != nil {
			return err
		}
		a := &files[i]
		if a.Nlink > 0 {
			s.report.Summary.Files++
			f := &file{scan: s, batch: b, StoredFile: a, chunks: b.inodes[a.DataID()]}
			if err := f.check(ctx); err != nil {
				return err
			}
		} else if s.DeleteOrphans { // removed, but possibly open for a long time
			s.discard(b.inodes[a.DataID()])
		}
		delete(b.inodes, a.DataID())
	}
	if err := s.Names.Err(); err != nil {
		return err
	}
	for some := range slices.Chunk(s.seen, wire.MaxRanges) {
		if _, err := s.cluster.Do(ctx, &wire.Command{Op: wire.OpRecordWritten, Files: some}); err != nil {
			return err
		}
	}
	if s.seen = nil; s.Sources != nil {
		return nil
	}
	if err := s.orphans(ctx, b); err != nil {
		return err
	}
	s.release(ctx)
	return nil
}

// resolvePaths puts the paths of the affected files into the report, and forgets them. It reads all directories.
func (s *scan) resolvePaths(ctx context.Context) {
	if len(s.problems) == 0 {
		return
	}
	defer clear(s.problems)
	r := &s.report
	affected := func(id namespace.Inode) bool {
		if s.problems[id].Problem == 0 {
			return ctx.Err() != nil // which ends the walk
		}
		a, _ := s.Names.Stat(id) // it has been checked
		return s.cluster.Named(id, a.Truncations)
	}
	for id, path := range namespace.RecoveryOf(s.Names).Paths(affected) {
		if ctx.Err() != nil {
			return
		}
		p := s.problems[id]
		p.Path = path
		if r.Summary.Affected++; p.Problem.Rank() >= wire.Corrupt {
			r.Summary.Damaged++
		} else if p.Problem == wire.Overwritten && len(s.Topology.Restores) > 0 {
			r.Summary.Overwritten++
		}
		if s.pathBytes += len(path); len(r.Files) < maxListed && s.pathBytes <= maxPathBytes {
			r.Files = append(r.Files, p)
		}
	}
}

func (s *scan) call(ctx context.Context, t topology.TargetID, k wire.Kind, v any, data []byte, answer any, into []byte) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	return s.cluster.Call(ctx, t, k, v, data, answer, into)
}
