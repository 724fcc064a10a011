package state

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// newSharing returns a session of a cluster that was upgraded from a snapshot of format 8.
func newSharing(t *testing.T) *caller {
	before := newSmall(t)
	before.expect(0, wire.Command{Op: wire.OpMkdir, Path: "/old/dir", All: true})
	h := before.fork(0)
	if h.apply(&wire.Command{Op: wire.OpUpgrade, Level: levelSharing, ID: 77, Until: topology.DefaultTrashMs}); h.cluster.Policy.TrashMs != 0 {
		t.Fatal("an upgrade has turned the trash on")
	}
	h.apply(&wire.Command{Op: wire.OpConfigure, Edit: &topology.Edit{Policy: &topology.Policy{TrashMs: 1000}}})
	return h.caller(levelSharing)
}

func TestUsersSeeTheirOwnTrash(t *testing.T) {
	c := newSharing(t)
	const owner, dirOwner, remover, stranger = 1, 2, 3, 4
	dir := c.expect(0, wire.Command{Op: wire.OpSetAttr, Path: "/old/dir", Set: &namespace.Update{UID: new(uint32(dirOwner))}}).ID
	c.expect(0, wire.Command{Op: wire.OpCreateAt, Dir: dir, Name: "f", Node: &wire.Node{}, Set: &namespace.Update{UID: new(uint32(owner))}})
	c.expect(0, wire.Command{Op: wire.OpUnlinkAt, Dir: dir, Name: "f", By: &namespace.Process{UID: remover}})
	for _, uid := range []uint32{0, owner, dirOwner, remover, stranger} {
		page := (&View{c.value}).TrashPage(&wire.TrashRequest{Path: "/old", UID: uid})
		if sees := len(page.Entries) == 1 && page.Entries[0].Path == "/old/dir/f"; sees == (uid == stranger) || sees == (page.Hidden > 0) {
			t.Errorf("user %d: %+v", uid, page)
		}
	}
	if page := (&View{c.value}).TrashPage(&wire.TrashRequest{Path: "/ol"}); len(page.Entries) > 0 {
		t.Errorf("another path: %+v", page)
	}
}

func TestNoDelegationNearAQuota(t *testing.T) {
	c := newSharing(t)
	c.expect(0, wire.Command{Op: wire.OpSetQuota, Path: "/old/dir", Quota: &wire.QuotaChange{Files: new(int64(deferredFiles + 1))}})
	dir, granted := c.delegate("/old/dir")
	f := c.expect(0, wire.Command{Op: wire.OpCreateTemp, Count: 1}).ID
	c.send(wire.Command{Op: wire.OpBatch, Holder: holder, Batch: []*wire.Command{{Op: wire.OpDeferredCreate, Inode: f, Dir: dir, Name: "g", Holder: holder}}})
	if _, again := c.delegate("/old/dir/sub"); !granted || again || !c.delegations().Of(dir).Recalled {
		t.Errorf("granted: %v, and then %v; %+v", granted, again, c.delegations().Of(dir))
	}
}

// TestFormat9 continues from a snapshot of format 8.
func TestFormat9(t *testing.T) {
	c := newSharing(t)
	c.expect(0, wire.Command{Op: wire.OpCreate, Path: "/old/dir/f"})
	var b strings.Builder
	for i, cmd := range []*wire.Command{
		{Op: wire.OpKeepAlive, Peer: &wire.Peer{Address: "192.0.2.1", Certificate: "w", Role: writer}, Client: &wire.ClientInfo{Host: "h", Purpose: "agent", Read: 1}},
		{Op: wire.OpSetQuota, Path: "/old", Quota: &wire.QuotaChange{Bytes: new(int64(9))}},
		{Op: wire.OpLink, Path: "/old/dir/f", To: "/old/g"},
		{Op: wire.OpRemove, Path: "/old/dir", All: true, Clock: 5, By: &namespace.Process{UID: 7, PID: 8, Program: "rm"}},
		{Op: wire.OpRestore, Items: []wire.TrashItem{{ID: namespace.TrashID{Seq: 1}}}},
		{Op: wire.OpEvict, ID: c.id},
	} {
		cmd.Level, cmd.Session, cmd.Seq = levelSharing, c.id, c.seq+1+uint64(i)
		c.apply(cmd)
		fmt.Fprintf(&b, "%x\n", codec.Append(nil, cmd))
	}
	codectest.Lines(t, "testdata/state-9", fmt.Sprintf("%s%x\n", &b, snapshotOfLevel(t, c.State)))

	s, _ := stored(t, 9)
	trash, quotas := slices.Collect(s.trash().After(namespace.TrashID{})), (&View{s.value}).Quotas(0)
	if len(trash) != 2 || trash[1].Path != "/old/dir/f" || trash[1].By.Client != "w at h (192.0.2.1)" || trash[1].By.Process.UID != 7 || trash[1].By.At != 5 ||
		len(quotas) != 1 || quotas[0].Path != "/old" || quotas[0].Use.Used.Files != 1 || !s.sessions[c.id].Evicted || !slices.Contains(s.evicted, c.id) {
		t.Errorf("%+v, %+v, %+v", trash, quotas, s.sessions[c.id])
	}
}

func TestSessionShowsARenewedCertificate(t *testing.T) {
	var s session
	for _, step := range []struct {
		level     uint16
		role      wire.Role
		key, want string
	}{
		{topology.LevelLeases, writer, "first", "first"},
		{topology.MinLevel, writer, "in an old log", "first"},
		{topology.LevelLeases, wire.RoleAdmin, "another role", "first"},
		{topology.LevelLeases, writer, "renewed", "renewed"},
	} {
		s.describe(&wire.Command{Level: step.level, Peer: &wire.Peer{Role: step.role, Key: step.key}}, 0)
		if s.Peer.Key != step.want {
			t.Errorf("after %+v the session has the key %q", step, s.Peer.Key)
		}
	}
}
