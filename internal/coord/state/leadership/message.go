package leadership

import (
	"encoding/binary"
	"iter"

	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// Datagrams between every server and the leader, best effort:
//
//	| 1 | session int64 …                     sessions heard from since the last one, at most maxReportIDs; a shorter rest is ignored
//	| 2 | address                             where clients reach the sender
//	| 3 | number uint64 | ReconfigRequest     a client wants other members
//	| 4 | number uint64 | code int32          the leader's answer to it; AskAgain: not now, or not me
//	| 5 | …                                   ignored
//	| 6 | number uint64 | session int64       a client is back; answered by a 4 if its session has its full timeout again
//	| 7 | bytes int64 | short | high          to every member: room for znodes under the sender's memory limit
//	| 8 | number uint64 | session int64 …     a 6 for many sessions; answered by a 9
//	| 9 | number uint64 | renewed …           a byte for each of them: 1 if it has its full timeout again
//
// Numbers are little endian. A datagram that is lost is made up for by the next: clients ping three times per timeout,
// and who asks for other members asks until there is an answer.
const (
	kindSessions   = 1
	kindAddress    = 2
	kindReconfig   = 3
	kindOutcome    = 4
	kindRevalidate = 6
	kindMemory     = 7
	kindRenew      = 8
	kindRenewed    = 9
)

// AskAgain is no code of ZooKeeper's: it stays between the members.
const AskAgain zk.Code = -1 << 30

// SessionReports are the datagrams that tell the leader which sessions were heard from. There is always one: an empty
// one says that this server is there.
func SessionReports(heard []int64) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for first := true; first || len(heard) > 0; first = false {
			part := heard[:min(len(heard), maxReportIDs)]
			heard = heard[len(part):]
			if !yield(appendSessions([]byte{kindSessions}, part...)) {
				return
			}
		}
	}
}

func appendSessions(b []byte, ids ...int64) []byte {
	b, _ = binary.Append(b, binary.LittleEndian, ids) // it fails only for other types
	return b
}

// AddressReport is the datagram that tells the leader where clients reach this server; nil: there is nothing to tell.
func AddressReport(addr string) []byte {
	if addr == "" || len(addr) > maxAddressBytes {
		return nil
	}
	return append([]byte{kindAddress}, addr...)
}

// ReconfigMessage asks the leader for other members: request is a client's ReconfigRequest as it came.
func ReconfigMessage(number uint64, request []byte) []byte {
	return append(binary.LittleEndian.AppendUint64([]byte{kindReconfig}, number), request...)
}

// RevalidateMessage asks the leader to confirm that a session is not expiring, and to give it its full timeout.
func RevalidateMessage(number uint64, session int64) []byte {
	return appendSessions(binary.LittleEndian.AppendUint64([]byte{kindRevalidate}, number), session)
}

// MemoryReport is what a server with a memory limit tells the others. Its fields are in the order of the datagram.
type MemoryReport struct {
	DataLimit int64 // the highest tree.Footprint that it can hold
	Short     bool  // it is short of memory, whatever the footprint is
	High      bool  // it is near that
}

// Message is the datagram.
func (r MemoryReport) Message() []byte {
	b, _ := binary.Append([]byte{kindMemory}, binary.LittleEndian, r) // its fields have fixed sizes
	return b
}

// ParseMemoryReport returns false if the datagram is another one, or malformed.
func ParseMemoryReport(data []byte) (r MemoryReport, ok bool) {
	if len(data) < 11 || data[0] != kindMemory {
		return r, false
	}
	r = MemoryReport{DataLimit: int64(binary.LittleEndian.Uint64(data[1:])), Short: data[9] != 0, High: data[10] != 0}
	return r, r.DataLimit > 0
}

func outcomeMessage(number uint64, code zk.Code) []byte {
	b := binary.LittleEndian.AppendUint64([]byte{kindOutcome}, number)
	return binary.LittleEndian.AppendUint32(b, uint32(code))
}

// ParseOutcome reads the leader's answer to a ReconfigMessage or a RevalidateMessage. ok is false if the datagram is
// another one, or malformed.
func ParseOutcome(data []byte) (number uint64, code zk.Code, ok bool) {
	if len(data) != 13 || data[0] != kindOutcome {
		return 0, 0, false
	}
	return binary.LittleEndian.Uint64(data[1:]), zk.Code(int32(binary.LittleEndian.Uint32(data[9:]))), true
}

// Message takes a datagram of a server, this one or another. What is not for a leader is ignored.
func (l *Leader) Message(from member.ID, data []byte) {
	if len(data) == 0 || data[0] == kindOutcome || data[0] == kindRenewed || !l.leadership.Mine {
		return
	}
	kind, data := data[0], data[1:]
	l.hear(from)
	switch kind {
	case kindReconfig:
		l.askedToReconfig(from, data)
	case kindSessions:
		for n := 0; len(data) >= 8 && n < maxReportIDs; n++ {
			id := int64(binary.LittleEndian.Uint64(data))
			if l.live.Touch(id); l.opts.Heard != nil && l.state.Follows() {
				l.opts.Heard(id)
			}
			data = data[8:]
		}
	case kindRevalidate:
		if len(data) == 16 && !l.state.Follows() && l.live.Revalidate(int64(binary.LittleEndian.Uint64(data[8:]))) {
			l.host.Tell(from, outcomeMessage(binary.LittleEndian.Uint64(data), zk.OK))
		}
	case kindRenew:
		l.renew(from, data)
	case kindAddress:
		id := from.Number()
		if len(data) > maxAddressBytes || l.addrs[id] == string(data) {
			return
		}
		if len(l.addrs) < maxMembers || l.addrs[id] != "" {
			l.addrs[id] = string(data)
			l.configMs = l.nowMs // look at once
		}
	}
}
