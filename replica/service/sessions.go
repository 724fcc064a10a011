package service

import (
	"container/list"
	"fmt"
)

// sessions has the last reply to each client, so that a repeated command is answered and not applied again. A command
// of an unknown session is refused, since it may be such a repeat.
type sessions struct {
	byID  map[ID]*list.Element
	order *list.List // of *session, the least recently used first; nil while byID is
	bytes int
}

type session struct {
	_        struct{} `cbor:",toarray"`
	ID       ID
	Caller   string
	Sequence uint64
	Reply    reply
}

func (s *session) size() int {
	n := len(s.Caller) + len(s.Reply.Result)
	if f := s.Reply.Failure; f != nil {
		n += len(f.Code) + len(f.Message)
	}
	return n
}

func (m *machine) openSession(caller string, _ struct{}) (ID, error) {
	m.Sessions.add(&session{ID: m.Last, Caller: caller})
	return m.Last, nil
}

// add adds the most recently used session, and drops others for it.
func (all *sessions) add(s *session) {
	if all.byID == nil {
		all.byID, all.order = make(map[ID]*list.Element), list.New()
	}
	for len(all.byID) >= MaxSessions || len(all.byID) > 0 && all.bytes+s.size() > MaxReplyBytes {
		all.remove(all.order.Front())
	}
	all.byID[s.ID] = all.order.PushBack(s)
	all.bytes += s.size()
}

func (all *sessions) remove(element *list.Element) *session {
	s := all.order.Remove(element).(*session)
	delete(all.byID, s.ID)
	all.bytes -= s.size()
	return s
}

// once runs a command, unless its session has done so already.
func (all *sessions) once(e *entry, run func(*entry) reply) (reply, error) {
	if e.Session == (ID{}) {
		return run(e), nil
	}
	element := all.byID[e.Session]
	if element == nil || element.Value.(*session).Caller != e.Caller {
		return reply{}, errNoSession
	}
	s := all.remove(element)
	defer all.add(s)
	if e.Sequence < s.Sequence {
		return reply{}, fmt.Errorf("%w: its session has gone on to command %d", ErrOutcomeUnknown, s.Sequence)
	}
	if e.Sequence > s.Sequence {
		s.Sequence, s.Reply = e.Sequence, run(e)
	}
	return s.Reply, nil
}

// MarshalCBOR implements cbor.Marshaler.
func (all *sessions) MarshalCBOR() ([]byte, error) {
	ordered := make([]*session, 0, len(all.byID))
	if all.order != nil {
		for element := all.order.Front(); element != nil; element = element.Next() {
			ordered = append(ordered, element.Value.(*session))
		}
	}
	return encoder.Marshal(ordered)
}

// UnmarshalCBOR implements cbor.Unmarshaler.
func (all *sessions) UnmarshalCBOR(encoded []byte) error {
	var ordered []*session
	err := lenient.Unmarshal(encoded, &ordered)
	for _, s := range ordered {
		all.add(s)
	}
	return err
}
