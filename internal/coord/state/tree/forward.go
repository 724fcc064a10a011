package tree

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"gopherwood/history/change"
	"gopherwood/zk"
)

// Forward rolls a copy of the state forward with the after-images of history records. It is the tree's only writer while
// it is in use.
//
// History has no sessions. The owner of a new ephemeral node gets a placeholder, and the copy's own sessions never end,
// so the result may be served only after BeginHistory.
type Forward struct {
	t            *Tree
	result       Result
	placeholders map[int64]bool  // sessions
	excluded     map[string]bool // paths whose data history does not have; they are null here
	inexactQuota bool            // excluded data has been missing from quota statistics
}

// NewForward detaches t from any ZooKeeper ensemble and prepares it for Apply.
func NewForward(t *Tree) *Forward {
	t.Detach()
	return &Forward{t: t, placeholders: map[int64]bool{}, excluded: map[string]bool{}}
}

// Apply applies the next transaction, which must be unfiltered and unredacted. It fails if a before-image is not what the
// tree has, as after a missed transaction. The tree is of no use then.
func (f *Forward) Apply(tx *change.Transaction) error {
	t := f.t
	switch {
	case tx.Cause == change.CauseReset:
		return &change.ResetError{Zxid: tx.Zxid, TimeMs: tx.TimeMs}
	case tx.Zxid <= t.zxid:
		return fmt.Errorf("transaction %#x does not follow zxid %#x", tx.Zxid, t.zxid)
	}
	t.acls.sweep()
	t.drain()
	t.zxid = tx.Zxid
	for i := range tx.Changes {
		c := &tx.Changes[i]
		f.result.reset(t.zxid)
		err := f.change(&txn{env: Env{TimeMs: tx.TimeMs}, zxid: tx.Zxid, r: &f.result}, c)
		t.commit()
		if err != nil {
			return fmt.Errorf("transaction %#x, %s of %q: %w", tx.Zxid, c.Op, c.Path, err)
		}
	}
	return nil
}

// Advance moves the tree's zxid past transactions that changed no node.
func (f *Forward) Advance(zxid int64) { f.t.zxid = max(f.t.zxid, zxid) }

// Excluded returns the sorted paths of the nodes whose data was written without being recorded. Their data is null.
func (f *Forward) Excluded() []string { return slices.Sorted(maps.Keys(f.excluded)) }

func (f *Forward) change(x *txn, c *change.Change) error {
	if err := checkChange(c); err != nil {
		return err
	}
	if c.Op == change.OpCreate {
		return f.create(x, c)
	}
	t := f.t
	id := t.find(c.Path)
	if id == 0 {
		return errors.New("the node does not exist")
	}
	if field := f.differs(c.Path, id, c.Before); field != "" {
		return fmt.Errorf("the node's %s is not what was recorded before the change", field)
	}
	switch c.Op {
	case change.OpDelete:
		return f.delete(x, c, id)
	case change.OpSetData:
		t.replace(x, id, c.Path, c.After.Data)
		f.noteData(c.Path, c.After.Excluded)
	case change.OpSetACL:
		t.guard(x, id, c.Path, c.After.ACL, c.After.Stat.Aversion)
		return nil
	}
	f.setNumbers(c.Path, id, c.After)
	return nil
}

// checkChange rejects a change that no tree can have made.
func checkChange(c *change.Change) error {
	structural := c.Op == change.OpCreate || c.Op == change.OpDelete
	switch {
	case c.Op < change.OpCreate || c.Op > change.OpSetSequence, !isValidPath(c.Path), structural && isSpecial(c.Path),
		structural != (c.Parent != nil), (c.Before == nil) != (c.Op == change.OpCreate), (c.After == nil) != (c.Op == change.OpDelete):
		return errors.New("the change is malformed")
	case c.Before != nil && (c.Before.Withheld || c.Before.ACLMasked), c.After != nil && (c.After.Withheld || c.After.ACLMasked):
		return errors.New("the change is redacted")
	case c.After == nil:
		return nil
	}
	n := c.After
	if len(n.Data) > MaxDataBytes || len(n.ACL) > MaxACLEntries || n.Kind < change.Persistent || n.Kind > change.TTL ||
		(n.Kind == change.Ephemeral) != (n.Stat.EphemeralOwner != 0) || n.Kind == change.TTL && (n.TTLMs <= 0 || n.TTLMs > zk.MaxTTL) {
		return errors.New("the node is malformed")
	}
	return nil
}

func (f *Forward) create(x *txn, c *change.Change) error {
	t, n := f.t, c.After
	at := locate(t, c.Path, n.Data)
	switch {
	case at.parent == 0 || t.nodes.at(at.parent).kind() == ephemeral:
		return errors.New("the parent does not exist, or is ephemeral")
	case t.findTag(c.Path, at.tag) != 0:
		return errors.New("the node exists")
	case countersOf(t.nodes.at(at.parent)) != c.Parent.Before:
		return errParentDiffers
	}
	if x.session = n.Stat.EphemeralOwner; x.session != 0 && t.sessions.byID[x.session] == 0 {
		t.addSession(session{id: x.session, timeoutMs: strangerTimeoutMs})
		f.placeholders[x.session] = true
	}
	at.kind, at.ttl, at.acl = kind(slices.Index(imageKinds[:], n.Kind)), n.TTLMs, t.acls.intern(n.ACL)
	id := t.insert(x, &at)
	f.setNumbers(c.Path, id, n)
	f.setCounters(at.parentPath, at.parent, c.Parent.After)
	t.created(&at, id)
	f.noteData(c.Path, n.Excluded)
	return nil
}

var errParentDiffers = errors.New("the parent's counters are not what was recorded before the change")

func (f *Forward) delete(x *txn, c *change.Change, id uint32) error {
	t := f.t
	r := *t.nodes.at(id)
	switch {
	case r.numChildren() > 0:
		return errors.New("the node has children")
	case countersOf(t.nodes.at(r.parent)) != c.Parent.Before:
		return errParentDiffers
	}
	parentPath, _, _ := split(c.Path)
	t.remove(x, c.Path, parentPath, t.hash.tag(c.Path), id)
	f.setCounters(parentPath, r.parent, c.Parent.After)
	f.noteData(c.Path, false)
	if r.kind() == ephemeral && f.placeholders[r.owner] && t.sessions.at(t.sessions.byID[r.owner]).nodes == 0 {
		t.removeSession(r.owner)
		delete(f.placeholders, r.owner)
	}
	return nil
}

// setNumbers gives a node the Stat and the sequence counter of n.
func (f *Forward) setNumbers(path string, id uint32, n *change.Node) {
	stat := n.Stat
	stat.Cversion = n.Sequence
	f.t.importEdit(path, id, func(r *record) { r.adopt(&stat) })
}

func (f *Forward) setCounters(path string, id uint32, c change.Counters) {
	if countersOf(f.t.nodes.at(id)) != c {
		f.t.importEdit(path, id, func(r *record) { r.cversion, r.pzxid = c.Sequence, c.Pzxid })
	}
}

// noteData records whether the data that was just written to path is missing.
func (f *Forward) noteData(path string, excluded bool) {
	if excluded {
		f.excluded[path], f.inexactQuota = true, true
	} else {
		delete(f.excluded, path)
	}
}

// differs names a field in which node id is not want; "" if there is none. It ignores what history does not record.
func (f *Forward) differs(path string, id uint32, want *change.Node) string {
	var got change.Node
	fillImage(f.t, &got, id)
	parent, name, _ := split(path)
	if path == configPath {
		got.Stat.Version, got.Stat.Mzxid, got.Stat.Mtime = want.Stat.Version, want.Stat.Mzxid, want.Stat.Mtime
	}
	if path == configPath || want.Excluded || f.excluded[path] || f.inexactQuota && name == statsName && quotaOn(parent, name) != "" {
		got.Data, got.Stat.DataLength = want.Data, want.Stat.DataLength
	}
	switch {
	case (got.Data == nil) != (want.Data == nil) || !bytes.Equal(got.Data, want.Data):
		return "data"
	case !slices.Equal(got.ACL, want.ACL):
		return "ACL"
	case got.Kind != want.Kind || got.TTLMs != want.TTLMs:
		return "type"
	case got.Sequence != want.Sequence:
		return "sequence counter"
	case got.Stat != want.Stat:
		return "stat"
	}
	return ""
}

// Compare reports the first difference between the nodes that were rolled forward and those of other. It ignores what
// history does not record: sessions, the member list in /zookeeper/config, and excluded data.
func (f *Forward) Compare(other *Tree) error {
	var path []byte
	var want change.Node
	for id := uint32(root); id != 0; id = other.after(id, root) {
		path = other.appendPath(path[:0], id)
		own := f.t.find(alias(path))
		if own == 0 {
			return fmt.Errorf("%q is missing", path)
		}
		want = change.Node{}
		fillImage(other, &want, id)
		if field := f.differs(alias(path), own, &want); field != "" { // which includes the number of children
			return fmt.Errorf("the %s of %q differs", field, path)
		}
	}
	return nil
}

// SnapshotHead reads the last zxid and the number of znodes from the start of a snapshot.
func SnapshotHead(r io.Reader) (zxid int64, znodes int, err error) {
	d := loader{t: New(Options{}), in: input{r: r, buf: make([]byte, 0, inputSize)}}
	_, err = d.header()
	return d.t.zxid, int(d.nodes), err
}
