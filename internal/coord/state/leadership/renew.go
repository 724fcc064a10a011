package leadership

import (
	"encoding/binary"

	"gopherwood/internal/platform/member"
)

// RenewMessage asks the leader to restart the timeouts of at most MaxRenewIDs sessions, and to acknowledge that.
func RenewMessage(number uint64, sessions []int64) []byte {
	return appendSessions(binary.LittleEndian.AppendUint64([]byte{kindRenew}, number), sessions...)
}

// ParseRenewed reads the response to a RenewMessage. It has one byte for each session: 1 if the session has its full
// timeout, and 0 if it is unknown or expiring. ok is false if the datagram is another one, or malformed.
func ParseRenewed(data []byte) (number uint64, renewed []byte, ok bool) {
	if len(data) < 9 || data[0] != kindRenewed {
		return 0, nil, false
	}
	return binary.LittleEndian.Uint64(data[1:]), data[9:], true
}

// renew handles a RenewMessage without its first byte. A leader that follows ZooKeeper cannot promise anything.
func (l *Leader) renew(from member.ID, data []byte) {
	count := len(data)/8 - 1
	if count < 0 || count > MaxRenewIDs || len(data)%8 != 0 || l.state.Follows() {
		return
	}
	response := make([]byte, 9+count)
	response[0] = kindRenewed
	copy(response[1:], data[:8])
	for i := range count {
		if l.live.Revalidate(int64(binary.LittleEndian.Uint64(data[8+8*i:]))) {
			response[9+i] = 1
		}
	}
	l.host.Tell(from, response)
}
