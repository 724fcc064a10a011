package service

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// sessions has the last reply to each client, so that a repeated command is answered and not applied again. A command
// of an unknown session is refused, since it may be such a repeat.
type sessions struct {
	ByID  map[ID]*session
	Bytes int // the sum of their sizes
}

type session struct {
	_        struct{} `cbor:",toarray"`
	Caller   string
	Used     uint64 // the ID.Number of its last command, which no other session has
	Sequence uint64
	Name     string // of that command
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
	m.Sessions.ByID[m.Last] = &session{Caller: caller, Used: m.Last.Number}
	m.Sessions.grow(len(caller))
	return m.Last, nil
}

// once runs a command, unless its session has done so already.
func (m *machine) once(e *entry) (reply, error) {
	if e.Session == (ID{}) {
		return m.run(e), nil
	}
	s := m.Sessions.ByID[e.Session]
	if s == nil || s.Caller != e.Caller {
		return reply{}, errNoSession
	}
	s.Used = m.Last.Number
	if e.Sequence < s.Sequence {
		return reply{}, fmt.Errorf("%w: its session has gone on to command %d", ErrOutcomeUnknown, s.Sequence)
	}
	if e.Sequence > s.Sequence {
		before := s.size()
		s.Sequence, s.Name, s.Reply = e.Sequence, e.Name, m.run(e)
		m.Sessions.grow(s.size() - before)
	}
	if e.Name != s.Name {
		return reply{}, invalid("the session has used the number %d for %q", s.Sequence, s.Name)
	}
	return s.Reply, nil
}

// grow counts more bytes. Beyond a limit it drops many sessions, so that it seldom has to sort, but never the newest.
func (all *sessions) grow(bytes int) {
	all.Bytes += bytes
	if len(all.ByID) <= MaxSessions && all.Bytes <= MaxReplyBytes {
		return
	}
	ids := slices.SortedFunc(maps.Keys(all.ByID), func(a, b ID) int {
		return cmp.Compare(all.ByID[a].Used, all.ByID[b].Used)
	})
	for ; len(ids) > MaxSessions/16*15 || len(ids) > 1 && all.Bytes > MaxReplyBytes/16*15; ids = ids[1:] {
		all.Bytes -= all.ByID[ids[0]].size()
		delete(all.ByID, ids[0])
	}
}
