package historyserver

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/task"
	"gopherwood/zk"
)

// Errors of Revive after which nothing was changed.
var (
	ErrMigrating      = errors.New("ZooKeeper is the source of truth or a standby, and cannot restore sequence counters; finish the migration, or use --plain")
	ErrInvalidRevival = errors.New("invalid batch")
)

// Result is the outcome of a batch.
type Result = historywire.ReviveResult

// ReviveState says whether the ensemble accepts revivals, as far as this server knows.
func (h *History) ReviveState() (revival change.ReviveState) {
	revival = change.ReviveMigrating
	h.cfg.Store.Read(func(t *tree.Tree) {
		if tree.AcceptsRevivals(t) {
			revival = change.ReviveReady
		}
	})
	return revival
}

// Revive applies a batch of an undo with the permissions of ids, whose first is an address. After an error other than
// those above, the outcome is unknown.
func (h *History) Revive(ctx context.Context, ids []zk.ID, batch []change.Revival) (Result, error) {
	if err := h.validate(ids, batch); err != nil {
		return Result{}, err
	}
	if err := h.checkRevivable(); err != nil {
		return Result{}, err
	}
	if err := h.cfg.Ensemble.RequireBaseLevel(); err != nil {
		return Result{}, err
	}
	if slices.ContainsFunc(batch, func(w change.Revival) bool { return w.Action == change.ActionCreate || len(w.Data) > 0 }) {
		if err := h.cfg.Memory.Admit(0); err != nil {
			return Result{}, err
		}
	}
	batch, interim := withInterimACLs(ids, batch)
	denied, enforce := h.cfg.Quotas.GuardRevivals(ids, batch)
	data := (&tree.Command{Kind: tree.KindRevive, Auth: ids, Revivals: batch, EnforceQuota: enforce}).Append(nil)
	if len(data) > h.cfg.MaxEntry {
		return Result{}, fmt.Errorf("%w: it has %d bytes with the caller's identities, and the limit is %d", ErrInvalidRevival, len(data), h.cfg.MaxEntry)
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
		if w := &batch[i]; len(w.Data) > h.cfg.MaxFrame {
			return fmt.Errorf("%w: the data of %.256q exceeds jute.maxbuffer (%d bytes)", ErrInvalidRevival, w.Path, h.cfg.MaxFrame)
		}
	}
	return nil
}

// checkRevivable returns nil if the ensemble accepts revivals.
func (h *History) checkRevivable() error {
	if h.ReviveState() == change.ReviveReady && h.cfg.Ensemble.InService() {
		return nil
	}
	if err := h.cfg.Ensemble.ReadBarrier(reviveTimeout); err != nil { // this server may not have seen the latest state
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
		if id.Scheme == state.SchemeDigest || slices.Contains(state.TreeOptions.Schemes, id.Scheme) {
			own = append(own, zk.ACL{Perms: zk.PermCreate | zk.PermAdmin, ID: id})
		}
	}
	if len(own) == 0 && len(ids) > 0 {
		own = append(own, zk.ACL{Perms: zk.PermCreate | zk.PermAdmin, ID: ids[0]})
	}
	adjusted = slices.Clone(batch)
	for i := range adjusted {
		if w := &adjusted[i]; w.Action == change.ActionCreate && w.Sequence != 0 && !state.TreeOptions.Grants(w.ACL, zk.PermCreate, ids) {
			w.ACL, interim = slices.Concat(w.ACL, own), append(interim, i)
		}
	}
	return adjusted, interim
}

// propose waits for the outcome of a KindRevive.
func (h *History) propose(ctx context.Context, data []byte) (Result, error) {
	done := make(chan reviveOutcome, 1)
	w := replica.WaiterFunc(func(result any, err error) { task.Post(h.cfg.Runner, done, outcomeOfRevive(result, err)) })
	proposed := false
	for until := h.cfg.Runner.Nanos() + int64(reviveTimeout); h.cfg.Runner.Nanos() < until && ctx.Err() == nil; {
		if !proposed {
			err := h.cfg.Ensemble.TryPropose(data, w)
			if proposed = err == nil; !proposed && !errors.Is(err, replica.ErrBusy) {
				return Result{}, err
			}
		}
		if outcome, ok := task.Receive(h.cfg.Runner, done, reviveRetry); ok {
			return outcome.result, outcome.err
		}
		if h.cfg.Runner.Closed() {
			return Result{}, errors.New("the server is shutting down")
		}
	}
	return Result{}, errors.New("timed out waiting for a quorum; the writes may still be applied")
}

type reviveOutcome struct {
	result Result
	err    error
}

// outcomeOfRevive copies what the caller needs from the result that a replica.Waiter is given.
func outcomeOfRevive(result any, err error) reviveOutcome {
	o := reviveOutcome{err: err}
	if res, ok := result.(*tree.Result); err == nil && ok && res.Code == zk.OK {
		o.result.Zxid = change.Hex(res.Zxid)
		for i := range res.Ops {
			o.result.Codes = append(o.result.Codes, res.Ops[i].Code)
		}
	} else if err == nil {
		o.err = ErrMigrating
	}
	return o
}
