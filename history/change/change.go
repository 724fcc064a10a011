// Package change defines the records of an ensemble's history, and the messages with which servers provide them. Package
// history is the client.
package change

import "gopherwood/zk"

// Transaction is everything that changed under one zxid. Zxids that changed no znode have none.
type Transaction struct {
	Zxid    int64
	TimeMs  int64 // the leader's timestamp, in milliseconds since the Unix epoch
	Cause   Cause
	Author  Author
	Changes []Change // in the order in which they were made; empty for CauseReset
}

// Author is who made a transaction. It is zero for what the ensemble did on its own.
type Author struct {
	Session  int64    // for CauseClose and CauseExpiry, the session that ended; 0 for CauseUndo
	Address  string   // the client's IP address, if known
	Users    []string // authenticated names, as "scheme:name", without passwords or hashes
	Withheld bool     // the reader lacks ADMIN, so the other fields are empty
}

// Cause is why a transaction happened.
type Cause uint8

// The causes. Their numbers are stored.
const (
	CauseClient    Cause = 1 // a client's write
	CauseClose     Cause = 2 // a session was closed, which deleted its ephemeral nodes
	CauseExpiry    Cause = 3 // a session expired, which deleted its ephemeral nodes
	CauseReap      Cause = 4 // an empty container or an expired TTL node was deleted
	CauseZooKeeper Cause = 5 // a transaction of the ZooKeeper ensemble being migrated
	CauseUndo      Cause = 6 // an undo
	CauseReset     Cause = 7 // the whole tree was replaced; history does not continue across it
)

// String is the cause's name in JSON and on the command line.
func (c Cause) String() string {
	return name(c, "client", "close", "expiry", "reap", "zookeeper", "undo", "reset")
}

// Op is what happened to a znode.
type Op uint8

// The operations. Their numbers are stored.
const (
	OpCreate      Op = 1
	OpDelete      Op = 2
	OpSetData     Op = 3
	OpSetACL      Op = 4
	OpSetSequence Op = 5 // an undo raised the sequence counter
)

// String is the operation's name in JSON and on the command line.
func (o Op) String() string { return name(o, "create", "delete", "setData", "setACL", "setSequence") }

// Change is one operation on one znode.
type Change struct {
	Op     Op
	Path   string
	Before *Node   // nil for OpCreate
	After  *Node   // nil for OpDelete
	Parent *Parent // only for OpCreate and OpDelete
}

// Kind is the type of a znode.
type Kind uint8

// The kinds. Their numbers are stored.
const (
	Persistent Kind = 1
	Ephemeral  Kind = 2
	Container  Kind = 3
	TTL        Kind = 4
)

// String is the kind's name in JSON and on the command line.
func (k Kind) String() string { return name(k, "persistent", "ephemeral", "container", "ttl") }

// Node is a znode at one moment.
type Node struct {
	Data     []byte // nil and empty differ, as in ZooKeeper
	Stat     zk.Stat
	ACL      []zk.ACL
	Kind     Kind
	TTLMs    int64 // only for TTL
	Sequence int32 // the suffix of the next sequential child; negative once exhausted

	Excluded  bool // the server records no data for this path (--history-exclude), so Data is nil
	Withheld  bool // the reader lacks READ, so all other fields are zero
	ACLMasked bool // the reader lacks ADMIN, so the ACL's password hashes are replaced by "x"
}

// Parent is the effect of a create or delete on the parent znode.
type Parent struct {
	Before, After Counters
	ACL           []zk.ACL // decides who may see the child's name; servers send it only in exports
}

// Counters are the fields of a znode that its children change.
type Counters struct {
	Sequence    int32
	NumChildren int32
	Pzxid       int64
}

// Counters returns those of n.
func (n *Node) Counters() Counters {
	return Counters{Sequence: n.Sequence, NumChildren: n.Stat.NumChildren, Pzxid: n.Stat.Pzxid}
}

// SetCounters replaces those of n, and Stat.Cversion, which follows from them.
func (n *Node) SetCounters(c Counters) {
	n.Sequence, n.Stat.NumChildren, n.Stat.Pzxid = c.Sequence, c.NumChildren, c.Pzxid
	n.Stat.Cversion = 2*c.Sequence - c.NumChildren
}

// name returns the name of a constant that counts from 1.
func name[T ~uint8](v T, names ...string) string {
	if v == 0 || int(v) > len(names) {
		return "unknown"
	}
	return names[v-1]
}
