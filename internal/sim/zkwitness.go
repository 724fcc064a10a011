package sim

import (
	"time"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/sim/history"
	"gopherwood/zk"
)

const (
	witnessPath = "/witness"
	// witnessNodes is on how many nodes below it the clients meet, witnessPlain how many of those are never ephemeral.
	witnessNodes = 4
	witnessPlain = 2
	// witnessPatience is how long porcupine may think about one of them. What it can't decide by then breaks nothing.
	witnessPatience = 100 * time.Millisecond
)

// witness writes down what one client asks for and is told about a few nodes that only witnesses touch. Package history judges that at the end, with
// porcupine among its means: it knows nothing of the chronicle, so that a mistake in that is not the end of the matter.
type witness struct {
	client *zkClient
	ready  bool // the parent is there, for good
	ops    []history.Op
}

// step sends a request, or two.
func (w *witness) step() {
	k, r := w.client.link, w.client.sim.zkRand
	if !w.ready {
		k.single(&tree.Op{Code: zk.OpCreate, Path: witnessPath, ACL: zk.OpenACL(), Data: w.client.something()}, func(r *zkReply) {
			w.ready = w.ready || r.code == zk.OK || r.code == zk.ErrNodeExists
		})
		return
	}
	node := r.IntN(witnessNodes)
	o := history.Op{Path: witnessPath + "/" + string(rune('a'+node)), Version: -1}
	op := tree.Op{Path: o.Path}
	switch n := r.IntN(10); {
	case n < 3:
		o.Kind, op.Code, op.ACL = history.Create, zk.OpCreate, zk.OpenACL()
		if node >= witnessPlain {
			o.Mode = zk.ModeEphemeral
		}
	case n < 6:
		o.Kind, op.Code, o.Version = history.Set, zk.OpSetData, w.client.aVersion()
	case n < 7:
		o.Kind, op.Code, o.Version = history.Delete, zk.OpDelete, w.client.aVersion()
	default:
		o.Kind, o.Synced = history.Read, n < 9
		answer := w.asks(o)
		if o.Synced {
			k.request(&zkCall{op: zk.OpSync, path: o.Path}, &wire.PathRequest{Path: o.Path})
		}
		k.request(&zkCall{op: zk.OpGetData, path: o.Path, then: answer}, &wire.ReadRequest{Path: o.Path})
		return
	}
	if o.Kind != history.Delete {
		op.Data = w.client.something()
		o.Data = string(op.Data)
	}
	if op.Mode = o.Mode; o.Kind != history.Create {
		op.Version = o.Version
	}
	k.single(&op, w.asks(o))
}

// asks notes a request that is about to be sent, and returns who takes its reply. A reply that says nothing about the request is none.
func (w *witness) asks(o history.Op) func(*zkReply) {
	s := w.client.sim
	o.Session, o.Call, o.Return = w.client.session.id, s.Now, history.Never
	n := len(w.ops)
	w.ops = append(w.ops, o)
	return func(r *zkReply) {
		switch r.code {
		case zk.OK, zk.ErrNoNode, zk.ErrNodeExists, zk.ErrBadVersion:
			o := &w.ops[n]
			o.Return, o.Zxid, o.Code, o.Stat, o.ReadData, o.Made = s.Now, r.zxid, r.code, r.stat, string(r.data), r.path
		}
	}
}

// expired notes that the server says that the client's session is over.
func (w *witness) expired() {
	now := w.client.sim.Now
	w.ops = append(w.ops, history.Op{Session: w.client.session.id, Kind: history.Expired, Call: now, Return: now})
}

// judge has what all witnesses have seen looked at.
func (w *swarm) judge() {
	h := &history.History{}
	for _, c := range w.clients {
		h.Clients = append(h.Clients, history.Client{Ops: c.witness.ops})
	}
	if w.sim.tamper != nil {
		w.sim.tamper(h)
	}
	r := history.Check(h, witnessPatience)
	s := &w.sim.swarmStats
	s.Witnessed, s.Judged, s.Undecided = s.Witnessed+h.Ops(), s.Judged+r.Paths, s.Undecided+r.Undecided
	if len(r.Violations) > 0 {
		w.sim.Fail("no correct ensemble tells its clients this: %v", r.Violations[0])
	}
}
