package server

import (
	"errors"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// xids is the width of a connection's request numbers: 4 bytes, or 8 for ClickHouse's use_xid_64.
type xids struct {
	wide bool  // set in the handshake, constant after it
	high int32 // the upper half of the current request's xid; owned by the reader
}

// decode reads a request's header.
func (x *xids) decode(d *wire.Decoder, h *wire.RequestHeader) {
	if x.wide {
		x.high = d.Int32()
	}
	h.Decode(d)
}

// of is the whole xid of the current request.
func (x *xids) of(h *wire.RequestHeader) int64 {
	if x.wide {
		return int64(x.high)<<32 | int64(uint32(h.Xid))
	}
	return int64(h.Xid)
}

// beginReply begins a frame with a reply header; endFrame completes it.
func (x *xids) beginReply(b []byte, xid, zxid int64, code zk.Code) (_ []byte, mark int) {
	if b, mark = wire.BeginFrame(b); x.wide {
		b = wire.AppendInt32(b, int32(xid>>32))
	}
	h := wire.ReplyHeader{Xid: int32(xid), Zxid: zxid, Err: code}
	return h.Append(b), mark
}

// appendEvent appends the frame of a watch event.
func (x *xids) appendEvent(b, frame []byte) []byte {
	if x.wide {
		return wire.AppendWideEvent(b, frame)
	}
	return append(b, frame...)
}

// widen takes the first frame of a client that asks for 64-bit xids, with the byte that its length omits, and returns the
// ordinary request in it.
func (c *conn) widen(frame []byte) ([]byte, error) {
	request, compression := wire.SplitXid64(frame)
	switch {
	case !c.srv.cfg.KeeperExtensions:
		return nil, &badRequest{"it asks for 64-bit xids", errors.New("set keeperExtensions=true (--keeper-extensions), or remove use_xid_64 from ClickHouse's configuration")}
	case compression: // ClickHouse then tries again without it
		return nil, &badRequest{"it asks for compression", errors.New("that is not supported; remove use_compression from ClickHouse's configuration")}
	}
	c.xids.wide = true
	return request, nil
}
