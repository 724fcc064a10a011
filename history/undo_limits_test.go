package history_test

import (
	"context"
	"errors"
	"iter"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/coord/server"
	"gopherwood/zk"
)

func TestUndoDoesNotReviveExpiredZnodes(t *testing.T) {
	t.Parallel()
	r := start(t, 1, func(c *server.Config) { c.ReapInterval = 10 * time.Millisecond })
	ctx, h := t.Context(), r.client(history.Options{})
	r.make("/app")
	var creates client.Txn
	creates.Create("/app/expired", nil, client.CreateOptions{Mode: zk.ModeTTL, TTL: time.Millisecond})
	creates.Create("/app/deleted", nil, client.CreateOptions{Mode: zk.ModeTTL, TTL: time.Hour})
	_, err := r.conn.Multi(ctx, &creates)
	r.check(err)
	_, stat, err := r.conn.Get(ctx, "/app/deleted")
	r.check(err)
	for page, err := range h.Feed(ctx, change.Filter{Path: "/app/expired"}, history.Cursor{Zxid: stat.Czxid}) {
		if r.check(err); len(page.Transactions) > 0 {
			break
		}
	}
	r.deleteAll(r.conn, "/app")

	for _, o := range []history.UndoOptions{{Plain: true}, {Overwrite: true}, {}} {
		o.Path, o.To = "/app", at(stat.Czxid)
		p := r.plan(h, o)
		if wantSteps(t, p, "create /app", "create /app/deleted", "skip /app/expired expired"); len(p.Skipped) == 1 && p.Skipped[0].Lost {
			t.Errorf("%+v: an expired znode counts as lost", o)
		}
	}
}

// archiveOf answers an empty range with an empty page, as an archive does.
type archiveOf struct{ *history.Client }

func (a archiveOf) Pages(ctx context.Context, f change.Filter, after, until int64) iter.Seq2[change.Page, error] {
	if after != until {
		return a.Client.Pages(ctx, f, after, until)
	}
	now, err := a.Now(ctx)
	return func(yield func(change.Page, error) bool) {
		yield(change.Page{Ensemble: now.Ensemble, After: after, Through: until}, err)
	}
}

// Both ensembles have the same zxids, so only their IDs tell the histories apart.
func TestAnotherEnsemblesArchiveIsRefused(t *testing.T) {
	t.Parallel()
	ours, theirs := start(t, 1), start(t, 1)
	var before int64
	for _, r := range []*rig{ours, theirs} {
		r.make("/app")
		before = r.now()
	}
	then := time.Now()
	for time.Now().UnixMilli() == then.UnixMilli() {
		time.Sleep(time.Millisecond)
	}
	for _, r := range []*rig{ours, theirs} {
		r.deleteAll(r.conn, "/app")
	}
	ours.forget(0)

	ctx, byTime := t.Context(), change.Moment{Time: then, IsTime: true}
	for name, read := range map[string]func(*history.Client) error{
		"pages": func(h *history.Client) error {
			_, err := collect(h.Pages(ctx, subtree("/app"), before, history.Latest))
			return err
		},
		"a time": func(h *history.Client) error { _, err := h.Resolve(ctx, byTime); return err },
		"undo to a zxid": func(h *history.Client) error {
			_, err := h.PlanUndo(ctx, history.UndoOptions{Path: "/app", To: at(before)})
			return err
		},
		"undo to a time": func(h *history.Client) error {
			_, err := h.PlanUndo(ctx, history.UndoOptions{Path: "/app", To: byTime})
			return err
		},
	} {
		if err := read(ours.client(history.Options{Archive: archiveOf{theirs.client(history.Options{})}})); !errors.Is(err, history.ErrOtherEnsemble) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
