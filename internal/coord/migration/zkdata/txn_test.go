package zkdata_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// txn is a transaction of session 7 with zxid 9 and this body.
func txn(typ zk.OpCode, body ...[]byte) []byte {
	b := wire.AppendInt64(nil, 7)
	b = wire.AppendInt32(b, 8)
	b = wire.AppendInt64(b, 9)
	b = wire.AppendInt64(b, 1000)
	b = wire.AppendInt32(b, int32(typ))
	return append(b, join(body...)...)
}

// sub is a part of a multi.
func sub(typ zk.OpCode, body []byte) []byte {
	return wire.AppendBuffer(wire.AppendInt32(nil, int32(typ)), body)
}

// Forms that the recorded log does not have, and invalid ones.
func TestTxn(t *testing.T) {
	str := func(s string) []byte { return wire.AppendString(nil, s) }
	num := func(n int32) []byte { return wire.AppendInt32(nil, n) }
	create := join(str("/a"), num(-1), num(0), []byte{1})
	digest := join(num(2), wire.AppendInt64(nil, 0xd1))
	var dec zkdata.TxnDecoder
	for _, c := range []struct {
		name string
		txn  []byte
		want string
	}{
		{"create of 3.3", txn(zk.OpCreate, create), `create "/a" null [] ephemeral true ttl 0 cversion -1 version 0`},
		{"end of a session, 3.5", txn(zk.OpCloseSession), "err 0 timeout 0\n"},
		{"the same, only a digest", txn(zk.OpCloseSession, digest), "timeout 0 digest d1\n"},
		{"end without znodes", txn(zk.OpCloseSession, num(0), digest), "digest d1 closed []\n"},
		{"digest of another version", txn(zk.OpDelete, str("/a"), num(3), num(0), num(1)), "err 0 timeout 0\n  delete"},
		{"leader's error", txn(zk.OpMulti, num(1), sub(zk.OpError, num(0))), "err -2"},
		{"rest of a refused change", txn(zk.OpMulti, num(1), sub(zk.OpError, join(num(-110), create))), "err -110"},

		{"unknown type", txn(99), "byte 32: a transaction of type 99, which ZooKeeper 3.4 to 3.9 do not write"},
		{"check alone", txn(zk.OpCheck, str("/a"), num(1)), "byte 32: a transaction of type 13"},
		{"unknown part", txn(zk.OpMulti, num(1), sub(98, num(1))), "byte 44: a transaction of type 98"},
		{"short header", txn(zk.OpDelete)[:20], "byte 20: in a transaction of type"},
		{"short body", txn(zk.OpDelete, num(5), num(0)), "byte 32: in a transaction of type delete: a length of 5"},
		{"short part", txn(zk.OpMulti, num(1), sub(zk.OpDelete, num(5))), "byte 44: in a transaction of type delete: "},
		{"long body", txn(zk.OpDelete, str("/a"), num(5)), "byte 38: 4 trailing bytes after a transaction"},
		{"many parts", txn(zk.OpMulti, num(1<<30)), "byte 32: in a transaction of type multi: a count of "},
	} {
		var w transcript
		var x tree.Txn
		err := dec.Decode(&x, c.txn)
		_ = w.txn(&x)
		got := w.String()
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
		}
	}
}

// Where reading begins, and what is missing.
func TestReadLogs(t *testing.T) {
	r := records(read(t, "log.100000001")) // 0x100000001 to 0x10000000b, then 0x200000001 and 0x200000002
	dir := t.TempDir()
	log := func(zxid int64, parts ...[]byte) zkdata.File {
		path := filepath.Join(dir, fmt.Sprintf("log.%x", zxid))
		if err := os.WriteFile(path, join(r[0], join(parts...), make([]byte, 8192)), 0o600); err != nil {
			t.Fatal(err)
		}
		return zkdata.File{Path: path, Zxid: zxid}
	}
	a := log(0x100000001, r[1:4]...)
	b := log(0x100000004, r[4:8]...)
	c := log(0x100000008, r[8:]...)
	twice := log(0x10000000a, r[8:]...)
	unknown := log(9, record(txn(99)))
	for _, x := range []struct {
		after int64
		logs  []zkdata.File
		want  string // the first and the last transaction, or the error
	}{
		{0, []zkdata.File{a, b, c}, "100000001 200000002"},
		{0x100000000, []zkdata.File{a, b, c}, "100000001 200000002"},
		{0x100000003, []zkdata.File{a, b, c}, "100000004 200000002"},
		{0x100000005, []zkdata.File{a, b, c}, "100000006 200000002"},
		{0x10000000b, []zkdata.File{a, b, c}, "200000001 200000002"},
		{0x200000000, []zkdata.File{a, b, c}, "200000001 200000002"},
		{0x200000002, []zkdata.File{a, b, c}, "0 0"},
		{0x100000005, []zkdata.File{{Path: "not read", Zxid: 1}, b, c}, "100000006 200000002"},
		{5, nil, "0 0"},
		{0x100000002, []zkdata.File{b, c}, "0x100000003 to 0x100000003 are missing before those of " + b.Path},
		{0, []zkdata.File{a, c}, "0x100000004 to 0x100000007 are missing before those of " + c.Path},
		{0, []zkdata.File{b, c}, "0x100000001 to 0x100000003 are missing before those of " + b.Path},
		{0, []zkdata.File{a, b, c, twice}, "log.10000000a is corrupt at byte 16: transaction 0x100000008 comes after"},
		{8, []zkdata.File{unknown}, "log.9 is corrupt at byte 60: a transaction of type 99"},
		{0, []zkdata.File{{Path: dir + "/none"}}, "no such file"},
		{0, []zkdata.File{{Path: "testdata/snapshot.34"}}, "it begins with 5a4b534e, which is not the magic number of a ZooKeeper log"},
	} {
		var first, last int64
		end, err := zkdata.ReadLogs(x.logs, x.after, func(txn *tree.Txn) error {
			if first == 0 {
				first = txn.Zxid
			}
			last = txn.Zxid
			return nil
		})
		got := fmt.Sprintf("%x %x", first, last)
		if err != nil {
			got = err.Error()
		} else if end.Zxid != max(last, x.after) {
			t.Errorf("after %x: end %+v", x.after, end)
		}
		if !strings.Contains(got, x.want) {
			t.Errorf("after %x:\n got %s\nwant %s", x.after, got, x.want)
		}
	}
	enough := errors.New("enough")
	end, err := zkdata.ReadLogs([]zkdata.File{a}, 0, func(x *tree.Txn) error {
		if x.Zxid == 0x100000003 {
			return enough
		}
		return nil
	})
	if err != enough || end.Zxid != 0x100000002 {
		t.Errorf("%v, %+v", err, end)
	}
}
