package tree

import (
	"github.com/cespare/xxhash/v2"

	hosts "gopherwood/internal/platform/member" // member is a function here
	"gopherwood/zk"
)

// After a KindLead the ZooKeeper ensemble that had the say may stay as a standby: its servers follow this ensemble, serve their
// clients, and pass on what those write. So the way back stays open.
//
//	KindLead      begins it
//	KindThrough   what a client of such a server wants
//	KindStandby   ends it, or begins an epoch: ZooKeeper's servers follow nobody whose epoch is below the last one that they know
//
// Meanwhile ZooKeeper's digest of the tree is kept, and each change is a transaction of ZooKeeper's, too (Txns).
type standby struct {
	source string // where ZooKeeper's servers were when they lost the say
	config string // the members by which they did, as /zookeeper/config has them there; "": they were stopped
}

// digest is the term of the tree's digest; nothing without a standby.
func (s *standby) digest() uint64 {
	if s == nil {
		return 0
	}
	return uint64(digester(digestStandby).add(xxhash.Sum64String(s.source)).add(xxhash.Sum64String(s.config)))
}

// EpochGap is how far the epochs of this ensemble are above ZooKeeper's. Each election there begins one, and servers that were
// started by mistake may have had some: none of their transactions may be taken for one of ours.
const EpochGap = 1000

// setStandby begins a standby, or ends it.
func (t *Tree) setStandby(s *standby) {
	if t.standby = s; !t.keepsForeign() {
		t.sum.foreign = 0
	}
}

// keepsForeign says whether ZooKeeper's digest is wanted.
func (t *Tree) keepsForeign() bool {
	return t.standby != nil || t.follows != nil
}

// foreignTotal computes it from the nodes.
func (t *Tree) foreignTotal() (sum uint64) {
	var path []byte
	for id := uint32(root); id != 0; id = t.after(id, root) {
		path = t.appendPath(path[:0], id)
		sum += t.foreignDigest(alias(path), id)
	}
	return sum
}

// Standby says whether ZooKeepers may follow this ensemble, and where they were when they lost the say.
func (t *Tree) Standby() (source string, may bool) {
	if t.standby == nil {
		return "", false
	}
	return t.standby.source, true
}

// Members are those by which ZooKeeper has handed over, as its servers have them that know of it; "" if it has not.
func (t *Tree) Members() string {
	if t.standby == nil {
		return ""
	}
	return t.standby.config
}

// Handed is what /zookeeper/config says at ZooKeeper since it has the say again, and who leads there after that; "" if it has not, or
// had it all the time. zxid is the transaction that says so.
func (t *Tree) Handed() (config string, heir uint8, zxid int64) {
	if t.follows == nil || t.follows.handed == 0 || t.follows.returned {
		return "", 0, 0
	}
	lines, _ := hosts.ParseConfig(t.follows.source) // it was written here
	return lines.Config(t.follows.handed), t.follows.heir, t.follows.handed
}

// ForeignSum is ZooKeeper's digest of the tree while there is a standby.
func (t *Tree) ForeignSum() uint64 { return t.sum.foreign }

// standBy ends the standby, or sees to it that the next transaction has at least an epoch.
func (t *Tree) standBy(x *txn, c *Command) {
	switch {
	case t.standby == nil || c.Term != x.env.Term || c.Epoch > maxRestoredZxid>>32:
		x.r.Code = zk.ErrBadArguments
	case c.Epoch == 0:
		t.setStandby(nil)
	default:
		t.zxid = max(t.zxid, c.Epoch<<32)
	}
}

// nextZxid is the one behind a zxid. ZooKeeper begins each epoch with 1, and so the standby would not take 0.
func (t *Tree) nextZxid(last int64) int64 {
	if t.standby != nil && uint32(last+1) == 0 {
		return last + 2
	}
	return last + 1
}

// through applies a client's command that a ZooKeeper has passed on, which c then is. That ZooKeeper counts as a server of its own:
// a client that has gone elsewhere changes nothing through it any more. It waits for a transaction, whatever comes of a write.
func (t *Tree) through(env Env, c *Command, r *Result) {
	via, cxid := c.Via, c.Cxid
	if err := c.Decode(c.Data); err != nil || t.standby == nil || !c.isClients() {
		r.Code = zk.ErrMarshalling
		return
	}
	env.Origin = Through(env.Origin, via)
	before := t.zxid
	t.Apply(env, c, r)
	if r.Cxid = cxid; r.Code != zk.OK && t.zxid == before && c.Kind != KindAttachSession {
		t.begin(&txn{env: env, r: r})
	}
}

// askThrough keeps such a command until this ensemble has the say: its ZooKeeper follows already, and waits.
func (t *Tree) askThrough(env Env, c *Command, r *Result) {
	if !t.follows.elected || len(t.follows.asks) >= maxAsks {
		r.Code = zk.ErrBadArguments
		return
	}
	t.keepAsk(&txn{env: env, r: r}, c)
}

// isClients says whether a command is one that a client can have wanted.
func (c *Command) isClients() bool {
	switch c.Kind {
	case KindWrite, KindMulti, KindCreateSession, KindAttachSession, KindCloseSession, KindPiece:
		return !c.Local
	}
	return false
}

// throughBit is set in the owners that Through makes, and in no origin.
const throughBit = 1 << 47

// Via is the ZooKeeper that a session's owner stands for; false: the session is with a server here, or with none.
func Via(owner uint64) (number uint8, ok bool) { return uint8(owner), owner&throughBit != 0 }

// Through is who owns the sessions of clients that are with a ZooKeeper which follows the server incarnation origin. Like origin it
// begins with that server's number.
func Through(origin uint64, via uint8) uint64 {
	const server = 0xffff << 48
	return origin&server | throughBit | (origin<<8|uint64(via))&(throughBit-1)
}
