package server

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gopherwood/history/change"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/zk"
)

// Errors of Revive after which nothing was changed.
var (
	ErrMigrating      = errors.New("ZooKeeper is the source of truth or a standby, and cannot restore sequence counters; finish the migration, or use --plain")
	ErrInvalidRevival = errors.New("invalid batch")
)

// ReviveResult is the outcome of a batch.
type ReviveResult struct {
	Zxid    int64
	Codes   []zk.Code // one per revival
	Interim []int     // the revivals that created a node with additional ACL entries for the caller
}

// ReviveState says whether the ensemble accepts revivals, as far as this server knows.
func (h *History) ReviveState() (state change.ReviveState) {
	state = change.ReviveMigrating
	h.srv.Read(func(t *tree.Tree) {
		if tree.AcceptsRevivals(t) {
			state = change.ReviveReady
		}
	})
	return state
}

// Revive applies a batch of an undo with the permissions of ids, whose first is an address. After an error other than
// those above, the outcome is unknown.
func (h *History) Revive(ctx context.Context, ids []zk.ID, batch []change.Revival) (ReviveResult, error) {
	s := h.srv
	if err := h.validate(ids, batch); err != nil {
		return ReviveResult{}, err
	}
	if err := h.checkRevivable(); err != nil {
		return ReviveResult{}, err
	}
	if err := s.requireBaseLevel(); err != nil {
		return ReviveResult{}, err
	}
	if slices.ContainsFunc(batch, func(w change.Revival) bool { return w.Action == change.ActionCreate || len(w.Data) > 0 }) {
		if err := s.memory.Admit(0); err != nil {
			return ReviveResult{}, err
		}
	}
	batch, interim := withInterimACLs(ids, batch)
	denied, enforce := h.guardQuotas(ids, batch)
	data := (&tree.Command{Kind: tree.KindRevive, Auth: ids, Revivals: batch, EnforceQuota: enforce}).Append(nil)
	if len(data) > DefaultMaxEntry {
		return ReviveResult{}, fmt.Errorf("%w: it has %d bytes with the caller's identities, and the limit is %d", ErrInvalidRevival, len(data), DefaultMaxEntry)
	}
	result, err := h.propose(ctx, data)
	if err == nil {
		for _, i := range denied {
			result.Codes[i] = zk.ErrNoAuth
		}
		result.Interim = slices.DeleteFunc(interim, func(i int) bool { return result.Codes[i] != zk.OK })
	}
	return result, err
}

// guardQuotas asks the quotaGuard about a batch. Denied revivals get an invalid path, so that they fail and the others
// keep their indexes.
func (h *History) guardQuotas(ids []zk.ID, batch []change.Revival) (denied []int, enforce bool) {
	g, ops := &h.srv.quotas, make([]tree.Op, len(batch))
	for i := range batch {
		ops[i] = tree.RevivalOp(&batch[i])
		if g.firstDenied(ops[i:i+1], ids, holdsNoLock) >= 0 {
			batch[i].Path += "/"
			denied = append(denied, i)
		}
	}
	return denied, g.enforces(ops, holdsNoLock)
}

func (h *History) validate(ids []zk.ID, batch []change.Revival) error {
	size := 0
	for i := range batch {
		w := &batch[i]
		if w.Action < change.ActionCreate || w.Action > change.ActionSetSequence {
			return fmt.Errorf("%w: write %d has an unknown action", ErrInvalidRevival, i)
		}
		size += w.Size()
	}
	switch {
	case len(batch) == 0 || len(batch) > change.MaxRevivals:
		return fmt.Errorf("%w: it has %d writes, and must have 1 to %d", ErrInvalidRevival, len(batch), change.MaxRevivals)
	case size > change.MaxReviveBytes:
		return fmt.Errorf("%w: it has %d bytes, and the limit is %d", ErrInvalidRevival, size, change.MaxReviveBytes)
	case len(ids) > tree.MaxIdentities:
		return fmt.Errorf("%w: more than %d identities", ErrInvalidRevival, tree.MaxIdentities)
	}
	for i := range batch {
		if w := &batch[i]; len(w.Data) > h.srv.cfg.MaxFrame {
			return fmt.Errorf("%w: the data of %q exceeds jute.maxbuffer (%d bytes)", ErrInvalidRevival, truncatePath(w.Path), h.srv.cfg.MaxFrame)
		}
	}
	return nil
}

// checkRevivable returns nil if the ensemble accepts revivals.
func (h *History) checkRevivable() error {
	s := h.srv
	if h.ReviveState() == change.ReviveReady && s.isServing(s.cfg.ElectionGrace) {
		return nil
	}
	if err := ReadBarrier(s, reviveTimeout); err != nil { // this server may not have seen the latest state
		return err
	}
	if h.ReviveState() != change.ReviveReady {
		return ErrMigrating
	}
	return nil
}

// withInterimACLs lets the caller create children under revived nodes whose ACL would deny that, and then set that ACL. It
// returns the indexes of those nodes.
func withInterimACLs(ids []zk.ID, batch []change.Revival) (adjusted []change.Revival, interim []int) {
	var own []zk.ACL
	for _, id := range ids {
		if id.Scheme == schemeDigest || slices.Contains(TreeOptions.Schemes, id.Scheme) {
			own = append(own, zk.ACL{Perms: zk.PermCreate | zk.PermAdmin, ID: id})
		}
	}
	if len(own) == 0 && len(ids) > 0 {
		own = append(own, zk.ACL{Perms: zk.PermCreate | zk.PermAdmin, ID: ids[0]})
	}
	adjusted = slices.Clone(batch)
	for i := range adjusted {
		if w := &adjusted[i]; w.Action == change.ActionCreate && w.Sequence != 0 && !TreeOptions.Grants(w.ACL, zk.PermCreate, ids) {
			w.ACL, interim = slices.Concat(w.ACL, own), append(interim, i)
		}
	}
	return adjusted, interim
}

// propose waits for the outcome of a KindRevive.
func (h *History) propose(ctx context.Context, data []byte) (ReviveResult, error) {
	s := h.srv
	w := &reviveWaiter{runner: &s.runner, done: make(chan reviveOutcome, 1)}
	proposed := false
	for until := s.now() + int64(reviveTimeout); s.now() < until && ctx.Err() == nil; {
		if !proposed {
			err := s.rep.TryPropose(data, w)
			if proposed = err == nil; !proposed && !errors.Is(err, replica.ErrBusy) {
				return ReviveResult{}, err
			}
		}
		if outcome, ok := receive(&s.runner, w.done, reviveRetry); ok {
			return outcome.result, outcome.err
		}
		if s.isClosed() {
			return ReviveResult{}, ErrServerClosed
		}
	}
	return ReviveResult{}, errors.New("timed out waiting for a quorum; the writes may still be applied")
}

type reviveWaiter struct {
	runner *runner
	done   chan reviveOutcome
}

type reviveOutcome struct {
	result ReviveResult
	err    error
}

// Done implements replica.Waiter.
func (w *reviveWaiter) Done(result any, err error) {
	o := reviveOutcome{err: err}
	if res, ok := result.(*tree.Result); err == nil && ok && res.Code == zk.OK {
		o.result.Zxid = res.Zxid
		for i := range res.Ops {
			o.result.Codes = append(o.result.Codes, res.Ops[i].Code)
		}
	} else if err == nil {
		o.err = ErrMigrating
	}
	post(w.runner, w.done, o)
}

// revived tells Config.Changed and the audit log about a KindRevive.
func (h *History) revived(c *replica.Command, cmd *tree.Command, res *tree.Result) {
	s := h.srv
	for i := range res.Ops {
		w, code := &cmd.Revivals[i], res.Ops[i].Code
		if w.Action == change.ActionSetACL && code == zk.OK && s.cfg.Changed != nil {
			s.cfg.Changed(w.Path, true)
		}
		if s.cfg.Audit != nil {
			s.auditWrite(*c, &tree.Command{Kind: tree.KindWrite, Auth: cmd.Auth, Ops: []tree.Op{tree.RevivalOp(w)}}, &tree.Result{Code: code})
		}
	}
}
