package historyview

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gopherwood/history"
	"gopherwood/history/change"
)

// errStalled ends a feed whose servers have failed for lookupAgainAfter.
var errStalled = errors.New("no known server answers")

// follower is one run of Follow.
type follower struct {
	*View
	filter       change.Filter
	table        table
	cursor       int64     // everything up to it is printed
	failingSince time.Time // zero while pages arrive
	heartbeat    time.Duration
	printedAt    time.Time // of the last line
	printed      int64     // its zxid
	warned       bool      // of withheld values or authors
}

// Follow prints the selected changes, and then each new one, until ctx ends. It says how to resume.
func (v *View) Follow(ctx context.Context, q Query) error {
	v.endSession()
	window, after, err := v.begin(ctx, q)
	if err != nil {
		return err
	}
	v.note("%s Following after zxid %#x.", windowText(window), after)
	f := &follower{View: v, filter: v.filter(q), table: table{view: v, paths: q.Recursive}, cursor: after, heartbeat: q.Heartbeat}
	for gapAt := int64(-1); ; {
		err = f.feed(ctx)
		// A server that was down at the start, or has joined since, may have what the others lack.
		if _, isGap := errors.AsType[*change.GapError](err); isGap && gapAt != f.cursor {
			gapAt = f.cursor
		} else if !errors.Is(err, errStalled) {
			break
		}
		err = v.connect(ctx) // if it fails, the known servers are tried again
		v.endSession()
		if errors.Is(err, history.ErrOtherEnsemble) {
			break
		}
	}
	v.note("Printed all changes through zxid %#x; resume with --after %#[1]x.", f.cursor)
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// feed prints pages from the cursor on. It returns only errors.
func (f *follower) feed(ctx context.Context) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	began := time.Now()
	f.onRetry = func(err error) {
		if f.failingSince.IsZero() {
			f.failingSince = time.Now()
			f.note("Reconnecting: %v", err)
		}
		if min(time.Since(f.failingSince), time.Since(began)) > lookupAgainAfter {
			stop(errStalled)
		}
	}
	for page, err := range f.history.Feed(ctx, f.filter, history.Cursor{Ensemble: f.ensemble.ID, Zxid: f.cursor}) {
		if err == nil {
			err = f.print(page)
		}
		if err != nil && ctx.Err() == nil {
			return err
		}
	}
	return context.Cause(ctx)
}

func (f *follower) print(page change.Page) error {
	if !f.failingSince.IsZero() {
		f.failingSince = time.Time{}
		f.note("Reconnected; no change was missed.")
	}
	var w withheld
	if w.add(page); w.changes > 0 || w != (withheld{}) && !f.warned { // values and authors are marked in their rows
		f.warned = true
		f.note("%v", w)
	}
	if err := f.write(page.Transactions); err != nil {
		return err
	}
	if f.cursor = page.Through; len(page.Transactions) > 0 {
		f.printed, f.printedAt = page.Transactions[len(page.Transactions)-1].Zxid, time.Now()
	}
	if f.heartbeat == 0 || f.printed == f.cursor || time.Since(f.printedAt) < f.heartbeat {
		return nil
	}
	f.printed, f.printedAt = f.cursor, time.Now()
	_, err := fmt.Fprintf(f.cfg.Out, `{"zxid":"%#x","changes":[]}`+"\n", f.cursor)
	return err
}

func (f *follower) write(transactions []change.Transaction) error {
	if !f.cfg.JSON || len(transactions) == 0 {
		return f.table.print(f.cfg.Out, transactions)
	}
	var lines []byte
	for _, t := range transactions {
		text, err := f.transactionJSON(t)
		if err != nil {
			return err
		}
		lines = append(append(lines, text...), '\n')
	}
	_, err := f.cfg.Out.Write(lines)
	return err
}
