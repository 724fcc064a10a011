package tree

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"strings"
	"unsafe"

	"gopherwood/zk"
)

// A Foreign is a znode as ZooKeeper stores it, in its snapshots and when it sends its state to another server.
//
// Two fields of Stat are not what clients see: Cversion counts the children that were ever created, and EphemeralOwner
// says in some of its values that the node is a container or has a TTL (ForeignOwner). DataLength and NumChildren are not
// looked at.
type Foreign struct {
	Path string // "/" or "" is the root
	Data []byte // nil: null, which is not empty
	ACL  []zk.ACL
	Stat zk.Stat
}

// A ForeignSink takes a whole state as ZooKeeper's snapshots have it: all sessions, then all nodes, a parent before its
// children. What it gets is valid only during the call. An error of its ends the giving.
type ForeignSink interface {
	// Session is called for each session that is not local.
	Session(id int64, timeoutMs int32) error
	// Node is called for each znode, the root first with the path "". The ACL stays valid after the call and must not
	// be changed: nodes with equal lists share one. A nil ACL means that the node got its list while ZooKeeper was
	// writing its snapshot: the log has the transaction that brings it.
	Node(n *Foreign) error
}

// A Txn is a transaction of ZooKeeper's as its log has it. Everything was decided when it was written: it says what
// changes, and is applied to the letter.
type Txn struct {
	Session int64
	Cxid    int32
	Zxid    int64
	TimeMs  int64
	Type    zk.OpCode
	Err     zk.Code  // of an OpError; and of an OpMulti that failed: the first that is not 0. It only takes its zxid
	Ops     []TxnOp  // of an OpMulti all, of any other change of nodes one
	Timeout int32    // of an OpCreateSession, ms
	Closed  []string // by an OpCloseSession; nil if it does not say: then all nodes of the session

	HasDigest bool   // from ZooKeeper 3.6 on
	Digest    uint64 // of the tree after it, as ZooKeeper computes it
}

// A TxnOp is a change in a Txn.
type TxnOp struct {
	Type           zk.OpCode
	Path           string
	Data           []byte // nil: null
	ACL            []zk.ACL
	Ephemeral      bool
	TTL            int64
	ParentCversion int32 // of a create: what the parent's stored cversion becomes; -1: one more than it is
	Version        int32 // of OpSetData and OpSetACL: the new one; of OpCheck: the expected one
}

// ForeignOwner says what an EphemeralOwner of ZooKeeper's means (EphemeralType):
//
//	0                              a persistent node
//	0x8000000000000000             a container
//	0xff, 0x0000, 40 bits          a TTL in ms, if extendedTypesEnabled was set
//	0x80, 0x0000, 40 bits          the same of 3.5.3, if emulate353TTLNodes was set
//	anything else                  a session
//
// The settings can't be seen from the data. But the 16 bits in the middle of a session's id are those of a clock in ms, and
// were 0 for some hours of 1970.
type ForeignOwner int64

// The owners of nodes that are not ephemeral, but for the bits of a TTL.
const (
	foreignContainer = math.MinInt64
	foreignTTL       = -1 << 56 // 0xff in the top byte
	foreignOldTTL    = -1 << 63 // 0x80
	foreignMiddle    = 0xffff << 40
)

// Container says whether it is a container's.
func (o ForeignOwner) Container() bool { return o == foreignContainer }

// TTL is that of a TTL node, in ms; 0 of any other.
func (o ForeignOwner) TTL() int64 {
	if top := o &^ (1<<56 - 1); o&foreignMiddle == 0 && (top == foreignTTL || top == foreignOldTTL) {
		return int64(o) & zk.MaxTTL
	}
	return 0
}

// Session is that of an ephemeral node; 0 of any other.
func (o ForeignOwner) Session() int64 {
	if o.Container() || o.TTL() != 0 {
		return 0
	}
	return int64(o)
}

// foreignOwner is what ZooKeeper writes for a node, with its TTL if it has one.
func (r *record) foreignOwner(left int64) int64 {
	switch r.kind() {
	case ephemeral:
		return r.owner
	case container:
		return foreignContainer
	case ttl:
		return foreignTTL | left
	}
	return 0
}

// ForeignDigest is a node's part in the digest that ZooKeeper has of a tree since 3.6: the sum of all, modulo 2^64
// (DigestCalculator). What is below /zookeeper has none, as each server writes some of that for itself.
func ForeignDigest(n *Foreign) uint64 {
	path := n.Path
	if strings.HasPrefix(path, zookeeperPath+"/") {
		return 0
	}
	if path == zk.Root {
		path = ""
	}
	s := &n.Stat
	var b [60]byte
	binary.BigEndian.PutUint64(b[0:], uint64(s.Czxid))
	binary.BigEndian.PutUint64(b[8:], uint64(s.Mzxid))
	binary.BigEndian.PutUint64(b[16:], uint64(s.Pzxid))
	binary.BigEndian.PutUint64(b[24:], uint64(s.Ctime))
	binary.BigEndian.PutUint64(b[32:], uint64(s.Mtime))
	binary.BigEndian.PutUint32(b[40:], uint32(s.Version))
	binary.BigEndian.PutUint32(b[44:], uint32(s.Cversion))
	binary.BigEndian.PutUint32(b[48:], uint32(s.Aversion))
	binary.BigEndian.PutUint64(b[52:], uint64(s.EphemeralOwner))
	sum := crc32.ChecksumIEEE(unsafe.Slice(unsafe.StringData(path), len(path)))
	sum = crc32.Update(sum, crc32.IEEETable, n.Data)
	return uint64(crc32.Update(sum, crc32.IEEETable, b[:]))
}

// ForeignPassword is the password that ZooKeeper computes for a session from its id (ZooKeeperServer.generatePasswd): 16 bytes of
// java.util.Random with a seed that everybody can look up.
func ForeignPassword(id int64) (passwd [16]byte) {
	const (
		multiplier = 0x5deece66d
		mask       = 1<<48 - 1
	)
	state := (uint64(id^0xb3415c00) ^ multiplier) & mask
	for i := 0; i < len(passwd); i += 4 {
		state = (state*multiplier + 0xb) & mask
		binary.LittleEndian.PutUint32(passwd[i:], uint32(state>>16))
	}
	return passwd
}

// HasForeignPassword says whether ZooKeeper would take a session's client back.
func (t *Tree) HasForeignPassword(id int64) bool {
	slot := t.sessions.byID[id]
	return slot != 0 && t.sessions.at(slot).passwd == ForeignPassword(id)
}

// NodeSink is a ForeignSink that ignores sessions, and never fails.
type NodeSink func(*Foreign)

// Session implements ForeignSink.
func (NodeSink) Session(int64, int32) error { return nil }

// Node implements ForeignSink.
func (see NodeSink) Node(n *Foreign) error {
	see(n)
	return nil
}

// Foreign gives to the whole state as ZooKeeper stores it. Nobody may write meanwhile.
func (t *Tree) Foreign(to ForeignSink) error {
	for _, s := range t.sessions.sorted() {
		if err := to.Session(s.id, s.timeoutMs); err != nil {
			return err
		}
	}
	var n Foreign
	var path []byte
	for id := uint32(root); id != 0; id = t.after(id, root) {
		if id != root { // whose path is empty here
			path = t.appendPath(path[:0], id)
		}
		t.fillForeign(&n, id, alias(path))
		n.Stat.Cversion = foreignCounter(n.Stat.Cversion)
		if err := to.Node(&n); err != nil {
			return err
		}
	}
	return nil
}

// fillForeign is the node id at path as ZooKeeper stores it.
func (t *Tree) fillForeign(n *Foreign, id uint32, path string) {
	r := t.nodes.at(id)
	*n = Foreign{Path: path, Data: t.data(r), ACL: t.acls.at(r.acl).list, Stat: r.stat()}
	n.Stat.Cversion, n.Stat.EphemeralOwner = r.cversion, r.foreignOwner(t.ownerValue(r))
	if n.ACL == nil {
		n.ACL = []zk.ACL{} // a list without entries
	}
}

// Foreign is Tree.Foreign for that moment. One goroutine may call it, or WriteTo, while the writer goes on.
func (v *View) Foreign(to ForeignSink) error { return v.state.Foreign(to) }
