package zab

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"strings"

	"gopherwood/internal/wire"
)

// A ZooKeeper that looks for its leader asks the election ports of all voters. Of two servers that connect to each other only
// the connection of the one with the higher number stays: whoever is called by a lower one hangs up and calls back.

// Greeting begins a connection to an election port, from ZooKeeper 3.5 on.
type Greeting struct {
	SID   int64
	Addrs []string // "host:port" of its own election port; from 3.6 on there may be several
}

// The first word of a greeting.
const (
	greetingOne  = -65536 // with one address
	greetingMany = -65535
)

// Append adds the greeting:
//
//	long version │ long sid │ string addresses, with | between them
func (g *Greeting) Append(b []byte) []byte {
	version := int64(greetingOne)
	if len(g.Addrs) > 1 {
		version = greetingMany
	}
	return wire.AppendString(wire.AppendInt64(wire.AppendInt64(b, version), g.SID), strings.Join(g.Addrs, "|"))
}

// ReadGreeting reads the greeting of whoever has connected.
func ReadGreeting(r io.Reader) (g Greeting, err error) {
	var head [8 + 8 + 4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return g, err
	}
	version := int64(binary.BigEndian.Uint64(head[:]))
	n := int32(binary.BigEndian.Uint32(head[16:]))
	if version != greetingOne && version != greetingMany || n <= 0 || n > maxGreetingBytes {
		return g, fmt.Errorf("zab: not a handshake from ZooKeeper 3.5 or later: %x", head)
	}
	addrs := make([]byte, n)
	if _, err := io.ReadFull(r, addrs); err != nil {
		return g, err
	}
	return Greeting{SID: int64(binary.BigEndian.Uint64(head[8:])), Addrs: strings.Split(string(addrs), "|")}, nil
}

// Role is what a server says of itself in an election (ServerState).
type Role int32

// The roles.
const (
	RoleLooking   Role = 0
	RoleFollowing Role = 1
	RoleLeading   Role = 2
	RoleObserving Role = 3
)

// Vote is what servers say to each other on their election ports (FastLeaderElection.Notification).
type Vote struct {
	Role   Role
	Leader int64 // whom it votes for, or follows
	Zxid   int64 // that leader's last transaction
	Round  int64 // of the election
	Epoch  int64 // of the leader
	Config []byte
}

// voteVersion is that of all versions since 3.5.
const voteVersion = 2

// Append adds the vote:
//
//	int length │ int role │ long leader │ long zxid │ long round │ long epoch │ int version │ buffer configuration
func (v *Vote) Append(b []byte) []byte {
	b = wire.AppendInt32(b, int32(voteBytes+4+len(v.Config)))
	b = wire.AppendInt32(b, int32(v.Role))
	b = wire.AppendInt64(wire.AppendInt64(b, v.Leader), v.Zxid)
	b = wire.AppendInt64(wire.AppendInt64(b, v.Round), v.Epoch)
	b = wire.AppendInt32(b, voteVersion)
	return append(wire.AppendInt32(b, int32(len(v.Config))), v.Config...)
}

// AppendBare adds the vote in the form of 3.4, without a configuration. ZooKeeper answers whoever is none of its voters with
// its own vote and configuration.
func (v *Vote) AppendBare(b []byte) []byte {
	whole := v.Append(nil)
	return append(wire.AppendInt32(b, voteBytes), whole[4:4+voteBytes]...)
}

// voteBytes is a vote without its configuration.
const voteBytes = 4 + 4*8 + 4

// ReadVote reads the next vote.
func ReadVote(r io.Reader) (v Vote, err error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return v, err
	}
	n := int32(binary.BigEndian.Uint32(size[:]))
	if n < voteBytes || n > maxVoteBytes {
		return v, fmt.Errorf("zab: a vote of %d bytes; ZooKeeper 3.5 and later send %d to %d", n, voteBytes, maxVoteBytes)
	}
	b := make([]byte, n)
	if _, err := io.ReadFull(r, b); err != nil {
		return v, err
	}
	word := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[4+8*i:])) }
	v = Vote{Role: Role(binary.BigEndian.Uint32(b)), Leader: word(0), Zxid: word(1), Round: word(2), Epoch: word(3)}
	if rest := b[voteBytes:]; len(rest) >= 4 {
		n := int(int32(binary.BigEndian.Uint32(rest)))
		if n < 0 || n > len(rest)-4 {
			return v, fmt.Errorf("zab: a vote with a configuration of %d bytes, but %d are present", n, len(rest)-4)
		}
		v.Config = rest[4 : 4+n]
	}
	return v, nil
}

// Polls is the part of servers that have no candidate in an election of ZooKeeper's, whose voters can't agree without them: they
// repeat the best vote that they have heard in the last round. So all of them come to the same, as ZooKeeper's own do
// (FastLeaderElection.totalOrderPredicate).
type Polls struct{ best Vote }

// nobody is who servers vote for that have no vote themselves.
const nobody = -1 << 63

// Hear takes the vote of a server that is looking for a leader, and says whether it is the best one now.
func (p *Polls) Hear(v *Vote) (better bool) {
	if v.Role != RoleLooking || v.Leader == nobody {
		return false
	}
	order := cmp.Or(cmp.Compare(v.Round, p.best.Round), cmp.Compare(v.Epoch, p.best.Epoch), cmp.Compare(v.Zxid, p.best.Zxid), cmp.Compare(v.Leader, p.best.Leader))
	if order <= 0 {
		return false
	}
	p.best = *v
	p.best.Config = nil
	return true
}

// Vote is what these servers say; false: they have heard of nobody.
func (p *Polls) Vote() (Vote, bool) { return p.best, p.best.Round != 0 }
