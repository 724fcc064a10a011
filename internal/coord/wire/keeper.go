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
