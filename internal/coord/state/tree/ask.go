package tree

import (
	"cmp"
	"slices"

	"gopherwood/zk"
)

// An Ask is a command of a client's that ZooKeeper has not answered, and that a leader passes on. It does not change.
type Ask struct {
	N       uint64
	Kind    Kind
	Session int64
	Command []byte // to be decoded

	origin uint64
}

// decodeKept reads a command that the tree has kept, and that was therefore encoded or decoded before.
func (c *Command) decodeKept(b []byte) *Command {
	if err := c.Decode(b); err != nil {
		panic(err)
	}
	return c
}

// ask keeps a client's command until ZooKeeper has answered it. What can't be asked gets its code at once.
func (t *Tree) ask(x *txn, c *Command) {
	f := t.follows
	switch {
	case len(f.asks) >= maxAsks:
		x.r.Code = zk.ErrSystem
	case c.Local:
		x.r.Code = zk.ErrSessionExpired // ZooKeeper does not know it
	case c.Kind == KindCreateSession && (c.Session == 0 || c.Passwd != ForeignPassword(c.Session)):
		x.r.Code = zk.ErrBadArguments
	case c.Kind == KindCreateSession:
	case c.Kind == KindAttachSession && c.Passwd != ForeignPassword(c.Session):
		x.r.Code = zk.ErrAuthFailed
	case c.Kind == KindAttachSession:
		t.forgetPieces(c.Session)
	case c.Kind == KindSync && c.Session == 0: // a server's own
	default:
		x.r.Code = t.sessions.check(c.Session, x.env.Origin)
	}
	if x.r.Code == zk.OK {
		t.keepAsk(x, c)
	}
}

func (t *Tree) keepAsk(x *txn, c *Command) {
	f := t.follows
	a := &Ask{N: f.next, origin: x.env.Origin, Session: c.Session, Kind: c.Kind, Command: c.Append(nil)}
	f.next++
	f.asks = append(f.asks, a)
	x.r.Asked = a.N
}

// answer takes an ask out: it is answered by what x is about.
func (t *Tree) answer(x *txn, i int) *Ask {
	f := t.follows
	a := f.asks[i]
	f.asks = slices.Delete(f.asks, i, i+1)
	x.r.Answers, x.r.Command = a.N, a.Command
	return a
}

// answered is ZooKeeper's answer to an ask that has no transaction: whether a session is alive, that everything before a sync
// was there, and that it does not know a write.
func (t *Tree) answered(x *txn, c *Command) {
	f := t.follows
	if c.Term != 0 && c.Term != x.env.Term {
		x.r.Code = zk.ErrBadArguments
		return
	}
	if f == nil {
		return
	}
	i := slices.IndexFunc(f.asks, func(a *Ask) bool { return a.N == c.Offset })
	if i < 0 || f.asks[i].Kind != KindAttachSession && f.asks[i].Kind != KindSync && c.Code != zk.ErrUnimplemented {
		return // another leader was faster
	}
	a := t.answer(x, i)
	if a.Kind != KindAttachSession {
		x.r.Code = c.Code // that of a write which ZooKeeper does not know
		return
	}
	x.env.Origin = a.origin
	if x.r.Code = c.Code; x.r.Code == zk.OK {
		t.attachSession(x, new(Command).decodeKept(a.Command))
	}
}

// NextAsk carries out the next command that ZooKeeper has left unanswered when it lost the say; false if there is none.
// It has to be called until then after a KindLead, with its Env, before the next Apply; env gets the server that had asked.
func (t *Tree) NextAsk(env *Env, c *Command, r *Result) bool {
	if len(t.left) == 0 {
		t.left = nil
		return false
	}
	a := t.left[0]
	t.left = t.left[1:]
	env.Origin = a.origin
	t.Apply(*env, c.decodeKept(a.Command), r)
	r.Answers = a.N
	return true
}

// Asks calls do for the asks from number n on, in their order, until it returns false.
func (t *Tree) Asks(n uint64, do func(Ask) bool) {
	if t.follows == nil {
		return
	}
	all := t.follows.asks
	i, _ := slices.BinarySearchFunc(all, n, func(a *Ask, n uint64) int { return cmp.Compare(a.N, n) })
	for _, a := range all[i:] {
		if !do(*a) {
			return
		}
	}
}

const (
	askBits  = 20
	askLinks = 1 << (31 - askBits)
	maxAsks  = 1 << (askBits - 1)
)

// AskCxid is the number under which a write is passed on to ZooKeeper over a link, and which its transaction has. Clients
// number their own requests from 1, so those are never meant.
func AskCxid(link uint32, n uint64) int32 {
	return int32(1<<31 | link%askLinks<<askBits | uint32(n%(1<<askBits)))
}

// findAsk is the place of the ask that a transaction answers; -1: none.
func (f *following) findAsk(in *Txn) int {
	return slices.IndexFunc(f.asks, func(a *Ask) bool {
		if a.Session != in.Session {
			return false
		}
		switch a.Kind {
		case KindCreateSession:
			return in.Type == zk.OpCreateSession
		case KindCloseSession:
			return in.Type == zk.OpCloseSession
		case KindWrite, KindMulti:
			if in.Cxid >= 0 || uint32(in.Cxid)%(1<<askBits) != uint32(a.N%(1<<askBits)) {
				return false
			}
			return in.Err != zk.ErrSessionMoved || in.Cxid == AskCxid(f.link, a.N)
		}
		return false
	})
}
