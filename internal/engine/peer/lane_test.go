//go:build unix

package peer

import (
	"encoding/binary"
	"net"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/platform/sock"
)

func raftMessage(kind pb.MessageType, context []byte) *Message {
	return &Message{Kind: KindRaft, From: 1, To: 2, Raft: &pb.Message{Type: kind.Enum(), Context: context}}
}

// withoutWriter returns a connected lane whose writer does not run, and the other end of its connection.
func withoutWriter(t *testing.T) (*lane, net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	p := new(lane)
	p.init(start(t, 1, nil).Transport, 2)
	p.attach(sock.Wrap(dialRaw(t, l.Addr().String())))
	other, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { other.Close() })
	return p, other
}

func TestOnlyReadConfirmationsBypassTheWriter(t *testing.T) {
	read := []byte{1}
	for name, c := range map[string]struct {
		m       *Message
		queued  bool // something waits before it
		writing bool
		direct  bool
	}{
		"heartbeat for a read":  {m: raftMessage(pb.MsgHeartbeat, read), direct: true},
		"its response":          {m: raftMessage(pb.MsgHeartbeatResp, read), direct: true},
		"a follower's request":  {m: raftMessage(pb.MsgReadIndex, nil), direct: true},
		"periodic heartbeat":    {m: raftMessage(pb.MsgHeartbeat, nil)},
		"append":                {m: raftMessage(pb.MsgApp, nil)},
		"behind another":        {m: raftMessage(pb.MsgHeartbeat, read), queued: true},
		"while the writer runs": {m: raftMessage(pb.MsgHeartbeat, read), writing: true},
	} {
		p, _ := withoutWriter(t)
		if c.queued || c.writing {
			p.send(raftMessage(pb.MsgApp, nil))
		}
		if c.writing {
			p.take(p.conn)
		}
		before := len(p.pending)
		want := before + len(appendFrame(nil, c.m))
		if c.direct {
			want = 0
		}
		if !p.send(c.m) || len(p.pending) != want {
			t.Errorf("%s: %d bytes wait for the writer, want %d", name, len(p.pending), want)
		}
	}
}

// What a full socket does not take, be it part of a frame, is left to the writer, and the order is kept.
func TestWriterCompletesADirectWrite(t *testing.T) {
	p, other := withoutWriter(t)
	sent := uint64(0)
	for queued := 0; queued < 2; sent++ {
		context := binary.LittleEndian.AppendUint64(nil, sent)
		if !p.send(raftMessage(pb.MsgHeartbeat, append(context, make([]byte, 100_001)...))) {
			t.Fatal("message", sent, "was refused")
		}
		if len(p.pending) > 0 {
			queued++
		}
	}
	conn, ended := p.conn, make(chan error)
	go func() { ended <- p.serve(conn, nil) }()
	defer func() {
		p.end(ErrClosed)
		<-ended
	}()
	r := newFrameReader(other)
	for i := range sent {
		m, err := r.next()
		if err != nil || binary.LittleEndian.Uint64(m.Raft.GetContext()) != i {
			t.Fatalf("message %d of %d is not the next: %v", i, sent, err)
		}
	}
}
