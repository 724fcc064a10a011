package zkmodel

import (
	"bytes"
	"maps"
	"path"
	"slices"
	"strings"

	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

const configPath = "/zookeeper/config"

// txn is a transaction and its bytes. Neither changes.
type txn struct {
	*tree.Txn
	data []byte
}

func decodeTxn(b []byte) (txn, error) {
	x := txn{new(tree.Txn), bytes.Clone(b)}
	return x, new(zkdata.TxnDecoder).Decode(x.Txn, x.data)
}

func (x txn) isReconfig() bool { return x.Type == zk.OpReconfig }

// config is what a reconfig transaction proposes.
func (x txn) config() config { return parseConfig(x.Ops[0].Data) }

// database is a server's znodes and sessions (DataTree).
type database struct {
	zxid     int64
	nodes    map[string]tree.Foreign
	sessions map[int64]int32 // timeouts in ms
	digest   uint64
}

func emptyDatabase(zxid int64) *database {
	return &database{zxid: zxid, nodes: map[string]tree.Foreign{}, sessions: map[int64]int32{}}
}

// newDatabase is that of a server with an empty data directory.
func newDatabase() *database {
	db := emptyDatabase(0)
	for _, name := range []string{zk.Root, "/zookeeper", "/zookeeper/quota"} {
		db.put(tree.Foreign{Path: name, Data: []byte{}, ACL: zk.OpenACL()})
	}
	db.put(tree.Foreign{Path: configPath, Data: []byte{}, ACL: []zk.ACL{{Perms: zk.PermRead, ID: zk.WorldAnyone}}})
	return db
}

func (db *database) clone() *database {
	return &database{db.zxid, maps.Clone(db.nodes), maps.Clone(db.sessions), db.digest}
}

func (db *database) has(name string) bool {
	_, ok := db.nodes[name]
	return ok
}

func (db *database) lookup(name string) (zk.Stat, bool) {
	n, ok := db.nodes[name]
	return n.Stat, ok
}

func (db *database) put(n tree.Foreign) {
	db.remove(n.Path)
	db.nodes[n.Path] = n
	db.digest += tree.ForeignDigest(&n)
}

func (db *database) remove(name string) {
	if n, ok := db.nodes[name]; ok {
		db.digest -= tree.ForeignDigest(&n)
		delete(db.nodes, name)
	}
}

func (db *database) update(name string, change func(*tree.Foreign)) {
	if n, ok := db.nodes[name]; ok {
		change(&n)
		db.put(n)
	}
}

// showConfig writes /zookeeper/config outside any transaction (ZKDatabase.initConfigInZKDatabase).
func (db *database) showConfig(c config) {
	db.update(configPath, func(n *tree.Foreign) { n.Data, n.Stat.Mzxid, n.Stat.Version = c.text(), c.version, -1 })
}

func (db *database) ephemerals(session int64) []string {
	paths := []string{}
	for name, n := range db.nodes {
		if n.Stat.EphemeralOwner == session {
			paths = append(paths, name)
		}
	}
	return paths
}

func (db *database) apply(x *tree.Txn) {
	db.zxid = x.Zxid
	switch {
	case x.Err != zk.OK:
	case x.Type == zk.OpCreateSession:
		db.sessions[x.Session] = x.Timeout
	case x.Type == zk.OpCloseSession:
		delete(db.sessions, x.Session)
		for _, name := range db.ephemerals(x.Session) {
			db.delete(name, x.Zxid)
		}
	default:
		for i := range x.Ops {
			db.applyOp(x, &x.Ops[i])
		}
	}
}

func (db *database) applyOp(x *tree.Txn, op *tree.TxnOp) {
	switch op.Type {
	case zk.OpCreate, zk.OpCreate2:
		stat := zk.Stat{Czxid: x.Zxid, Mzxid: x.Zxid, Pzxid: x.Zxid, Ctime: x.TimeMs, Mtime: x.TimeMs}
		if op.Ephemeral {
			stat.EphemeralOwner = x.Session
		}
		db.put(tree.Foreign{Path: op.Path, Data: op.Data, ACL: op.ACL, Stat: stat})
		db.update(path.Dir(op.Path), func(n *tree.Foreign) { n.Stat.Cversion, n.Stat.Pzxid = n.Stat.Cversion+1, x.Zxid })
	case zk.OpDelete:
		db.delete(op.Path, x.Zxid)
	case zk.OpSetData, zk.OpReconfig:
		db.update(op.Path, func(n *tree.Foreign) {
			n.Data, n.Stat.Mzxid, n.Stat.Mtime, n.Stat.Version = op.Data, x.Zxid, x.TimeMs, op.Version
		})
	}
}

func (db *database) delete(name string, zxid int64) {
	db.remove(name)
	db.update(path.Dir(name), func(n *tree.Foreign) { n.Stat.Pzxid = zxid })
}

// Session implements tree.ForeignSink.
func (db *database) Session(id int64, timeoutMs int32) error {
	db.sessions[id] = timeoutMs
	return nil
}

// Node implements tree.ForeignSink.
func (db *database) Node(n *tree.Foreign) error {
	name := zk.Root + strings.TrimPrefix(n.Path, zk.Root) // a copy; the root's path may be empty
	db.put(tree.Foreign{Path: name, Data: bytes.Clone(n.Data), ACL: n.ACL, Stat: n.Stat})
	return nil
}

// export feeds a snapshot.
func (db *database) export(to tree.ForeignSink) error {
	for _, id := range slices.Sorted(maps.Keys(db.sessions)) {
		if err := to.Session(id, db.sessions[id]); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(db.nodes)) { // parents first
		n := db.nodes[name]
		if name == zk.Root {
			n.Path = ""
		}
		if err := to.Node(&n); err != nil {
			return err
		}
	}
	return nil
}
