package tree

import (
	"slices"

	"gopherwood/zk"
)

// BuiltinACLs are the ACLs of the znodes that every tree has. They must not be changed.
type BuiltinACLs struct{ Root, ZooKeeper, Quota, Config []zk.ACL }

// HideNothing reports whether the identities have all permissions on the root, and can read the other ACLs and their
// znodes in full.
func (b *BuiltinACLs) HideNothing(o *Options, auth []zk.ID) bool {
	hides := func(list []zk.ACL) bool {
		hasHashes := !slices.Equal(Masked(list), list)
		return !o.Grants(list, zk.PermRead, auth) || hasHashes && !o.Grants(list, zk.PermAdmin, auth)
	}
	return o.GrantsAll(b.Root, auth) && !hides(b.ZooKeeper) && !hides(b.Quota) && !hides(b.Config)
}

// GrantsAll reports whether list gives the identities every permission.
func (o *Options) GrantsAll(list []zk.ACL, auth []zk.ID) bool {
	return o.grantsEach(list, zk.PermAll, auth)
}

func (o *Options) grantsEach(list []zk.ACL, perms zk.Perms, auth []zk.ID) bool {
	for perm := zk.Perms(1); perm <= perms; perm <<= 1 {
		if perms&perm != 0 && !o.Grants(list, perm, auth) {
			return false
		}
	}
	return true
}

// Protection is how far ACLs protect a tree.
type Protection struct {
	Builtin BuiltinACLs
	Now     bool // a znode other than the built-in ones has an ACL that is not open
	Earlier bool // since the tree was loaded, such an ACL was replaced, or its znode deleted
	Loaded  bool // the tree is from a snapshot, so what was protected before that is unknown
}

// ProtectionOf examines a tree's ACLs. Its time does not depend on the number of znodes.
func ProtectionOf(t *Tree) Protection {
	p, builtin := Protection{Earlier: t.acls.lifted, Loaded: t.acls.loaded}, map[uint32]uint32{}
	public := []zk.ACL{{Perms: zk.PermRead, ID: zk.WorldAnyone}}
	aclOf := func(path string) []zk.ACL {
		id := t.find(path)
		if id == 0 {
			return public // a tree from ZooKeeper 3.4 may lack one
		}
		l := t.acls.at(t.nodes.at(id).acl)
		builtin[l.id]++
		return l.list
	}
	p.Builtin = BuiltinACLs{aclOf(zk.Root), aclOf(zookeeperPath), aclOf(quotaPath), aclOf(configPath)}
	if config := t.find(configPath); config != 0 {
		for id := t.nodes.at(config).child; id != 0; id = t.nodes.at(id).next {
			if l := t.acls.at(t.nodes.at(id).acl); slices.Equal(l.list, public) { // as the servers' blocks are
				builtin[l.id]++
			}
		}
	}
	p.Now = slices.ContainsFunc(t.acls.lists, func(l *aclList) bool {
		return l != nil && l.id != openID && l.refs > builtin[l.id] && IsRestrictive(l.list)
	})
	return p
}

// IsRestrictive reports whether an ACL does anything other than give everybody all permissions.
func IsRestrictive(list []zk.ACL) bool { return len(list) > 0 && !isOpen(list) }

// ACLOf returns a znode's ACL, which must not be changed, and the zxid of its creation. It checks no permission.
func ACLOf(t *Tree, path string) (acl []zk.ACL, czxid int64, exists bool) {
	id := t.find(path)
	if id == 0 {
		return nil, 0, false
	}
	r := t.nodes.at(id)
	return t.acls.at(r.acl).list, r.czxid, true
}
