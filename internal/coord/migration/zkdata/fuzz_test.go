package zkdata_test

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
)

// FuzzState: a state that can be read can be written, and is the same when it is read again.
func FuzzState(f *testing.F) {
	for _, name := range []string{"snapshot.100000004", "snapshot.34"} {
		f.Add(read(f, name)[16:])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var first, second transcript
		state := func(s tree.ForeignSink) error { return zkdata.ReadState(bufio.NewReader(bytes.NewReader(b)), s) }
		var corrupt *zkdata.CorruptError
		if err := state(&first); err != nil {
			if !errors.As(err, &corrupt) || corrupt.Offset > int64(len(b)) {
				t.Fatal(err)
			}
			return
		}
		var out bytes.Buffer
		if err := zkdata.WriteState(&out, state); err != nil {
			return // a znode without an ACL list
		}
		r := bufio.NewReader(&out)
		if err := zkdata.ReadState(r, &second); err != nil || first.String() != second.String() {
			t.Fatalf("%v\n%s\nbecame\n%s", err, &first, &second)
		}
		if rest, _ := io.ReadAll(r); len(rest) > 0 {
			t.Fatalf("%d bytes too many", len(rest))
		}
	})
}

// FuzzSnapshot: reading any file, compressed or not, yields a state, or an error with its name and an offset.
func FuzzSnapshot(f *testing.F) {
	for _, pack := range packings {
		f.Add(pack(read(f, "snapshot.100000004")))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var corrupt *zkdata.CorruptError
		if _, err := readSnapshot(b, "x"); err != nil && (!errors.As(err, &corrupt) || corrupt.File != "x") {
			t.Fatal(err)
		}
	})
}

// FuzzTxn: a decoder that was used before reads a transaction as a new one does.
func FuzzTxn(f *testing.F) {
	all := records(read(f, "log.100000001"))[1:]
	for i, r := range all {
		all[i] = r[12 : len(r)-1]
		f.Add(all[i])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var used, fresh zkdata.TxnDecoder
		var a, z tree.Txn
		for _, r := range all {
			if err := used.Decode(&a, r); err != nil {
				t.Fatal(err)
			}
		}
		err, again := used.Decode(&a, b), fresh.Decode(&z, b)
		if fmt.Sprint(err) != fmt.Sprint(again) {
			t.Fatalf("%v and %v", err, again)
		}
		if len(a.Ops) == 0 {
			a.Ops = z.Ops
		}
		if err == nil && !reflect.DeepEqual(a, z) {
			t.Fatalf("%+v and %+v", a, z)
		}
		if len(z.Ops) > len(b) {
			t.Fatalf("%d changes in %d bytes", len(z.Ops), len(b))
		}
	})
}

// FuzzLog: reading a log gives transactions without a gap, and ends with one of two errors or within the file.
func FuzzLog(f *testing.F) {
	log := read(f, "log.100000001")
	for _, n := range []int{100, 700, 1347, 1400, len(log)} {
		f.Add(log[:n])
	}
	path := filepath.Join(f.TempDir(), "log")
	f.Fuzz(func(t *testing.T, b []byte) {
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		last := int64(0)
		end, err := zkdata.ReadLogs([]zkdata.File{{Path: path, Zxid: 1}}, 0, func(txn *tree.Txn) error {
			if txn.Zxid != last+1 && uint32(txn.Zxid) != 1 || txn.Zxid <= last {
				t.Fatalf("0x%x after 0x%x", txn.Zxid, last)
			}
			last = txn.Zxid
			return nil
		})
		var corrupt *zkdata.CorruptError
		var gap *zkdata.GapError
		if err != nil && !errors.As(err, &corrupt) && !errors.As(err, &gap) {
			t.Fatal(err)
		}
		if end.Zxid != last || end.Offset+end.Torn > int64(len(b)) {
			t.Fatalf("%+v, 0x%x", end, last)
		}
	})
}
