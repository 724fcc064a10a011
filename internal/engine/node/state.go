package node

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/fields"
	"gopherwood/internal/platform/member"
)

// originState is how far one server's stream has been applied.
type originState struct {
	origin member.ID
	last   uint64 // number of its last applied command
}

// State is what every replica knows beside the state machine: it changes by applied entries only and is the first part
// of each snapshot.
type State struct {
	timeMs  int64         // stamp of the last applied batch
	origins []originState // one per server, ascending by server id
	members []peer.Member // ascending by raft id

	checkpoint bool // it is all that its snapshot file holds; see Durable
}

// IsCheckpoint reports whether the snapshot file that the state was read from holds no state machine's part.
func (s *State) IsCheckpoint() bool { return s.checkpoint }

func (s *State) clone() *State {
	return &State{timeMs: s.timeMs, origins: slices.Clone(s.origins), members: slices.Clone(s.members)}
}

// TimeMs is the time stamp of the last applied batch, milliseconds since the Unix epoch.
func (s *State) TimeMs() int64 { return s.timeMs }

// Members are the members, ascending by raft id; the slice is not to be changed.
func (s *State) Members() []peer.Member { return s.members }

func (s *State) findOrigin(server uint16) (int, bool) {
	return slices.BinarySearchFunc(s.origins, server, func(o originState, server uint16) int {
		return cmp.Compare(o.origin.Server(), server)
	})
}

// next is the number that has to follow in the stream, and false when a later start of the same server is already
// known, whose earlier streams are over.
func (s *State) next(origin member.ID) (uint64, bool) {
	i, ok := s.findOrigin(origin.Server())
	switch {
	case !ok || s.origins[i].origin < origin:
		return 1, true
	case s.origins[i].origin > origin:
		return 0, false
	default:
		return s.origins[i].last + 1, true
	}
}

// advance records that the stream's command number last has been applied. A new stream ends the server's earlier one.
func (s *State) advance(origin member.ID, last uint64) {
	i, ok := s.findOrigin(origin.Server())
	if !ok {
		s.origins = slices.Insert(s.origins, i, originState{})
	}
	s.origins[i] = originState{origin: origin, last: last}
}

// originOf is the newest stream of the server that is on record, 0 for none.
func (s *State) originOf(server uint16) member.ID {
	if i, ok := s.findOrigin(server); ok {
		return s.origins[i].origin
	}
	return 0
}

// last is how far the stream has been applied; 0 for an unknown one.
func (s *State) last(origin member.ID) uint64 {
	if i, ok := s.findOrigin(origin.Server()); ok && s.origins[i].origin == origin {
		return s.origins[i].last
	}
	return 0
}

func (s *State) findMember(raftID member.ID) (int, bool) {
	return slices.BinarySearchFunc(s.members, raftID, func(m peer.Member, id member.ID) int { return cmp.Compare(m.RaftID, id) })
}

func (s *State) member(raftID member.ID) (peer.Member, bool) {
	if i, ok := s.findMember(raftID); ok {
		return s.members[i], true
	}
	return peer.Member{RaftID: raftID, ServerID: raftID.Server()}, false
}

func (s *State) setMember(m peer.Member) {
	i, ok := s.findMember(m.RaftID)
	if !ok {
		s.members = slices.Insert(s.members, i, peer.Member{})
	}
	s.members[i] = m
}

func (s *State) removeMember(raftID member.ID) {
	if i, ok := s.findMember(raftID); ok {
		s.members = slices.Delete(s.members, i, i+1)
	}
}

// stateFormat and the layout: byte format, int64 time, uvarint count of origins, each (uint64 origin, uvarint last),
// uvarint count of members, each as appendMember writes it; before all a uint32 with the length of what follows.
// A checkpoint has the same layout and another number, so that older versions refuse it.
const (
	stateFormat      = 1
	checkpointFormat = 2
)

var errState = errors.New("node: malformed replica state in a snapshot")

func (s *State) append(b []byte) []byte {
	at := len(b)
	if b = append(b, 0, 0, 0, 0, stateFormat); s.checkpoint {
		b[at+4] = checkpointFormat
	}
	b = binary.LittleEndian.AppendUint64(b, uint64(s.timeMs))
	b = binary.AppendUvarint(b, uint64(len(s.origins)))
	for _, o := range s.origins {
		b = binary.LittleEndian.AppendUint64(b, uint64(o.origin))
		b = binary.AppendUvarint(b, o.last)
	}
	b = binary.AppendUvarint(b, uint64(len(s.members)))
	for _, m := range s.members {
		b = appendMember(b, m)
	}
	binary.LittleEndian.PutUint32(b[at:], uint32(len(b)-at-4))
	return b
}

// ReadState takes the replica's part off the front of a snapshot's payload; what follows is the state machine's.
func ReadState(r io.Reader) (*State, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, fmt.Errorf("node: read replica state: %w", err)
	}
	n := binary.LittleEndian.Uint32(size[:])
	if n < 9 || n > 1<<20 {
		return nil, errState
	}
	b := make([]byte, n)
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, fmt.Errorf("node: read replica state: %w", err)
	}
	if b[0] != stateFormat && b[0] != checkpointFormat {
		return nil, fmt.Errorf("node: replica state format %d is unknown to this version", b[0])
	}
	d := fields.Decoder{Rest: b[1:]}
	s := &State{timeMs: d.Int64(), checkpoint: b[0] == checkpointFormat}
	for range d.Count(math.MaxInt, 9) {
		s.origins = append(s.origins, originState{origin: member.ID(d.Uint64()), last: d.Uvarint()})
	}
	for range d.Count(math.MaxInt, 4) {
		s.members = append(s.members, readMember(&d))
	}
	if d.Failed() || len(d.Rest) != 0 {
		return nil, errState
	}
	return s, nil
}

// Refound makes a lone voter the only member, as the founder of another ensemble with the same state, and returns the
// replica's part of a snapshot that says so.
func (s *State) Refound(raftID member.ID) []byte {
	s.members = nil
	s.setMember(peer.Member{RaftID: raftID, ServerID: raftID.Server()})
	return s.append(nil)
}

// The kinds of members, as bits.
const (
	kindLearner  = 1
	kindObserver = 2
)

func appendMember(b []byte, m peer.Member) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(m.RaftID))
	b = append(b, fields.Flag[byte](m.Learner, kindLearner)|fields.Flag[byte](m.Observer, kindObserver))
	return fields.AppendString(fields.AppendString(b, m.PeerAddr), m.ClientAddr)
}

// decodeMembers reads the context of a conf change: the members that it adds or changes, one after the other.
func decodeMembers(b []byte) ([]peer.Member, error) {
	d := fields.Decoder{Rest: b}
	var members []peer.Member
	for len(d.Rest) > 0 {
		members = append(members, readMember(&d))
	}
	if d.Failed() {
		return nil, errState
	}
	return members, nil
}

func readMember(d *fields.Decoder) peer.Member {
	id, kind := member.ID(d.Uint64()), d.Byte()
	if kind&^(kindLearner|kindObserver) != 0 {
		d.Fail("unknown kind of member")
	}
	return peer.Member{
		RaftID: id, ServerID: id.Server(), Learner: kind&kindLearner != 0, Observer: kind&kindObserver != 0,
		PeerAddr: string(d.Take(d.Uvarint())), ClientAddr: string(d.Take(d.Uvarint())),
	}
}
