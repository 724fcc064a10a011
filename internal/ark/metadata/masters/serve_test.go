package masters_test

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/masters"
	"gopherwood/internal/ark/metadata/masters/masterstest"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/cluster/machine"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// TestRequests: invalid requests never reach the log, and a server that is stopping sends clients to another one.
func TestRequests(t *testing.T) {
	m, link := masterstest.Start(t)
	openSession := &wire.Command{Op: wire.OpOpenSession, Client: &wire.ClientInfo{}}
	long := "/" + string(make([]byte, wire.MaxPath))
	for _, tt := range []struct {
		k    wire.Kind
		v    any
		want wire.Code
	}{
		{wire.KindCommand, openSession, 99},
		{wire.KindCommand, &wire.Command{Op: wire.OpReserveTime, Session: 1, Until: 1 << 60}, wire.Unknown},
		{wire.KindCommand, &wire.Command{Op: wire.OpSetCache + 1, Session: 1}, wire.Unknown},
		{wire.KindCommand, &wire.Command{Op: wire.OpRegisterServer}, wire.Unknown},
		{wire.KindCommand, &wire.Command{Op: wire.OpMkdir, Path: "/a"}, wire.Unknown},
		{wire.KindCommand, &wire.Command{Op: wire.OpMkdir, Session: 1, Path: "a"}, wire.Invalid},
		{wire.KindCommand, &wire.Command{Op: wire.OpMkdir, Session: 1, Path: "/a/../b"}, wire.Invalid},
		{wire.KindCommand, &wire.Command{Op: wire.OpMkdir, Session: 1, Path: long}, wire.Invalid},
		{wire.KindCommand, &wire.Command{Op: wire.OpRename, Session: 1, Path: "/a", To: ""}, wire.Invalid},
		{wire.KindCommand, &wire.Command{Op: wire.OpCreateTemp, Session: 1, Count: state.MaxTempFiles + 1}, wire.Invalid},
		{wire.KindCommand, &wire.Command{Op: wire.OpSync, Session: 1, Length: -1}, wire.Invalid},
		{wire.KindCommand, &wire.Command{Op: wire.OpKeepAlive, Session: 1, Channel: state.MaxChannels}, wire.Invalid},
		{wire.KindQuery, &wire.Query{Path: "/", POSIX: true}, 99},
		{wire.KindQuery, &wire.Query{Path: "//", POSIX: true}, wire.Invalid},
		{wire.KindQuery, "no record", wire.Unknown},
		{wire.KindWrite - 1, nil, wire.Unknown},
	} {
		if got := masterstest.Code(t, link, tt.k, tt.v); got != tt.want {
			t.Errorf("%d %+v: code %d, want %d", tt.k, tt.v, got, tt.want)
		}
	}
	if a, _ := m.State().Query(&wire.Query{Path: "/", List: true, Count: 9}); a.Error != 0 || len(a.Names) != 0 || a.Attr.ID != namespace.Root {
		t.Errorf("%+v", a)
	}
	if err := m.Close(); err != nil {
		t.Error(err)
	}
	for _, one := range []struct {
		k wire.Kind
		v any
	}{{wire.KindCommand, openSession}, {wire.KindQuery, &wire.Query{Path: "/", POSIX: true}}, {wire.KindWatch, &wire.WatchRequest{}}} {
		if got := masterstest.Code(t, link, one.k, one.v); got != wire.NotReady {
			t.Errorf("request %d to a master that has stopped: code %d", one.k, got)
		}
	}
	if got := masterstest.Code(t, link, wire.KindHeartbeat, &wire.Heartbeat{Server: 1}); got != wire.NotLeader {
		t.Errorf("a report to a master that has stopped: code %d", got)
	}
}

func TestOldClientsAreRefused(t *testing.T) {
	_, link := masterstest.Start(t)
	for _, tt := range []struct {
		k wire.Kind
		v any
	}{
		{wire.KindQuery, &wire.Query{Path: "/"}},
		{wire.KindCommand, &wire.Command{Op: wire.OpOpenSession}},
		{wire.KindCommand, &wire.Command{Op: wire.OpExtend, Session: 1}},
		{wire.KindStatFS, nil},
	} {
		_, err := link.Call(t.Context(), tt.k, tt.v, nil, nil, nil)
		if err == nil || err.Error() != masters.ErrOldClient.Error() {
			t.Errorf("%d %+v: %v", tt.k, tt.v, err)
		}
	}
}

func TestLaterRequestsAreRefused(t *testing.T) {
	_, link := masterstest.Start(t)
	for _, tt := range []struct {
		command any
		want    wire.Code
	}{
		{map[int]any{1: wire.OpOpenSession, 99: true}, wire.Unknown},
		{&wire.Command{Op: wire.OpOpenSession, Level: topology.MaxLevel + 1}, wire.Unknown},
		{&wire.Command{Op: wire.OpKeepAlive, Session: 1, Level: topology.MaxLevel}, wire.NotReady},
	} {
		if got := masterstest.Code(t, link, wire.KindCommand, tt.command); got != tt.want {
			t.Errorf("%+v: code %d, want %d", tt.command, got, tt.want)
		}
	}
}

// TestInvalidLookups: an invalid query fails alone, and an invalid batch as a whole.
func TestInvalidLookups(t *testing.T) {
	m, link := masterstest.Start(t)
	root := &wire.Query{POSIX: true, Path: "/"}
	table := []struct {
		q    *wire.Query
		want namespace.Error
	}{
		{root, 0},
		{nil, namespace.Invalid},
		{&wire.Query{Path: "/"}, namespace.Invalid},
		{&wire.Query{POSIX: true, Path: "/", List: true}, namespace.Invalid},
		{&wire.Query{POSIX: true, Path: "/", Xattrs: true}, namespace.Invalid},
		{&wire.Query{POSIX: true, Path: "/", Xattr: "user.a"}, namespace.Invalid},
		{&wire.Query{POSIX: true, Inode: namespace.Root, Range: &namespace.Range{End: 1}}, namespace.Invalid},
		{&wire.Query{POSIX: true}, namespace.Invalid},
		{&wire.Query{POSIX: true, Path: "a"}, namespace.Invalid},
		{&wire.Query{POSIX: true, Path: "/a/.."}, namespace.Invalid},
		{&wire.Query{POSIX: true, Path: strings.Repeat("/a", wire.MaxPath)}, namespace.TooLong},
		{&wire.Query{POSIX: true, Path: "/none"}, namespace.NotFound},
		{&wire.Query{POSIX: true, Inode: 999}, namespace.Stale},
		{&wire.Query{POSIX: true, Inode: namespace.Root}, 0},
	}
	var q wire.LookupsRequest
	for _, tt := range table {
		q.Queries = append(q.Queries, tt.q)
	}
	var answer wire.LookupsResponse
	if _, err := link.Call(t.Context(), wire.KindLookups, &q, nil, &answer, nil); err != nil || len(answer.Results) != len(table) {
		t.Fatalf("%d results, %v", len(answer.Results), err)
	}
	for i, tt := range table {
		if got := answer.Results[i]; got.Error != tt.want || (got.Attr.ID == namespace.Root) != (tt.want == 0) {
			t.Errorf("query %d: inode %d, error %d, want %d", i, got.Attr.ID, got.Error, tt.want)
		}
	}

	for i, tt := range []struct {
		v    any
		want wire.Code
	}{
		{&wire.LookupsRequest{}, 99},
		{&wire.LookupsRequest{Queries: slices.Repeat([]*wire.Query{root}, wire.MaxBatch)}, 99},
		{&wire.LookupsRequest{Queries: slices.Repeat([]*wire.Query{root}, wire.MaxBatch+1)}, wire.Invalid},
		{&wire.LookupsRequest{Queries: []*wire.Query{root}, FileSystem: 5}, masterstest.Code(t, link, wire.KindQuery, &wire.Query{Path: "/", POSIX: true, FileSystem: 5})},
		{"no record", wire.Unknown},
	} {
		if got := masterstest.Code(t, link, wire.KindLookups, tt.v); got != tt.want {
			t.Errorf("request %d: code %d, want %d", i, got, tt.want)
		}
	}
	if err := m.Close(); err != nil {
		t.Error(err)
	}
	if got := masterstest.Code(t, link, wire.KindLookups, &q); got != wire.NotReady {
		t.Errorf("a master that has stopped: code %d", got)
	}
}

// TestStoredMachineName: tools and earlier versions compare the name, which once was that of the Go type.
func TestStoredMachineName(t *testing.T) {
	const name = "*masters.State"
	if state.MachineName != name || machine.Ark != name {
		t.Fatalf("the names are %q and %q", state.MachineName, machine.Ark)
	}
	disk := vfstest.NewMem(1)
	m, err := masterstest.StartOn(disk)
	if err != nil {
		t.Fatal(err)
	}
	var backup bytes.Buffer
	_, err = m.Replica().Backup(t.Context(), &backup)
	if err = errors.Join(err, m.Close()); err != nil {
		t.Fatal(err)
	}
	local, err := vfs.ReadFile(disk, masterstest.Dir+"/local", 1<<20)
	if err != nil || !bytes.Contains(local, []byte(name)) {
		t.Errorf("the data directory has %q: %v", local, err)
	}
	if !bytes.Contains(backup.Bytes(), []byte(name)) {
		t.Errorf("the backup does not name %s", name)
	}
}
