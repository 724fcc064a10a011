package historyview

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/cluster/adminlookup"
	"gopherwood/internal/coord/history/undoscope"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/lists"
)

// Query selects changes.
type Query struct {
	Path      string
	Recursive bool
	After     *change.Moment // nil: from where history is complete
	Heartbeat time.Duration  // how often Follow prints its position in JSON while nothing is selected; 0: never
}

func (v *View) filter(q Query) change.Filter {
	if q.Recursive {
		return change.Filter{Path: v.whole(q.Path), Scope: change.ScopeSubtree}
	}
	return change.Filter{Path: v.whole(q.Path)}
}

// begin returns the history that is available, and the zxid after which a query begins.
func (v *View) begin(ctx context.Context, q Query) (window change.Interval, after int64, err error) {
	if window, err = v.history.WindowOf(ctx, v.filter(q)); err != nil {
		return window, 0, err
	}
	if q.After == nil {
		if missing := v.missing(); missing != "" && window.FromMs != 0 && !window.Reset {
			v.note("Warning: earlier history may be on %s, which could not be reached; start it, or list all admin ports in --admin.", missing)
		}
		return window, window.After, nil
	}
	after, err = v.history.Resolve(ctx, *q.After)
	return window, after, err
}

// windowText says from when history is available.
func windowText(w change.Interval) string {
	switch {
	case w.Reset:
		return fmt.Sprintf("History is available after zxid %#x, at which the whole tree was replaced.", w.After)
	case w.FromMs == 0:
		return "History is available since the ensemble was created."
	}
	// Rounded up, so that the time shown is covered.
	return fmt.Sprintf("History is available since %s (after zxid %#x).", timeText(w.FromMs+999), w.After)
}

// withheld counts what the ACLs have kept from the reader.
type withheld struct{ changes, values, authors int }

func (w *withheld) add(p change.Page) {
	w.changes += p.Withheld
	for _, t := range p.Transactions {
		if t.Author.Withheld {
			w.authors++
		}
		for _, c := range t.Changes {
			if c.Before != nil && c.Before.Withheld || c.After != nil && c.After.Withheld {
				w.values++
			}
		}
	}
}

// String is a sentence, or "" if nothing was withheld.
func (w withheld) String() string {
	var parts []string
	if w.changes > 0 {
		parts = append(parts, count(w.changes, "whole change")+" (needs READ on the parent)")
	}
	if w.values > 0 {
		parts = append(parts, count(w.values, "value")+" (needs READ)")
	}
	if w.authors > 0 {
		parts = append(parts, count(w.authors, "author")+" (needs ADMIN)")
	}
	if parts == nil {
		return ""
	}
	return "Withheld by ACLs: " + strings.Join(parts, ", ") + ". Authenticate with --auth, --sasl or --tls-cert."
}

// listing is one run of List.
type listing struct {
	*View
	table     table
	deletions undoscope.Finder
	withheld  withheld
	pages     int
	listed    int // transactions
	through   int64
}

// List prints the selected changes up to now, oldest first, and how to undo a deletion among them.
func (v *View) List(ctx context.Context, q Query) error {
	v.endSession()
	for try := 1; ; try++ {
		l := &listing{View: v, table: table{view: v, paths: q.Recursive}, deletions: undoscope.Finder{Path: v.whole(q.Path)}}
		err := l.run(ctx, q)
		if _, expired := errors.AsType[*change.GapError](err); !expired || q.After != nil || l.pages > 0 || try == windowTries {
			return err
		}
	}
}

func (l *listing) run(ctx context.Context, q Query) error {
	window, after, err := l.begin(ctx, q)
	if err != nil {
		return err
	}
	if l.through = after; l.cfg.History.Stale {
		l.note("Warning: no quorum was asked, so the latest changes may be missing.")
	}
	for page, err := range l.history.Pages(ctx, l.filter(q), after, history.Latest) {
		if err == nil {
			err = l.add(page)
		}
		if err != nil {
			return err
		}
	}
	hints := l.hints(ctx, window)
	if l.cfg.JSON {
		return l.endJSON(window, after, hints)
	}
	return l.emit(nil, func(w io.Writer) { l.endText(w, q, window, hints) })
}

// jsonStart begins the one object that a listing is. It is written piece by piece, since it can be as large as the history.
const jsonStart = `{"transactions":[`

func (l *listing) add(page change.Page) error {
	l.pages++
	l.through = page.Through
	l.withheld.add(page)
	var b []byte
	for _, t := range page.Transactions {
		l.deletions.Add(t)
		if l.listed++; !l.cfg.JSON {
			continue
		}
		text, err := l.transactionJSON(t)
		if err != nil {
			return err
		}
		if l.listed == 1 {
			b = append(append(b, jsonStart...), text...)
		} else {
			b = append(append(b, ','), text...)
		}
	}
	if !l.cfg.JSON {
		return l.table.print(l.cfg.Out, page.Transactions)
	}
	_, err := l.cfg.Out.Write(b)
	return err
}

func (v *View) transactionJSON(t change.Transaction) ([]byte, error) {
	t.Changes = lists.Map(t.Changes, func(c change.Change) change.Change {
		c.Path = v.local(c.Path)
		return c
	})
	return cliutil.JSON(t)
}

func (l *listing) endJSON(window change.Interval, after int64, hints []hint) error {
	rest, err := cliutil.JSON(struct {
		Ensemble  string          `json:"ensemble"`
		After     change.Hex      `json:"after"`
		Through   change.Hex      `json:"through"`
		Available change.Interval `json:"available"`
		Unreached []uint64        `json:"unreached,omitempty"`
		Withheld  int             `json:"withheld"`
		Undo      []hint          `json:"undo,omitempty"`
	}{l.ensemble.ID, change.Hex(after), change.Hex(l.through), window, lists.Map(l.ensemble.Missing, func(m adminlookup.Missing) uint64 { return m.Server }), l.withheld.changes, hints})
	if err != nil {
		return err
	}
	start := ""
	if l.listed == 0 {
		start = jsonStart
	}
	_, err = fmt.Fprintf(l.cfg.Out, "%s],%s\n", start, rest[1:])
	return err
}

func (l *listing) endText(w io.Writer, q Query, window change.Interval, hints []hint) {
	switch {
	case l.listed > 0:
		fmt.Fprintln(w)
	case q.Recursive:
		fmt.Fprintf(w, "No changes of %s or its descendants.\n", cliutil.Printable(q.Path))
	default:
		fmt.Fprintf(w, "No changes of %s itself; -R includes its descendants.\n", cliutil.Printable(q.Path))
	}
	fmt.Fprintln(w, windowText(window))
	if text := l.withheld.String(); text != "" {
		fmt.Fprintln(w, text)
	}
	for _, h := range hints {
		fmt.Fprintln(w, h.text())
		l.suggest(w, h.Command)
		h.writeCaveats(w)
	}
	if slices.ContainsFunc(hints, func(h hint) bool { return h.RaisesLevel }) {
		fmt.Fprintln(w, levelWarning)
	}
}
