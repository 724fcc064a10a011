package tree

import (
	"slices"

	"gopherwood/zk"
)

// keeperWrites carries out the write operations that ClickHouse Keeper adds to ZooKeeper's. They are refused
// while a ZooKeeper leads or follows the tree.
type keeperWrites struct {
	t *Tree
	x *txn
}

// AcceptsKeeperWrites reports whether the tree applies them.
func AcceptsKeeperWrites(t *Tree) bool { return !t.keepsForeign() }

func isKeeperWrite(op zk.OpCode) bool {
	return op >= zk.OpCheckNotExists && op <= zk.OpRemoveRecursive
}

// hasKeeperWrites reports whether c has such an operation.
func hasKeeperWrites(c *Command) bool {
	return slices.ContainsFunc(c.Ops, func(o Op) bool { return isKeeperWrite(o.Code) })
}

// CheckNotExists is the outcome of that operation: NODEEXISTS if the node exists and version is -1 or its own. As in
// Keeper it needs READ on the parent. Comparing a version also needs READ on the node, as ZooKeeper's check does.
func CheckNotExists(t *Tree, path string, version int32, auth []zk.ID) zk.Code {
	if !isValidPath(path) {
		return zk.ErrBadArguments
	}
	parentPath, _, _ := split(path)
	if _, code := t.readable(parentPath, zk.PermRead, auth); code == zk.ErrNoAuth {
		return code
	}
	switch r, code := t.readable(path, zk.PermRead, auth); {
	case code == zk.ErrNoNode:
		return zk.OK
	case version == -1 || code == zk.OK && version == r.version:
		return zk.ErrNodeExists
	default:
		return code
	}
}

// ChildrenOfKind is Tree.Children for only the ephemeral children, or only the others.
func ChildrenOfKind(t *Tree, path string, ephemerals bool, auth []zk.ID, yield func(name []byte) bool) (zk.Stat, zk.Code) {
	r, code := t.readable(path, zk.PermRead, auth)
	if code != zk.OK {
		return zk.Stat{}, code
	}
	for id := r.child; id != 0 && r.kind() != ephemeral; {
		child := t.nodes.at(id)
		if (child.kind() == ephemeral) == ephemerals && !yield(t.name(child)) {
			break
		}
		id = child.next
	}
	return r.stat(), zk.OK
}

func (k keeperWrites) do(op *Op) OpResult {
	switch op.Code {
	case zk.OpCheckNotExists:
		return OpResult{Code: CheckNotExists(k.t, op.Path, op.Version, k.x.auth)}
	case zk.OpCreateIfNotExists:
		return k.createIfNotExists(op)
	}
	return k.removeRecursive(op.Path, uint32(op.Version))
}

func (k keeperWrites) createIfNotExists(op *Op) OpResult {
	if op.Mode.IsSequential() {
		return failed(zk.ErrBadArguments)
	}
	create := *op
	create.Code = zk.OpCreate
	create = member(&create)
	o := k.t.create(k.x, &create)
	if o.Code == zk.ErrNodeExists {
		return OpResult{Path: op.Path, Existed: true}
	}
	return o
}

// removeRecursive deletes a subtree of at most limit nodes, in descending order of paths and so children first. It
// needs DELETE on the parent and on each node. Neither its code nor its events depend on the order in which siblings are
// linked, which is not part of the replicated state.
func (k keeperWrites) removeRecursive(path string, limit uint32) OpResult {
	t := k.t
	parentPath, _, _ := split(path)
	if !isValidPath(path) || isSpecial(path) {
		return failed(zk.ErrBadArguments)
	}
	if parent := t.find(parentPath); parent != 0 && !t.allowed(t.nodes.at(parent).acl, zk.PermDelete, k.x.auth) {
		return failed(zk.ErrNoAuth)
	}
	top := t.find(path)
	if top == 0 {
		return OpResult{}
	}
	paths, code := k.subtree(top, min(int64(limit), int64(MaxRemoved-k.x.removed)))
	if code != zk.OK {
		return failed(code)
	}
	slices.Sort(paths)
	slices.Reverse(paths)
	for _, path := range paths {
		parentPath, _, _ := split(path)
		tag := t.hash.tag(path)
		t.remove(k.x, path, parentPath, tag, t.findTag(path, tag))
	}
	k.x.removed += len(paths)
	return OpResult{Removed: paths}
}

// subtree returns the paths of top and its descendants, if all of them may be deleted. NOTEMPTY goes before NOAUTH.
func (k keeperWrites) subtree(top uint32, limit int64) (paths []string, code zk.Code) {
	t := k.t
	known := int64(1)
	for id := top; id != 0; id = t.after(id, top) {
		n, path := t.nodes.at(id), k.x.r.pathOf(t, id)
		paths = append(paths, path)
		k.x.removedBytes += len(path) + max(int(n.dataLen), 0)
		if known += int64(n.numChildren()); known > limit || k.x.removedBytes > MaxRemovedBytes {
			return nil, zk.ErrNotEmpty
		}
		if !t.allowed(n.acl, zk.PermDelete, k.x.auth) {
			code = zk.ErrNoAuth
		}
	}
	return paths, code
}
