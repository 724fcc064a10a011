package admission

import (
	"math"
	"strings"
	"sync/atomic"

	"gopherwood/history/change"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// Quotas decides before a write is proposed whether it may change a quota, and whether hard quotas bind it. It also has
// the limiters. It judges by this server's state. Deciding in Apply would be exact, but replicas of different versions
// would then disagree.
type Quotas struct {
	// constant
	Store       *state.Store
	Enforce     bool // all hard quotas bind
	IgnoreMarks bool // none does. With neither setting, those that are marked do

	rules    atomic.Pointer[tree.QuotaRules]
	limiters atomic.Pointer[tree.Subtrees[*Limiter]]
}

const QuotaRoot = "/zookeeper/quota"

// Update is called under the tree's write lock after it has changed. It reports whether the limiters have changed.
func (g *Quotas) Update(t *tree.Tree) bool {
	rules := tree.QuotaRulesOf(t)
	if rules == g.rules.Load() {
		return false
	}
	g.rules.Store(rules)
	return g.updateLimiters(t)
}

// Enforces is the EnforceQuota of a command. unlock is called before the tree is read, which few commands need.
func (g *Quotas) Enforces(ops []tree.Op, unlock func()) bool {
	rules := g.rules.Load()
	if g.Enforce || g.IgnoreMarks || rules == nil {
		return g.Enforce
	}
	if binding := rules.Binding(ops); binding != tree.QuotaMarked|tree.QuotaUnmarked {
		return binding == tree.QuotaMarked
	}
	// The flag binds all operations, so it is left off if only an unmarked quota would refuse.
	unlock()
	var exceeded tree.QuotaBinding
	g.Store.Read(func(t *tree.Tree) { exceeded = tree.MayExceed(t, ops) })
	return exceeded != tree.QuotaUnmarked
}

// AppendEnforcement appends the reply to a getData of wire.QuotaEnforcementPath.
func (g *Quotas) AppendEnforcement(b []byte, following bool) []byte {
	value := wire.EnforceMarkedQuotas
	if following {
		value = wire.EnforceAsZooKeeper
	} else if g.Enforce {
		value = wire.EnforceAllQuotas
	} else if g.IgnoreMarks {
		value = wire.EnforceNoQuotas
	}
	return wire.AppendStat(wire.AppendString(b, value), &zk.Stat{DataLength: int32(len(value))})
}

// FirstDenied returns the index of the first write below QuotaRoot that the ACL of QuotaRoot itself does not allow, or
// -1. unlock is as for Enforces.
func (g *Quotas) FirstDenied(ops []tree.Op, auth []zk.ID, unlock func()) int {
	for i := range ops {
		if !strings.HasPrefix(ops[i].Path, QuotaRoot+"/") {
			continue
		}
		unlock()
		perm, allowed := permissionFor(ops[i].Code), false
		g.Store.Read(func(t *tree.Tree) { allowed = t.Permits(QuotaRoot, perm, auth) })
		if !allowed {
			return i
		}
	}
	return -1
}

// permissionFor is the permission that an operation needs to change something; 0 for a check.
func permissionFor(op zk.OpCode) zk.Perms {
	switch tree.EffectOf(op) {
	case tree.Checks:
		return 0
	case tree.SetsData:
		return zk.PermWrite
	case tree.SetsACL:
		return zk.PermAdmin
	case tree.Deletes:
		return zk.PermDelete
	}
	return zk.PermCreate
}

// RefuseForwarded guards a write from a standby ZooKeeper, which needs a transaction even for a failure. It
// replaces the operation by one that needs the same permission on QuotaRoot and would fail even with it, and reports
// whether it changed cmd.
func (g *Quotas) RefuseForwarded(cmd *tree.Command) bool {
	denied := g.FirstDenied(cmd.Ops, cmd.Auth, HoldsNoLock)
	if denied < 0 {
		return false
	}
	switch op := &cmd.Ops[denied]; permissionFor(op.Code) {
	case zk.PermCreate:
		*op = tree.Op{Code: zk.OpCreate, Path: QuotaRoot + "/", ACL: zk.OpenACL()}
	case zk.PermDelete:
		*op = tree.Op{Code: zk.OpDelete, Path: QuotaRoot + "/"}
	default:
		op.Path, op.Version = QuotaRoot, math.MinInt32
	}
	return true
}

// HoldsNoLock is the unlock function of a caller that holds none.
func HoldsNoLock() {}

// GuardRevivals makes both decisions for a batch of an undo. Denied revivals get an invalid path, so that they fail and the others
// keep their indexes.
func (g *Quotas) GuardRevivals(ids []zk.ID, batch []change.Revival) (denied []int, enforce bool) {
	ops := make([]tree.Op, len(batch))
	for i := range batch {
		ops[i] = tree.RevivalOp(&batch[i])
		if g.FirstDenied(ops[i:i+1], ids, HoldsNoLock) >= 0 {
			batch[i].Path += "/"
			denied = append(denied, i)
		}
	}
	return denied, g.Enforces(ops, HoldsNoLock)
}
