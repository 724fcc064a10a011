package migrate

import (
	"gopherwood/internal/state/tree"
	"gopherwood/zk"
)

// times are when transactions were, as znodes have it: by zxid. A transaction of one ensemble has one time.
type times map[int64]int64

// timesIn are the times in a tree.
func timesIn(t *tree.Tree) times {
	all := times{}
	eachTime(t, func(zxid, ms int64) { all[zxid] = ms })
	return all
}

// contradict is a transaction that had another time in t; 0 if there is none.
func (all times) contradict(t *tree.Tree) (bad int64) {
	eachTime(t, func(zxid, ms int64) {
		if was, ok := all[zxid]; ok && was != ms {
			bad = zxid
		}
	})
	return bad
}

// eachTime calls see for the creation and the last change of each znode.
func eachTime(t *tree.Tree, see func(zxid, ms int64)) { _ = t.Foreign(clock(see)) } // it has no errors

// clock is the tree.ForeignSink of eachTime.
type clock func(zxid, ms int64)

// Session implements tree.ForeignSink.
func (clock) Session(int64, int32) error { return nil }

// Node implements tree.ForeignSink. What no transaction made has zxid 0.
func (see clock) Node(n *tree.Foreign) error {
	for _, at := range [...]struct{ zxid, ms int64 }{{n.Stat.Czxid, n.Stat.Ctime}, {n.Stat.Mzxid, n.Stat.Mtime}} {
		if at.zxid != 0 && n.Path != configPath && n.Path != zk.Root {
			see(at.zxid, at.ms)
		}
	}
	return nil
}
