package zab

import (
	"bufio"
	"fmt"
	"io"
	"slices"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// Kind is the type of a Packet (the constants in ZooKeeper's Leader class).
type Kind int32

// The kinds of packets that an observer sees or sends.
const (
	KindRequest      Kind = 1  // to the leader: a client's write
	KindProposal     Kind = 2  // a transaction that may be committed
	KindAck          Kind = 3  // to the leader
	KindCommit       Kind = 4  // of the oldest proposal
	KindPing         Kind = 5  // both ways
	KindRevalidate   Kind = 6  // both ways: is this session alive?
	KindSync         Kind = 7  // answers an OpSync request, after all earlier transactions
	KindInform       Kind = 8  // a committed transaction
	KindActivate     Kind = 9  // COMMITANDACTIVATE: commits a reconfig
	KindNewLeader    Kind = 10 // the sync is complete
	KindFollowerInfo Kind = 11 // to the leader: a follower joins
	KindUpToDate     Kind = 12 // the observer may serve
	KindDiff         Kind = 13 // the missing transactions follow
	KindTrunc        Kind = 14 // the learner must drop transactions that were never committed
	KindSnap         Kind = 15 // a snapshot follows
	KindObserverInfo Kind = 16 // to the leader: an observer joins
	KindLeaderInfo   Kind = 17 // the leader's epoch
	KindAckEpoch     Kind = 18 // to the leader: the learner's last zxid
	KindInformActive Kind = 19 // INFORMANDACTIVATE: a committed reconfig
)

// A Packet is a message between servers (QuorumPacket).
type Packet struct {
	Kind Kind
	Zxid int64
	Data []byte // nil: null, which is not empty
	Auth []zk.ID
}

// Append appends the encoded packet:
//
//	int kind │ long zxid │ buffer data │ vector of {string scheme, string id}, -1 for null
func (p *Packet) Append(b []byte) []byte {
	b = wire.AppendInt32(b, int32(p.Kind))
	b = wire.AppendInt64(b, p.Zxid)
	b = wire.AppendBuffer(b, p.Data)
	return wire.AppendIDs(b, p.Auth)
}

// A Reader reads packets, one after the other.
type Reader struct {
	*bufio.Reader
	buf []byte
	err error // of the packet that is being read
}

// NewReader returns a Reader for a connection.
func NewReader(r io.Reader) *Reader { return &Reader{Reader: bufio.NewReaderSize(r, readBytes)} }

// Read reads the next packet. Its data are valid until the next call.
func (r *Reader) Read(p *Packet) error {
	r.buf, r.err = r.buf[:0], nil
	head := wire.NewDecoder(r.take(4 + 8 + 4))
	*p = Packet{Kind: Kind(head.Int32()), Zxid: head.Int64()}
	n := head.Int32()
	if n > MaxPacketBytes || n < -1 {
		return fmt.Errorf("zab: a packet of kind %d with %d bytes, and the limit is %d", p.Kind, n, MaxPacketBytes)
	}
	if n >= 0 {
		p.Data = slices.Clip(r.take(int(n)))
	}
	for range r.length(maxIdentities, "zab: a packet with %d identities, and the limit is %d") {
		p.Auth = append(p.Auth, zk.ID{Scheme: r.text(), ID: r.text()})
	}
	return r.err
}

// take appends n bytes of input to buf, which grows only as they arrive. From the first error on it returns nil.
func (r *Reader) take(n int) []byte {
	from := len(r.buf)
	for ; n > 0 && r.err == nil; n -= readBytes {
		at := len(r.buf)
		r.buf = append(r.buf, make([]byte, min(n, readBytes))...)
		if _, r.err = io.ReadFull(r.Reader, r.buf[at:]); at > 0 && r.err == io.EOF {
			r.err = io.ErrUnexpectedEOF
		}
	}
	if r.err != nil {
		return nil
	}
	return r.buf[from:]
}

// length reads a number of elements, of which null has none. tooMany formats the number and the limit.
func (r *Reader) length(limit int32, tooMany string) int {
	d := wire.NewDecoder(r.take(4))
	n := d.Int32()
	if n > limit {
		r.err = fmt.Errorf(tooMany, n, limit)
		return 0
	}
	return max(0, int(n))
}

// text reads a string.
func (r *Reader) text() string {
	return string(r.take(r.length(maxIdentityBytes, "zab: an identity of %d bytes, and the limit is %d")))
}
