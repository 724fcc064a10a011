package masters

import (
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/wire"
)

// serveLookups serves many queries after one ReadIndex. They all read the same view.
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
	v := m.state.read()
	defer v.release()
	results, bytes := make([]wire.QueryResult, len(queries)), 0
	for i, q := range queries {
		if results[i].Error = checkLookup(q); results[i].Error != 0 {
			continue
		}
		q.Data = q.Data && bytes+namespace.MaxInline <= wire.MaxBatchBytes
		result, o := v.tryQuery(q)
		if o != nil {
			m.obstacles.retryAfter(o, r, func() { answerLookups(m, r, queries) })
			return
		}
		results[i], bytes = *result, bytes+len(result.Data)
	}
	if err := m.checkReads(); err != nil {
		r.Refuse(err)
		return
	}
	r.Reply(&wire.LookupsResponse{Results: results}, nil, nil)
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
