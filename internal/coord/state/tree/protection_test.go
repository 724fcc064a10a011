package tree

import (
	"testing"

	"gopherwood/zk"
)

func TestPublicChildrenOfConfigProtectNothing(t *testing.T) {
	for id, protects := range map[zk.ID]bool{zk.WorldAnyone: false, {Scheme: "ip", ID: "192.0.2.1"}: true} {
		tr := New(Options{})
		op := Op{Code: zk.OpCreate, Path: configPath + "/blocked:user:bob", ACL: []zk.ACL{{Perms: zk.PermRead, ID: id}}}
		var r Result
		tr.Apply(Env{}, &Command{Kind: KindWrite, Local: true, Auth: []zk.ID{{Scheme: SchemeSuper}}, Ops: []Op{op}}, &r)
		if _, _, exists := ACLOf(tr, op.Path); !exists || ProtectionOf(tr).Now != protects {
			t.Errorf("with %v: created %v, %+v", id, exists, ProtectionOf(tr))
		}
	}
}
