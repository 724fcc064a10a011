package migration

import (
	"bytes"
	"errors"
	"io"
	"slices"

	"github.com/cespare/xxhash/v2"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// handler is ZooKeeper's end of an observer's connection (LearnerHandler).
type handler struct {
	z       *zooKeeper
	line    *line
	in      []byte
	follows bool  // it is told of what is committed
	votes   int64 // its number, if it came as a follower
	agreed  bool  // it has all that the leader had when it came
}

// accept takes a connection to a server's port for the others: only the leader has it open.
func (z *zooKeeper) accept(l *line, id uint64) bool {
	if z.leader == nil || z.leader.id != id {
		return false
	}
	l.handler = &handler{z: z, line: l}
	z.handlers = append(z.handlers, l.handler)
	return true
}

func (h *handler) close() {
	h.z.handlers = slices.DeleteFunc(h.z.handlers, func(o *handler) bool { return o == h })
	h.line.handler = nil
}

func (h *handler) send(p *zab.Packet) {
	if h.line.handler == h {
		h.line.down(p.Append(nil))
	}
}

func (h *handler) receive(b []byte) {
	h.in = append(h.in, b...)
	for h.line.handler == h {
		r := bytes.NewReader(h.in)
		var p zab.Packet
		pr := zab.NewReader(r)
		if err := pr.Read(&p); err != nil {
			if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
				h.z.w.fail("a packet that is none: %v", err)
			}
			return
		}
		h.in = h.in[len(h.in)-r.Len()-pr.Buffered():]
		h.packet(&p)
	}
}

func (h *handler) packet(p *zab.Packet) {
	z := h.z
	d := wire.NewDecoder(p.Data)
	switch p.Kind {
	case zab.KindObserverInfo:
		h.send(&zab.Packet{Kind: zab.KindLeaderInfo, Zxid: z.epoch << 32, Data: wire.AppendInt32(nil, 0x10000)})
	case zab.KindFollowerInfo:
		h.votes = d.Int64()
		h.send(&zab.Packet{Kind: zab.KindLeaderInfo, Zxid: z.epoch << 32, Data: wire.AppendInt32(nil, 0x10000)})
	case zab.KindAckEpoch:
		switch {
		case h.votes != 0:
			h.syncVoter(p.Zxid)
		default:
			h.sync(p.Zxid)
		}
	case zab.KindAck:
		if h.votes != 0 {
			h.voted(p.Zxid)
			return
		}
		if h.agreed = true; !h.line.uptodate && !z.establishes {
			h.line.uptodate = true
			h.send(&zab.Packet{Kind: zab.KindUpToDate, Zxid: -1})
		}
	case zab.KindPing:
	case zab.KindRevalidate:
		session := d.Int64()
		_, alive := z.sessions[session]
		if alive {
			z.sessions[session] = h
		}
		h.send(&zab.Packet{Kind: zab.KindRevalidate, Zxid: -1, Data: wire.AppendBool(wire.AppendInt64(nil, session), alive)})
	case zab.KindRequest:
		h.request(d.Int64(), d.Int32(), zk.OpCode(d.Int32()), slices.Clone(p.Data[16:]))
	default:
		z.w.fail("ZooKeeper gets a packet of kind %d", p.Kind)
	}
}

func (h *handler) request(session int64, cxid int32, op zk.OpCode, body []byte) {
	z := h.z
	if op == zk.OpSync {
		term := z.term
		z.turnAt = max(z.turnAt, z.w.nowUs+z.w.soon(200))
		z.w.after(z.turnAt-z.w.nowUs, func() {
			switch {
			case z.term != term || z.leader == nil:
			case z.leader.committed == len(z.leader.log):
				h.synced()
			default:
				z.syncs = append(z.syncs, pendingSync{lastZxid(z.leader.log), h})
			}
		})
		return
	}
	r := request{session: session, cxid: cxid, op: op, owner: h}
	r.body = func(x *tree.Txn) zk.Code {
		c := wire.Op{Type: zk.OpCreate}
		d := wire.NewDecoder(body)
		if c.Decode(&d); d.Err() != nil || op != zk.OpCreate {
			return zk.ErrMarshalling
		}
		return z.sequential(x, string(c.Data))
	}
	z.submit(r)
}

func (h *handler) synced() { h.send(&zab.Packet{Kind: zab.KindSync}) }

func (h *handler) ping(zxid int64) { h.send(&zab.Packet{Kind: zab.KindPing, Zxid: zxid}) }

func (h *handler) inform(x *zkTxn) {
	switch {
	case !h.follows:
	case h.votes != 0 && x.Type == zk.OpReconfig:
		h.send(&zab.Packet{Kind: zab.KindActivate, Zxid: x.Zxid, Data: make([]byte, 8)})
	case h.votes != 0:
		h.send(&zab.Packet{Kind: zab.KindCommit, Zxid: x.Zxid})
	case x.Type == zk.OpReconfig:
		h.send(&zab.Packet{Kind: zab.KindInformActive, Zxid: x.Zxid, Data: append(make([]byte, 8), x.raw...)})
	default:
		h.send(&zab.Packet{Kind: zab.KindInform, Zxid: x.Zxid, Data: x.raw})
	}
}

// sync brings an observer up to date: with what it lacks, or with a state that shows some of what is sent behind it.
func (h *handler) sync(zxid int64) {
	z := h.z
	done := z.leader.log[:z.leader.committed]
	if z.establishes { // it takes all of it for committed, before a majority has agreed
		done = z.leader.log
	}
	from := slices.IndexFunc(done, func(x *zkTxn) bool { return x.Zxid == zxid }) + 1
	if from > 0 && z.w.IntN(8) > 0 {
		h.send(&zab.Packet{Kind: zab.KindDiff, Zxid: lastZxid(done)})
	} else {
		from = max(0, len(done)-z.w.IntN(6))
		h.snapshot(done, from)
	}
	newLeader := &zab.Packet{Kind: zab.KindNewLeader, Zxid: z.epoch << 32, Data: []byte(z.lines().Config(1))}
	if z.early {
		h.send(newLeader)
	}
	for _, x := range done[from:] {
		h.send(&zab.Packet{Kind: zab.KindProposal, Zxid: x.Zxid, Data: x.raw})
		h.send(&zab.Packet{Kind: zab.KindCommit, Zxid: x.Zxid})
	}
	h.follows = true
	if !z.early {
		h.send(newLeader)
	}
}

// snapshot sends the state after some of done, as ZooKeeper writes it while it goes on: the root is from the moment when that
// began, and what was made since is there or not.
func (h *handler) snapshot(done []*zkTxn, from int) {
	shown, im := empty()
	var top tree.Foreign
	for i, x := range done {
		if i == from {
			_ = shown.Foreign(&rootOf{&top}) // it has no errors
		}
		apply(im, &x.Txn)
	}
	fuzzy := &fuzz{after: lastZxid(done[:from]), top: top, salt: h.z.w.Uint64()}
	h.send(&zab.Packet{Kind: zab.KindSnap, Zxid: lastZxid(done[:from])})
	var b bytes.Buffer
	if err := zkdata.WriteState(&b, func(s tree.ForeignSink) error { fuzzy.to = s; return shown.Foreign(fuzzy) }); err != nil {
		panic(err)
	}
	if h.line.handler == h {
		h.line.down(wire.AppendString(b.Bytes(), "BenWasHere"))
	}
}

// rootOf keeps the root.
type rootOf struct{ n *tree.Foreign }

// Session implements tree.ForeignSink.
func (rootOf) Session(int64, int32) error { return nil }

// Node implements tree.ForeignSink.
func (r rootOf) Node(n *tree.Foreign) error {
	if n.Path == zk.Root || n.Path == "" {
		*r.n = *n
		r.n.Data, r.n.ACL = slices.Clone(n.Data), slices.Clone(n.ACL)
	}
	return nil
}

// fuzz passes a state on as one that was written while it changed.
type fuzz struct {
	after int64
	top   tree.Foreign
	to    tree.ForeignSink
	salt  uint64 // which nodes it shows too early
}

// Session implements tree.ForeignSink.
func (f *fuzz) Session(id int64, timeoutMs int32) error { return f.to.Session(id, timeoutMs) }

// Node implements tree.ForeignSink.
func (f *fuzz) Node(n *tree.Foreign) error {
	if (n.Path == "" || n.Path == zk.Root) && f.top.ACL != nil {
		return f.to.Node(&f.top)
	}
	if n.Stat.Czxid > f.after && xxhash.Sum64String(n.Path)*(f.salt|1)>>63 == 0 { // the same each time that WriteState asks
		return nil
	}
	return f.to.Node(n)
}
