package server

import (
	"math"
	"strings"
	"sync/atomic"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// quotaGuard makes two decisions before a write is proposed: whether it may change a quota, and whether hard quotas
// bind it. It judges by this server's state. Deciding in Apply would be exact, but replicas of different versions would
// then disagree.
type quotaGuard struct {
	srv   *Server // constant
	rules atomic.Pointer[tree.QuotaRules]
}

const quotaRoot = "/zookeeper/quota"

// update is called under the tree's write lock after it has changed.
func (g *quotaGuard) update(t *tree.Tree) {
	if rules := tree.QuotaRulesOf(t); rules != g.rules.Load() {
		g.rules.Store(rules)
	}
}

// enforces is the EnforceQuota of a command. unlock is called before the tree is read, which few commands need.
func (g *quotaGuard) enforces(ops []tree.Op, unlock func()) bool {
	cfg, rules := &g.srv.cfg, g.rules.Load()
	if cfg.EnforceQuota || cfg.IgnoreQuotaMarks || rules == nil {
		return cfg.EnforceQuota
	}
	if binding := rules.Binding(ops); binding != tree.QuotaMarked|tree.QuotaUnmarked {
		return binding == tree.QuotaMarked
	}
	// The flag binds all operations, so it is left off if only an unmarked quota would refuse.
	unlock()
	var exceeded tree.QuotaBinding
	g.srv.Read(func(t *tree.Tree) { exceeded = tree.MayExceed(t, ops) })
	return exceeded != tree.QuotaUnmarked
}

// appendEnforcement appends the reply to a getData of wire.QuotaEnforcementPath.
func (g *quotaGuard) appendEnforcement(b []byte, following bool) []byte {
	value := wire.EnforceMarkedQuotas
	if following {
		value = wire.EnforceAsZooKeeper
	} else if g.srv.cfg.EnforceQuota {
		value = wire.EnforceAllQuotas
	} else if g.srv.cfg.IgnoreQuotaMarks {
		value = wire.EnforceNoQuotas
	}
	return wire.AppendStat(wire.AppendString(b, value), &zk.Stat{DataLength: int32(len(value))})
}

// firstDenied returns the index of the first write below quotaRoot that the ACL of quotaRoot itself does not allow, or
// -1. unlock is as for enforces.
func (g *quotaGuard) firstDenied(ops []tree.Op, auth []zk.ID, unlock func()) int {
	for i := range ops {
		if !strings.HasPrefix(ops[i].Path, quotaRoot+"/") {
			continue
		}
		unlock()
		perm, allowed := permissionFor(ops[i].Code), false
		g.srv.Read(func(t *tree.Tree) { allowed = t.Permits(quotaRoot, perm, auth) })
		if !allowed {
			return i
		}
	}
	return -1
}

// permissionFor is the permission that an operation needs to change something; 0 for a check.
func permissionFor(op zk.OpCode) zk.Perms {
	switch op {
	case zk.OpCheck, zk.OpCheckNotExists:
		return 0
	case zk.OpSetData:
		return zk.PermWrite
	case zk.OpSetACL:
		return zk.PermAdmin
	case zk.OpDelete, zk.OpRemoveRecursive:
		return zk.PermDelete
	}
	return zk.PermCreate
}

// refuse answers the write that r has just encoded if it is denied, and reports whether it did.
func (g *quotaGuard) refuse(r *run, h *wire.RequestHeader) bool {
	cmd := &r.enc.cmd
	denied := g.firstDenied(cmd.Ops, cmd.Auth, r.release)
	if denied < 0 {
		return false
	}
	if s := g.srv; s.cfg.Audit != nil {
		s.auditWrite(replica.Command{Origin: member.ID(s.origin())}, cmd, &tree.Result{Code: zk.ErrNoAuth})
	}
	r.refuseOp(h, denied, zk.ErrNoAuth)
	return true
}

// refuseForwarded is refuse for a write from a standby ZooKeeper, which needs a transaction even for a failure. It
// replaces the operation by one that needs the same permission on quotaRoot and would fail even with it, and reports
// whether it changed cmd.
func (g *quotaGuard) refuseForwarded(cmd *tree.Command) bool {
	denied := g.firstDenied(cmd.Ops, cmd.Auth, holdsNoLock)
	if denied < 0 {
		return false
	}
	switch op := &cmd.Ops[denied]; permissionFor(op.Code) {
	case zk.PermCreate:
		*op = tree.Op{Code: zk.OpCreate, Path: quotaRoot + "/", ACL: zk.OpenACL()}
	case zk.PermDelete:
		*op = tree.Op{Code: zk.OpDelete, Path: quotaRoot + "/"}
	default:
		op.Path, op.Version = quotaRoot, math.MinInt32
	}
	return true
}

// holdsNoLock is the unlock function of a caller that holds none.
func holdsNoLock() {}
