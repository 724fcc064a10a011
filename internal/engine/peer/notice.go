package peer

import "gopherwood/internal/platform/member"

// A notice is a datagram for the receiving replica itself, not for its state machine: a KindApp message addressed to
// incarnation 0, which no member has. Versions without notices decode it and drop it like any message for another
// incarnation, so it needs no negotiation. A new Kind would make them close the connection.

// Topic is the first byte of a notice. Unknown topics are ignored.
type Topic byte

// The topics. Their numbers are on the wire.
const (
	TopicProgress Topic = 1 // how far the sender's log is, and its digests (package node)
	TopicList     Topic = 2 // the sender's configured server list (package membership)
	TopicBlocked  Topic = 3 // writes do not get through between a leader and a follower (package node)
)

// NewNotice returns a notice for a server.
func NewNotice(from member.ID, to uint16, topic Topic, body []byte) *Message {
	return &Message{Kind: KindApp, From: from, To: member.MakeID(to, 0), App: append([]byte{byte(topic)}, body...)}
}

// Notice returns the body of m if it is a notice with that topic.
func (m *Message) Notice(topic Topic) (body []byte, ok bool) {
	if !m.isNotice() || len(m.App) == 0 || Topic(m.App[0]) != topic {
		return nil, false
	}
	return m.App[1:], true
}

func (m *Message) isNotice() bool {
	return m.Kind == KindApp && m.To == member.MakeID(m.To.Server(), 0)
}
