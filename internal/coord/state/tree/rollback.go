package tree

import (
	hosts "gopherwood/internal/platform/member" // member is a function here
	"gopherwood/zk"
)

// A KindReturn begins with a marker: a transaction that sets /zookeeper/quota to the data that it
// has. Nothing else is written between the marker and the end of the ensemble's history, and nobody else has a reason to
// write that node. So its mzxid shows whether a ZooKeeper's snapshot contains all of that history, however many
// transactions have followed.

// markerDistance is how many zxids may follow the marker: that of a reconfig, and one that an epoch's first leaves out.
const markerDistance = 2

// RollbackMarker is the zxid of the last marker in a state; 0 if it has none.
func RollbackMarker(t *Tree) int64 {
	id := t.find(quotaPath)
	if id == 0 {
		return 0
	}
	return t.nodes.at(id).mzxid
}

// writeMarker is the marker's transaction.
func writeMarker(t *Tree, x *txn) {
	t.begin(x)
	id := t.find(quotaPath)
	t.replace(x, id, quotaPath, t.data(t.nodes.at(id))) // the old blob lasts until the commit
	t.commit()
}

// markerOp is the marker as ZooKeeper logs it.
func markerOp(t *Tree) TxnOp {
	r := t.nodes.at(t.find(quotaPath))
	return TxnOp{Type: zk.OpSetData, Path: quotaPath, Data: t.data(r), Version: r.version}
}

// listSource makes /zookeeper/config list the servers of the ZooKeeper that is followed, if it lists others. ZooKeeper
// changes that node without a transaction when it restarts with another configuration. Up to 3.4 it has no such node.
func listSource(t *Tree, x *txn) {
	listed, _ := hosts.ParseConfig(string(t.data(t.nodes.at(t.find(configPath)))))
	lines, version := hosts.ParseConfig(t.follows.source)
	if len(listed) > 0 && len(lines) > 0 && listed.String() != lines.String() {
		t.setConfig(x, &Command{Ops: []Op{{Data: []byte(lines.Config(version))}}})
	}
}
