package standby

import (
	"strings"
	"testing"

	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// add adds count transactions of about size bytes, after zxid before.
func (h *History) add(before int64, size int, count int) {
	x := tree.Txn{Type: zk.OpCloseSession, Closed: []string{strings.Repeat("x", size)}}
	for range count {
		x.Zxid = before + 1
		h.Add(before, &x)
		before++
	}
}

// wantFrom checks that the history has exactly the transactions after from, up to last.
func (h *History) wantFrom(t *testing.T, from, last int64) {
	t.Helper()
	for zxid := from - 2; zxid <= last+2; zxid++ {
		if has, want := h.Has(zxid), zxid >= from && zxid <= last; has != want {
			t.Errorf("of %d to %d it has %d: %t", from, last, zxid, has)
		}
	}
	var dec zkdata.TxnDecoder
	var x tree.Txn
	next := from
	for txns := h.after(next); len(txns) > 0; txns = h.after(next) {
		for _, txn := range txns {
			if next++; txn.zxid != next || dec.Decode(&x, txn.data) != nil || x.Zxid != next {
				t.Fatalf("transaction %d comes as %d in place of %d", x.Zxid, txn.zxid, next)
			}
		}
	}
	if next != last {
		t.Errorf("the last transaction is %d, want %d", next, last)
	}
}

func TestHistory(t *testing.T) {
	var h History
	for zxid := range int64(3) {
		if h.Has(zxid) {
			t.Errorf("an empty history has %d", zxid)
		}
	}
	h.add(10, 1, 5)
	h.wantFrom(t, 10, 15)
	h.add(15, 1, 1)
	h.wantFrom(t, 10, 16)
	h.add(20, 1, 2) // a gap
	h.wantFrom(t, 20, 22)
	h.add(5, 1, 1) // a different state
	h.wantFrom(t, 5, 6)
}

// TestHistoryForgets: it is bounded, and forgets the oldest.
func TestHistoryForgets(t *testing.T) {
	const size = historyBytes*3/8 - 100
	var h History
	h.add(10, size, 2)
	h.wantFrom(t, 10, 12)
	h.add(12, size, 1)
	h.wantFrom(t, 11, 13) // three quarters are left
	h.bytes += historyBytes
	h.add(13, 1, 1) // it is kept whatever its size: the learners need it
	h.wantFrom(t, 13, 14)
}

// TestHistoryBatches: a batch is bounded, too.
func TestHistoryBatches(t *testing.T) {
	var h History
	h.add(10, batchBytes/2, 6)
	if txns := h.after(10); len(txns) != 2 {
		t.Errorf("%d of 6 transactions come at once", len(txns))
	}
	h.wantFrom(t, 10, 16)
}
