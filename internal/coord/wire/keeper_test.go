package wire_test

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

func keeperBytes(t *testing.T, text string) []byte {
	t.Helper()
	b, err := hex.DecodeString(strings.ReplaceAll(text, " ", ""))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestKeeperMembers(t *testing.T) {
	for _, c := range []struct {
		op         wire.Op
		code, tail string
	}{
		{wire.Op{Type: zk.OpExists}, "00000003", "00"},
		{wire.Op{Type: zk.OpGetChildren2}, "0000000c", "00"},
		{wire.Op{Type: zk.OpFilteredList, Filter: wire.ListEphemeral}, "000001f4", "00 02"},
		{wire.Op{Type: zk.OpCheckNotExists, Version: -1}, "000001f5", "ffffffff"},
		{wire.Op{Type: zk.OpCreateIfNotExists, Data: []byte("x"), ACL: []zk.ACL{}, Flags: zk.ModeEphemeral}, "000001f6", "00000001 78 00000000 00000001"},
		{wire.Op{Type: zk.OpRemoveRecursive, Version: 1000}, "000001f7", "000003e8"},
	} {
		c.op.Path = "/a"
		want := wire.MultiRequest{Ops: []wire.Op{c.op}}
		b := keeperBytes(t, c.code+"00 ffffffff 00000002 2f61"+c.tail+"ffffffff 01 ffffffff")
		if got := want.Append(nil); string(got) != string(b) {
			t.Errorf("%v is encoded as %x, want %x", c.op.Type, got, b)
		}
		var got wire.MultiRequest
		d := wire.NewDecoder(b)
		if got.DecodeWith(&d, true); d.Err() != nil || !cmp.Equal(want, got, cmpopts.EquateEmpty()) {
			t.Errorf("%v is decoded as %+v, %v", c.op.Type, got, d.Err())
		}
		d = wire.NewDecoder(b)
		if got.Decode(&d); d.Err() == nil {
			t.Errorf("%v is accepted in ZooKeeper's multi", c.op.Type)
		}
		for n := range len(b) {
			d = wire.NewDecoder(b[:n])
			if got.DecodeWith(&d, true); d.Err() == nil {
				t.Errorf("%v: the first %d bytes decode", c.op.Type, n)
			}
		}
	}
}

func TestKeeperMultiRejects(t *testing.T) {
	for name, ops := range map[string][]wire.Op{
		"an unknown filter":    {{Type: zk.OpFilteredList, Filter: 3}},
		"a read after a write": {{Type: zk.OpCheckNotExists}, {Type: zk.OpExists}},
		"a write after a read": {{Type: zk.OpFilteredList}, {Type: zk.OpRemoveRecursive}},
	} {
		r := wire.MultiRequest{Ops: ops}
		d := wire.NewDecoder(r.Append(nil))
		if r.DecodeWith(&d, true); d.Err() == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

func TestXid64Handshake(t *testing.T) {
	const rest = "0000000000000000 00007530 0000000000000000 00000010 00000000000000000000000000000000 01"
	for text, want := range map[string]bool{"0000000b 00": false, "0000000b 01": true} {
		frame := keeperBytes(t, text+rest)
		request, compression := wire.SplitXid64(frame)
		var r wire.ConnectRequest
		d := wire.NewDecoder(request)
		if r.Decode(&d); !wire.AsksXid64(frame) || compression != want || d.Err() != nil || r.TimeOut != 30_000 || !r.ReadOnly {
			t.Errorf("%s: %+v, compression %v, %v", text, r, compression, d.Err())
		}
	}
	for _, text := range []string{"", "0000000b", "00000000" + rest, "0000000a" + rest} {
		if wire.AsksXid64(keeperBytes(t, text)) {
			t.Errorf("%q asks for 64-bit xids", text)
		}
	}
}

func TestWideEvent(t *testing.T) {
	frame := wire.AppendEventFrame(nil, 5, &wire.WatcherEvent{Type: zk.EventNodeDeleted, State: zk.StateSyncConnected, Path: "/a"})
	want := keeperBytes(t, "00000022 ffffffffffffffff 0000000000000005 00000000 00000002 00000003 00000002 2f61")
	if got := wire.AppendWideEvent(nil, frame); string(got) != string(want) {
		t.Errorf("got %x, want %x", got, want)
	}
}
