package historyview

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"gopherwood/history/change"
	"gopherwood/internal/platform/cliutil"
)

// table prints changes as they arrive. Its columns widen when they have to, and never narrow.
type table struct {
	view   *View
	paths  bool  // it has a column for them
	widths []int // nil until the heading is printed
}

// print writes one row for each change.
func (t *table) print(w io.Writer, transactions []change.Transaction) error {
	var rows [][]string
	for i := range transactions {
		for _, c := range transactions[i].Changes {
			rows = append(rows, t.row(&transactions[i], c))
		}
	}
	if len(rows) == 0 {
		return nil
	}
	if t.widths == nil {
		zone, _ := time.Now().Zone()
		heading := t.cells([]string{"TIME (" + zone + ")", "ZXID", "OPERATION", "USER", "ADDRESS", "SESSION"}, "PATH", "VALUE")
		rows, t.widths = append([][]string{heading}, rows...), make([]int, len(heading))
	}
	for _, row := range rows {
		for i, cell := range row {
			t.widths[i] = max(t.widths[i], min(utf8.RuneCountInString(cell), maxColumnRunes))
		}
	}
	var b []byte
	for _, row := range rows {
		last := len(row) - 1
		for i, cell := range row[:last] {
			b = fmt.Appendf(b, "%-*s  ", t.widths[i], cell)
		}
		b = fmt.Appendln(b, row[last])
	}
	_, err := w.Write(b)
	return err
}

func (t *table) cells(first []string, path, value string) []string {
	if t.paths {
		first = append(first, path)
	}
	return append(first, value)
}

func (t *table) row(tx *change.Transaction, c change.Change) []string {
	op := c.Op.String()
	if tx.Cause != change.CauseClient && tx.Cause != change.CauseZooKeeper {
		op += " (" + tx.Cause.String() + ")"
	}
	a := tx.Author
	user, session := cliutil.OrDash(cliutil.Printable(strings.Join(a.Users, ","))), "-"
	if a.Withheld {
		user = withheldText
	}
	if a.Session != 0 {
		session = cliutil.Hex(a.Session)
	}
	first := []string{timeText(tx.TimeMs), cliutil.Hex(tx.Zxid), op, user, cliutil.OrDash(cliutil.Printable(a.Address)), session}
	return t.cells(first, cliutil.Printable(t.view.local(c.Path)), t.view.changeText(c))
}

const withheldText = "(withheld)"

// changeText is what a change has set, or what a delete has removed.
func (v *View) changeText(c change.Change) string {
	n := cmp.Or(c.After, c.Before)
	switch {
	case n.Withheld:
		return withheldText
	case c.Op == change.OpSetACL:
		return cliutil.Printable(v.cfg.ACLText(n.ACL))
	case c.Op == change.OpSetSequence:
		return fmt.Sprintf("counter %d", n.Sequence)
	case c.Op == change.OpDelete:
		return "was " + valueText(n)
	}
	return valueText(n)
}

// valueText is the beginning of a node's data, quoted.
func valueText(n *change.Node) string {
	switch {
	case n.Withheld:
		return withheldText
	case n.Excluded:
		return "(not recorded)"
	case n.Data == nil:
		return "(no data)"
	case !utf8.Valid(n.Data) || bytes.IndexByte(n.Data, 0) >= 0:
		return fmt.Sprintf("(binary, %s)", count(len(n.Data), "byte"))
	}
	text := fmt.Sprintf("%.*s", maxValueRunes, n.Data)
	quoted := strconv.Quote(text)
	if strings.Contains(text, `"`) && strings.ReplaceAll(quoted, `\"`, `"`) == `"`+text+`"` { // JSON stays readable
		quoted = "'" + text + "'"
	}
	if len(text) < len(n.Data) {
		quoted += fmt.Sprintf("... (%d bytes)", len(n.Data))
	}
	return quoted
}
