package standby

import (
	"cmp"
	"slices"

	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// History holds the most recent transactions. The lock that guards the tree guards it, too.
type History struct {
	base  int64 // the transaction before the first one here
	last  int64
	txns  []txn
	bytes int
}

type txn struct {
	zxid     int64
	data     []byte // immutable; nil: no transaction, only the start of an epoch
	rollback bool   // it is the reconfig of a rollback
}

// Begin resets the history to a state at zxid.
func (h *History) Begin(zxid int64) { *h = History{base: zxid, last: zxid} }

// Reach records that the state is at zxid. If that is not the last zxid, it was reached without a transaction.
func (h *History) Reach(zxid int64) {
	if zxid != h.last {
		h.last, h.txns = zxid, append(h.txns, txn{zxid: zxid})
	}
}

// Add appends a transaction that follows zxid before. If that is not the last zxid here, the history is reset.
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
	if n > 0 { // else a single transaction exceeds the limit
		h.base = h.txns[n-1].zxid
		h.txns = slices.Delete(h.txns, 0, n)
	}
}

// Has reports whether zxid is part of this history, and all transactions after it are retained.
func (h *History) Has(zxid int64) bool {
	_, found := h.find(zxid)
	return found || zxid == h.base && zxid != 0
}

// after returns a batch of the transactions after zxid, for which Has must be true.
func (h *History) after(zxid int64) (txns []txn) {
	i, found := h.find(zxid)
	if found {
		i++
	}
	for size := 0; i < len(h.txns) && size < batchBytes; i++ {
		txns = append(txns, h.txns[i])
		size += len(h.txns[i].data)
	}
	return txns
}

func (h *History) find(zxid int64) (int, bool) {
	return slices.BinarySearchFunc(h.txns, zxid, func(t txn, zxid int64) int { return cmp.Compare(t.zxid, zxid) })
}
