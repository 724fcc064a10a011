package main

import "encoding/json"

// session is a client's latest request. A client has one request in flight, so one stored reply is enough.
type session struct {
	Seq   uint64 `json:"seq"`
	Reply reply  `json:"reply"`
}

// register opens a session, and evicts the one opened maxClients registrations ago. IDs follow the replicated clock, so
// that a ledger restored from a backup does not reissue the ID of a client that is still running.
func register(t *txn, timeMs int64) reply {
	id := max(t.number(keyLastClient)+1, uint64(timeMs))
	count := t.number(keyClients)
	slot := slotKey(count % maxClients)
	if evicted := t.number(slot); evicted != 0 {
		t.delete(clientKey(evicted))
	}
	t.setNumber(slot, id)
	t.setNumber(keyClients, count+1)
	t.setNumber(keyLastClient, id)
	t.set(clientKey(id), marshal(session{}))
	return reply{Client: id}
}

// once runs a request unless it, or a later one of the same client, has already run.
//
// replica applies each proposal once, but a client that times out and retries on another server causes two proposals.
// The first may even be applied after the client's next request, in the order 1, 2, 1. That is why a lower sequence
// number is refused, and why an unknown client is too: its request may be a duplicate from an evicted session.
func once(t *txn, c *command, run func() reply) reply {
	stored := t.get(clientKey(c.Client))
	if stored == nil {
		return reply{Refused: unknownClient}
	}
	var s session
	if err := json.Unmarshal(stored, &s); err != nil {
		t.fail(err)
		return reply{}
	}
	if c.Seq < s.Seq {
		return reply{Refused: staleSequence}
	}
	if c.Seq > s.Seq {
		s = session{Seq: c.Seq, Reply: run()}
		t.set(clientKey(c.Client), marshal(s))
	}
	return s.Reply
}
