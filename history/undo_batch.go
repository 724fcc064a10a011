package history

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/platform/lists"
	"gopherwood/zk"
)

// writeBatch retries until the outcome of each write is known. After an attempt with an unknown outcome, the history
// says what has been applied. It is asked before the next attempt, which would otherwise bring back what has been
// consumed meanwhile, and again after it, because the earlier attempt may have arrived in between.
func (a *applier) writeBatch(ctx context.Context, batch []*write) error {
	plain := a.isPlain(batch[0].Step)
	uncertain, zxid := false, a.since
	retry := retrier{c: a.c}
	err := retry.do(ctx, func() (err error) {
		if uncertain {
			if err := a.reconcile(ctx, batch, plain); err != nil {
				return err
			}
		}
		pending := slices.DeleteFunc(slices.Clone(batch), func(w *write) bool { return w.known })
		if len(pending) == 0 {
			return nil
		}
		var sent bool
		if plain {
			err = a.plain.write(ctx, pending)
			sent, zxid = true, a.plain.conn.LastZxid()
		} else {
			zxid, sent, err = a.revive(ctx, pending)
		}
		if err != nil {
			uncertain = uncertain || sent
			return err
		}
		if uncertain {
			return a.reconcile(ctx, batch, plain)
		}
		return nil
	})
	if err != nil && uncertain {
		for _, w := range batch {
			w.known = w.known && w.code == zk.OK // a conflict may be with the earlier attempt
		}
		return fmt.Errorf("the outcome of the last batch is unknown; undo again to finish: %w", err)
	}
	a.since = max(a.since, zxid)
	return err
}

// reconcile marks the writes as done that the history shows as this undo's.
func (a *applier) reconcile(ctx context.Context, batch []*write, plain bool) error {
	type key struct {
		path string
		op   change.Op
	}
	open := make(map[key]*write)
	for _, w := range batch {
		if !w.known || w.code != zk.OK {
			open[key{w.Path, ops[w.Action]}] = w
		}
	}
	if len(open) == 0 {
		return nil
	}
	_, err := a.c.scan(ctx, change.Filter{Path: a.top, Scope: change.ScopeSubtree}, a.since, Latest,
		func(t *change.Transaction, c *change.Change) error {
			own := t.Cause == change.CauseUndo
			if plain {
				own = t.Author.Session == a.plain.conn.SessionID() || t.Author.Withheld && t.Cause != change.CauseReap
			}
			if w := open[key{c.Path, c.Op}]; own && w != nil && w.caused(c) {
				w.known, w.code = true, zk.OK
				if c.Op == change.OpCreate && isInterim(c.After, w.Target.ACL) {
					w.interim = &c.After.Stat
				}
				delete(open, key{c.Path, c.Op})
			}
			return nil
		})
	return err
}

// ops are the operations that actions are recorded as.
var ops = map[change.Action]change.Op{
	change.ActionCreate: change.OpCreate, change.ActionSetData: change.OpSetData, change.ActionSetACL: change.OpSetACL,
	change.ActionDelete: change.OpDelete, change.ActionSetSequence: change.OpSetSequence,
}

// caused reports whether c is what w does, as far as the reader can see.
func (w *write) caused(c *change.Change) bool {
	hidden := c.After != nil && c.After.Withheld
	switch w.Action {
	case change.ActionCreate, change.ActionSetData:
		return hidden || c.After.Excluded || sameData(c.After, w.Target) || isQuotaStats(c.Path)
	case change.ActionSetACL:
		return hidden || c.After.ACLMasked || slices.Equal(c.After.ACL, w.Target.ACL)
	case change.ActionDelete:
		return c.Before.Withheld || c.Before.Stat.Mzxid == w.Current.Stat.Mzxid
	}
	return false // raising a counter is simply repeated
}

// refusals are the answers to a batch that every server would give.
var refusals = map[historywire.Code]error{
	historywire.CodeNeedsLevel: ErrNeedsLevel, historywire.CodeLevelUnsupported: ErrLevelUnsupported, historywire.CodeMigrating: ErrMigrating,
}

// revive sends writes as one batch of revivals, and sets their outcomes. With an error, sent says that they may be
// applied.
func (a *applier) revive(ctx context.Context, writes []*write) (zxid int64, sent bool, err error) {
	revivals := lists.Map(writes, (*write).revival)
	r := request{path: historywire.PathRevive, values: historywire.ReviveValues(a.options.RaiseLevel), post: true}
	r.body = historywire.EncodeRevivals(revivals)
	var result historywire.ReviveResult
	err = a.c.failover(ctx, func(s server) error {
		if _, err := a.c.status(ctx, s); err != nil { // never write to another ensemble
			return err
		}
		err := a.c.sendJSON(ctx, s, r, &result)
		if err == nil && (len(result.Codes) != len(writes) || slices.ContainsFunc(result.Interim, func(i int) bool { return i < 0 || i >= len(writes) })) {
			err = errors.New("its answer does not match the batch")
		}
		switch code := historywire.CodeOf(err); {
		case err == nil:
		case refusals[code] != nil:
			return final{&explained{refusals[code], err.Error()}}
		case code == "" || code == historywire.CodeOutcomeUnknown || code == historywire.CodeInternal:
			sent = true
			a.c.avoid(s)
			return final{&UnavailableError{[]*ServerError{serverError(s, err)}}}
		}
		return err
	})
	if err != nil {
		return 0, sent, err
	}
	for i, w := range writes {
		w.known, w.code = true, result.Codes[i]
	}
	for _, i := range result.Interim {
		writes[i].interim = &zk.Stat{Czxid: int64(result.Zxid), Aversion: revivals[i].Aversion}
	}
	return int64(result.Zxid), false, nil
}
