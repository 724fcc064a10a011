package arkcmd

import (
	"fmt"
	"io"
	"text/tabwriter"

	"gopherwood/ark"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/lists"
)

// table aligns columns of users' text.
type table struct{ w *tabwriter.Writer }

func newTable(w io.Writer, headings ...any) table {
	t := table{tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)}
	t.row(headings...)
	return t
}

func (t table) row(values ...any) {
	cell := func(v any) string { return cliutil.OrDash(cliutil.Printable(fmt.Sprint(v))) }
	fmt.Fprintln(t.w, lists.Join(values, "\t", cell))
}

func (t table) flush() { _ = t.w.Flush() } // see cliutil.EmitText

// processCells returns the user and the program of a process, which may be nil.
func processCells(p *ark.Process) (uid, program string) {
	if p == nil {
		return "", ""
	}
	return fmt.Sprint(p.UID), fmt.Sprintf("%s[%d]", p.Program, p.PID)
}
