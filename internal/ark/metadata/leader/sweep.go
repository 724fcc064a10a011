package leader

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/platform/concurrent"
)

// sweeper is the garbage collector: it deletes the chunks of removed files, and empties removed directories. An
// unwritable chain delays only the deletion of its own chunks.
//
// A file is due once this leader has known it to be removed for long enough: its readers have then had time to pin it,
// regardless of clocks. That takes no memory per file, as the sweeper keeps old views of the namespace.
type sweeper struct {
	*registry
	epoch         uint64
	views         []agedView                   // oldest first; at most the first is due
	pendingChains map[namespace.Inode][]uint32 // of up to maxPending files, the chains that have not purged them yet
	delayed       int                          // files of this round that a chain has not purged
	deferred      atomic.Int64                 // likewise, of the last round
}

type agedView struct {
	*state.View
	at time.Time
}

func (s *sweeper) run(ctx context.Context) {
	s.reset()
	defer s.reset()
	for pause := sweepEvery; concurrent.Sleep(ctx, pause); {
		began := time.Now()
		if err := s.round(ctx); err != nil {
			s.log.Debug("garbage collection is delayed", "err", err)
		}
		pause = min(sweepEvery, s.registry.pinTime()/sweepViews+trimEvery/2)
		if s.delayed > sweepBatch { // retrying them all must not keep a CPU busy
			pause = min(max(pause, retryDuty*time.Since(began)), maxRetryPause)
		}
	}
}

func (s *sweeper) reset() {
	for _, v := range s.views {
		v.Release()
	}
	s.views, s.pendingChains = nil, make(map[namespace.Inode][]uint32)
}

// round empties the removed directories, and collects the files that are due, in alternating batches.
func (s *sweeper) round(ctx context.Context) error {
	s.delayed = 0
	var nextDir, nextFile, nextExpired namespace.Inode
	for moreDirs, moreFiles := true, true; (moreDirs || moreFiles || nextExpired != 0) &&
		ctx.Err() == nil && !s.rolledBack.Load(); {
		s.age()
		var err error
		if nextDir, moreDirs, err = s.purgeDirs(ctx, nextDir); err != nil {
			return err
		}
		if !moreFiles { // a large directory takes long, and more files become due meanwhile
			nextFile, s.delayed = 0, 0
		}
		if nextFile, err = s.collect(ctx, s.due, nextFile); err != nil {
			return err
		}
		moreFiles = nextFile != 0
		if nextExpired, err = s.collect(ctx, s.expired, nextExpired); err != nil {
			return err
		}
	}
	s.deferred.Store(int64(s.delayed))
	return nil
}

// age adds a view if it is time for one, and drops those that a later one replaces.
func (s *sweeper) age() {
	keep, now := s.registry.pinTime(), s.state.Read()
	if s.epoch != now.Cluster().Epoch { // a new epoch invalidates what is tracked here
		s.epoch = now.Cluster().Epoch
		s.reset()
	}
	for len(s.views) > 1 && time.Since(s.views[1].at) >= keep {
		s.views[0].Release()
		s.views = slices.Delete(s.views, 0, 1)
	}
	switch n := len(s.views); {
	case namespace.GarbageOf(now.Names()).Len() == 0:
		s.reset()
	case n == 0 || time.Since(s.views[n-1].at) >= keep/sweepViews:
		s.views = append(s.views, agedView{now, time.Now()})
		return
	}
	now.Release()
}

// purgeDirs unlinks about one batch of entries from the removed directories, starting at inode from. It returns where to
// continue, and whether there may be more.
func (s *sweeper) purgeDirs(ctx context.Context, from namespace.Inode) (next namespace.Inode, more bool, err error) {
	v := s.state.Read()
	dirs := namespace.GarbageOf(v.Names()).Dirs(from, sweepDirs)
	v.Release()
	for _, id := range dirs {
		s.state.PrefetchPurge(id)
		d, err := s.Do(ctx, &wire.Command{Op: wire.OpPurgeDir, Inode: id})
		if err != nil || d.More {
			return id, true, err
		}
		next = id + 1
	}
	return next, len(dirs) > 0 || from > 0, nil // subdirectories may have lower numbers
}

// due returns the files that are due among a batch of inodes, starting at from, and where the next batch starts; 0 if there
// is none.
func (s *sweeper) due(from namespace.Inode) (files []namespace.Attr, next namespace.Inode, err error) {
	if len(s.views) == 0 || time.Since(s.views[0].at) < s.registry.pinTime() {
		return nil, 0, nil
	}
	now := s.state.Read()
	defer now.Release()
	return s.stillGarbage(now, namespace.GarbageOf(s.views[0].Names()).All(from, sweepBatch))
}

// expired is like due, for the files that have waited in the trash.
func (s *sweeper) expired(from namespace.Inode) (files []namespace.Attr, next namespace.Inode, err error) {
	now := s.state.Read()
	defer now.Release()
	return s.stillGarbage(now, namespace.GarbageOf(now.Names()).Expired(from, sweepBatch))
}

func (s *sweeper) stillGarbage(
	now *state.View, ids []namespace.Inode,
) (files []namespace.Attr, next namespace.Inode, err error) {
	for _, id := range ids {
		if a, still := namespace.GarbageOf(now.Names()).Stat(id); !still {
			delete(s.pendingChains, id)
		} else if a.Kind != namespace.Dir {
			files = append(files, a)
		}
	}
	if len(ids) == sweepBatch {
		next = ids[len(ids)-1] + 1
	}
	return files, next, now.Names().Err()
}

// collect collects one batch of due or expired, starting at inode from. It returns where to continue; 0 if there is no more.
func (s *sweeper) collect(ctx context.Context, batch func(namespace.Inode) ([]namespace.Attr, namespace.Inode, error), from namespace.Inode) (next namespace.Inode, err error) {
	files, next, err := batch(from)
	f := s.state.Cluster()
	if err != nil || f.Epoch != s.epoch {
		return 0, err
	}
	if files, err = s.markForGC(ctx, files); err != nil {
		return 0, err
	}
	if purged := s.purge(ctx, &f, files); len(purged) > 0 {
		_, err = s.Do(ctx, &wire.Command{Op: wire.OpDeleteInodes, Inodes: purged})
	}
	return next, err
}

// markForGC marks the files that no reader has pinned, so that none can pin them any more, and returns them.
func (s *sweeper) markForGC(ctx context.Context, files []namespace.Attr) ([]namespace.Attr, error) {
	cmd := &wire.Command{Op: wire.OpMarkForGC}
	for i := range files {
		if s.pendingChains[files[i].ID] == nil {
			cmd.Inodes = append(cmd.Inodes, files[i].ID)
		}
	}
	d := &wire.Result{}
	if len(cmd.Inodes) > 0 {
		var err error
		if d, err = s.Do(ctx, cmd); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(files, func(a namespace.Attr) bool {
		_, marked := slices.BinarySearch(d.Inodes, a.ID)
		return !marked && s.pendingChains[a.ID] == nil
	}), nil
}

// purge deletes the chunks of files, and returns the files that have none left.
func (s *sweeper) purge(ctx context.Context, f *topology.Cluster, files []namespace.Attr) (purged []namespace.Inode) {
	byChain := make(map[uint32][]namespace.Inode)
	for i := range files {
		a := &files[i]
		if s.pendingChains[a.ID] == nil {
			s.pendingChains[a.ID] = chainsOf(f, a)
		}
		for _, c := range s.pendingChains[a.ID] {
			byChain[c] = append(byChain[c], a.DataID())
		}
	}
	done := make([]bool, len(f.Chains))
	var wg sync.WaitGroup
	for c, ids := range byChain {
		wg.Go(func() { done[c] = s.Purge(ctx, c, ids) == nil })
	}
	wg.Wait()
	for i := range files {
		id := files[i].ID
		left := slices.DeleteFunc(s.pendingChains[id], func(c uint32) bool { return done[c] })
		delete(s.pendingChains, id)
		if len(left) == 0 {
			purged = append(purged, id)
			continue
		}
		s.delayed++
		if len(s.pendingChains) < maxPending { // otherwise all its chains are asked again
			s.pendingChains[id] = slices.Clone(left)
		}
	}
	s.deferred.Store(max(s.deferred.Load(), int64(s.delayed)))
	return purged
}

// chainsOf returns the chains that may have chunks of a removed file.
func chainsOf(f *topology.Cluster, a *namespace.Attr) (chains []uint32) {
	unrestored := uint64(a.DataID()) > f.Epoch<<namespace.EpochShift // a restore may have lost writes
	if a.Kind != namespace.File || a.Inline && a.Moving == 0 && a.Truncations == 0 && unrestored {
		return nil
	}
	table, n := f.Tables[a.Layout.Table].Chains, uint64(a.Layout.Stripe)
	if size := uint64(a.Layout.ChunkBytes); unrestored {
		n = min(n, (uint64(a.Extent())+size-1)/size)
	}
	for i := range n {
		chains = append(chains, table[a.Layout.Chain(i, len(table))])
	}
	return chains
}
