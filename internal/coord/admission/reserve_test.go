package admission

import (
	"net/netip"
	"strings"
	"testing"

	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// client has only an identity.
type client struct {
	Client
	session int64
	address netip.Addr
}

func (c client) Identity() (int64, netip.Addr) { return c.session, c.address }

func TestReserveOfAnAddress(t *testing.T) {
	var m Memory
	m.Init(MemoryConfig{})
	x, full := tree.New(state.TreeOptions), &memoryVerdict{dataLimit: 1}
	ops := []tree.Op{{Code: zk.OpCreate, Path: "/lock", Mode: zk.ModeEphemeral, Data: make([]byte, SmallValueBytes)}}
	var granted [3]int
	for session := range 3000 {
		host := session / 1000
		c := client{session: int64(session), address: netip.AddrFrom4([4]byte{127, 0, 0, byte(host + 1)})}
		if failed, _, _ := m.Locks.admit(x, c, ops, full); failed < 0 {
			granted[host] += SmallValueBytes
		}
	}
	if granted[0] == 0 || granted[1] != granted[0] || granted[0]+granted[1]+granted[2] > minReservePool {
		t.Errorf("bytes granted, by address: %v", granted)
	}
}

func TestTicketReturnsEverything(t *testing.T) {
	var m Memory
	m.Init(MemoryConfig{Store: &state.Store{Tree: tree.New(state.TreeOptions)}})
	m.buffers.Store(minMemoryBuffers)
	m.verdict.Store(&memoryVerdict{})
	turns, large := &Turnstile{Limit: 1}, &LargeRequests{Threshold: 1, Max: 1 << 20}
	lock := &tree.Command{Ops: []tree.Op{{Code: zk.OpCreate, Path: "/lock", Mode: zk.ModeEphemeral}}}
	held := func() [4]int64 {
		inside, _ := turns.Load()
		return [4]int64{int64(inside), large.Bytes.Load(), m.writing.Load(), int64(m.Locks.pending)}
	}

	var ticket Ticket
	const size = 2 * SmallValueBytes
	failed, _ := m.AdmitWrite(&ticket, client{}, lock, HoldsNoLock)
	if failed >= 0 || !m.Reserve(&ticket, client{}, size, HoldsNoLock) || !turns.TryEnter() {
		t.Fatal("the write was not admitted")
	}
	turns.Hold(&ticket)
	if err := large.Take(&ticket, size); err != nil || held() != [4]int64{1, size, size, 1} {
		t.Fatalf("it holds %v: %v", held(), err)
	}
	for range 2 {
		ticket.Return(nil)
		if !ticket.IsEmpty() || held() != [4]int64{} || len(m.Locks.used) > 0 {
			t.Fatalf("it still holds %v, and %v of the reserve", held(), m.Locks.used)
		}
	}
}

func TestGrowthOfSubtreesAndACLs(t *testing.T) {
	x, filler := tree.New(state.TreeOptions), strings.Repeat("x", 100<<10)
	ops := []tree.Op{{Path: "/a"}, {Path: "/a/b"}, {Path: "/a/b/c", Data: []byte(filler)}}
	for i := range ops {
		ops[i].Code, ops[i].ACL = zk.OpCreate, zk.OpenACL()
	}
	var res tree.Result
	x.Apply(tree.Env{}, &tree.Command{Kind: tree.KindMulti, Session: 1, Local: true, Ops: ops}, &res)
	if res.Code != zk.OK || res.Failed() != zk.OK {
		t.Fatalf("%+v", res)
	}
	remove := tree.Op{Code: zk.OpRemoveRecursive, Path: "/a"}
	create := func(path string) tree.Op { return tree.Op{Code: zk.OpCreate, Path: path, Data: []byte(filler)} }
	acl := []zk.ACL{{Perms: zk.PermRead, ID: zk.ID{Scheme: "digest", ID: filler}}}
	for name, c := range map[string]struct {
		ops   []tree.Op
		grows bool
	}{
		"a replaced subtree": {[]tree.Op{remove, create("/x")}, false},
		"a doubled subtree":  {[]tree.Op{remove, create("/x"), create("/a/b/c")}, true},
		"a large ACL":        {[]tree.Op{{Code: zk.OpSetACL, Path: "/a", ACL: acl}}, true},
	} {
		if g := growthOf(x, c.ops, false); (g.net > 0) != c.grows {
			t.Errorf("%s: %+v", name, g)
		}
	}
}
