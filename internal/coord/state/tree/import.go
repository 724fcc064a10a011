package tree

import (
	"fmt"

	"gopherwood/zk"
)

// An Importer makes a tree out of a state of ZooKeeper's, and applies its transactions to the letter: every Stat stays
// what clients have seen. It is a ForeignSink for a snapshot, and then takes the transactions behind that with Apply.
//
// A snapshot is written while its server goes on, so it may hold effects of transactions that follow it. These are applied
// again: what exists already or is gone already is no error. What comes out in the end is exact, and since 3.6 there are
// digests to prove it.
type Importer struct {
	// AnyDigest lets the tree be another than ZooKeeper's digests say.
	AnyDigest bool

	t      *Tree
	sum    uint64       // ZooKeeper's digest of the tree
	exact  bool         // it was right once; from then on it has to be
	newest int64        // zxid of which the snapshot shows something
	wrong  *DigestError // the last comparison, if it failed
	result Result       // scratch

	strangers map[int64]bool   // sessions in no table, of which there are ephemeral nodes
	unlisted  map[uint32]bool  // nodes whose ACL is still to come
	odd       map[uint32]int64 // EphemeralOwner of TTL nodes that ZooKeeper writes in another way by now
}

// A DigestError says that the tree is not what ZooKeeper says that it was after a transaction.
type DigestError struct {
	Zxid      int64
	Want, Got uint64
}

// Error names the transaction.
func (e *DigestError) Error() string {
	return fmt.Sprintf("after transaction 0x%x the nodes have the digest 0x%x, but ZooKeeper recorded 0x%x", e.Zxid, e.Got, e.Want)
}

// Import makes the tree empty for a state of ZooKeeper's at a zxid. Nothing else may be done with it before Finish.
func (t *Tree) Import(zxid int64) *Importer {
	t.uproot()
	im := &Importer{t: t, strangers: map[int64]bool{}, unlisted: map[uint32]bool{}, odd: map[uint32]int64{}}
	im.sum = im.digest("", root)
	t.zxid = zxid
	return im
}

// Session implements ForeignSink.
func (im *Importer) Session(id int64, timeoutMs int32) error {
	t := im.t
	switch {
	case id == 0:
		return fmt.Errorf("the invalid session ID 0")
	case t.sessions.byID[id] == 0 && len(t.sessions.byID) >= MaxSessions:
		return fmt.Errorf("more than %d sessions", MaxSessions)
	}
	delete(im.strangers, id)
	t.importSession(id, timeoutMs, 0)
	return nil
}

// Node implements ForeignSink.
func (im *Importer) Node(n *Foreign) error {
	t, s := im.t, &n.Stat
	if n.Path != configPath {
		im.newest = max(im.newest, s.Czxid, s.Mzxid, s.Pzxid)
	}
	if n.Path == "" || n.Path == zk.Root {
		im.change("", root, func(r *record) {
			putData(t, root, n.Data)
			putACL(t, r, im.listOf(root, n.ACL))
			r.adopt(s)
		})
		return nil
	}
	at := locate(t, n.Path, n.Data)
	switch {
	case at.parent == 0:
		return fmt.Errorf("the node %q before its parent", n.Path)
	case t.find(n.Path) != 0:
		return fmt.Errorf("the node %q twice", n.Path)
	case t.nodes.at(at.parent).kind() == ephemeral:
		return fmt.Errorf("the node %q below an ephemeral one", n.Path)
	}
	return im.add(&at, s, n.ACL)
}

// adopt takes over what ZooKeeper stores of a node, but for its owner.
func (r *record) adopt(s *zk.Stat) {
	r.czxid, r.mzxid, r.pzxid, r.ctime, r.mtime = s.Czxid, s.Mzxid, s.Pzxid, s.Ctime, s.Mtime
	r.version, r.cversion, r.aversion = s.Version, s.Cversion, s.Aversion
}

// add makes a node. Its parent's Stat is the caller's to change.
func (im *Importer) add(n *newNode, s *zk.Stat, acl []zk.ACL) error {
	if err := holds(n, acl); err != nil {
		return err
	}
	t, owner := im.t, ForeignOwner(s.EphemeralOwner)
	n.session, n.ttl = owner.Session(), owner.TTL()
	if n.session != 0 && t.sessions.byID[n.session] == 0 {
		if err := im.Session(n.session, strangerTimeoutMs); err != nil {
			return err
		}
		im.strangers[n.session] = true
	}
	id := t.newRecord()
	switch {
	case owner.Container():
		n.kind = container
	case n.session != 0:
		n.kind = ephemeral
	case n.ttl != 0:
		n.kind = ttl
		if foreignTTL|n.ttl != int64(owner) {
			im.odd[id] = int64(owner)
		}
	}
	t.nodes.edit(id).adopt(s)
	t.counters.raise(id, s.Cversion)
	n.acl = t.acls.intern(im.listOf(id, acl))
	t.plant(id, n)
	im.sum += im.digest(n.path, id)
	return nil
}

// holds says why a node can't be in a tree.
func holds(n *newNode, acl []zk.ACL) error {
	switch path, data := n.path, n.data; {
	case !isValidPath(path) || n.name == "":
		return fmt.Errorf("the node %.200q, whose path is invalid, has more than %d bytes, or is deeper than %d", path, MaxPathBytes, MaxDepth)
	case len(data) > MaxDataBytes:
		return tooLarge(path, data)
	case len(acl) > MaxACLEntries:
		return fmt.Errorf("the node %q has an ACL of %d entries, and the limit is %d", path, len(acl), MaxACLEntries)
	}
	return nil
}

func tooLarge(path string, data []byte) error {
	return fmt.Errorf("the node %q has %d bytes of data, and the limit is %d", path, len(data), MaxDataBytes)
}

// change lets do change a node, and keeps both digests right.
func (im *Importer) change(path string, id uint32, do func(r *record)) {
	im.sum -= im.digest(path, id)
	im.t.importEdit(path, id, do)
	im.sum += im.digest(path, id)
}

// digest is a node's part in ZooKeeper's digest.
func (im *Importer) digest(path string, id uint32) uint64 {
	var n Foreign
	im.t.fillForeign(&n, id, path)
	if odd := im.odd[id]; odd != 0 {
		n.Stat.EphemeralOwner = odd
	}
	return ForeignDigest(&n)
}

// listOf is the list that a node gets for acl; nil: none is known yet, and until one is, nobody may do anything.
func (im *Importer) listOf(id uint32, acl []zk.ACL) []zk.ACL {
	if acl == nil {
		im.unlisted[id] = true
		return []zk.ACL{{ID: zk.WorldAnyone}}
	}
	delete(im.unlisted, id)
	return acl
}

// Compare says whether the tree has the digest that ZooKeeper has noted for this moment.
func (im *Importer) Compare(digest uint64) error {
	if digest == im.sum {
		im.exact, im.wrong = true, nil
		return nil
	}
	im.wrong = &DigestError{Zxid: im.t.zxid, Want: digest, Got: im.sum}
	if im.exact && !im.AnyDigest {
		return im.wrong
	}
	return nil
}

// Finish completes the tree after the last transaction: the nodes that a ZooKeeper of another version had not made, the
// figures of quotas, and a zxid above all that any client can have seen. The error says why the tree is not whole.
func (im *Importer) Finish() error {
	if err := im.settle(); err != nil {
		return err
	}
	im.freshConfig()
	t := im.t
	t.acls.sweep()
	t.commit()
	t.SkipZxids(0)
	t.replaced = takenOver
	return nil
}

// Settle completes a tree that goes on following ZooKeeper: it keeps its zxid, and what ZooKeeper says of its members. sum is
// ZooKeeper's digest of it, for KindFollow.
func (im *Importer) Settle() (sum uint64, err error) {
	if err := im.settle(); err != nil {
		return 0, err
	}
	if len(im.odd) > 0 {
		return 0, fmt.Errorf("%d nodes with a TTL in the form of zookeeper.emulate353TTLNodes, which can't be followed", len(im.odd))
	}
	return im.sum, nil
}

func (im *Importer) settle() error {
	t := im.t
	if im.wrong != nil && !im.AnyDigest {
		return im.wrong
	}
	if im.newest > t.zxid {
		return fmt.Errorf("nodes that transaction 0x%x has changed, and transactions up to 0x%x only: logs are missing", im.newest, t.zxid)
	}
	for id := range im.unlisted {
		return fmt.Errorf("no transaction provides the ACL of %q, and %d nodes have none", t.appendPath(nil, id), len(im.unlisted))
	}
	if t.zxid >= maxRestoredZxid {
		return fmt.Errorf("the zxid 0x%x, which is out of range", t.zxid)
	}
	t.complete()
	t.acls.sweep()
	t.findQuotas()
	t.Quotas(func(q Quota) bool {
		if _, d := t.quotas.covering(q.Path); d != nil && d.stats != 0 {
			t.recount(q.Path, d.stats)
		}
		return true
	})
	t.commit()
	return nil
}

// takenOver is the zxid of the last restore in a state that came from a ZooKeeper. No restore can have had it.
const takenOver = 1

// FromZooKeeper says whether the state was taken over from a ZooKeeper, and may go back to one. A restore ends that.
func (t *Tree) FromZooKeeper() bool { return t.replaced == takenOver }

// SkipZxids leaves out at least n zxids, and begins a new epoch, as ZooKeeper does after each election: clients may have seen
// some that this state doesn't know of.
func (t *Tree) SkipZxids(n int64) { t.zxid = min((t.zxid+n)>>32+1, maxRestoredZxid>>32) << 32 }

// freshConfig empties /zookeeper/config, which each server writes for itself: its ensemble is another one now. Who may
// change the members stays.
func (im *Importer) freshConfig() {
	id := im.t.find(configPath)
	im.change(configPath, id, func(r *record) {
		putData(im.t, id, []byte{})
		r.adopt(&zk.Stat{Aversion: r.aversion, Cversion: r.cversion})
	})
}

// complete makes the nodes that every tree has, where they are missing (DataTree's constructor).
func (t *Tree) complete() {
	for _, path := range []string{zookeeperPath, quotaPath, configPath} {
		if t.find(path) != 0 {
			continue
		}
		id, n := t.newRecord(), locate(t, path, []byte{})
		if path == configPath { // as DataTree.addConfigNode leaves it
			n.acl, t.nodes.edit(id).aversion = t.acls.intern([]zk.ACL{{Perms: zk.PermRead, ID: zk.WorldAnyone}}), -1
		}
		t.plant(id, &n)
	}
}

// Sum is ZooKeeper's digest of the tree.
func (im *Importer) Sum() uint64 { return im.sum }

// Strangers is how many sessions have ephemeral nodes and were in no table. ZooKeeper deletes their nodes when it starts;
// here they expire, as nobody comes for them.
func (im *Importer) Strangers() int { return len(im.strangers) }

// Newest is the last transaction of which the snapshot shows something in its znodes.
func (im *Importer) Newest() int64 { return im.newest }

// Exact says whether ZooKeeper's digests have shown that the tree is right.
func (im *Importer) Exact() bool { return im.exact && im.wrong == nil }
