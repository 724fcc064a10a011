package state

import (
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// newLeasing returns a session of a cluster that was upgraded from a snapshot of format 11.
func newLeasing(t *testing.T) *caller {
	s, _ := stored(t, 11)
	h := &timeline{t, s, s.lineage.Term + 1, 1_800_000_001_000}
	h.apply(&wire.Command{Op: wire.OpUpgrade, Level: topology.LevelLeases, ID: 77})
	return h.caller(topology.LevelLeases)
}

func (c *caller) acquire(all ...namespace.Lease) {
	c.Helper()
	d := c.send(wire.Command{Op: wire.OpUpdateLeases, Leases: &wire.LeaseChanges{Acquire: all}})
	if !slices.Equal(d.Leases, all) {
		c.Fatalf("got %+v, want the leases %v", d, all)
	}
}

// leasedTree is a tree on whose directories one session has all leases, and another session that has none.
type leasedTree struct {
	holder, other *caller
	ids           map[string]namespace.Inode // by path
	trashed       namespace.TrashID          // of an earlier /a/b/e with another mode
}

var (
	leasedDirs  = []string{"/", "/a", "/a/b", "/a/b/d", "/a/b/e", "/x", "/x/y", "/x/y/z"}
	leasedFiles = []string{"/a/b/f", "/a/b/g", "/x/h", "/x/y/z/i"}
)

func newLeasedTree(t *testing.T) *leasedTree {
	c := newLeasing(t)
	lt := &leasedTree{holder: c, other: c.caller(topology.LevelLeases), ids: make(map[string]namespace.Inode)}
	for !c.dirNames().Complete() { // the trash needs that
		c.apply(&wire.Command{Op: wire.OpNameDirs})
	}
	c.cluster.Policy.TrashMs = 1000
	c.expect(0, wire.Command{Op: wire.OpMkdir, Path: "/a/b/e", All: true, Mode: 0o700})
	c.expect(0, wire.Command{Op: wire.OpRemove, Path: "/a/b/e"})
	for e := range c.trash().After(namespace.TrashID{}) {
		lt.trashed = e.ID
	}
	for _, p := range leasedDirs {
		dir := c.expect(0, wire.Command{Op: wire.OpMkdir, Path: p, All: true, Mode: 0o755}).ID
		c.acquire(namespace.Lease{Dir: dir}, namespace.Lease{Dir: dir, Subtree: true})
		lt.ids[p] = dir
	}
	for _, p := range leasedFiles {
		lt.ids[p] = c.expect(0, wire.Command{Op: wire.OpCreate, Path: p}).ID
	}
	return lt
}

// covered returns what the leases cover, by path.
func (lt *leasedTree) covered() map[string]namespace.Attr {
	all := make(map[string]namespace.Attr)
	for _, p := range slices.Concat(leasedDirs[1:], leasedFiles) {
		a, _ := lt.holder.names.Lookup(lt.ids[path.Dir(p)], path.Base(p))
		if a.Kind != namespace.Dir {
			a = namespace.Attr{ID: a.ID}
		}
		all[p] = namespace.Attr{ID: a.ID, Mode: a.Mode, UID: a.UID, GID: a.GID}
	}
	return all
}

// describe returns the paths of recalled leases in order, each followed by "*" for a subtree lease.
func (lt *leasedTree) describe(recalled []namespace.HeldLease) string {
	var all []string
	for _, p := range leasedDirs {
		for _, suffix := range []string{"", "*"} {
			l := namespace.Lease{Dir: lt.ids[p], Subtree: suffix != ""}
			if slices.ContainsFunc(recalled, func(h namespace.HeldLease) bool { return h.Lease == l }) {
				all = append(all, p+suffix)
			}
		}
	}
	return strings.Join(all, " ")
}

// byInode returns a command that names the entries and the subject of another one by number.
func (lt *leasedTree) byInode(c wire.Command) wire.Command {
	if c.Op == wire.OpSetAttr || c.Op == wire.OpSync {
		c.Inode = lt.ids[c.Path]
	} else {
		c.Dir, c.Name = lt.ids[path.Dir(c.Path)], path.Base(c.Path)
	}
	if c.To != "" {
		c.ToDir, c.ToName = lt.ids[path.Dir(c.To)], path.Base(c.To)
	}
	c.Path, c.To = "", ""
	return c
}

// recallCase is a command with the leases that it recalls, in the form of leasedTree.describe.
type recallCase struct {
	cmd       wire.Command
	want, own string // when another session sends it, and when the holder does
}

func (lt *leasedTree) recallCases() map[string]recallCase {
	const fileInB, dirInB = "/* /a* /a/b*", "/* /a* /a/b /a/b*"
	type command = wire.Command
	byPath := func(c command, want string) recallCase { return recallCase{c, want, want} }
	byInode := func(c command, want, own string) recallCase { return recallCase{lt.byInode(c), want, own} }
	fifo, h, mode := &wire.Node{Kind: namespace.FIFO}, lt.ids["/x/h"], &namespace.Update{Mode: new(uint32(0o700))}
	uid, gid := &namespace.Update{UID: new(uint32(7))}, &namespace.Update{GID: new(uint32(7))}
	mtime, items := &namespace.Update{Modified: new(int64(7))}, []wire.TrashItem{{ID: lt.trashed, To: "/a/b/e"}}
	return map[string]recallCase{
		"create a new file":  byPath(command{Op: wire.OpCreate, Path: "/a/b/new"}, ""),
		"create over a file": byPath(command{Op: wire.OpCreate, Path: "/a/b/f"}, fileInB),
		"link a temp file":   byPath(command{Op: wire.OpLinkTemp, Path: "/a/b/f"}, fileInB),
		"mkdir":              byPath(command{Op: wire.OpMkdir, Path: "/a/b/new"}, ""),
		"mknod over a file":  byPath(command{Op: wire.OpMknod, Path: "/a/b/f", Node: fifo, Replace: true}, fileInB),
		"link over a file":   byPath(command{Op: wire.OpLink, Inode: h, To: "/a/b/f", Replace: true}, fileInB),
		"remove a file":      byPath(command{Op: wire.OpRemove, Path: "/a/b/f"}, fileInB),
		"remove a directory": byPath(command{Op: wire.OpRemove, Path: "/a/b/d"}, dirInB+" /a/b/d /a/b/d*"),
		"remove a tree": byPath(command{Op: wire.OpRemove, Path: "/x/y", All: true},
			"/* /x /x* /x/y /x/y* /x/y/z /x/y/z*"),
		"rename over a file": byPath(command{Op: wire.OpRename, Path: "/a/b/f", To: "/x/h"}, fileInB+" /x*"),
		"rename a directory": byPath(command{Op: wire.OpRename, Path: "/a/b/d", To: "/x/new"}, dirInB),
		"chmod a directory":  byPath(command{Op: wire.OpSetAttr, Path: "/a/b/d", Set: mode}, dirInB),
		"chmod a file":       byPath(command{Op: wire.OpSetAttr, Path: "/a/b/f", Set: mode}, ""),
		"touch a directory":  byPath(command{Op: wire.OpSetAttr, Path: "/a/b/d", Set: mtime}, ""),
		"restore a mode":     byPath(command{Op: wire.OpRestore, Items: items, Replace: true}, dirInB),

		"createAt":    byInode(command{Op: wire.OpCreateAt, Path: "/a/b/new", Node: fifo}, "", ""),
		"linkAt":      byInode(command{Op: wire.OpLinkAt, Path: "/a/b/new", Inode: h}, "", ""),
		"linkAt over": byInode(command{Op: wire.OpLinkAt, Path: "/a/b/f", Inode: h, Replace: true}, fileInB, ""),
		"unlinkAt":    byInode(command{Op: wire.OpUnlinkAt, Path: "/a/b/f"}, fileInB, ""),
		"rmdirAt":     byInode(command{Op: wire.OpUnlinkAt, Path: "/a/b/d", Flags: wire.IsDir}, dirInB, ""),
		"renameAt":    byInode(command{Op: wire.OpRenameAt, Path: "/a/b/f", To: "/x/h"}, fileInB+" /x*", ""),
		"moveAt":      byInode(command{Op: wire.OpRenameAt, Path: "/a/b/d", To: "/x/new"}, dirInB, fileInB),
		"exchangeAt": byInode(command{Op: wire.OpRenameAt, Path: "/x/h", To: "/a/b/d", Flags: wire.Exchange},
			dirInB+" /x*", fileInB),
		"chownAt": byInode(command{Op: wire.OpSetAttr, Path: "/a/b/d", Set: uid}, dirInB, ""),
		"chgrpAt": byInode(command{Op: wire.OpSync, Path: "/a/b/d", Set: gid}, dirInB, ""),
	}
}

func TestWhatRecallsALease(t *testing.T) {
	for name := range newLeasedTree(t).recallCases() {
		t.Run(name, func(t *testing.T) {
			lt := newLeasedTree(t)
			tt := lt.recallCases()[name]
			lt.checkRecall(lt.other, tt.cmd, tt.want)
		})
		t.Run("own "+name, func(t *testing.T) {
			lt := newLeasedTree(t)
			tt := lt.recallCases()[name]
			lt.checkRecall(lt.holder, tt.cmd, tt.own)
		})
	}
}

// checkRecall requires that a command waits for the wanted leases only, and is then applied once.
func (lt *leasedTree) checkRecall(sender *caller, cmd wire.Command, want string) {
	if cmd.Op == wire.OpLinkTemp {
		cmd.Inode = sender.expect(0, wire.Command{Op: wire.OpCreateTemp}).ID
	}
	before := lt.covered()
	cmd.Channel = 1 // the holder's release must not overtake it
	o := sender.obstacleTo(cmd)
	cmd.Session, cmd.Seq, cmd.Level = sender.id, sender.seq, sender.level
	var recalled []namespace.HeldLease
	if o != nil {
		recalled = o.Leased
	}
	if got := lt.describe(recalled); got != want {
		sender.Fatalf("it recalls %q, want %q", got, want)
	}
	if o != nil && !maps.Equal(lt.covered(), before) {
		sender.Fatal("it is applied before the leases are released")
	}
	changes := &wire.LeaseChanges{}
	for _, h := range recalled {
		changes.Release = append(changes.Release, h.Lease)
	}
	lt.holder.expect(0, wire.Command{Op: wire.OpUpdateLeases, Leases: changes})
	first := *sender.apply(&cmd)
	after := lt.covered()
	if first.Error != 0 || first.Text != "" || o != nil && maps.Equal(after, before) {
		sender.Fatalf("it is not applied after the release: %+v", first)
	}
	if again := sender.apply(&cmd); !reflect.DeepEqual(*again, first) || !maps.Equal(lt.covered(), after) {
		sender.Errorf("a retry gets %+v, want %+v", again, first)
	}
}

// TestNoOperationBypassesLeases aims every client operation at leased entries, so it also covers future ones.
func TestNoOperationBypassesLeases(t *testing.T) {
	for op, name := range declaredOps(t) {
		if operations[op].from&fromSession == 0 {
			continue
		}
		t.Run(name, func(t *testing.T) {
			lt := newLeasedTree(t)
			before := lt.covered()
			for _, cmd := range lt.aimedCommands(op) {
				if op == wire.OpCloseSession {
					lt.other = lt.other.caller(topology.LevelLeases)
				}
				cmd.Session, cmd.Level = lt.other.id, topology.LevelLeases
				if Validate(&cmd) != nil {
					continue
				}
				lt.other.obstacleTo(cmd)
				if !maps.Equal(lt.covered(), before) {
					t.Fatalf("recallLeases lets this command change what a lease covers: %+v", cmd)
				}
			}
		})
	}
}

// aimedCommands returns commands whose fields name a leased file or directory in every way.
func (lt *leasedTree) aimedCommands(op wire.Op) (all []wire.Command) {
	if op == wire.OpBatch {
		return lt.aimedBatches()
	}
	temp := lt.other.expect(0, wire.Command{Op: wire.OpCreateTemp}).ID
	for _, pair := range [][2]string{{"/a/b/f", "/a/b/g"}, {"/a/b/e", "/a/b/d"}} {
		from, to, dir := pair[0], pair[1], lt.ids["/a/b"]
		for _, c := range []wire.Command{
			{Path: from, To: to}, {Path: from, Inode: temp}, {Inode: lt.ids[from]}, {Inode: lt.ids[from], To: to},
			{Dir: dir, Name: path.Base(from), ToDir: dir, ToName: path.Base(to), Inode: lt.ids[to]},
			{Items: []wire.TrashItem{{ID: lt.trashed, To: from}}},
		} {
			c.Op, c.Node, c.Set = op, &wire.Node{Kind: namespace.FIFO}, owner(0o700, 7, 7)
			for _, flags := range []wire.Flags{0, wire.IsDir, wire.Exchange, wire.Owned} {
				for _, options := range [][2]bool{{true, true}, {true, false}, {false, true}, {false, false}} {
					c.Flags, c.Replace, c.All = flags, options[0], options[1]
					all = append(all, c)
				}
			}
		}
	}
	return all
}

func (lt *leasedTree) aimedBatches() (all []wire.Command) {
	for _, op := range slices.Sorted(maps.Keys(operations)) {
		if operations[op].from&fromBatch == 0 {
			continue
		}
		for _, one := range lt.aimedCommands(op) {
			all = append(all, wire.Command{Op: wire.OpBatch, Batch: []*wire.Command{&one}})
		}
	}
	return all
}

func TestWhatEndsLeases(t *testing.T) {
	remove := wire.Command{Op: wire.OpRemove, Path: "/a/b/f"}
	for name, end := range map[string]func(*leasedTree){
		"closed session": func(lt *leasedTree) { lt.holder.expect(0, wire.Command{Op: wire.OpCloseSession}) },
		"new epoch": func(lt *leasedTree) {
			c := lt.other
			c.apply(&wire.Command{Op: wire.OpNewEpoch, Level: topology.LevelLeases, ID: 78, Epoch: uint64(c.ms/1000 + 1)})
		},
		"revocation": func(lt *leasedTree) {
			lt.other.apply(&wire.Command{Op: wire.OpRevokeLeases, Expired: lt.other.obstacleTo(remove).Leased[:1]})
		},
	} {
		t.Run(name, func(t *testing.T) {
			lt := newLeasedTree(t)
			end(lt)
			if lt.holder.nameLeases().Held() {
				t.Error("a lease is left")
			}
		})
	}
}

// An evicted client may use its leases until they expire, but can't renew them.
func TestRemovedTreeIsNotLeased(t *testing.T) {
	c := newLeasing(t)
	inner := c.expect(0, wire.Command{Op: wire.OpMkdir, Path: "/x/y", All: true}).ID
	c.expect(0, wire.Command{Op: wire.OpRemove, Path: "/x", All: true})
	changes := &wire.LeaseChanges{Acquire: []namespace.Lease{{Dir: inner, Subtree: true}}}
	if d := c.send(wire.Command{Op: wire.OpUpdateLeases, Leases: changes}); d.Error != 0 || len(d.Leases) > 0 {
		t.Errorf("got %+v, want no lease", d)
	}
}

func TestEvictionRecallsLeases(t *testing.T) {
	lt := newLeasedTree(t)
	_, recalled := lt.holder.LeasesOf(namespace.Session(lt.holder.id))
	lt.other.expect(0, wire.Command{Op: wire.OpEvict, ID: lt.holder.id})
	select {
	case <-recalled:
	default:
		t.Error("a waiting renewal is not woken")
	}
	if answer, _ := lt.holder.LeasesOf(namespace.Session(lt.holder.id)); len(answer.Held) > 0 || !answer.Recalled {
		t.Errorf("a renewal gets %+v", answer)
	}
	if lt.other.obstacleTo(wire.Command{Op: wire.OpRemove, Path: "/a/b/f"}) == nil {
		t.Error("a removal does not wait for the leases to expire")
	}
}

// TestFormat12 continues from a snapshot of format 11.
func TestFormat12(t *testing.T) {
	c := newLeasing(t)
	silent, file := c.caller(topology.LevelLeases), c.create("mapped")
	plain, subtree := namespace.Lease{Dir: namespace.Root}, namespace.Lease{Dir: namespace.Root, Subtree: true}
	var b strings.Builder
	log := func(c *caller, cmd wire.Command) *Obstacle {
		o := c.obstacleTo(cmd)
		cmd.Session, cmd.Seq, cmd.Level = c.id, c.seq, c.level
		fmt.Fprintf(&b, "%x\n", codec.Append(nil, &cmd))
		return o
	}
	both := []namespace.Lease{plain, subtree}
	acquire := wire.Command{Op: wire.OpUpdateLeases, Leases: &wire.LeaseChanges{Acquire: both}}
	log(c, lockAll(file))
	log(c, wire.Command{Op: wire.OpClaimMapped, Inode: file})
	log(silent, acquire)
	acquire.Leases.Release = []namespace.Lease{plain}
	log(c, acquire)
	recalled := log(c.caller(topology.LevelLeases), wire.Command{Op: wire.OpRemove, Path: "/cut"}).Leased
	revoke := &wire.Command{Op: wire.OpRevokeLeases, Level: topology.LevelLeases, Expired: recalled[1:]}
	c.apply(revoke)
	fmt.Fprintf(&b, "%x\n", codec.Append(nil, revoke))
	codectest.Lines(t, "testdata/state-12", fmt.Sprintf("%s%x\n", &b, snapshotOfLevel(t, c.State)))

	s, _ := stored(t, 12)
	held, _ := s.nameLeases().Of(namespace.Session(c.id))
	if !slices.Equal(held, []namespace.Lease{plain}) || !s.nameLeases().Pending(recalled[0]) {
		t.Errorf("the session holds %v, or the recall %v is not pending", held, recalled[0])
	}
	if err := namespace.LocksOf(s.names).Claim(file, namespace.Session(silent.id)); err != namespace.MappedElsewhere {
		t.Errorf("another session's claim: %v", err)
	}
}
