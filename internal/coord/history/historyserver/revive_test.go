package historyserver

import (
	"slices"
	"testing"

	"gopherwood/history/change"
	"gopherwood/zk"
)

func TestInterimACLsAdmitOnlyTheCaller(t *testing.T) {
	address, alice := zk.ID{Scheme: "ip", ID: "10.0.0.7"}, zk.ID{Scheme: "digest", ID: "alice:HASH"}
	readOnly := []zk.ACL{{Perms: zk.PermRead, ID: zk.WorldAnyone}}
	batch := []change.Revival{
		{Action: change.ActionCreate, ACL: zk.OpenACL(), Sequence: 1},
		{Action: change.ActionCreate, ACL: readOnly},
		{Action: change.ActionCreate, ACL: readOnly, Sequence: 1},
	}
	for caller, ids := range map[zk.ID][]zk.ID{address: {address}, alice: {address, alice}} {
		adjusted, interim := withInterimACLs(ids, batch)
		want := []zk.ACL{readOnly[0], {Perms: zk.PermCreate | zk.PermAdmin, ID: caller}}
		if !slices.Equal(interim, []int{2}) || !slices.Equal(adjusted[2].ACL, want) || len(batch[2].ACL) != 1 {
			t.Errorf("%v: interim %v with %v", ids, interim, adjusted[2].ACL)
		}
	}
}
