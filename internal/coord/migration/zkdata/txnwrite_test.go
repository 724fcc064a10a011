package zkdata_test

import (
	"bytes"
	"encoding/binary"
	"os"
	"testing"

	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
)

// TestAppendTxn writes each transaction of a recorded log again, byte for byte.
func TestAppendTxn(t *testing.T) {
	b, err := os.ReadFile("testdata/log.100000001")
	if err != nil {
		t.Fatal(err)
	}
	const header, sum = 16, 8
	var dec zkdata.TxnDecoder
	var x tree.Txn
	n := 0
	for b = b[header:]; len(b) > sum+4; n++ {
		size := binary.BigEndian.Uint32(b[sum:])
		if size == 0 {
			break // what ZooKeeper has reserved
		}
		record := b[sum+4 : sum+4+size]
		if err := dec.Decode(&x, record); err != nil {
			t.Fatal(err)
		}
		record = bytes.Replace(record, []byte("\x0d\xff\xff\xff\x9bleft over"), []byte("\x04\xff\xff\xff\x9b"), 1) // left after an error by some versions
		if got := zkdata.AppendTxn(nil, &x); !bytes.Equal(got, record) {
			t.Errorf("%+v\n got %x\nwant %x", x, got, record)
		}
		b = b[sum+4+size+1:]
	}
	if n < 13 {
		t.Errorf("only %d transactions", n)
	}
}
