package migrate

import (
	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// txnTimes maps zxids to the timestamps that znodes record. Within one ensemble, a zxid has one timestamp.
type txnTimes map[int64]int64

// timesIn returns the timestamps in a tree.
func timesIn(t *tree.Tree) txnTimes {
	all := txnTimes{}
	eachTime(t, func(zxid, ms int64) { all[zxid] = ms })
	return all
}

// conflict returns a zxid that has a different timestamp in t, or 0.
func (all txnTimes) conflict(t *tree.Tree) (bad int64) {
	eachTime(t, func(zxid, ms int64) {
		if was, ok := all[zxid]; ok && was != ms {
			bad = zxid
		}
	})
	return bad
}

// eachTime calls see for the creation and the last change of each znode. Nodes that no transaction created have zxid 0.
func eachTime(t *tree.Tree, see func(zxid, ms int64)) {
	eachNode(t, func(n *tree.Foreign) {
		for _, at := range [...]struct{ zxid, ms int64 }{{n.Stat.Czxid, n.Stat.Ctime}, {n.Stat.Mzxid, n.Stat.Mtime}} {
			if at.zxid != 0 && n.Path != leadership.ConfigPath && n.Path != zk.Root {
				see(at.zxid, at.ms)
			}
		}
	})
}
