package sim

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// keeperModel predicts what a command with Keeper's operations does, from the nodes as they were before it. Of
// ZooKeeper's own members of a multi it takes the outcome from the tree, and models only the effect.
type keeperModel struct {
	h     *chronicle
	nodes map[string]version // all that exist; of the Stat only Version and EphemeralOwner are kept up to date
}

// predictKeeper checks the codes in res, and returns the nodes that must exist after the command; nil if the command has
// none of Keeper's operations. The chronicle has not noted the command yet.
func (h *chronicle) predictKeeper(cmd *tree.Command, res *tree.Result, before int64) *keeperModel {
	if !slices.ContainsFunc(cmd.Ops, func(o tree.Op) bool { return isKeeperWrite(o.Code) }) {
		return nil
	}
	if res.Code == zk.ErrSessionExpired || res.Code == zk.ErrSessionMoved {
		return nil
	}
	h.sim.swarmStats.KeeperWrites++
	m := &keeperModel{h, map[string]version{"/": h.at("/", before)}}
	h.walk("/", before, func(path string, v *version) { m.nodes[path] = *v })
	unchanged := maps.Clone(m.nodes)
	for i := range cmd.Ops {
		o, got := &cmd.Ops[i], tree.OpResult{Code: res.Code, Path: res.Path}
		if cmd.Kind == tree.KindMulti {
			got = res.Ops[i]
		}
		if !isKeeperWrite(o.Code) {
			m.follow(o, &got, cmd.Session, i)
		} else if want := m.do(o, cmd.Session); got.Code != want {
			h.sim.Fail("at zxid %x member %d of %s gets %v instead of %v", res.Zxid, i, opsText(cmd.Ops), got.Code, want)
		}
		if got.Code != zk.OK {
			m.nodes = unchanged
			break
		}
	}
	return m
}

func checkNotExists(v *version, want int32) zk.Code {
	if v.exists && (want == -1 || want == v.stat.Version) {
		return zk.ErrNodeExists
	}
	return zk.OK
}

// do carries out one of Keeper's operations.
func (m *keeperModel) do(o *tree.Op, session int64) zk.Code {
	switch v, parent := m.nodes[o.Path], m.nodes[zk.Parent(o.Path)]; {
	case o.Code == zk.OpCheckNotExists:
		return checkNotExists(&v, o.Version)
	case o.Code == zk.OpRemoveRecursive:
		n := len(m.nodes)
		maps.DeleteFunc(m.nodes, func(path string, _ version) bool { return strings.HasPrefix(path+"/", o.Path+"/") })
		if n -= len(m.nodes); n > int(o.Version) {
			return zk.ErrNotEmpty
		} else if n > 1 {
			m.h.sim.swarmStats.Subtrees++
		}
	case o.Mode.IsSequential():
		return zk.ErrBadArguments
	case !parent.exists:
		return zk.ErrNoNode
	case parent.stat.EphemeralOwner != 0:
		return zk.ErrNoChildrenForEphemerals
	case !v.exists:
		m.create(o.Path, o, session)
	}
	return zk.OK
}

// follow applies the effect of one of ZooKeeper's members.
func (m *keeperModel) follow(o *tree.Op, got *tree.OpResult, session int64, member int) {
	switch v := m.nodes[o.Path]; {
	case got.Code != zk.OK, o.Code == zk.OpCheck:
	case o.Code == zk.OpDelete:
		delete(m.nodes, o.Path)
	case o.Code == zk.OpSetData:
		v.data = o.Data
		v.stat.Version++
		m.nodes[o.Path] = v
	case !o.Mode.IsSequential():
		m.create(o.Path, o, session)
	case got.Path != "":
		m.create(got.Path, o, session)
	default: // a later member has failed, so the name is not told; the node still counts towards a limit
		m.create(fmt.Sprintf("%s#%d", o.Path, member), o, session)
	}
}

func (m *keeperModel) create(path string, o *tree.Op, session int64) {
	v := version{exists: true, data: o.Data}
	if o.Mode.IsEphemeral() {
		v.stat.EphemeralOwner = session
	}
	m.nodes[path] = v
}

// compare holds the prediction against the chronicle, which has noted the command by now.
func (m *keeperModel) compare(zxid int64) {
	if m == nil {
		return
	}
	delete(m.nodes, "/")
	m.h.walk("/", zxid, func(path string, got *version) {
		want := m.nodes[path]
		if !want.exists || !bytes.Equal(got.data, want.data) || got.stat.Version != want.stat.Version || got.stat.EphemeralOwner != want.stat.EphemeralOwner {
			m.h.sim.Fail("at zxid %x %s has %.40q and %+v, and the model has %+v", zxid, path, got.data, got.stat, want)
		}
		delete(m.nodes, path)
	})
	if len(m.nodes) > 0 {
		m.h.sim.Fail("at zxid %x these nodes are missing: %v", zxid, slices.Sorted(maps.Keys(m.nodes)))
	}
}
