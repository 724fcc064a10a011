package client

import (
	"context"
	"errors"
	"iter"
	"strings"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// ErrListingInterrupted ends a listing that failed over to a server without paging, and that cannot tell where it was
// because it may not read all children. It can be started again.
var ErrListingInterrupted = errors.New("the listing failed over to a server that cannot continue it; start it again")

// AllChildren iterates over the names of a node's children, in no order, in bounded memory. Every child that exists
// throughout is yielded exactly once, also across a failover. An error is the last value.
//
// ZooKeeper and older Gopherwood servers send all names in one reply, which has to fit Options.MaxReplyBytes.
func (c *Client) AllChildren(ctx context.Context, path string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for l := c.newListing(path, 0); !l.done; {
			p, err := l.next(ctx)
			if err != nil {
				yield("", err)
				return
			}
			for _, name := range p.names {
				if !yield(name, nil) {
					return
				}
			}
		}
	}
}

// listing reads a node's children page by page (docs/format/paged-listing.md), from one goroutine at a time.
type listing struct {
	c     *Client
	path  string
	req   wire.PageRequest // for the next page
	watch *Watch           // to be left by the next request
	done  bool

	// optional says that the caller can do without details where each would cost a request.
	optional bool

	unpaged []string // the rest of the reply of a server without paging
	stat    zk.Stat  // of the parent, in that reply
}

// page is some children of a node. It may be empty although more follow.
type page struct {
	names   []string
	details []wire.PageDetail // one for each name, if they were asked for; see listing.optional
	stat    zk.Stat           // of the parent
	tail    wire.PageResponse
	paged   bool // false: the server has ignored the request for a page
}

func (c *Client) newListing(path string, flags wire.PageFlags) *listing {
	req := wire.PageRequest{Flags: flags, MaxBytes: pageBytes, From: wire.PageCursor{Czxid: wire.FirstPageCzxid}}
	return &listing{c: c, path: path, req: req}
}

// next returns the next page, and makes up for what a server without paging does not do.
func (l *listing) next(ctx context.Context) (page, error) {
	if len(l.unpaged) == 0 {
		p, err := l.fetch(ctx)
		if err != nil || p.paged || l.req.Flags == 0 && l.req.From.Czxid == wire.FirstPageCzxid {
			return p, err
		}
		l.unpaged, l.stat = p.names, p.stat
	}
	names := l.unpaged[:min(len(l.unpaged), statsAtOnce)]
	l.unpaged = l.unpaged[len(names):]
	l.done = len(l.unpaged) == 0
	if l.optional && l.req.From.Czxid == wire.FirstPageCzxid {
		return page{names: names, stat: l.stat}, nil
	}
	return l.describe(ctx, names)
}

// fetch sends one request, and advances the cursor if the reply is a page.
func (l *listing) fetch(ctx context.Context) (page, error) {
	c := l.c
	body := pagedRequest{wire.ReadRequest{Path: c.full(l.path), Watch: l.watch != nil}, l.req}
	body.page.MaxBytes = int32(min(int(body.page.MaxBytes), c.opts.MaxReplyBytes/2))
	k := c.request(zk.OpGetChildren2, l.path, &body, len(c.chroot)+len(l.req.From.Hint)+32)
	k.again, k.watch = true, l.watch
	p, err := run(ctx, c, op[page]{k, l.decode})
	if err != nil {
		return page{}, err
	}
	if l.watch, l.done = nil, !p.tail.More; p.tail.More {
		l.req.From = wire.PageCursor{Czxid: p.tail.Next.Czxid, Hint: strings.Clone(p.tail.Next.Hint)}
	}
	return p, nil
}

type pagedRequest struct {
	plain wire.ReadRequest
	page  wire.PageRequest
}

// Append appends both records to b.
func (r *pagedRequest) Append(b []byte) []byte { return r.page.Append(r.plain.Append(b)) }

func (l *listing) decode(d *wire.Decoder) (p page) {
	p.names = d.Strings(nil)
	d.Stat(&p.stat)
	if p.paged = wire.HasPage(*d); !p.paged {
		return p
	}
	if p.tail.Decode(d); l.req.Flags&wire.PageStats != 0 {
		p.details = make([]wire.PageDetail, len(p.names))
		for i := range p.details {
			p.details[i].Decode(d)
		}
	}
	return p
}

// describe makes a page of names by asking for the Stat of each. It drops those that earlier pages have covered.
func (l *listing) describe(ctx context.Context, names []string) (p page, err error) {
	p.stat = l.stat
	stats := make([]*Pending[zk.Stat], len(names))
	for i, name := range names {
		exists := l.c.existsOp(zk.Join(l.path, name), nil)
		exists.call.invalid = nil // the server has listed this name
		stats[i] = begin(ctx, l.c, exists)
	}
	for i, name := range names {
		stat, err := stats[i].Wait(ctx)
		switch denied := isCode(err, zk.ErrNoAuth); {
		case denied && l.req.From.Czxid != wire.FirstPageCzxid:
			return page{}, &Error{Op: opName(zk.OpGetChildren2), Path: l.path, Cause: ErrListingInterrupted}
		case denied, err == nil && stat.Czxid <= l.req.From.Czxid:
			p.names, p.details = append(p.names, name), append(p.details, wire.PageDetail{Readable: !denied, Stat: stat})
		case err != nil && !isCode(err, zk.ErrNoNode):
			return page{}, err
		}
	}
	return p, nil
}

// all returns every name, and the Stat from the time of the first page.
func (l *listing) all(ctx context.Context) (names []string, stat zk.Stat, err error) {
	l.req.MaxBytes = atomicListingBytes
	first, err := l.fetch(ctx)
	if err != nil || l.done {
		return first.names, first.stat, err
	}
	l.req.MaxBytes = pageBytes
	for names = first.names; !l.done; {
		p, err := l.fetch(ctx)
		if err != nil || !p.paged {
			return p.names, p.stat, err
		}
		names = append(names, p.names...)
	}
	return names, first.stat, nil
}
