package historyview

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/lists"
	"gopherwood/internal/platform/textdiff"
)

// difference is a history.Difference with a local path.
type difference struct {
	Path   string       `json:"path"`
	Before *change.Node `json:"before,omitempty"`
	After  *change.Node `json:"after,omitempty"`
}

// Diff prints how a subtree differs between two points. A nil to is now.
func (v *View) Diff(ctx context.Context, path string, from change.Moment, to *change.Moment) error {
	first, last, err := v.bounds(ctx, from, to)
	if err != nil {
		return err
	}
	d, err := v.history.Diff(ctx, v.filter(Query{Path: path, Recursive: true}), first, last)
	if err != nil {
		return err
	}
	nodes := lists.Map(d.Nodes, func(n history.Difference) difference {
		return difference{v.local(n.Path), n.Before, n.After}
	})
	report := struct {
		Path     string       `json:"path"`
		From     change.Hex   `json:"from"`
		To       change.Hex   `json:"to"`
		Nodes    []difference `json:"nodes"`
		Withheld int          `json:"withheld"`
	}{path, change.Hex(first), change.Hex(last), nodes, d.Withheld}
	out := bufio.NewWriter(v.cfg.Out) // the text can be as large as all the values, so it is not gathered in memory
	between := fmt.Sprintf("between zxids %#x and %#x", first, last)
	err = cliutil.Emit(out, v.cfg.JSON, report, func(w io.Writer) error {
		v.writeDifferences(w, nodes, withheld{changes: d.Withheld}, between)
		return nil // a write error sticks until Flush
	})
	return cmp.Or(err, out.Flush())
}

func (v *View) bounds(ctx context.Context, from change.Moment, to *change.Moment) (first, last int64, err error) {
	if first, err = v.history.Resolve(ctx, from); err != nil {
		return 0, 0, err
	}
	last, err = v.history.Resolve(ctx, *cmp.Or(to, &change.Moment{IsNow: true}))
	if err == nil && first > last {
		err = cliutil.Usagef("--from (zxid %#x) is later than --to (zxid %#x); swap them", first, last)
	}
	return first, last, err
}

func (v *View) writeDifferences(w io.Writer, nodes []difference, hidden withheld, between string) {
	for _, n := range nodes {
		verb, before, after := "changed", n.Before, n.After
		switch {
		case before == nil:
			verb, before = "created", &change.Node{}
		case after == nil:
			verb, after = "deleted", &change.Node{}
		case before.Stat.Czxid != after.Stat.Czxid && !before.Withheld && !after.Withheld:
			verb = "recreated"
		}
		fmt.Fprintf(w, "%s %s\n", verb, cliutil.Printable(n.Path))
		if before.Withheld || after.Withheld {
			hidden.values++
			fmt.Fprintln(w, `\ The value is withheld`)
			continue
		}
		if n.Before != nil && n.After != nil && !slices.Equal(before.ACL, after.ACL) {
			fmt.Fprintf(w, "\\ ACL: %s -> %s\n", cliutil.Printable(v.cfg.ACLText(before.ACL)), cliutil.Printable(v.cfg.ACLText(after.ACL)))
		}
		switch {
		case before.Excluded || after.Excluded:
			fmt.Fprintln(w, `\ The value was not recorded`)
		case n.Before != nil && n.After != nil && bytes.Equal(before.Data, after.Data):
			fmt.Fprintln(w, `\ The value is the same`)
		default:
			writeValueDiff(w, before.Data, after.Data)
		}
	}
	fmt.Fprintf(w, "%s %s.\n", english.Plural(len(nodes), "znode differs", "znodes differ"), between)
	if text := hidden.String(); text != "" {
		fmt.Fprintln(w, text)
	}
}

// writeValueDiff leaves out the position of a diff's only hunk if that is the first line.
func writeValueDiff(w io.Writer, before, after []byte) {
	for i, line := range textdiff.Unified(before, after) {
		if text := line.String(); i > 0 || !strings.HasPrefix(text, "@@ -1 ") && !strings.HasPrefix(text, "@@ -0,0 ") {
			fmt.Fprintln(w, cliutil.EscapedLines(text))
		}
	}
}
