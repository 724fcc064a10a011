package wire

import (
	"math"

	"gopherwood/zk"
)

// Paged listings extend getChildren2 by fields after ZooKeeper's records; docs/format/paged-listing.md has the bytes.

// pageMagic begins both extensions: "GWP1".
const pageMagic = 0x47575031

// FirstPageCzxid is the cursor at which a listing begins.
const FirstPageCzxid = math.MaxInt64

// PageFlags says what a page has besides names.
type PageFlags int32

// The flags of a PageRequest.
const (
	PageStats PageFlags = 1 << iota // a PageDetail for each child
	PageUsage                       // and in it what is below the child
)

// PageCursor is a place in a listing.
type PageCursor struct {
	Czxid int64
	Hint  string
}

// PageRequest follows the ReadRequest of getChildren2.
type PageRequest struct {
	Flags    PageFlags
	MaxBytes int32 // the page ends soon after this size
	From     PageCursor
}

// Append appends the record to b.
func (r *PageRequest) Append(b []byte) []byte {
	b = AppendInt32(AppendInt32(AppendInt32(b, pageMagic), int32(r.Flags)), r.MaxBytes)
	return AppendString(AppendInt64(b, r.From.Czxid), r.From.Hint)
}

// Decode reads the record, which follows if HasPage says so.
func (r *PageRequest) Decode(d *Decoder) {
	d.Int32()
	r.Flags, r.MaxBytes = PageFlags(d.Int32()), d.Int32()
	r.From = PageCursor{Czxid: d.Int64(), Hint: d.String()}
}

// HasPage reports whether a PageRequest or PageResponse follows. It reads nothing.
func HasPage(d Decoder) bool { return d.Remaining() >= 4 && d.Int32() == pageMagic }

// PageResponse follows the reply to getChildren2. With PageStats, a PageDetail for each child follows it in turn.
type PageResponse struct {
	More bool
	Next PageCursor
}

// Append appends the record to b.
func (r *PageResponse) Append(b []byte) []byte {
	return AppendString(AppendInt64(AppendBool(AppendInt32(b, pageMagic), r.More), r.Next.Czxid), r.Next.Hint)
}

// Decode reads the record, which follows if HasPage says so.
func (r *PageResponse) Decode(d *Decoder) {
	d.Int32()
	r.More = d.Bool()
	r.Next = PageCursor{Czxid: d.Int64(), Hint: d.String()}
}

// PageDetail describes one child.
type PageDetail struct {
	Readable bool
	Stat     zk.Stat // if Readable
	Counted  bool    // the server has added up what is below the child
	Nodes    int64   // if Counted
	Bytes    int64   // if Counted
}

// Append appends the record to b.
func (r *PageDetail) Append(b []byte) []byte {
	if b = AppendBool(b, r.Readable); !r.Readable {
		return b
	}
	if b = AppendBool(AppendStat(b, &r.Stat), r.Counted); !r.Counted {
		return b
	}
	return AppendInt64(AppendInt64(b, r.Nodes), r.Bytes)
}

// Decode reads the record.
func (r *PageDetail) Decode(d *Decoder) {
	if *r = (PageDetail{Readable: d.Bool()}); !r.Readable {
		return
	}
	d.Stat(&r.Stat)
	if r.Counted = d.Bool(); r.Counted {
		r.Nodes, r.Bytes = d.Int64(), d.Int64()
	}
}
