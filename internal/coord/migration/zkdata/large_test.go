package zkdata_test

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"
	"testing/iotest"

	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// sizes of data, some longer than what is read at a time.
var sizes = []int{0, 300_000, 10, 1 << 20, 5 << 20, 1, 262_000, 262_144, 400_000}

// filled is data of a size that no other size is the beginning of.
func filled(size int) []byte { return bytes.Repeat([]byte{byte(size/100 + 1)}, size) }

func TestLargeNodes(t *testing.T) {
	var b bytes.Buffer
	err := zkdata.WriteSnapshot(&b, &zkdata.Snapshot{Zxid: 1, State: func(s tree.ForeignSink) error {
		for _, size := range sizes {
			if err := s.Node(&tree.Foreign{Path: "/x", Data: filled(size), ACL: zk.OpenACL()}); err != nil {
				return err
			}
		}
		return nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	at := 0
	_, err = zkdata.ReadSnapshot(iotest.HalfReader(&b), "x", sink{node: func(n *tree.Foreign) error {
		if n.Path != "/x" || !bytes.Equal(n.Data, filled(sizes[at])) {
			t.Errorf("%s with %d bytes came back with %d", n.Path, sizes[at], len(n.Data))
		}
		at++
		return nil
	}})
	if err != nil || at != len(sizes) {
		t.Errorf("%d znodes, %v", at, err)
	}
}

func TestLargeTransactions(t *testing.T) {
	log := records(read(t, "log.100000001"))[0]
	for i, size := range sizes {
		b := txn(zk.OpSetData, wire.AppendString(nil, "/x"), wire.AppendBuffer(nil, filled(size)), make([]byte, 4))
		binary.BigEndian.PutUint64(b[12:], uint64(i+1))
		log = append(log, record(b)...)
	}
	path := filepath.Join(t.TempDir(), "log.1")
	for _, cut := range []int{0, 50, 300_000} { // in the last one
		if err := os.WriteFile(path, log[:len(log)-cut], 0o600); err != nil {
			t.Fatal(err)
		}
		at := 0
		end, err := zkdata.ReadLogs([]zkdata.File{{Path: path, Zxid: 1}}, 0, func(x *tree.Txn) error {
			if !bytes.Equal(x.Ops[0].Data, filled(sizes[at])) {
				t.Errorf("%d bytes came back as %d", sizes[at], len(x.Ops[0].Data))
			}
			at++
			return nil
		})
		if whole := len(sizes) - min(cut, 1); err != nil || at != whole || end.Torn > 0 != (cut > 0) {
			t.Errorf("cut by %d bytes: %d transactions, %+v, %v", cut, at, end, err)
		}
	}
}
