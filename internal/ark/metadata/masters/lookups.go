package masters

import (
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// serveLookups serves many queries after one ReadIndex.
func serveLookups(m *Master, r *wire.Request) error {
	var batch wire.LookupsRequest
	if err := r.Decode(&batch); err != nil {
		return err
	}
	if len(batch.Queries) > wire.MaxBatch {
		return wire.Refused(wire.Invalid, "a batch has up to %d lookups, not %d", wire.MaxBatch, len(batch.Queries))
	}
	m.afterReadIndex(r, func() {
		if err := m.requireOwn(batch.FileSystem); err != nil {
			r.Refuse(err)
			return
		}
		answerLookups(m, r, batch.Queries)
	})
	return nil
}

func answerLookups(m *Master, r *wire.Request, queries []*wire.Query) {
	b := newLookupBatch(m.state, queries)
	if o := b.run(); o != nil {
		m.obstacles.retryAfter(o, r, func() { answerLookups(m, r, queries) })
	} else if err := m.checkReads(); err != nil {
		r.Refuse(err)
	} else {
		r.Reply(&wire.LookupsResponse{Results: b.results}, nil, nil)
	}
}

// lookupBatch answers the queries of a request. One goroutine does that while the database is cached. Each query that
// waits for the disk adds further ones, so that the disk gets many reads at a time.
type lookupBatch struct {
	state   *State
	queries []*wire.Query
	results []wire.QueryResult

	taken    atomic.Int64 // queries
	bytes    atomic.Int64 // of inline data, including the most that the queries in progress may add
	hired    atomic.Int32
	helpers  sync.WaitGroup
	obstacle atomic.Pointer[obstacle]
}

func newLookupBatch(s *State, queries []*wire.Query) *lookupBatch {
	return &lookupBatch{state: s, queries: queries, results: make([]wire.QueryResult, len(queries))}
}

// run fills in the results. They are void if there is an obstacle.
func (b *lookupBatch) run() *obstacle {
	b.work()
	b.helpers.Wait()
	return b.obstacle.Load()
}

func (b *lookupBatch) work() {
	v := b.state.read()
	defer v.release()
	for began := time.Now(); b.obstacle.Load() == nil; {
		i := int(b.taken.Add(1)) - 1
		if i >= len(b.queries) {
			return
		}
		b.answer(v, i)
		now := time.Now()
		if now.Sub(began) >= slowLookup {
			b.hire()
		}
		began = now
	}
}

func (b *lookupBatch) hire() {
	for range min(helpersPerWait, len(b.queries)-int(b.taken.Load())-1) {
		if b.hired.Add(1) <= maxLookupHelpers {
			b.helpers.Go(b.work)
		}
	}
}

func (b *lookupBatch) answer(v *value, i int) {
	q := b.queries[i]
	if b.results[i].Error = checkLookup(q); b.results[i].Error != 0 {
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
	case q.Inode == 0 && checkClean(q.Path) != nil:
		return namespace.Invalid
	}
	return 0
}

// serveRead answers a request from a view that has all that was committed before it.
func serveRead(m *Master, r *wire.Request, fileSystem uint64, answer func(*value) any) error {
	m.afterReadIndex(r, func() {
		v := m.state.read()
		defer v.release()
		err := m.requireOwn(fileSystem)
		if err == nil {
			a := answer(v)
			if err = m.checkReads(); err == nil {
				r.Reply(a, nil, nil)
				return
			}
		}
		r.Refuse(err)
	})
	return nil
}
