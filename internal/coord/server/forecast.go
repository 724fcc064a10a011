package server

import (
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// forecastLocked estimates the size of a read's reply, and reports whether the read may be queued. The Raft loop cannot
// put off a queued read, since the session's next write may follow it. The connection's mu may be released meanwhile.
func (r *run) forecastLocked(op zk.OpCode, body []byte) (expected int, fits bool) {
	c, s := r.c, r.c.srv
	if shortReply.of(op) {
		return 0, true
	}
	if op != zk.OpGetData || c.longReads || c.queue.len >= maxUnsizedReads || s.memory.Buffers() != 0 {
		c.mu.Unlock()
		s.Mu.RLock()
		expected = forecast{c, s.Tree}.read(op, body)
		s.Mu.RUnlock()
		c.mu.Lock()
	}
	expected = max(expected, min(c.queue.longestWrite, sharedBytes)) // it may read what the session is writing
	return expected, !s.replies.exceedsShare(c.backlogLocked() + c.queue.expected + expected)
}

// forecast estimates the sizes of replies from the present tree, in a bounded number of steps. A request that will fail
// may get any estimate.
type forecast struct {
	c    *conn
	tree *tree.Tree
}

// costlyForecast is the estimate for a read that takes long. It exceeds any connection's share.
const costlyForecast = outHigh + 1

func (f forecast) read(op zk.OpCode, body []byte) (size int) {
	d := wire.NewDecoder(body)
	switch {
	case len(body) >= longReply:
		return costlyForecast
	case isSetWatches(op):
		return len(body)
	case op == zk.OpWhoAmI:
		return identityBytes(f.c.auth)
	case op == zk.OpMultiRead:
		return f.multiRead(&d)
	}
	path := d.String()
	if op == zk.OpGetChildren2 {
		if d.Bool(); wire.HasPage(d) {
			var req wire.PageRequest
			if req.Decode(&d); isCostlyPage(f.tree, path, req.Flags) {
				return costlyForecast
			}
		}
	}
	return f.member(op, path)
}

// single estimates a read of one value or listing, however large. ok is false for any other read.
func (f forecast) single(op zk.OpCode, body []byte) (size int, ok bool) {
	d := wire.NewDecoder(body)
	switch op {
	case zk.OpGetData:
		size = f.member(op, d.String())
	case zk.OpGetChildren, zk.OpGetChildren2, zk.OpFilteredList:
		size, _ = estimateListing(f.tree, d.String(), f.c.auth)
	default:
		return 0, false
	}
	return size, true
}

func (f forecast) multiRead(d *wire.Decoder) (size int) {
	s := f.c.srv
	req := s.multiReads.Get().(*wire.MultiRequest)
	defer s.multiReads.Put(req)
	req.DecodeWith(d, s.cfg.KeeperExtensions)
	for i := 0; i < len(req.Ops) && size < costlyForecast && d.Err() == nil; i++ {
		size += statBytes + f.member(req.Ops[i].Type, req.Ops[i].Path)
	}
	return size
}

func (f forecast) member(op zk.OpCode, path string) (size int) {
	switch op {
	case zk.OpGetData:
		data, _, _ := f.tree.Get(path, f.c.auth)
		return len(data)
	case zk.OpGetChildren, zk.OpGetChildren2, zk.OpFilteredList:
		size, children := estimateListing(f.tree, path, f.c.auth)
		if children >= costlySteps || size > sharedBytes {
			return costlyForecast
		}
		return size
	case zk.OpGetACL:
		list, _, _ := f.tree.ACL(path, state.SuperAuth)
		for _, a := range list {
			size += 3*lengthBytes + len(a.ID.Scheme) + len(a.ID.ID)
		}
	case zk.OpGetEphemerals:
		f.tree.Ephemerals(f.c.session, "", func(p string) bool { // a prefix saves no work
			size += lengthBytes + len(p)
			return size < longReply
		})
		if size >= longReply {
			return costlyForecast
		}
	case zk.OpGetAllChildrenNumber:
		if path != zk.Root && tree.ListingsOf(f.tree).IsLarge(path, costlySteps) {
			return costlyForecast
		}
	}
	return size
}
