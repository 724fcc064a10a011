package standby

import (
	"slices"

	"gopherwood/internal/migration/zkdata"
	"gopherwood/internal/state/tree"
	"gopherwood/zk"
)

// History is the last transactions. Whoever has the tree guards it, too.
type History struct {
	base  int64 // the transaction before the first one here
	last  int64
	txns  []txn
	bytes int
}

type txn struct {
	zxid int64
	data []byte // does not change; nil: nothing happened, but an epoch began
	last bool   // it gives the say back to ZooKeeper
}

// Begin begins with a state at a zxid.
func (h *History) Begin(zxid int64) { *h = History{base: zxid, last: zxid} }

// Reach says that the state is at a zxid, which no transaction has brought if it is another than that of the last one.
func (h *History) Reach(zxid int64) {
	if zxid != h.last {
		h.last, h.txns = zxid, append(h.txns, txn{zxid: zxid})
	}
}

// Add adds a transaction to what there was up to before. If that is not what is here, a new history begins.
func (h *History) Add(before int64, x *tree.Txn) {
	if before != h.last {
		h.Begin(before)
	}
	t := txn{x.Zxid, zkdata.AppendTxn(nil, x), x.Type == zk.OpReconfig}
	h.last, h.txns, h.bytes = x.Zxid, append(h.txns, t), h.bytes+len(t.data)
	if h.bytes <= historyBytes {
		return
	}
	n := 0
	for ; h.bytes > historyBytes*3/4 && n < len(h.txns)-1; n++ {
		h.bytes -= len(h.txns[n].data)
	}
	if n > 0 { // else there is one, which is longer than that
		h.base = h.txns[n-1].zxid
		h.txns = slices.Delete(h.txns, 0, n)
	}
}

// Has says whether all transactions behind a zxid are here, and that one is the last before them.
func (h *History) Has(zxid int64) bool {
	_, found := h.find(zxid)
	return found || zxid == h.base && zxid != 0
}

// after are transactions behind one that Has has; not all, if they are many.
func (h *History) after(zxid int64) (txns []txn) {
	i, found := h.find(zxid)
	if found {
		i++
	}
	for size := 0; i < len(h.txns) && size < turnBytes; i++ {
		txns = append(txns, h.txns[i])
		size += len(h.txns[i].data)
	}
	return txns
}

func (h *History) find(zxid int64) (int, bool) {
	return slices.BinarySearchFunc(h.txns, zxid, func(t txn, zxid int64) int {
		switch {
		case t.zxid < zxid:
			return -1
		case t.zxid > zxid:
			return +1
		}
		return 0
	})
}
