package wire

import (
	"bytes"
	"encoding/binary"
)

// ZooKeeper's protocol can't say why a connection is refused. So a server at its connection limit sends the beginning of a
// frame, with the reason, and closes the connection before the frame ends. Other clients see only a lost connection; any whole
// frame would tell them that their session has expired.
const (
	limitNoticeLength = 1000 // more than is ever sent
	limitNoticeText   = "connection limit reached: "
)

// AppendLimitNotice appends that beginning.
func AppendLimitNotice(b []byte, why string) []byte {
	b = append(binary.BigEndian.AppendUint32(b, limitNoticeLength), limitNoticeText...)
	return append(append(b, why[:min(len(why), limitNoticeLength/2)]...), '\n')
}

// ParseLimitNotice reports whether a server's first bytes, at least five, are a notice or its beginning, and returns as much of
// the reason as they hold.
func ParseLimitNotice(b []byte) (why string, ok bool) {
	head := AppendLimitNotice(nil, "")
	head = head[:min(len(b), len(head)-1)]
	if len(b) <= FrameHeaderSize || !bytes.HasPrefix(b, head) {
		return "", false
	}
	return string(bytes.TrimSpace(b[len(head):])), true
}
