package server

import (
	"slices"
	"strings"
	"sync"

	"gopherwood/internal/state/tree"
	"gopherwood/internal/state/watch"
	"gopherwood/internal/wire"
	"gopherwood/zk"
)

// page appends one page of a listing (docs/format/paged-listing.md). d is at the request's extension. The caller holds
// what execute needs.
func (c *conn) page(b []byte, path string, leave bool, d *wire.Decoder, auth []zk.ID) ([]byte, zk.Code) {
	var req wire.PageRequest
	if req.Decode(d); d.Err() != nil {
		return b, c.malformedLocked(zk.OpGetChildren2, d.Err())
	}
	if path == "" {
		path = zk.Root
	}
	limit := min(int(req.MaxBytes), maxPageBytes, c.srv.cfg.MaxReplyBytes/2)
	q := tree.PageRequest{Path: path, Auth: auth, From: tree.Cursor(req.From), Steps: maxPageSteps, Usage: req.Flags&wire.PageUsage != 0}
	if req.Flags == 0 && q.From == tree.FirstPage() {
		q.Steps = maxAtomicSteps
	}
	details := c.srv.newOut()
	defer c.srv.freeOut(details)
	b, mark := wire.BeginVector(b)
	n, seen := 0, statBytes
	page, code := tree.ListingsOf(c.srv.tree).Page(q, func(child *tree.PageChild) bool {
		n, seen = n+1, seen+len(child.Name)
		b = wire.AppendStringBytes(b, child.Name)
		if req.Flags&wire.PageStats != 0 {
			detail := wire.PageDetail{Counted: child.Counted && child.Below.Nodes > 0, Nodes: child.Below.Nodes, Bytes: child.Below.Bytes}
			detail.Stat, detail.Readable = child.Stat()
			details.b = detail.Append(details.b)
		}
		return len(b)-mark+len(details.b) < limit
	})
	if code != zk.OK {
		return b, code
	}
	wire.EndVector(b, mark, n)
	if leave {
		c.leave(path, watch.Child)
	}
	c.looked, c.steps = seen, c.steps+page.Steps
	tail := wire.PageResponse{More: page.More, Next: wire.PageCursor(page.Next)}
	return append(tail.Append(wire.AppendStat(b, &page.Stat)), details.b...), zk.OK
}

// wasLong reports whether the read that was just answered with so many bytes held the tree's lock for long.
func (c *conn) wasLong(replyBytes int) bool {
	long := c.steps >= costlySteps || replyBytes >= longReply
	c.steps = 0
	return long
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

// exceeds reports whether a node that auth may list is known to have a listing of more than limit bytes. The caller
// holds the tree's lock.
func (o *overflows) exceeds(t *tree.Tree, path string, auth []zk.ID, limit int) (zk.Stat, bool) {
	stat, code := t.Exists(path, auth)
	if code != zk.OK || int64(stat.NumChildren)*tree.MaxPathBytes <= int64(limit) {
		return stat, false
	}
	o.mu.Lock()
	known := slices.ContainsFunc(o.proofs, func(p overflowProof) bool { return p.path == path && p.Holds(stat, limit) })
	o.mu.Unlock()
	if known {
		return stat, true
	}
	proof, exceeds := tree.ListingsOf(t).Overflows(path, limit)
	if exceeds {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.proofs = append(o.proofs[max(0, len(o.proofs)+1-maxOverflows):], overflowProof{strings.Clone(path), proof})
	}
	return stat, exceeds
}
