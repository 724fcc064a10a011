package localapi

import (
	"context"
	"math"
	"slices"
	"strconv"
	"syscall"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/common/wire"
)

func serveStat(ctx context.Context, c *conn, q *request, r *response) error {
	lookups := make([]client.Lookup, len(q.names))
	for i, name := range q.names {
		lookups[i].Query = wire.Query{Path: name, NoFollow: q.NoFollow, Special: true}
	}
	c.caller.LookupAll(ctx, lookups, 0)
	r.Attrs = make([]*attributes, len(lookups))
	for i := range lookups {
		if err := lookups[i].Err; err != nil {
			r.fail(i, err)
		} else {
			r.Attrs[i] = describe(&lookups[i].Result.Attr)
		}
	}
	return nil
}

func serveList(ctx context.Context, c *conn, q *request, r *response) error {
	page := &wire.Query{Path: q.names[0], List: true, After: q.names[1], Count: maxItems, NamesOnly: q.NoAttrs}
	page.NamesOnly = page.NamesOnly || q.Kinds
	list, err := c.caller.Ask(ctx, page, access.ToList)
	if err != nil {
		return err
	}
	r.names, r.More = list.Names, len(list.Names) == maxItems
	if q.Kinds {
		r.Kinds = kindsOf(list)
		return nil
	}
	for i := range list.Attrs {
		r.Attrs = append(r.Attrs, describe(&list.Attrs[i]))
	}
	return nil
}

// kindsOf has a hexadecimal digit for each entry: the file type of its st_mode.
func kindsOf(list *wire.QueryResult) string {
	digits := make([]byte, 0, len(list.Kinds))
	for _, kind := range list.Kinds {
		digits = strconv.AppendUint(digits, uint64(kind.TypeBits()>>12), 16)
	}
	return string(digits)
}

func serveRead(ctx context.Context, c *conn, q *request, r *response) error {
	if err := q.completeRanges(); err != nil {
		return err
	}
	if q.Handle == 0 {
		files, release := c.caller.Readers(ctx, q.names)
		defer release()
		c.readRanges(ctx, c.s.client.ReadRanges, files, q, r)
		return nil
	}
	h, err := handleAs[reader](c, q)
	if err == nil {
		c.readRanges(ctx, h.ReadRanges, []access.Opened{{File: h.File()}}, q, r)
	}
	return err
}

// completeRanges fills in the defaults of a read, and validates it.
func (q *request) completeRanges() error {
	files := len(q.names)
	if q.Handle != 0 {
		files, q.Files = 1, make([]int, len(q.Starts))
	}
	if q.Files == nil {
		for i := range files {
			q.Files = append(q.Files, i)
		}
	}
	if q.Starts == nil && q.Ends == nil && len(q.Files) <= maxItems {
		q.Starts, q.Ends = make([]int64, len(q.Files)), slices.Repeat([]int64{math.MaxInt64}, len(q.Files))
	}
	if len(q.Starts) != len(q.Files) || len(q.Ends) != len(q.Files) || slices.ContainsFunc(q.Files, func(i int) bool { return i < 0 || i >= files }) {
		return refuse(syscall.EINVAL, "each range of a read needs a start, an end, and the index of a path")
	}
	return nil
}

// readRanges reads as many ranges as fit into the buffer.
func (c *conn) readRanges(
	ctx context.Context, read func(context.Context, []client.Range), files []access.Opened, q *request, r *response,
) {
	reads, indexes, used := make([]client.Range, 0, len(q.Files)), make([]int, 0, len(q.Files)), 0
	for i, file := range q.Files {
		f := files[file]
		var start, n int64
		if f.Err == nil {
			length := f.File.Attr().Length
			start = position(q.Starts[i], length)
			n = max(0, position(q.Ends[i], length)-start)
		}
		if r.Need > 0 || n > int64(len(c.buffer.bytes)-used) {
			r.Need += min(n, math.MaxInt64-r.Need)
			continue
		}
		r.Offsets, r.Sizes = append(r.Offsets, used), append(r.Sizes, 0)
		if f.Err != nil {
			r.fail(i, f.Err)
			continue
		}
		reads, indexes = append(reads, client.Range{File: f.File, Offset: start, Data: c.buffer.bytes[used : used+int(n)]}), append(indexes, i)
		used += int(n)
	}
	read(ctx, reads)
	for k, read := range reads {
		if read.Err != nil {
			r.fail(indexes[k], read.Err)
		} else {
			r.Sizes[indexes[k]] = read.N
		}
	}
}

// position resolves a bound of a range, as in a Python slice.
func position(at, length int64) int64 {
	if at < 0 {
		at += length
	}
	return max(0, min(at, length))
}
