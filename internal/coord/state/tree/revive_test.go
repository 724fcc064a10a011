package tree_test

import (
	"slices"
	"testing"

	"gopherwood/history/change"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/tree/treetest"
	"gopherwood/zk"
)

func revival(path string, sequence int32) change.Revival {
	return change.Revival{Action: change.ActionCreate, Kind: change.Persistent, Path: path, Data: []byte("old"), ACL: zk.OpenACL(), Sequence: sequence}
}

// revive applies a batch for an anonymous client, and checks the codes and the trees' invariants.
func (r *replicas) revive(want []zk.Code, batch ...change.Revival) {
	r.t.Helper()
	var got []zk.Code
	for _, o := range r.apply(1, tree.Command{Kind: tree.KindRevive, Revivals: batch, EnforceQuota: true}).Ops {
		got = append(got, o.Code)
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("codes %v, want %v", got, want)
	}
	r.restart()
	if err := r.trees[0].Check(); err != nil {
		r.t.Fatal(err)
	}
}

func (r *replicas) nextSequence(parent string) int64 {
	return counterOf(r.trees[0], parent).Used
}

func TestReviveKeepsVersionsAndCounters(t *testing.T) {
	r := newReplicas(t)
	queue := revival("/q", 40)
	queue.Version, queue.Aversion, queue.Ctime = 7, 2, 1
	r.revive([]zk.Code{zk.OK, zk.OK, zk.ErrNodeExists}, queue, revival("/q/n0000000039", 0), queue)
	zxid := r.trees[0].LastZxid()
	want := zk.Stat{Czxid: zxid, Mzxid: zxid, Pzxid: zxid, Ctime: 1, Mtime: 2, Version: 7, Aversion: 2, Cversion: 79, DataLength: 3, NumChildren: 1}
	if got, _ := r.trees[0].Exists("/q", nil); got != want || r.nextSequence("/q") != 40 {
		t.Errorf("got %+v and the counter %d, want %+v and 40", got, r.nextSequence("/q"), want)
	}
	if got := len(r.res[0].Events); got != 4 {
		t.Errorf("%d watch events, want those of two creates", got)
	}

	r.revive([]zk.Code{zk.OK}, revival("/q/n0000000038", 0))
	if got, _ := r.trees[0].Exists("/q", nil); got.Cversion != 80 {
		t.Errorf("a later batch took Cversion from 79 to %d", got.Cversion)
	}
	for _, c := range [][2]int32{{5, 41}, {90, 90}} {
		r.revive([]zk.Code{zk.OK}, change.Revival{Action: change.ActionSetSequence, Path: "/q", Sequence: c[0]})
		if got := r.nextSequence("/q"); got != int64(c[1]) {
			t.Errorf("raising the counter to %d gave %d, want %d", c[0], got, c[1])
		}
	}
}

func TestReviveGuards(t *testing.T) {
	r := newReplicas(t)
	r.revive([]zk.Code{zk.OK}, revival("/a", 0))
	created := r.trees[0].LastZxid()
	set := change.Revival{Action: change.ActionSetData, Path: "/a", Data: []byte("older"), Guard: created}
	acl := change.Revival{Action: change.ActionSetACL, Path: "/a", ACL: zk.OpenACL(), Guard: created}
	remove := change.Revival{Action: change.ActionDelete, Path: "/a", Guard: created}
	r.revive([]zk.Code{zk.OK, zk.OK}, set, acl)
	changed := r.trees[0].LastZxid()
	r.revive([]zk.Code{zk.ErrBadVersion, zk.ErrBadVersion, zk.ErrBadVersion}, set, acl, remove)
	remove.Guard = changed
	r.revive([]zk.Code{zk.OK, zk.ErrNoNode}, remove, set)
}

func TestReviveIsCheckedLikeAWrite(t *testing.T) {
	r := newReplicas(t)
	closed, producers, ephemeral, limits := revival("/closed", 1), revival("/producers", 0), revival("/e", 0), revival("/zookeeper/quota/small/zookeeper_limits", 0)
	closed.ACL = []zk.ACL{{Perms: zk.PermRead, ID: zk.WorldAnyone}}
	producers.ACL = []zk.ACL{{Perms: zk.PermCreate, ID: zk.WorldAnyone}}
	ephemeral.Kind, limits.Data = change.Ephemeral, []byte("count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=1")
	r.revive(make([]zk.Code, 6), closed, producers, revival("/small", 0), revival("/zookeeper/quota/small", 0), limits, revival("/zookeeper/quota/small/zookeeper_stats", 0))
	guard := r.trees[0].LastZxid()
	r.revive([]zk.Code{zk.ErrNoAuth, zk.ErrNoAuth, zk.ErrNoAuth, zk.ErrNoAuth, zk.ErrQuotaExceeded, zk.ErrBadArguments, zk.ErrBadArguments, zk.ErrNoNode},
		revival("/closed/a", 0),
		change.Revival{Action: change.ActionSetData, Path: "/closed", Guard: guard},
		change.Revival{Action: change.ActionSetACL, Path: "/closed", ACL: zk.OpenACL(), Guard: guard},
		change.Revival{Action: change.ActionSetSequence, Path: "/producers", Sequence: -1},
		revival("/small/a", 0), ephemeral, revival("relative", 0), revival("/missing/a", 0))
}

func TestReviveNeedsItsLevelAndNoZooKeeper(t *testing.T) {
	withStandby, err := treetest.TakenOver()
	if err != nil {
		t.Fatal(err)
	}
	for name, x := range map[string]*tree.Tree{"level 0": tree.New(tree.Options{}), "standby": withStandby} {
		var res tree.Result
		before := x.Digest()
		x.Apply(tree.Env{}, &tree.Command{Kind: tree.KindRevive, Revivals: []change.Revival{revival("/a", 0)}}, &res)
		if res.Code != zk.ErrUnimplemented || x.Digest() != before {
			t.Errorf("%s: code %v, changed: %v", name, res.Code, x.Digest() != before)
		}
	}
}
