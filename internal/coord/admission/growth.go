package admission

import (
	"slices"
	"strings"

	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// growth is what a write would do to the tree's memory if it succeeded now.
type growth struct {
	net   int64 // bytes added, less those freed
	freed int64
	large int64 // bytes of new values over SmallValueBytes
	steps []growthStep
}

// growthStep is an operation that adds memory or writes a large value.
type growthStep struct {
	op    int
	bytes int64 // added
	ends  bool  // its znode is ephemeral or a container
}

// growthOf follows the operations of a write in order. Writes in flight are unknown to it, so it judges a create of an
// existing znode, which one of them may delete, like a setData. If creating is set, it judges a setData of a missing
// znode like a create.
func growthOf(t *tree.Tree, ops []tree.Op, creating bool) (g growth) {
	sizes := make(map[string]int64) // after the operations so far; 0: deleted
	removed := ""                   // the prefix of a subtree that was deleted
	for i := range ops {
		op := &ops[i]
		effect := tree.EffectOf(op.Code)
		creates, deletes := effect == tree.Creates, effect == tree.Deletes
		if effect == tree.SetsACL {
			old, _, _ := t.ACL(op.Path, state.SuperAuth)
			if added := tree.ACLFootprint(op.ACL) - tree.ACLFootprint(old); added > SmallValueBytes {
				g.net, g.steps = g.net+added, append(g.steps, growthStep{op: i, bytes: added})
			}
		}
		if !creates && !deletes && effect != tree.SetsData {
			continue
		}
		stat, code := t.Exists(op.Path, state.SuperAuth)
		before, seen := sizes[op.Path]
		if !seen && code == zk.OK && (removed == "" || !strings.HasPrefix(op.Path, removed)) {
			before = tree.NodeFootprint(op.Path, int(stat.DataLength))
			if stat.EphemeralOwner != 0 {
				before += tree.EphemeralFootprint(op.Path)
			}
		}
		if op.Code == zk.OpRemoveRecursive && len(ops) > 1 && g.freed == 0 { // so that nothing is counted twice
			before += dataBelow(t, op.Path)
			removed = op.Path + "/"
		}
		after, ends := tree.NodeFootprint(op.Path, len(op.Data)), stat.EphemeralOwner != 0
		if creates {
			ends = op.Mode.IsEphemeral() || op.Mode == zk.ModeContainer
		}
		if ends && op.Mode != zk.ModeContainer {
			after += tree.EphemeralFootprint(op.Path)
		}
		switch {
		case deletes:
			after, sizes[op.Path] = 0, 0
		case creates && op.Mode.IsSequential():
			before, after = 0, after+sequenceDigits
		case creates && before >= after, !creates && before == 0 && !creating:
			continue // it changes nothing
		default:
			sizes[op.Path] = after
		}
		if acl := tree.ACLFootprint(op.ACL); acl > SmallValueBytes { // ordinary ACLs are shared
			after += acl
		}
		g.net, g.freed = g.net+after-before, g.freed+before
		if len(op.Data) > SmallValueBytes {
			g.large += int64(len(op.Data))
		}
		if after > before || len(op.Data) > SmallValueBytes {
			g.steps = append(g.steps, growthStep{i, max(after-before, 0), ends})
		}
	}
	return g
}

// expandsBeyond returns the operation with which the "auth" entries of a write's ACLs take more than room, or -1. All
// other growth is bounded by the size of the write.
func expandsBeyond(cmd *tree.Command, room int64) int {
	var last []zk.ACL
	for i := range cmd.Ops {
		if acl := cmd.Ops[i].ACL; len(acl) > 0 && !slices.Equal(acl, last) { // equal ones are shared
			last, room = acl, room-tree.ExpansionFootprint(acl, cmd.Auth)
		}
		if room < 0 {
			return i
		}
	}
	return -1
}

// dataBelow is the memory of a znode's descendants, as far as a bounded number of steps finds it.
func dataBelow(t *tree.Tree, path string) (bytes int64) {
	q := tree.PageRequest{Path: path, Auth: state.SuperAuth, From: tree.FirstPage(), Steps: maxSubtreeSteps, Usage: true}
	tree.ListingsOf(t).Page(q, func(child *tree.PageChild) bool {
		stat, _ := child.Stat()
		bytes += int64(stat.DataLength) + child.Below.Bytes + (1+child.Below.Nodes)*tree.NodeFootprint("/x", 0)
		return true
	})
	return bytes
}

// sequenceDigits is the length of a sequential name's suffix.
const sequenceDigits = 10
