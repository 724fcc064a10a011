package wire_test

import (
	"bytes"
	"encoding/hex"
	"math"
	"os"
	"reflect"
	"strings"
	"testing"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

var (
	someData = []byte{0, 1, 2, 0xfe, 0xff}
	noData   = []byte{}
	passwd   = []byte{15, 14, 13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1, 0}
	world    = zk.OpenACL()
	acls     = []zk.ACL{
		{Perms: zk.PermRead, ID: zk.ID{Scheme: "digest", ID: "ann:zLZSDvNnhkl8BGGJGm1vRgz0E4M="}},
		{Perms: zk.PermAdmin, ID: zk.ID{Scheme: "ip", ID: "10.0.0.0/8"}},
		{Perms: 0, ID: zk.ID{Scheme: "auth"}},
	}
	stat = zk.Stat{
		Czxid: 0x0102030405060708, Mzxid: 0x1112131415161718, Ctime: 1700000000000, Mtime: 1700000000001,
		Version: 3, Cversion: -4, Aversion: 5, EphemeralOwner: 0x7172737475767778, DataLength: 7, NumChildren: 8, Pzxid: math.MinInt64,
	}
)

// goldenValues are the values of testdata/golden/src/Golden.java, under its names.
var goldenValues = map[string]record{
	"RequestHeader":       &wire.RequestHeader{Xid: 0x01020304, Type: zk.OpGetData},
	"RequestHeader/ping":  &wire.RequestHeader{Xid: zk.XidPing, Type: zk.OpPing},
	"RequestHeader/close": &wire.RequestHeader{Xid: 7, Type: zk.OpCloseSession},
	"ReplyHeader":         &wire.ReplyHeader{Xid: 7, Zxid: 0x0102030405060708, Err: zk.ErrNoNode},
	"ReplyHeader/event":   &wire.ReplyHeader{Xid: zk.XidNotification, Zxid: -1},

	"ConnectRequest": &wire.ConnectRequest{LastZxidSeen: 0x0102030405060708, TimeOut: 30000, SessionID: 0x1112131415161718, Passwd: passwd,
		ReadOnly: true, HasReadOnly: true},
	"ConnectRequest/old":  &wire.ConnectRequest{LastZxidSeen: 0x0102030405060708, TimeOut: 30000, SessionID: 0x1112131415161718, Passwd: passwd},
	"ConnectRequest/new":  &wire.ConnectRequest{TimeOut: 6000, Passwd: make([]byte, 16), HasReadOnly: true},
	"ConnectRequest/null": &wire.ConnectRequest{TimeOut: 6000, HasReadOnly: true},
	"ConnectResponse": &wire.ConnectResponse{TimeOut: 40000, SessionID: 0x1112131415161718, Passwd: passwd,
		ReadOnly: true, HasReadOnly: true},
	"ConnectResponse/old":     &wire.ConnectResponse{TimeOut: 40000, SessionID: 0x1112131415161718, Passwd: passwd},
	"ConnectResponse/expired": &wire.ConnectResponse{Passwd: make([]byte, 16), HasReadOnly: true},

	"CreateRequest":       &wire.Op{Type: zk.OpCreate, Path: "/a/b", Data: someData, ACL: world},
	"CreateRequest/acls":  &wire.Op{Type: zk.OpCreate, Path: "/a/ä漢-", Data: noData, ACL: acls, Flags: zk.ModeEphemeralSequential},
	"CreateRequest/null":  &wire.Op{Type: zk.OpCreate, Path: "/a", Flags: zk.ModeContainer},
	"CreateRequest/empty": &wire.Op{Type: zk.OpCreate, Data: noData, ACL: []zk.ACL{}, Flags: -1},
	"CreateTTLRequest":    &wire.Op{Type: zk.OpCreateTTL, Path: "/a/t", Data: someData, ACL: world, Flags: zk.ModeTTL, TTL: 86400000},

	"DeleteRequest":               &wire.Op{Type: zk.OpDelete, Path: "/a/b", Version: -1},
	"ExistsRequest":               &ReadRequest{Path: "/a/b", Watch: true},
	"GetDataRequest":              &ReadRequest{Path: "/a/b", Watch: true},
	"GetDataRequest/plain":        &ReadRequest{Path: "/"},
	"GetDataResponse":             &GetDataResponse{Data: someData, Stat: stat},
	"GetDataResponse/null":        &GetDataResponse{},
	"GetDataResponse/empty":       &GetDataResponse{Data: noData, Stat: stat},
	"SetDataRequest":              &wire.Op{Type: zk.OpSetData, Path: "/a/b", Data: someData, Version: 17},
	"SetDataRequest/null":         &wire.Op{Type: zk.OpSetData, Path: "/a/b", Version: -1},
	"GetACLRequest":               &wire.PathRequest{Path: "/a/b"},
	"GetACLResponse":              &GetACLResponse{ACL: acls, Stat: stat},
	"SetACLRequest":               &wire.Op{Type: zk.OpSetACL, Path: "/a/b", ACL: acls, Version: 2},
	"GetChildrenRequest":          &ReadRequest{Path: "/a"},
	"GetChildren2Request":         &ReadRequest{Path: "/a", Watch: true},
	"GetAllChildrenNumberRequest": &wire.PathRequest{Path: "/a"},
	"GetEphemeralsRequest":        &wire.PathRequest{Path: "/a"},
	"SyncRequest":                 &wire.PathRequest{Path: "/a"},
	"ReconfigRequest":             &wire.ReconfigRequest{JoiningServers: []byte("server.4=h:1:2;3"), LeavingServers: []byte("1,2"), CurConfigID: -1},
	"ReconfigRequest/members":     &wire.ReconfigRequest{LeavingServers: noData, NewMembers: []byte("server.1=h:1:2;3"), CurConfigID: 0x100000003},

	"SetWatches": &wire.SetWatches{RelativeZxid: 0x0102030405060708, DataWatches: []string{"/a", "/b"}, ExistWatches: []string{},
		ChildWatches: []string{"/c"}},
	"SetWatches/null": &wire.SetWatches{RelativeZxid: 1},
	"SetWatches2": &wire.SetWatches2{
		SetWatches: wire.SetWatches{RelativeZxid: 5, DataWatches: []string{"/a"}, ExistWatches: []string{"/b"},
			ChildWatches: []string{"/c"}},
		PersistentWatches: []string{"/d"}, PersistentRecursiveWatches: []string{"/e", "/"}},
	"AddWatchRequest":      &AddWatchRequest{Path: "/a", Mode: zk.AddWatchPersistentRecursive},
	"CheckWatchesRequest":  &WatchesRequest{Path: "/a", Type: zk.WatcherAny},
	"RemoveWatchesRequest": &WatchesRequest{Path: "/a", Type: zk.WatcherPersistentRecursive},
	"WatcherEvent":         &wire.WatcherEvent{Type: zk.EventNodeDataChanged, State: zk.StateSyncConnected, Path: "/a/b"},
	"WatcherEvent/state":   &wire.WatcherEvent{Type: zk.EventNone, State: zk.StateExpired},

	"AuthPacket":           &wire.AuthPacket{Scheme: "digest", Auth: []byte("ann:secret")},
	"WhoAmIResponse":       &WhoAmIResponse{IDs: []zk.ID{{Scheme: "ip", ID: "127.0.0.1"}, {Scheme: "digest", ID: "ann"}}},
	"GetSASLRequest":       &wire.SASLToken{Token: someData},
	"GetSASLRequest/empty": &wire.SASLToken{Token: noData},
	"SetSASLResponse":      &wire.SASLToken{Token: someData},
	"SetSASLResponse/null": &wire.SASLToken{},

	"MultiHeader":     &wire.MultiHeader{Type: zk.OpMulti, Err: -1},
	"MultiHeader/end": &wire.MultiHeader{Type: zk.OpError, Done: true, Err: -1},
	"MultiRequest": &wire.MultiRequest{Ops: []wire.Op{
		{Type: zk.OpCreate, Path: "/a", Data: someData, ACL: world},
		{Type: zk.OpCreate, Path: "/e-", ACL: acls, Flags: zk.ModeEphemeralSequential},
		{Type: zk.OpCreateContainer, Path: "/c", Data: noData, ACL: world, Flags: zk.ModeContainer},
		{Type: zk.OpCreateTTL, Path: "/t", Data: someData, ACL: world, Flags: zk.ModeTTL, TTL: 5000},
		{Type: zk.OpDelete, Path: "/a", Version: 3},
		{Type: zk.OpSetData, Path: "/a", Version: -1},
		{Type: zk.OpCheck, Path: "/a"},
	}},
	"MultiRequest/read":  &wire.MultiRequest{Ops: []wire.Op{{Type: zk.OpGetData, Path: "/a"}, {Type: zk.OpGetChildren, Path: "/"}}},
	"MultiRequest/empty": &wire.MultiRequest{},
	"MultiResponse": &MultiResponse{Results: []wire.MultiResult{
		{Type: zk.OpCreate, Path: "/a"},
		{Type: zk.OpCreate2, Path: "/c", Stat: stat},
		{Type: zk.OpDelete},
		{Type: zk.OpSetData, Stat: stat},
		{Type: zk.OpCheck},
	}},
	"MultiResponse/failed": &MultiResponse{Results: []wire.MultiResult{
		{Type: zk.OpError}, {Type: zk.OpError, Err: zk.ErrNodeExists}, {Type: zk.OpError, Err: zk.ErrRuntimeInconsistency},
	}},
	"MultiResponse/read": &MultiResponse{Results: []wire.MultiResult{
		{Type: zk.OpGetData, Data: someData, Stat: stat},
		{Type: zk.OpGetData, Stat: stat},
		{Type: zk.OpGetChildren, Children: []string{"x", "y"}},
		{Type: zk.OpError, Err: zk.ErrNoNode},
	}},
	"MultiResponse/empty": &MultiResponse{},
}

type golden struct {
	name, kind string // "CreateRequest/null", "CreateRequest"
	bytes      []byte
}

func readGolden(t testing.TB) []golden {
	t.Helper()
	text, err := os.ReadFile("testdata/golden/records.txt")
	if err != nil {
		t.Fatal(err)
	}
	var all []golden
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		name, digits, _ := strings.Cut(strings.TrimSpace(line), " ")
		b, err := hex.DecodeString(digits)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		kind, _, _ := strings.Cut(name, "/")
		all = append(all, golden{name, kind, b})
	}
	return all
}

// TestGolden compares with the bytes of ZooKeeper's own classes, both ways.
func TestGolden(t *testing.T) {
	kinds := map[string]bool{}
	all := readGolden(t)
	for _, g := range all {
		kinds[g.kind] = true
		t.Run(g.name, func(t *testing.T) {
			want, ok := goldenValues[g.name]
			if !ok || newRecord[g.kind] == nil {
				t.Fatal("no value in Go")
			}
			if got := want.Append(nil); !bytes.Equal(got, g.bytes) {
				t.Errorf("append\n got %x\nwant %x", got, g.bytes)
			}
			got := newRecord[g.kind]()
			d := wire.NewDecoder(g.bytes)
			got.Decode(&d)
			if d.Err() != nil || d.Remaining() != 0 || !reflect.DeepEqual(got, want) {
				t.Errorf("decode: %v, %d bytes left\n got %+v\nwant %+v", d.Err(), d.Remaining(), got, want)
			}
		})
	}
	if len(all) != len(goldenValues) {
		t.Errorf("%d records in the file, %d values in Go", len(all), len(goldenValues))
	}
	for name := range newRecord {
		if !kinds[name] {
			t.Errorf("%s has no golden bytes", name)
		}
	}
}
