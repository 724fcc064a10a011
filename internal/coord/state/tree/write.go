package tree

import (
	"bytes"
	"strings"
	"unsafe"

	"gopherwood/history/change"
	"gopherwood/zk"
)

// applyWrite is one write of a session. It takes a zxid even if it fails.
func (t *Tree) applyWrite(x *txn, c *Command) {
	if x.r.Code = t.checkSession(x); x.r.Code != zk.OK {
		return
	}
	t.begin(x)
	if len(c.Ops) != 1 {
		x.r.Code = zk.ErrBadArguments
		return
	}
	o := t.do(x, &c.Ops[0])
	x.r.Code, x.r.Path, x.r.Stat = o.Code, o.Path, o.Stat
	if isKeeperWrite(c.Ops[0].Code) && o.Code == zk.OK {
		x.r.Ops = append(x.r.Ops, o)
	}
	t.commit()
}

// checkSession says whether the command's session may write from where it does.
func (t *Tree) checkSession(x *txn) zk.Code {
	if x.local {
		return zk.OK
	}
	return t.sessions.check(x.session, x.env.Origin)
}

// do carries out one operation, or changes nothing and gives its code. What it did can be taken back until commit.
func (t *Tree) do(x *txn, op *Op) OpResult {
	switch op.Code {
	case zk.OpCreate, zk.OpCreate2, zk.OpCreateContainer, zk.OpCreateTTL:
		return t.create(x, op)
	case zk.OpDelete:
		return t.delete(x, op)
	case zk.OpSetData:
		return t.setData(x, op)
	case zk.OpSetACL:
		return t.setACL(x, op)
	case zk.OpCheck:
		return t.check(x, op)
	case zk.OpCheckNotExists, zk.OpCreateIfNotExists, zk.OpRemoveRecursive:
		return keeperWrites{t, x}.do(op)
	}
	return OpResult{Code: zk.ErrUnimplemented}
}

func failed(c zk.Code) OpResult { return OpResult{Code: c} }

// split cuts a path at its last slash, as PrepRequestProcessor does before anything is known to be valid. The parent of "/a"
// is "". ok is false without a slash or with a NUL.
func split(path string) (parent, name string, ok bool) {
	i := strings.LastIndexByte(path, '/')
	if i < 0 || strings.IndexByte(path, 0) >= 0 {
		return "", "", false
	}
	return path[:i], path[i+1:], true
}

// orRoot is the path that clients know a parent by.
func orRoot(parent string) string {
	if parent == "" {
		return zk.Root
	}
	return parent
}

func isValidPath(path string) bool {
	return len(path) <= MaxPathBytes && strings.Count(path, "/") <= MaxDepth && zk.ValidatePath(path) == nil
}

// createKind is what a create makes: the operation decides, and only of a plain create the mode (PrepRequestProcessor,
// pRequest2TxnCreate). ok is false for a mode or TTL that do not fit (EphemeralType.validateTTL).
func createKind(op *Op) (k kind, ok bool) {
	if !op.Mode.IsValid() || op.Mode.IsTTL() != (op.Code == zk.OpCreateTTL) {
		return 0, false
	}
	switch {
	case op.Code == zk.OpCreateTTL:
		return ttl, op.TTL > 0 && op.TTL <= zk.MaxTTL
	case op.Code == zk.OpCreateContainer:
		return container, true
	case op.Mode.IsEphemeral():
		return ephemeral, true
	}
	return persistent, true
}

// create checks in ZooKeeper's order: mode, ACL, parent, permission, path, existence, ephemeral parent, quota.
func (t *Tree) create(x *txn, op *Op) OpResult {
	k, ok := createKind(op)
	if !ok {
		return failed(zk.ErrBadArguments)
	}
	if x.local && op.Mode.IsEphemeral() {
		return failed(zk.ErrEphemeralOnLocalSession)
	}
	path := op.Path
	parentPath, name, ok := split(path)
	if !ok || len(op.Data) > MaxDataBytes {
		return failed(zk.ErrBadArguments)
	}
	acl, ok := t.fixACL(op.ACL, x.auth)
	if !ok {
		return failed(zk.ErrInvalidACL)
	}
	parent := t.find(parentPath)
	if parent == 0 {
		return failed(zk.ErrNoNode)
	}
	p := t.nodes.at(parent)
	if !t.allowed(p.acl, zk.PermCreate, x.auth) {
		return failed(zk.ErrNoAuth)
	}
	if op.Mode.IsSequential() {
		path = x.sequential(path, p.cversion)
		name = path[len(parentPath)+1:]
	}
	if !isValidPath(path) {
		return failed(zk.ErrBadArguments)
	}
	if path == zk.Root || p.cversion < 0 && op.Mode.IsSequential() && !wrapsCounters(t.level) {
		return failed(zk.ErrNodeExists)
	}
	tag := t.hash.tag(path)
	if t.findTag(path, tag) != 0 {
		return failed(zk.ErrNodeExists)
	}
	if p.kind() == ephemeral {
		return failed(zk.ErrNoChildrenForEphemerals)
	}
	if code := t.checkQuota(x, path, 1, int64(len(op.Data))); code != zk.OK {
		return failed(code)
	}
	n := newNode{path: path, name: name, parentPath: parentPath, tag: tag, parent: parent, data: op.Data}
	n.kind, n.ttl, n.acl = k, op.TTL, t.acls.intern(acl)
	id := t.insert(x, &n)
	stat := t.nodes.at(id).stat() // before the data of a stats node become the tree's own, as in ZooKeeper
	t.created(&n, id)
	x.event(zk.EventNodeCreated, path, n.acl)
	x.event(zk.EventNodeChildrenChanged, orRoot(parentPath), t.nodes.at(parent).acl)
	return OpResult{Path: path, Stat: stat}
}

// sequential is path with the number appended, in the result's memory.
func (x *txn) sequential(path string, n int32) string {
	start := len(x.r.paths)
	x.r.paths = zk.AppendSequence(append(x.r.paths, path...), n)
	return alias(x.r.paths[start:])
}

// alias is b as a string without a copy.
func alias(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// newNode is what insert and plant need to know.
type newNode struct {
	path, name, parentPath string
	tag                    uint32
	parent                 uint32
	kind                   kind
	ttl, session           int64 // of those kinds
	data                   []byte
	acl                    uint32
}

// locate describes a persistent node with the open ACL. Its parent is 0 if that is missing.
func locate(t *Tree, path string, data []byte) newNode {
	parentPath, name, _ := split(path)
	return newNode{
		path: path, name: name, parentPath: parentPath, tag: t.hash.tag(path), parent: t.find(parentPath), data: data,
	}
}

// insert makes a node and moves its parent's counters (DataTree.createNode).
func (t *Tree) insert(x *txn, n *newNode) uint32 {
	recorded := t.options.Recorder.begin(t, x, change.OpCreate, n.path, 0, n.parent)
	id := t.newRecord()
	pp := pathDigest(n.parentPath)
	t.foreignSum(n.parentPath, n.parent, -1)
	p := t.nodes.edit(n.parent)
	t.undo = append(t.undo, undo{op: zk.OpCreate, id: id, tag: n.tag, cversion: p.cversion, pzxid: p.pzxid})
	t.sum.digest -= tailDigest(pp, p)
	was := p.cversion
	p.cversion = nextCounter(was, t.level)
	t.counters.changed(&t.nodes, n.parent, was)
	p.pzxid = x.zxid
	t.sum.digest += tailDigest(pp, p)

	*t.nodes.edit(id) = record{czxid: x.zxid, mzxid: x.zxid, pzxid: x.zxid, ctime: x.env.TimeMs, mtime: x.env.TimeMs}
	n.session = x.session
	t.plant(id, n)
	t.foreignSum(n.parentPath, n.parent, +1)
	t.foreignSum(n.path, id, +1)
	recorded.end(t, id)
	return id
}

// plant makes the new record id, which has only its numbers, the node n. Its parent's counters do not move.
func (t *Tree) plant(id uint32, n *newNode) {
	r := t.nodes.edit(id)
	r.acl = n.acl
	t.acls.hold(n.acl)
	t.putBlob(r, n.name, n.data)
	r.setKind(n.kind)
	if n.parent != 0 {
		t.link(id, n.parent)
		t.index.insert(n.tag, id)
	}
	enlist(t, id, n.path, n.session, n.ttl)
	t.sum.count++
	t.sum.size += int64(len(n.path) + len(n.data))
	t.sum.digest += t.nodeDigest(pathDigest(n.path), r)
}

// enlist enters an ephemeral node with its session, and a container or a TTL node in the reap table.
func enlist(t *Tree, id uint32, path string, session, ttlMs int64) {
	switch t.nodes.at(id).kind() {
	case ephemeral:
		t.sum.countEphemeral(path, +1)
		t.sessions.own(t, session, id)
	case container, ttl:
		t.addReap(id, ttlMs)
	}
}

// delete checks in ZooKeeper's order: path, parent, permission, existence, version, children.
func (t *Tree) delete(x *txn, op *Op) OpResult {
	parentPath, _, ok := split(op.Path)
	if !ok || isSpecial(op.Path) {
		return failed(zk.ErrBadArguments)
	}
	parent := t.find(parentPath)
	if parent == 0 {
		return failed(zk.ErrNoNode)
	}
	if !t.allowed(t.nodes.at(parent).acl, zk.PermDelete, x.auth) {
		return failed(zk.ErrNoAuth)
	}
	tag := t.hash.tag(op.Path)
	id := t.findTag(op.Path, tag)
	if id == 0 {
		return failed(zk.ErrNoNode)
	}
	r := t.nodes.at(id)
	if op.Version != -1 && op.Version != r.version {
		return failed(zk.ErrBadVersion)
	}
	if r.numChildren() > 0 {
		return failed(zk.ErrNotEmpty)
	}
	t.remove(x, op.Path, parentPath, tag, id)
	return OpResult{}
}

// remove deletes a node without children and reports it (DataTree.deleteNode). Record and blob stay until commit.
func (t *Tree) remove(x *txn, path, parentPath string, tag, id uint32) {
	r := *t.nodes.at(id)
	recorded := t.options.Recorder.begin(t, x, change.OpDelete, path, id, r.parent)
	d, pp := pathDigest(path), pathDigest(parentPath)
	t.foreignSum(path, id, -1)
	t.foreignSum(parentPath, r.parent, -1)
	p := t.nodes.edit(r.parent)
	t.undo = append(t.undo, undo{op: zk.OpDelete, id: id, tag: tag, cversion: p.cversion, pzxid: p.pzxid})
	t.sum.digest -= t.nodeDigest(d, &r) + tailDigest(pp, p)
	p.pzxid = x.zxid
	t.sum.digest += tailDigest(pp, p)
	t.foreignSum(parentPath, r.parent, +1)
	parentACL := p.acl
	t.unlink(id)
	recorded.end(t, id)
	t.index.remove(tag, id)
	if r.kind() == ephemeral {
		t.sum.countEphemeral(path, -1)
		t.sessions.disown(t, id)
	}
	t.sum.count--
	t.sum.size -= int64(len(path) + max(int(r.dataLen), 0))
	if name := path[len(parentPath)+1:]; isQuotaName(name) {
		t.quotaChanged(parentPath, name, 0)
	}
	t.charge(path, -1, -int64(max(r.dataLen, 0)))
	x.event(zk.EventNodeDeleted, path, r.acl)
	x.event(zk.EventNodeChildrenChanged, orRoot(parentPath), parentACL)
}

// setData checks in ZooKeeper's order: path, existence, permission, quota, version.
func (t *Tree) setData(x *txn, op *Op) OpResult {
	id, code := t.target(x, op, zk.PermWrite)
	if code != zk.OK {
		return failed(code)
	}
	if len(op.Data) > MaxDataBytes {
		return failed(zk.ErrBadArguments)
	}
	if code := t.checkQuota(x, op.Path, 0, dataGrowth(t.nodes.at(id), op.Data)); code != zk.OK {
		return failed(code)
	}
	if v := t.nodes.at(id).version; op.Version != -1 && op.Version != v {
		return failed(zk.ErrBadVersion)
	}
	return OpResult{Stat: t.replace(x, id, op.Path, op.Data).stat()}
}

// replace puts new data into a node and reports it (DataTree.setData).
func (t *Tree) replace(x *txn, id uint32, path string, data []byte) *record {
	recorded := t.options.Recorder.begin(t, x, change.OpSetData, path, id, 0)
	t.foreignSum(path, id, -1)
	r := t.nodes.edit(id)
	t.undo = append(t.undo, undo{op: zk.OpSetData, id: id, before: *r})
	d := pathDigest(path)
	t.sum.digest -= t.nodeBody(d, r)
	grown := dataGrowth(r, data)
	t.sum.size += grown
	t.putBlob(r, alias(t.name(r)), data)
	r.version = nextVersion(r.version)
	r.mzxid, r.mtime = x.zxid, x.env.TimeMs
	t.sum.digest += t.nodeBody(d, r)
	t.foreignSum(path, id, +1)
	recorded.end(t, id)
	t.charge(path, 0, grown)
	x.event(zk.EventNodeDataChanged, path, r.acl)
	return r
}

// setACL checks in ZooKeeper's order: path, ACL, existence, permission, version.
func (t *Tree) setACL(x *txn, op *Op) OpResult {
	if !isValidPath(op.Path) {
		return failed(zk.ErrBadArguments)
	}
	acl, ok := t.fixACL(op.ACL, x.auth)
	if !ok {
		return failed(zk.ErrInvalidACL)
	}
	id, code := t.target(x, op, zk.PermAdmin)
	if code != zk.OK {
		return failed(code)
	}
	r := t.nodes.at(id)
	if op.Version != -1 && op.Version != r.aversion {
		return failed(zk.ErrBadVersion)
	}
	t.guard(x, id, op.Path, acl, nextVersion(r.aversion))
	return OpResult{Stat: t.nodes.at(id).stat()}
}

// guard gives a node another ACL (DataTree.setACL).
func (t *Tree) guard(x *txn, id uint32, path string, acl []zk.ACL, aversion int32) {
	recorded := t.options.Recorder.begin(t, x, change.OpSetACL, path, id, 0)
	t.foreignSum(path, id, -1)
	r := t.nodes.edit(id)
	t.undo = append(t.undo, undo{op: zk.OpSetACL, id: id, before: *r})
	d := pathDigest(path)
	t.sum.digest -= t.nodeGuard(d, r)
	r.acl = t.acls.intern(acl)
	t.acls.hold(r.acl)
	r.aversion = aversion
	t.sum.digest += t.nodeGuard(d, r)
	t.foreignSum(path, id, +1)
	recorded.end(t, id)
}

// check checks in ZooKeeper's order: path, existence, permission, version.
func (t *Tree) check(x *txn, op *Op) OpResult {
	id, code := t.target(x, op, zk.PermRead)
	if code != zk.OK {
		return failed(code)
	}
	if v := t.nodes.at(id).version; op.Version != -1 && op.Version != v {
		return failed(zk.ErrBadVersion)
	}
	return OpResult{}
}

// target is the node that an operation on a node itself is about.
func (t *Tree) target(x *txn, op *Op, perm zk.Perms) (uint32, zk.Code) {
	if !isValidPath(op.Path) {
		return 0, zk.ErrBadArguments
	}
	id := t.find(op.Path)
	if id == 0 {
		return 0, zk.ErrNoNode
	}
	if !t.allowed(t.nodes.at(id).acl, perm, x.auth) {
		return 0, zk.ErrNoAuth
	}
	return id, zk.OK
}

// setConfig replaces the data of /zookeeper/config and takes no zxid. Its version is always -1, as ZooKeeper has it
// (ZKDatabase.initConfigInZKDatabase). The same data again change nothing.
func (t *Tree) setConfig(x *txn, c *Command) {
	id := t.find(configPath)
	if len(c.Ops) != 1 || len(c.Ops[0].Data) > MaxDataBytes || id == 0 {
		x.r.Code = zk.ErrBadArguments
		return
	}
	data := c.Ops[0].Data
	if old := t.data(t.nodes.at(id)); (old == nil) == (data == nil) && bytes.Equal(old, data) {
		return
	}
	x.zxid = t.zxid
	t.replace(x, id, configPath, data)
	t.importEdit(configPath, id, func(r *record) { r.version = -1 })
	t.commit()
}
