package state

import (
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Lookups answers many queries. The results are void under the same conditions as that of Query.
func (s *State) Lookups(queries []*wire.Query) ([]wire.QueryResult, *Obstacle) {
	b := newLookupBatch(s, queries)
	return b.results, b.run()
}

// lookupBatch answers the queries of a request. One goroutine does that while the database is cached. Each query that
// waits for the disk adds further ones, so that the disk gets many reads at a time.
type lookupBatch struct {
	state   *State
	queries []*wire.Query
	results []wire.QueryResult

	taken    atomic.Int64 // queries
	bytes    atomic.Int64 // of inline data, including the most that the queries in progress may add
	started  atomic.Int32
	helpers  sync.WaitGroup
	obstacle atomic.Pointer[Obstacle]
}

func newLookupBatch(s *State, queries []*wire.Query) *lookupBatch {
	return &lookupBatch{state: s, queries: queries, results: make([]wire.QueryResult, len(queries))}
}

// run fills in the results. They are void if there is an obstacle.
func (b *lookupBatch) run() *Obstacle {
	b.work()
	b.helpers.Wait()
	return b.obstacle.Load()
}

func (b *lookupBatch) work() {
	v := b.state.Read()
	defer v.Release()
	for began := time.Now(); b.obstacle.Load() == nil; {
		i := int(b.taken.Add(1)) - 1
		if i >= len(b.queries) {
			return
		}
		b.answer(v, i)
		now := time.Now()
		if now.Sub(began) >= slowLookup {
			b.addHelpers()
		}
		began = now
	}
}

func (b *lookupBatch) addHelpers() {
	for range min(helpersPerWait, len(b.queries)-int(b.taken.Load())-1) {
		if b.started.Add(1) <= maxLookupHelpers {
			b.helpers.Go(b.work)
		}
	}
}

func (b *lookupBatch) answer(v *View, i int) {
	q := b.queries[i]
	b.results[i].Error = checkLookup(q)
	if b.results[i].Error != 0 {
		return
	}
	q.Data = b.bytes.Add(namespace.MaxInline) <= wire.MaxBatchBytes && q.Data
	result, o := v.tryQuery(q)
	if o != nil {
		b.obstacle.Store(o)
		return
	}
	b.results[i] = *result
	b.bytes.Add(int64(len(result.Data)) - namespace.MaxInline)
}

// checkLookup returns the result of a query that may not be in a batch, or 0.
func checkLookup(q *wire.Query) namespace.Error {
	switch {
	case q == nil || !q.POSIX || !q.IsLookup():
		return namespace.Invalid
	case len(q.Path) > wire.MaxPath:
		return namespace.TooLong
	case q.Inode == 0 && CheckPath(q.Path) != nil:
		return namespace.Invalid
	}
	return 0
}
