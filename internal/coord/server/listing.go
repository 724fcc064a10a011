package server

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strings"
	"sync"

	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/watch"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// lengthBytes is the size of the length before a string or a vector.
const lengthBytes = 4

// children appends the vector of a node's children. A large one is encoded once, and shared until the children change.
// One that is too long ends the connection. The caller holds what execute needs.
func (c *conn) children(b []byte, path string, filter wire.ListFilter, auth []zk.ID) ([]byte, zk.Stat, zk.Code) {
	t, key, mark := c.srv.Tree, segmentKey{path: path, listing: true, filter: filter}, len(b)
	stat, code := t.Exists(path, auth)
	if code == zk.ErrBadArguments { // only exists validates its path
		code = zk.ErrNoNode
	}
	if code != zk.OK {
		return b, stat, code
	}
	fits := false
	if stat.NumChildren < costlySteps {
		b, fits = appendListing(b, t, key, min(sharedBytes, c.srv.cfg.MaxReplyBytes))
	}
	vector := b[mark:]
	if !fits {
		s, code := c.sharedListing(key, &stat)
		if code != zk.OK {
			return b, stat, code
		}
		c.out.insert(mark, s)
		vector = s.data
	}
	c.reading.steps += int(stat.NumChildren) - nameCount(vector)
	c.looked = statBytes + nameBytes(vector)
	return b, stat, zk.OK
}

// sharedListing returns a reference to a listing, which it encodes if nobody else has.
func (c *conn) sharedListing(key segmentKey, stat *zk.Stat) (*segment, zk.Code) {
	t, limit, version := c.srv.Tree, c.srv.cfg.MaxReplyBytes, listingVersionOf(stat)
	if s := c.srv.replies.listing(key, version); s != nil {
		return s, zk.OK
	}
	if c.reading.mode == readIfCheap {
		return nil, codeCostly
	}
	size := 0
	if key.filter == wire.ListAll {
		if c.srv.overflows.exceeds(t, key.path, *stat, limit) {
			return nil, c.refuseListing(key.path, *stat)
		}
		size, _ = estimateListing(t, key.path, state.SuperAuth)
	}
	data, fits := appendListing(make([]byte, 0, min(size, maxListingGuess)), t, key, limit)
	if !fits {
		return nil, c.refuseListing(key.path, *stat)
	}
	if cap(data) > 2*len(data) {
		data = slices.Clone(data)
	}
	s := &segment{key: key, data: data, version: version}
	c.srv.replies.addListing(s)
	return s, zk.OK
}

// appendListing appends a vector of names, or nothing if it exceeds limit bytes. The caller has checked the ACL.
func appendListing(b []byte, t *tree.Tree, key segmentKey, limit int) (_ []byte, fits bool) {
	b, mark := wire.BeginVector(b)
	names := 0
	add := func(name []byte) bool {
		b = wire.AppendStringBytes(b, name)
		names++
		return len(b)-mark <= limit
	}
	if key.filter == wire.ListAll {
		t.Children(key.path, state.SuperAuth, add)
	} else {
		tree.ChildrenOfKind(t, key.path, key.filter == wire.ListEphemeral, state.SuperAuth, add)
	}
	if len(b)-mark > limit {
		return b[:mark], false
	}
	wire.EndVector(b, mark, names)
	return b, true
}

// estimateListing extrapolates the size of a listing from its newest names.
func estimateListing(t *tree.Tree, path string, auth []zk.ID) (size, children int) {
	var sampled, bytes int64
	stat, _ := t.Children(path, auth, func(name []byte) bool {
		sampled, bytes = sampled+1, bytes+lengthBytes+int64(len(name))
		return sampled < listingSample
	})
	return lengthBytes + int(min(bytes*int64(stat.NumChildren)/max(1, sampled), MaxFrame)), int(stat.NumChildren)
}

// page appends one page of a listing (docs/format/paged-listing.md). d is at the request's extension. The caller holds
// what execute needs.
func (c *conn) page(b []byte, path string, leave bool, d *wire.Decoder, auth []zk.ID) ([]byte, zk.Code) {
	var req wire.PageRequest
	if req.Decode(d); d.Err() != nil {
		return b, c.malformedLocked(zk.OpGetChildren2, d.Err())
	}
	path = cmp.Or(path, zk.Root)
	limit := min(int(req.MaxBytes), maxPageBytes, c.srv.cfg.MaxReplyBytes/2)
	q := tree.PageRequest{Path: path, Auth: auth, From: tree.Cursor(req.From), Steps: maxPageSteps, Usage: req.Flags&wire.PageUsage != 0}
	if req.Flags == 0 && q.From == tree.FirstPage() {
		q.Steps = maxAtomicSteps
	}
	var code zk.Code
	switch costly := isCostlyPage(c.srv.Tree, path, req.Flags); {
	case costly && q.Steps == maxAtomicSteps:
		b, code = c.sharedPage(b, q, limit)
	case costly && c.reading.mode == readIfCheap:
		code = codeCostly
	default:
		details := c.srv.newOut()
		defer c.srv.freeOut(details)
		var page tree.Page
		if b, page, code = c.appendPage(b, q, limit, req.Flags, details); code == zk.OK {
			tail := pageTail(&page)
			b = append(tail.Append(wire.AppendStat(b, &page.Stat)), details.b...)
		}
	}
	if code == zk.OK && leave {
		code = c.leave(watch.Child, path)
	}
	return b, code
}

// sharedPage appends a first page of names only, which is how this project's client lists any znode.
func (c *conn) sharedPage(b []byte, q tree.PageRequest, limit int) ([]byte, zk.Code) {
	stat, code := c.srv.Tree.Exists(q.Path, q.Auth)
	if code != zk.OK {
		return b, code
	}
	key, version := segmentKey{path: q.Path, listing: true, paged: true, pageBytes: limit}, listingVersionOf(&stat)
	s := c.srv.replies.listing(key, version)
	if s == nil {
		if c.reading.mode == readIfCheap {
			return b, codeCostly
		}
		data, page, _ := c.appendPage(nil, q, limit, 0, &outBuffer{})
		s = &segment{key: key, data: data, version: version, tail: pageTail(&page)}
		c.srv.replies.addListing(s)
	}
	c.out.insert(len(b), s)
	c.looked = statBytes + nameBytes(s.data)
	return s.tail.Append(wire.AppendStat(b, &stat)), zk.OK
}

// appendPage appends the vector of a page's names to b, and what the flags ask for to details.
func (c *conn) appendPage(b []byte, q tree.PageRequest, limit int, flags wire.PageFlags, details *outBuffer) (
	[]byte, tree.Page, zk.Code,
) {
	b, mark := wire.BeginVector(b)
	n := 0
	page, code := tree.ListingsOf(c.srv.Tree).Page(q, func(child *tree.PageChild) bool {
		b, n = wire.AppendStringBytes(b, child.Name), n+1
		if flags&wire.PageStats != 0 {
			detail := wire.PageDetail{Counted: child.Counted && child.Below.Nodes > 0, Nodes: child.Below.Nodes, Bytes: child.Below.Bytes}
			detail.Stat, detail.Readable = child.Stat()
			details.b = detail.Append(details.b)
		}
		return len(b)-mark+len(details.b) < limit
	})
	if code == zk.OK {
		wire.EndVector(b, mark, n)
		c.looked, c.reading.steps = statBytes+nameBytes(b[mark:]), c.reading.steps+page.Steps
	}
	return b, page, code
}

func pageTail(p *tree.Page) wire.PageResponse {
	return wire.PageResponse{More: p.More, Next: wire.PageCursor(p.Next)}
}

// nameCount is the number of names in an encoded vector, and nameBytes their size without their lengths.
func nameCount(vector []byte) int { return int(binary.BigEndian.Uint32(vector)) }
func nameBytes(vector []byte) int { return len(vector) - lengthBytes*(1+nameCount(vector)) }

// isCostlyPage reports whether a page of a znode's listing takes long, or much memory.
func isCostlyPage(t *tree.Tree, path string, flags wire.PageFlags) bool {
	size, children := estimateListing(t, path, state.SuperAuth)
	if flags&wire.PageStats != 0 {
		size += children * statBytes
	}
	return children >= costlySteps || size > sharedBytes ||
		(flags&wire.PageUsage != 0 && tree.ListingsOf(t).IsLarge(path, costlySteps))
}

// refuseListing ends a connection that asked for all of a listing that fits no reply.
func (c *conn) refuseListing(path string, stat zk.Stat) zk.Code {
	c.srv.noisy.warn("closed a client's connection: a znode has too many children to list in one reply; "+
		"gopherwood ls, du and deleteall read them in pages", "client", c, "path", truncatePath(path), "children", stat.NumChildren,
		"limit_bytes", c.srv.cfg.MaxReplyBytes)
	c.killLocked(reasonQuiet)
	return zk.ErrMarshalling
}

// overflows remembers the listings that were found to fit no reply, since their clients retry forever.
type overflows struct {
	mu     sync.Mutex
	proofs []overflowProof // oldest first
}

type overflowProof struct {
	path string
	tree.Overflow
}

// exceeds reports whether a node is known to have a listing of more than limit bytes. The caller holds the tree's lock.
func (o *overflows) exceeds(t *tree.Tree, path string, stat zk.Stat, limit int) bool {
	if int64(stat.NumChildren)*tree.MaxPathBytes <= int64(limit) {
		return false
	}
	o.mu.Lock()
	known := slices.ContainsFunc(o.proofs, func(p overflowProof) bool { return p.path == path && p.Holds(stat, limit) })
	o.mu.Unlock()
	if known {
		return true
	}
	proof, exceeds := tree.ListingsOf(t).Overflows(path, limit)
	if exceeds {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.proofs = append(o.proofs[max(0, len(o.proofs)+1-maxOverflows):], overflowProof{strings.Clone(path), proof})
	}
	return exceeds
}

// ListingSurvey finds the znodes whose listings approach clients' limits. It costs writes nothing: it searches when
// asked, in short holds of the tree's lock. The zero value is ready, and is for one server.
type ListingSurvey struct {
	mu      sync.Mutex
	found   []tree.Width
	staleNs int64 // the server's age from which found is too old
}

// Widest returns the largest listings of at least WideListingBytes, largest first. However often it is called, it
// searches for at most one part in surveyRest of the time, so the result for a large tree may be seconds old.
func (v *ListingSurvey) Widest(s *Server) []tree.Width {
	v.mu.Lock()
	defer v.mu.Unlock()
	start := s.Nanos()
	if start < v.staleNs {
		return slices.Clone(v.found)
	}
	found, steps := []tree.Width{}, 0
	for at := uint32(0); at != 0 || steps == 0; steps++ {
		s.Read(func(t *tree.Tree) {
			at = tree.ListingsOf(t).Wide(at, maxPageSteps, WideListingBytes, func(w tree.Width) { found = append(found, w) })
		})
		slices.SortStableFunc(found, func(a, b tree.Width) int { return cmp.Compare(b.Bytes, a.Bytes) })
		found = found[:min(len(found), maxReportedListings)]
	}
	if v.found = found; steps > 1 {
		v.staleNs = start + (s.Nanos()-start)*surveyRest
	}
	return slices.Clone(found)
}

// readCount answers a getAllChildrenNumber of a large subtree, and reports whether it was one. The connection's reader
// counts it in steps between which others may write. As in ZooKeeper, the result is not that of one moment.
func (r *run) readCount(h *wire.RequestHeader, body []byte) (answered bool, err error) {
	c := r.c
	d := wire.NewDecoder(body)
	path := d.String()
	if path == "" || path == zk.Root { // malformed, or known without counting
		return false, nil
	}
	r.release()
	large := false
	c.srv.Read(func(t *tree.Tree) {
		large = t.Permits(path, zk.PermRead, c.auth) && tree.ListingsOf(t).IsLarge(path, maxPageSteps)
	})
	if !large {
		return false, nil
	}
	c.mu.Lock()
	alive := c.waitLocked(waitAlone)
	c.mu.Unlock()
	if !alive {
		return true, errEnded
	}
	if c.srv.cfg.LinearizableReads && !c.readOnly {
		if err := ReadBarrier(c.srv, ms(c.timeoutMs)); err != nil {
			c.kill("a linearizable read failed: " + err.Error())
			return true, errEnded
		}
	}
	body, path = r.detach(body), strings.Clone(path)
	c.precounted = new(int32(min(c.countBelow(path, c.whileWaiting()), math.MaxInt32)))
	defer func() { c.precounted = nil }()
	return true, r.read(h, body)
}

// countBelow counts the nodes below path, whatever their ACLs. The caller holds no lock.
func (c *conn) countBelow(path string, stay func() bool) (n int64) {
	q := tree.PageRequest{Path: path, Auth: []zk.ID{{Scheme: schemeSuper}}, From: tree.FirstPage(), Steps: maxPageSteps, Usage: true}
	for more := true; more && stay() && c.srv.gates.Work.Pass(stay); {
		var large []string
		c.srv.Read(func(t *tree.Tree) {
			page, _ := tree.ListingsOf(t).Page(q, func(child *tree.PageChild) bool { // a node that is gone has none
				if n += 1 + child.Below.Nodes; !child.Counted {
					large = append(large, string(child.Name))
				}
				return len(large) == 0
			})
			more, q.From = page.More, page.Next
		})
		c.srv.gates.Work.Leave()
		for _, name := range large {
			n += c.countBelow(zk.Join(path, name), stay)
		}
	}
	return n
}

// descendants is the answer to a getAllChildrenNumber. The caller holds what execute needs.
func (c *conn) descendants(path string, auth []zk.ID) (n int32, code zk.Code) {
	if c.precounted != nil {
		_, code = c.srv.Tree.Exists(path, auth)
		return *c.precounted, code
	}
	n, code = c.srv.Tree.AllChildrenNumber(path, auth)
	c.reading.steps += int(n)
	return n, code
}
