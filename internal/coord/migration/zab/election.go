package zab

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"strings"

	"gopherwood/internal/coord/wire"
)

// A ZooKeeper that looks for its leader contacts the election ports of all voters. Between two servers, only the
// connection from the higher ID stays: a server that is contacted by a lower ID hangs up and connects back.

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

// Append appends the encoded greeting:
//
//	long version │ long sid │ string addresses, with | between them
func (g *Greeting) Append(b []byte) []byte {
	version := int64(greetingOne)
	if len(g.Addrs) > 1 {
		version = greetingMany
	}
	return wire.AppendString(wire.AppendInt64(wire.AppendInt64(b, version), g.SID), strings.Join(g.Addrs, "|"))
}

// ReadGreeting reads the greeting of a connecting peer.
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

// Role is a server's state in an election (ServerState).
type Role int32

// The roles.
const (
	RoleLooking   Role = 0
	RoleFollowing Role = 1
	RoleLeading   Role = 2
	RoleObserving Role = 3
)

// Vote is an election message (FastLeaderElection.Notification).
type Vote struct {
	Role   Role
	Leader int64 // the server that it votes for, or follows
	Zxid   int64 // that leader's last transaction
	Round  int64 // of the election
	Epoch  int64 // of the leader
	Config []byte
}

// voteVersion is the message version since ZooKeeper 3.5.
const voteVersion = 2

// Append appends the encoded vote:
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

// AppendBare appends the vote in the form of 3.4, without a configuration. ZooKeeper responds to a non-voter with its
// own vote and configuration.
func (v *Vote) AppendBare(b []byte) []byte {
	whole := v.Append(nil)
	return append(wire.AppendInt32(b, voteBytes), whole[4:4+voteBytes]...)
}

// voteBytes is the size of a vote without its configuration.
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

// VoteTracker lets servers without a candidate take part in a ZooKeeper election that needs their votes: they repeat
// the best vote of the latest round. So they all converge on one vote, as ZooKeeper's own servers do
// (FastLeaderElection.totalOrderPredicate).
type VoteTracker struct{ best Vote }

// noCandidate is the Leader in the vote of a non-voter.
const noCandidate = -1 << 63

// Observe records the vote of a LOOKING server, and reports whether it is the new best vote.
func (p *VoteTracker) Observe(v *Vote) (better bool) {
	if v.Role != RoleLooking || v.Leader == noCandidate {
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

// Vote returns the best vote; false if none was observed.
func (p *VoteTracker) Vote() (Vote, bool) { return p.best, p.best.Round != 0 }
