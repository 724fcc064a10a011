package zab

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"

	"gopherwood/internal/wire"
	"gopherwood/zk"
)

// Kind says what a Packet is (Leader's constants).
type Kind int32

// The kinds of packets that an observer sees or sends.
const (
	KindRequest      Kind = 1  // to the leader: a client's write
	KindProposal     Kind = 2  // a transaction that may be committed
	KindAck          Kind = 3  // to the leader
	KindCommit       Kind = 4  // of the oldest proposal
	KindPing         Kind = 5  // both ways
	KindRevalidate   Kind = 6  // both ways: is this session alive?
	KindSync         Kind = 7  // answers a request of the type OpSync: everything before it is there
	KindInform       Kind = 8  // a committed transaction
	KindActivate     Kind = 9  // commits a change of members
	KindNewLeader    Kind = 10 // all was sent that the observer had lacked
	KindFollowerInfo Kind = 11 // to the leader: a server comes that can vote
	KindUpToDate     Kind = 12 // the observer may serve
	KindDiff         Kind = 13 // what is missing follows as transactions
	KindTrunc        Kind = 14 // the observer has transactions that never were
	KindSnap         Kind = 15 // the whole state follows
	KindObserverInfo Kind = 16 // to the leader: who comes
	KindLeaderInfo   Kind = 17 // its epoch
	KindAckEpoch     Kind = 18 // to the leader: up to where the observer is
	KindInformActive Kind = 19 // a change of members, committed
)

// A Packet is a message between servers (QuorumPacket).
type Packet struct {
	Kind Kind
	Zxid int64
	Data []byte // nil: null, which is not empty
	Auth []zk.ID
}

// Append adds the packet as it goes over the connection:
//
//	int kind │ long zxid │ buffer data │ vector of {string scheme, string id}, -1 for null
func (p *Packet) Append(b []byte) []byte {
	b = wire.AppendInt32(b, int32(p.Kind))
	b = wire.AppendInt64(b, p.Zxid)
	b = wire.AppendBuffer(b, p.Data)
	if p.Auth == nil {
		return wire.AppendInt32(b, -1)
	}
	b = wire.AppendInt32(b, int32(len(p.Auth)))
	for i := range p.Auth {
		b = wire.AppendString(wire.AppendString(b, p.Auth[i].Scheme), p.Auth[i].ID)
	}
	return b
}

// A Reader reads packets, one after the other.
type Reader struct {
	*bufio.Reader
	buf []byte
}

// NewReader is a Reader of a connection.
func NewReader(r io.Reader) *Reader { return &Reader{Reader: bufio.NewReaderSize(r, readBytes)} }

// Read reads the next packet. Its data are valid until the next call.
func (r *Reader) Read(p *Packet) error {
	r.buf = r.buf[:0]
	head, err := r.take(4 + 8 + 4)
	if err != nil {
		return err
	}
	*p = Packet{Kind: Kind(binary.BigEndian.Uint32(head)), Zxid: int64(binary.BigEndian.Uint64(head[4:]))}
	n := int32(binary.BigEndian.Uint32(head[12:]))
	if n > MaxPacketBytes || n < -1 {
		return fmt.Errorf("zab: a packet of kind %d with %d bytes, and the limit is %d", p.Kind, n, MaxPacketBytes)
	}
	from := len(r.buf)
	if n > 0 {
		if _, err := r.take(int(n)); err != nil {
			return err
		}
	}
	count, err := r.count()
	if err != nil {
		return err
	}
	for range count {
		var id zk.ID
		if id.Scheme, err = r.text(); err == nil {
			id.ID, err = r.text()
		}
		if err != nil {
			return err
		}
		p.Auth = append(p.Auth, id)
	}
	if n >= 0 {
		p.Data = r.buf[from : from+int(n) : from+int(n)]
	}
	return nil
}

// take reads n bytes behind those in buf. It makes room only as bytes come.
func (r *Reader) take(n int) ([]byte, error) {
	from := len(r.buf)
	for n > 0 {
		step := min(n, readBytes)
		at := len(r.buf)
		r.buf = append(r.buf, make([]byte, step)...)
		if _, err := io.ReadFull(r.Reader, r.buf[at:]); err != nil {
			if at > 0 && err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return nil, err
		}
		n -= step
	}
	return r.buf[from:], nil
}

// count reads the length of a vector; null is 0.
func (r *Reader) count() (int, error) {
	b, err := r.take(4)
	if err != nil {
		return 0, err
	}
	n := int32(binary.BigEndian.Uint32(b))
	if n > maxIdentities {
		return 0, fmt.Errorf("zab: a packet with %d identities, and the limit is %d", n, maxIdentities)
	}
	return max(0, int(n)), nil
}

// text reads a string.
func (r *Reader) text() (string, error) {
	b, err := r.take(4)
	if err != nil {
		return "", err
	}
	n := int32(binary.BigEndian.Uint32(b))
	if n > maxIdentityBytes {
		return "", fmt.Errorf("zab: an identity of %d bytes, and the limit is %d", n, maxIdentityBytes)
	}
	b, err = r.take(max(0, int(n)))
	return string(b), err
}
