package wire

import (
	"encoding/binary"

	"gopherwood/zk"
)

// What ClickHouse Keeper adds to the protocol; see docs/format/keeper.md.

// ProtocolXid64 is the protocol version of a connection whose xids have 8 bytes.
const ProtocolXid64 = 11

// ListFilter selects the children of a filtered list.
type ListFilter byte

// The filters.
const (
	ListAll        ListFilter = 0
	ListPersistent ListFilter = 1
	ListEphemeral  ListFilter = 2
)

// ListFilter reads a filter.
func (d *Decoder) ListFilter() ListFilter {
	if d.Remaining() < 1 {
		d.short(1)
		return ListAll
	}
	f := ListFilter(d.buf[d.off])
	if d.off++; f > ListEphemeral {
		d.failf("list filter %d", f)
	}
	return f
}

// FilteredListRequest is the request of filteredList; its reply is that of getChildren2.
type FilteredListRequest struct {
	Path   string
	Watch  bool
	Filter ListFilter
}

// Append appends the record to b.
func (r *FilteredListRequest) Append(b []byte) []byte {
	return append(AppendBool(AppendString(b, r.Path), r.Watch), byte(r.Filter))
}

// Decode reads the record.
func (r *FilteredListRequest) Decode(d *Decoder) {
	r.Path, r.Watch, r.Filter = d.String(), d.Bool(), d.ListFilter()
}

// AsksXid64 reports whether the first frame of a connection, without its length, has the version ProtocolXid64. Such a
// request has one more byte than its length says.
func AsksXid64(frame []byte) bool {
	return len(frame) > 4 && binary.BigEndian.Uint32(frame) == ProtocolXid64
}

// SplitXid64 returns the ordinary ConnectRequest in such a frame and its additional byte, and whether the client asks for
// compression.
func SplitXid64(frame []byte) (request []byte, compression bool) {
	return append(frame[:4:4], frame[5:]...), frame[4] != 0
}

// AppendWideEvent appends the frame of a watch event with an xid of 8 bytes.
func AppendWideEvent(b, frame []byte) []byte {
	b = AppendInt32(AppendInt32(b, int32(len(frame))), zk.XidNotification)
	return append(b, frame[FrameHeaderSize:]...)
}

// decodeKeeper is decode for the members that only Keeper has, and reports whether t is one.
func (o *Op) decodeKeeper(d *Decoder, t zk.OpCode) bool {
	switch t {
	case zk.OpCreateIfNotExists:
		o.decode(d, zk.OpCreate)
	case zk.OpCheckNotExists, zk.OpRemoveRecursive:
		o.decode(d, zk.OpCheck)
	case zk.OpExists, zk.OpGetChildren2:
		o.decode(d, zk.OpGetData)
	case zk.OpFilteredList:
		o.decode(d, zk.OpGetData)
		o.Filter = d.ListFilter()
	default:
		return false
	}
	o.Type = t
	return true
}
